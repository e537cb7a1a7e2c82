// Extracts `--output` from a user's SLURM directives. Only its folder is used: we name the files by job id
// and array index, so that we can find them again.
import { dirname } from "node:path";
import { JobOptionError } from "../errors.js";

const outputOption = /^(--output|-o)(?![\w-])/;

export interface OutputChoice {
  /** The log folder. False if output is discarded, and null if no directive specifies it. */
  readonly folder: string | false | null;
  /** All other directives. */
  readonly rest: readonly string[];
}

/**
 * Separates the output directive from the others.
 *
 * @param name - the option that contains the lines, for error messages
 * @throws JobOptionError
 */
export function extractOutput(name: string, lines: readonly string[]): OutputChoice {
  const line = lines.findLast((each) => outputOption.test(each));
  if (line === undefined) return { folder: null, rest: lines };
  const path = /^(?:--output|-o)(?:=|\s+)["']?([^"']+)["']?$/.exec(line)?.[1];
  if (path === undefined) throw new JobOptionError(name, `${line} is not --output=PATH`);
  // If a folder's name contains a SLURM pattern such as `%j`, use the nearest parent without one.
  const folder = path === "/dev/null" ? false : dirname(`${path.replace(/%.*/, "")}x`);
  return { folder, rest: lines.filter((each) => !outputOption.test(each)) };
}
