// A call can read part of another run, such as one result or the table, and then depends on that part. This file
// builds, parses and describes the names of such dependencies. The other run's files would not do as dependencies:
// its records change with every command, one pack or container holds many results, and `tidy` moves them.
import { folderOf, nameOf } from "./file-names.js";

/**
 * - `run`: whether the run exists. `count`: the number of its calls. `status`: which of them are done.
 * - `position`, `call`: one result, by its position or by the number of its call. `log`: what a call printed.
 * - `table`: all rows, without the times, hosts and memory of the calls. `columns`: their names.
 */
export type RunPart =
  "run" | "count" | "status" | "table" | "columns" | `${"position" | "call" | "log"} ${number}`;

export interface RunRead {
  readonly folder: string;
  /** The function's name. Empty if the call gave none, and found no run. */
  readonly name: string;
  readonly part: RunPart;
}

/** The name of a dependency of the kind `result`, as in `/study/first/square#position 3`. */
export const readName = ({ folder, name, part }: RunRead): string => `${folder}/${name}#${part}`;

export function parseRead(text: string): RunRead {
  const [name = "", part] = nameOf(text).split(/#(?=[^#]*$)/);
  return { folder: folderOf(text), name, part: part as RunPart };
}

/** The state of every part of a run that does not exist. */
export const noRun = "";

/**
 * The state of a result is the hash of its value and, after a space, a mark of the stored copy. A plan that finds
 * the same mark need not read the value.
 */
export const withoutMark = (state: string): string => state.split(" ", 1)[0] as string;

/** @param shown - formats a path */
export function describeRead(text: string, shown: (path: string) => string): string {
  const { folder, part } = parseRead(text);
  const [kind, number] = part.split(" ");
  const run = `the run ${shown(folder)}`;
  if (kind === "run") return run;
  if (kind === "count") return `the number of calls of ${run}`;
  if (number === undefined) return `the ${kind} of ${run}`;
  return `${kind === "log" ? "the log of call" : "result"} ${number} of ${run}`;
}
