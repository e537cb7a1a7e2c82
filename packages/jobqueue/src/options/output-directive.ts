// What directives of users say of a SLURM job's own output. The folder counts: files in it are named
// by array and index, so that they can be found again. Must not look whether it is there.
import { dirname } from "node:path";
import { JobOptionError } from "../errors.js";

const outputOption = /^(--output|-o)(?![\w-])/;

export interface OutputChoice {
  /** False: nowhere; null: nothing is said of it. */
  readonly folder: string | false | null;
  /** All other directives. */
  readonly rest: readonly string[];
}

/**
 * @param name - of the option that has these lines, for errors
 * @throws JobOptionError
 */
export function takeOutput(name: string, lines: readonly string[]): OutputChoice {
  const line = lines.findLast((each) => outputOption.test(each));
  if (line === undefined) return { folder: null, rest: lines };
  const path = /^(?:--output|-o)(?:=|\s+)["']?([^"']+)["']?$/.exec(line)?.[1];
  if (path === undefined) throw new JobOptionError(name, `${line} is not --output=PATH`);
  // Folders named by what SLURM fills in are not known yet: the one above them is.
  const folder = path === "/dev/null" ? false : dirname(`${path.replace(/%.*/, "")}x`);
  return { folder, rest: lines.filter((each) => !outputOption.test(each)) };
}
