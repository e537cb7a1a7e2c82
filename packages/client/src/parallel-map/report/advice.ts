// What to do next with a run, in the words of whoever has started it: a program, `acme map` or Python.
// Prints nothing itself.

import { relative } from "node:path";
import type { AcmeError } from "@acme/protocol";
import type { ContainerFields, LinkReason, RunPaths } from "@acme/runs";
import { firstOf, nameText } from "@acme/runs";
import { commandText } from "@acme/runtime";
import type { Reader } from "@acme/runtime/text";
import { shellQuote, spellingFor } from "@acme/runtime/text";
import { mapLimits } from "../../limits.js";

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

const linkReasons: Readonly<Record<LinkReason, string>> = {
  asked: "as you asked",
  "disk-full": "since the disk or your quota has no room for a second copy",
  "too-large": "since the results are too large or too many for a second copy",
};

/** That a container cannot be copied alone. @param lacksView - `resultShape` was given in vain */
export function linksText(paths: RunPaths, why: LinkReason, lacksView = false): string {
  const view =
    `. Read comp_<i>/result_0: an array result_0 over texts, or over more than ${mapLimits.viewFiles} ` +
    "files, needs a copy, as a view would silently show NaN once a reader cannot open more files";
  return (
    `${paths.container} holds only links, ${linkReasons[why]}: keep ${paths.payloadName}/ beside it, or ` +
    `copy the results in with ${commandText("acme")} results ${paths.folder} --consolidate${lacksView ? view : ""}`
  );
}

/** What has become of results that are objects. @param name - as for {@link howToGoOn} */
export function fieldsText(folder: string, { stored }: ContainerFields, name?: string): string {
  const which = name === undefined ? "" : ` ${nameText(name, "shell")}`;
  const names = firstOf(stored, ", ", mapLimits.fallbacksTold);
  const command = `${commandText("acme")} results ${asTyped(folder)}${which} --table`;
  return `its "results" group has ${names}; as a table: ${command}`;
}

/** That a function came out of the records of its run, whatever has become of its file since. */
export function storedFunctionText(fn: (...args: never[]) => unknown, reader?: Reader): string {
  const name = fn.name || "the function";
  if (reader === "python") return `${name} is used as it was stored with the run`;
  const change =
    reader === "shell"
      ? `--update, or to keep all results --function FILE#${name} --accept-new-code`
      : `ParallelMap.resume(folder, { fn, resume: { acceptNewCode: true } })`;
  return `${name} is used as it was stored with the run; if you have changed it since: ${change}`;
}

/** That results are used again although it is not certain that they belong to these inputs. */
export function uncomparedText(results: number, reader?: Reader): string {
  const place = spellingFor(reader)("outputDir");
  return (
    `${results} results of an earlier run are used again; inputs that are read only once are compared ` +
    `as far as they were recorded, and their files not at all: if those have changed, give another ${place}`
  );
}

let typedIn = "";
try {
  // Before `acme resume` changes to the directory where its run was started.
  typedIn = process.cwd();
} catch {
  // The working directory has been deleted, which is no reason for an import to fail.
}

/** From the folder where it is typed, as long as that is shorter to read. */
function asTyped(folder: string): string {
  const near = relative(typedIn, folder) || ".";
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
export const existingText = (results: number, count: number): string =>
  `${results}${Number.isFinite(count) ? ` of ${count}` : ""} results already exist from an earlier run`;
