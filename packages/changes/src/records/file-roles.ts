// What a call's use of a file means if that file is not its data, but an entry of a cache or a library's settings.
// Neither is ever a call's product: what it writes there is recorded as updated, so that other calls can tell the
// run's own changes from later ones.
import { readFileSync } from "node:fs";
import { orElse } from "@acme/runtime/values";
import { activityLimits } from "../limits.js";
import type { Dependency } from "../model/dependency.js";
import { absentFile, type FileStamp } from "../model/file-versions.js";
import type { Output } from "../model/observed-lines.js";
import type { FileRecord } from "../model/record-format.js";
import { stampFrom, stampOf, statOf } from "../today/file-stamp.js";
import type { PathUse } from "./path-uses.js";

const scriptName = /\.(?:r|py|sh|bash|m|jl|pl|pm|rb|[cm]?[jt]s|awk|do|lua|tcl|jar|class)$/i;

/** Returns "" for a compiled program, and for a file that is too large to be written by hand. */
export function scriptText(path: string): string {
  if ((stampOf(path)?.bytes ?? Infinity) > activityLimits.scriptBytes) return "";
  const text = orElse(() => readFileSync(path, "latin1"), "");
  return scriptName.test(path) || text.startsWith("#!") ? text : "";
}

export const isCode = ({ kind, path }: FileRecord): boolean =>
  kind === "X" || kind === "C" || scriptName.test(path);

/** Describes a path as the call has left it. */
export function outputOf(path: string, how: Output[1]): Output {
  const stats = statOf(path);
  if (stats === undefined || (stats.size === 0 && path.endsWith("-wal")))
    return [path, "removed", absentFile];
  const stamp: FileStamp = stampFrom(path, stats);
  if (stats.isDirectory()) return [path, "folder", stamp];
  return [path, how === "updated" ? how : "made", stamp];
}

interface Use {
  readonly used?: Dependency | undefined;
  readonly output?: Output | undefined;
}

/** A call that finds its value in a cache never opens the data behind it. Compiled code there holds no value. */
export function cacheUse(path: string, { read, written }: PathUse): Use {
  const isTaken = read?.stats !== undefined && read.stats.size > 0 && !isCode(read);
  if (written === undefined)
    return { used: isTaken ? ["cache", path, stampFrom(path, read.stats)] : undefined };
  const output = outputOf(path, "updated");
  const [, how, left = absentFile] = output;
  if (how === "folder" || (how === "removed" && !isTaken)) return {};
  return { used: isTaken ? ["cache", path, left] : undefined, output };
}

/** A file that a library rewrites is its state, and no setting. One that it only creates holds its defaults. */
export function settingsUse(path: string, { read, test, written }: PathUse): Use {
  const wasMissing = test?.kind === "N";
  if (written === undefined) {
    if (read?.stats !== undefined) return { used: ["file", path, stampFrom(path, read.stats)] };
    return { used: wasMissing ? ["file", path, absentFile] : undefined };
  }
  const output = outputOf(path, "updated");
  if (output[1] !== "updated" || read !== undefined || !wasMissing) return {};
  return { used: ["file", path, output[2] ?? absentFile], output };
}
