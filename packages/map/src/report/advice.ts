// Formats advice on what to do next with a run, in the syntax of the interface that started it: JavaScript, `acme
// map` or Python. It is a collection of independent functions that each return one hint, warning or summary. The
// exception is `adaptErrorToFrontend`, which rewrites an error's message for the interface.

import { relative } from "node:path";
import type { AcmeError } from "@acme/protocol";
import { type Answer, type LinkReason, nameText, type RunPaths } from "@acme/runs";
import { storageLimits } from "@acme/runs/limits";
import { commandText, typedFolder } from "@acme/runtime";
import { type Frontend, isInShell, pluralize, shellQuote } from "@acme/runtime/text";
import type { MapFailure } from "../errors/map-errors.js";

/**
 * Returns instructions for resuming a run.
 *
 * @param name - the function's name, needed if the folder holds several runs
 */
export function resumeHint(folder: string, frontend?: Frontend, name?: string): string {
  if (frontend === "sbatch") return `to compute the rest: repeat ${commandText("acme")} sbatch`;
  if (frontend === "shell") {
    const nameArgument = name === undefined ? "" : ` ${nameText(name, frontend)}`;
    return `to resume: ${commandText("acme")} resume ${quoteShortPath(folder)}${nameArgument}`;
  }
  const text = JSON.stringify(frontend === "python" ? shortPath(folder) : folder);
  if (frontend === "python") {
    return `to resume: the same map with output_dir=${text}, or ${openRunText(folder, name)}.resume()`;
  }
  const which = name === undefined ? "" : `, ${nameText(name, frontend)}`;
  return `to resume: the same map with outputDir: ${text}, or ParallelMap.resume(${text}${which})`;
}

/** Returns the Python expression that opens a run. `name` is as for {@link resumeHint}. */
function openRunText(folder: string, name?: string): string {
  const nameArgument = name === undefined ? "" : `, ${nameText(name, "python")}`;
  return `acme_js.open_run(${JSON.stringify(shortPath(folder))}${nameArgument})`;
}

/** The facts about a run that are needed to suggest `acme debug`. */
interface DebuggedRun {
  readonly paths: Pick<RunPaths, "folder">;
  readonly nameInFolder: string | undefined;
  readonly hasStoredInputs: boolean;
}

/**
 * Returns instructions for debugging a failed call, or an empty string if that is not possible.
 */
export function debugHint(
  {
    index: position,
    taskId = position,
    arrayIndex,
  }: Pick<MapFailure, "index" | "taskId" | "arrayIndex">,
  run: DebuggedRun | undefined,
  frontend?: Frontend,
): string {
  const debugCommands = frontend === "python" ? [`pmap.debug(${position})`] : [];
  if (run?.hasStoredInputs) {
    const { paths, nameInFolder: name } = run;
    const folder = folderInTerminal(paths.folder, frontend);
    const nameArgument = name === undefined ? "" : ` ${nameText(name, "shell")}`;
    const call = arrayIndex === undefined ? taskId : `--index ${arrayIndex}`;
    debugCommands.push(`${commandText("acme")} debug ${folder} ${call}${nameArgument}`);
  }
  return debugCommands.length === 0 ? "" : `to debug: ${debugCommands.join(", or in a terminal ")}`;
}

/**
 * Says where to read the warnings of a call.
 *
 * @param name - as for {@link resumeHint}
 */
export function warningsLogHint(id: number, folder: string, frontend?: Frontend, name?: string) {
  const nameArgument = name === undefined ? "" : ` ${nameText(name, "shell")}`;
  const run = folderInTerminal(folder, frontend);
  return `to read a call's warnings: ${commandText("acme")} log ${run} ${id}${nameArgument}`;
}

/** Says where to read the warnings of a map that has no run folder, and thus no logs. */
export function showWarningsHint(options: {
  readonly verbose?: boolean | undefined;
  readonly progress?: boolean | undefined;
  readonly advice?: Frontend;
}): string {
  const reason = "this map keeps no logs: to read the warnings, run it with";
  if (options.advice === "shell") return `${reason} --output files`;
  const enabledOptionText = (name: string) =>
    options.advice === "python" ? `${name}=True` : `${name}: true`;
  const missingOptions = [
    ...(options.verbose === true ? [] : [enabledOptionText("verbose")]),
    ...(options.progress === false ? [enabledOptionText("progress")] : []),
  ];
  if (missingOptions.length === 0) return "the warnings are in the output of the calls, above";
  return `${reason} ${missingOptions.join(" and ")}`;
}

/** Returns instructions for checking, awaiting and cancelling a detached run. `name` is as for {@link resumeHint}. */
export function followHint(folder: string, frontend?: Frontend, name?: string): string[] {
  if (frontend === "python") {
    return [`now or later, ${openRunText(folder, name)} has wait(), table(), results and cancel()`];
  }
  const nameArgument = name === undefined ? "" : ` ${nameText(name, "shell")}`;
  const run = `${folderInTerminal(folder, frontend)}${nameArgument}`;
  return [
    `state and progress: ${commandText("acme")} results ${run}`,
    `wait until it ends: ${commandText("acme")} results ${run} --wait`,
    `cancel it:          ${commandText("acme")} cancel ${run}`,
  ];
}

/**
 * Returns the command that writes the report of a run.
 *
 * @param name - as for {@link resumeHint}
 * @param options - set `anywhere` if the command must also work outside this process's terminal
 */
export function reportCommand(folder: string, name?: string, { anywhere = false } = {}): string {
  const nameArgument = name === undefined ? "" : ` ${nameText(name, "shell")}`;
  const run = anywhere ? shellQuote(folder) : quoteShortPath(folder);
  return `${commandText("acme", { anywhere })} results ${run}${nameArgument} --report`;
}

const linkReasons: Readonly<Record<LinkReason, string>> = {
  asked: "as you asked",
  "disk-full": "since the disk or your quota has no room for a second copy",
  "too-large": "since the results are too large or too many for a second copy",
};

/**
 * Warns that a container holds only links and cannot be copied on its own.
 *
 * @param lacksView - true if the stacked array requested with `resultShape` could not be created
 */
export function linksOnlyWarning(paths: RunPaths, reason: LinkReason, lacksView = false): string {
  const view =
    `. Read comp_<i>/result_0: an array result_0 over texts, or over more than ${storageLimits.viewFiles} ` +
    "files, needs a copy, as a view would silently show NaN once a reader cannot open more files";
  return (
    `${paths.container} holds only links, ${linkReasons[reason]}: keep ${paths.payloadName}/ beside it, or ` +
    `copy the results in with ${commandText("acme")} results ${quoteShortPath(paths.folder)} --consolidate` +
    (lacksView ? view : "")
  );
}

/** Returns instructions for viewing the results of a run. `name` is as for {@link resumeHint}. */
export function viewResultsHint(folder: string, frontend?: Frontend, name?: string): string {
  if (frontend !== "python")
    return `to see the results: ${reportCommand(folder, name)} (or --table)`;
  return `to see the results: .results, .table() or .report() of the map, or of ${openRunText(folder, name)}`;
}

/** @internal Says that some values are only in the results' own files, which may sound like a loss and is none. */
export const leftOutNote = (reader: string, values: string): string =>
  `all results are stored in full, and ${reader} reads them; only their HDF5 copy leaves out ${values}`;

/** Returns the command that answers a stop. `name` is as for {@link resumeHint}. */
export function answerCommand(answer: Answer, folder: string, frontend?: Frontend, name?: string) {
  const nameArgument = name === undefined ? "" : ` ${nameText(name, "shell")}`;
  return `${commandText("acme")} ${answer} ${folderInTerminal(folder, frontend)}${nameArgument}`;
}

/** The terminal of a notebook or program may be in another folder. */
const folderInTerminal = (folder: string, frontend?: Frontend): string =>
  isInShell(frontend) ? quoteShortPath(folder) : shellQuote(folder);

/** Explains that the function stored with the run is used, regardless of later edits to its file. */
export function storedFunctionText(fn: (...args: never[]) => unknown, frontend?: Frontend): string {
  const name = fn.name || "the function";
  const stored = `running the version of ${name} that is stored with the run`;
  if (frontend === "python") return stored;
  const change =
    frontend === "shell"
      ? `--update, or to keep all results --function FILE#${name} --accept-new-code`
      : `ParallelMap.resume(folder, { fn, resume: { acceptNewCode: true } })`;
  return `${stored}; for an edited one: ${change}`;
}

/** Makes a path relative if it lies within the directory where the user typed the command. */
function shortPath(path: string): string {
  const baseFolder = typedFolder();
  const relativePath = baseFolder === undefined ? path : relative(baseFolder, path) || ".";
  if (relativePath.startsWith("..")) return path;
  // Such a name would be taken for a flag, or for the home folder.
  return /^[-~]/.test(relativePath) ? `./${relativePath}` : relativePath;
}

const quoteShortPath = (folder: string): string => shellQuote(shortPath(folder));

/** Rewrites an error's message in place, so that options are spelled as in the user's interface. */
export function adaptErrorToFrontend<T>(error: T, frontend: Frontend): T {
  // Errors that come back from workers have kept their fields, but not their class.
  const {
    message = "",
    shellMessage,
    sbatchMessage,
    pythonMessage,
    stack,
  }: Partial<AcmeError> = Object(error);
  const frontendMessage = {
    program: undefined,
    shell: shellMessage,
    sbatch: sbatchMessage,
    python: pythonMessage,
  }[frontend ?? "program"];
  if (frontendMessage === undefined) return error;
  // Update the stack too, or the old message would be printed below the new one.
  const fields = {
    message: frontendMessage,
    stack: stack?.replace(message, () => frontendMessage),
  };
  return Object.assign(error as T & object, fields);
}

/** Says what a session has computed and kept, and where the results are. */
export function summaryText(
  name: string,
  { done, resumed, failed }: Readonly<Record<"done" | "resumed" | "failed", number>>,
  path: string,
): string {
  const location = shortPath(path);
  if (resumed > 0 && done === resumed && failed === 0) {
    const existingText =
      done === 1 ? "the result already exists" : `all ${done} results already exist`;
    return `${existingText} in ${location}`;
  }
  const computed = `computed ${pluralize(done - resumed, "call")} of ${name}`;
  return `${computed}${keptText(resumed)}; results are in ${location}`;
}

export const keptText = (resultCount: number): string =>
  resultCount === 0 ? "" : `, kept ${resultCount} from before`;

/**
 * Shortens the stored description of the inputs for display. Fields of an unnamed argument lose their
 * `argument N.` prefix. Returns an empty string if the only argument is unnamed.
 */
export function inputsText(description: string): string {
  if (/^argument 1:[^·]*$/.test(description)) return "";
  const notes = description.split(" · ").map((note) => {
    return note.replace(/^argument \d+\.(?:\{(.*)\}(?=: same for all calls$))?/, "$1");
  });
  return notes.join(" · ");
}
