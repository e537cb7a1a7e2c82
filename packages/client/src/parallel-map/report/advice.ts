// What to do next with a run, in the words of whoever has started it: a program, `acme map` or Python.
// Prints nothing itself.

import { relative } from "node:path";
import type { AcmeError } from "@acme/protocol";
import { type LinkReason, nameText, type RunPaths } from "@acme/runs";
import { storageLimits } from "@acme/runs/limits";
import { commandText, typedFolder } from "@acme/runtime";
import { counted, type Reader, shellQuote, spellingFor } from "@acme/runtime/text";

/**
 * To have the rest of the run in a folder computed.
 *
 * @param name - of the function, where the folder holds runs of several
 */
export function howToGoOn(folder: string, reader?: Reader, name?: string): string {
  if (reader === "shell") {
    const which = name === undefined ? "" : ` ${nameText(name, reader)}`;
    return `to resume: ${commandText("acme")} resume ${asTyped(folder)}${which}`;
  }
  const text = JSON.stringify(folder);
  if (reader === "python") {
    const which = name === undefined ? "" : `, ${nameText(name, reader)}`;
    return `to resume: the same map with output_dir=${text}, or open_run(${text}${which}).resume()`;
  }
  const which = name === undefined ? "" : `, ${nameText(name, reader)}`;
  return `to resume: the same map with outputDir: ${text}, or ParallelMap.resume(${text}${which})`;
}

/** A run folder, as far as `acme debug` depends on it. */
interface DebuggedRun {
  readonly paths: Pick<RunPaths, "folder">;
  readonly nameInFolder: string | undefined;
  readonly hasStoredInputs: boolean;
}

/**
 * To make a failed call again under a debugger; empty if there is no way.
 *
 * @param position - of the call among the inputs, which after an update may differ from its number
 */
export function howToDebug(
  id: number,
  run: DebuggedRun | undefined,
  reader?: Reader,
  position = id,
): string {
  const ways = reader === "python" ? [`pmap.debug(${position})`] : [];
  if (run?.hasStoredInputs) {
    const { paths, nameInFolder: name } = run;
    const folder = reader === "shell" ? asTyped(paths.folder) : shellQuote(paths.folder);
    const which = name === undefined ? "" : ` ${nameText(name, "shell")}`;
    ways.push(`${commandText("acme")} debug ${folder} ${id}${which}`);
  }
  return ways.length === 0 ? "" : `to debug: ${ways.join(", or in a terminal ")}`;
}

/** What can be done with a run that has been detached. @param name - as for {@link howToGoOn} */
export function howToFollow(folder: string, reader?: Reader, name?: string): string[] {
  if (reader === "python") {
    const which = name === undefined ? "" : `, ${nameText(name, reader)}`;
    const run = `open_run(${JSON.stringify(folder)}${which})`;
    return [`now or later, ${run} has wait(), table(), results and cancel()`];
  }
  const which = name === undefined ? "" : ` ${nameText(name, "shell")}`;
  const run = `${reader === "shell" ? asTyped(folder) : shellQuote(folder)}${which}`;
  return [
    `state and progress: ${commandText("acme")} results ${run}`,
    `wait until it ends: ${commandText("acme")} results ${run} --wait`,
    `cancel it:          ${commandText("acme")} cancel ${run}`,
  ];
}

/**
 * The command line that makes the report of a run.
 *
 * @param name - as for {@link howToGoOn}
 * @param options - `anywhere`: it is read in another place than this process's terminal
 */
export function reportCommand(folder: string, name?: string, { anywhere = false } = {}): string {
  const which = name === undefined ? "" : ` ${nameText(name, "shell")}`;
  const run = anywhere ? shellQuote(folder) : asTyped(folder);
  return `${commandText("acme", { anywhere })} results ${run}${which} --report`;
}

const linkReasons: Readonly<Record<LinkReason, string>> = {
  asked: "as you asked",
  "disk-full": "since the disk or your quota has no room for a second copy",
  "too-large": "since the results are too large or too many for a second copy",
};

/** That a container cannot be copied alone. @param lacksView - `resultShape` was given in vain */
export function linksText(paths: RunPaths, why: LinkReason, lacksView = false): string {
  const view =
    `. Read comp_<i>/result_0: an array result_0 over texts, or over more than ${storageLimits.viewFiles} ` +
    "files, needs a copy, as a view would silently show NaN once a reader cannot open more files";
  return (
    `${paths.container} holds only links, ${linkReasons[why]}: keep ${paths.payloadName}/ beside it, or ` +
    `copy the results in with ${commandText("acme")} results ${asTyped(paths.folder)} --consolidate` +
    (lacksView ? view : "")
  );
}

/** How to look at the stored results of a run. @param name - as for {@link howToGoOn} */
export function howToSee(folder: string, reader?: Reader, name?: string): string {
  if (reader !== "python") return `to see the results: ${reportCommand(folder, name)} (or --table)`;
  const which = name === undefined ? "" : `, ${nameText(name, reader)}`;
  const run = `open_run(${JSON.stringify(folder)}${which})`;
  return `to see the results: .report() or .table() of the map, or of ${run}`;
}

/** That a function came out of the records of its run, whatever has become of its file since. */
export function storedFunctionText(fn: (...args: never[]) => unknown, reader?: Reader): string {
  const name = fn.name || "the function";
  const stored = `running the version of ${name} that is stored with the run`;
  if (reader === "python") return stored;
  const change =
    reader === "shell"
      ? `--update, or to keep all results --function FILE#${name} --accept-new-code`
      : `ParallelMap.resume(folder, { fn, resume: { acceptNewCode: true } })`;
  return `${stored}; for an edited one: ${change}`;
}

/** That results are used again although it is not certain that they belong to these inputs. */
export function uncomparedText(results: number, reader?: Reader): string {
  const place = spellingFor(reader)("outputDir");
  return (
    `using ${counted(results, "result")} of an earlier run again; inputs that are read only once ` +
    "are compared as far as they were recorded, and their files not at all: " +
    `if those have changed, give another ${place}`
  );
}

/** From the folder where it is typed, as long as that is shorter to read. */
function asTyped(folder: string): string {
  const from = typedFolder();
  const near = from === undefined ? folder : relative(from, folder) || ".";
  return shellQuote(near.startsWith("..") ? folder : near);
}

/** The same error, with the options in its message as its reader would give them. */
export function adviseReader<T>(error: T, reader: Reader): T {
  // Errors that come back from workers have kept their fields, but not their class.
  const { message = "", shellMessage, pythonMessage, stack }: Partial<AcmeError> = Object(error);
  const own = { program: undefined, shell: shellMessage, python: pythonMessage }[
    reader ?? "program"
  ];
  if (own === undefined) return error;
  // A stack with another message would be printed below this one.
  const fields = { message: own, stack: stack?.replace(message, () => own) };
  return Object.assign(error as T & object, fields);
}

/** @param count - of all calls; Infinity if that is not known */
export function existingText(results: number, count: number): string {
  const some = Number.isFinite(count)
    ? `${results} of ${counted(count, "result")}`
    : counted(results, "result");
  return `${some} already ${results === 1 ? "exists" : "exist"} from an earlier run`;
}

export const allExistText = (results: number): string =>
  results === 1 ? "the result already exists" : `all ${results} results already exist`;

/**
 * Which arguments vary, from the description that is stored with the inputs. Fields of an argument that has no name
 * go by their own names. Empty if there is only one argument and it has none.
 */
export function inputsText(description: string): string {
  if (/^argument 1:[^·]*$/.test(description)) return "";
  const notes = description.split(" · ").map((note) => {
    return note.replace(/^argument \d+\.(?:\{(.*)\}(?=: same for all calls$))?/, "$1");
  });
  return notes.join(" · ");
}
