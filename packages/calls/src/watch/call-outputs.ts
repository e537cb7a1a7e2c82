// Rules for the files that a call has written. `essentialOutputs` selects those that its result relies on, and
// `declaredOutputs` those that the `makes` option names. `staleOutputsUsed` detects that the call has built on an
// outdated file which an earlier call left behind.

import { basename, resolve } from "node:path";
import type { Dependency, FileActivity, Output, StaleOutput } from "@acme/changes/records";
import { isFigure, isLog, outputOf, rerunLimits } from "@acme/changes/records";
import { type FilePattern, filesOf } from "../command/declared-files.js";
import { filesNamedBy } from "./call-paths.js";

/** How a call has ended. */
export interface CallEnd {
  /** Undefined for a program, and for a function that returns nothing. */
  readonly value: unknown;
  readonly cwd: string;
  /** Whether a file is temporary, or a tool's own, such as a lock. */
  isPassing(path: string): boolean;
}

/**
 * Returns the outputs without which a result is doubtful: the files that the call has made. A log counts only if the
 * call returns its path. So does a figure, unless the call returns nothing else.
 */
export function essentialOutputs(outputs: readonly Output[], end: CallEnd): Dependency[] {
  const { value, cwd } = end;
  const made = outputs.flatMap(([path, how, stamp]) =>
    how === "made" && stamp && !end.isPassing(path) ? [["output", path, stamp] as const] : [],
  );
  const isAside = (path: string) => isLog(path) || (value !== undefined && isFigure(path));
  if (!made.some(([, path]) => isAside(path))) return made;
  const isReturned = returnedPaths(value, cwd);
  return made.filter(([, path]) => !isAside(path) || isReturned(path));
}

/** Returns a test for whether a value names a file, or the folder that holds it. */
function returnedPaths(value: unknown, cwd: string): (path: string) => boolean {
  if (value instanceof Uint8Array) {
    // The pickle of a `Path` has each part of it as a string.
    const pickle = Buffer.from(
      value.buffer,
      value.byteOffset,
      Math.min(value.length, rerunLimits.hashedObservedBytes),
    );
    return (path) => pickle.includes(basename(path));
  }
  const paths = filesNamedBy(value, cwd, (path) => path !== resolve(cwd));
  return (path) => paths.some((one) => path === one || path.startsWith(`${one}/`));
}

/**
 * Returns the outputs that `makes` names. Other calls may write to the same folder, so only a call that was not
 * fully observed goes by the files' times.
 *
 * @param changedSinceMs - set for such a call
 */
export function declaredOutputs(
  patterns: readonly FilePattern[],
  outputs: readonly Output[],
  changedSinceMs: number | undefined,
): Output[] {
  const known = new Map(outputs.map((output) => [output[0], output]));
  return patterns.flatMap((pattern) =>
    (filesOf(pattern) ?? []).flatMap((path): Output[] => {
      const isCertain = known.has(path) || path === pattern.path;
      if (!isCertain && changedSinceMs === undefined) return [];
      const output = known.get(path) ?? outputOf(path, "made");
      return isCertain || (output[2]?.ctimeMs ?? 0) >= (changedSinceMs ?? 0) ? [output] : [];
    }),
  );
}

/** Returns the outdated outputs that a call has read, and those of its own that it has found and left. */
export function staleOutputsUsed(
  { found, outputs }: FileActivity,
  staleOutputs: ReadonlyMap<string, StaleOutput>,
  id: number,
): StaleOutput[] {
  if (staleOutputs.size === 0) return [];
  return found.flatMap(({ path, stats, isRead }) => {
    const stale = staleOutputs.get(path);
    if (stale === undefined) return [];
    if (stale.maker !== id && stale.scope !== "any" && (!isRead || stale.scope === "maker"))
      return [];
    const isUsed =
      stats === undefined
        ? !outputs.some(([one]) => one.startsWith(`${path}/`))
        : stats.size === stale.stamp.bytes && stats.mtimeMs === stale.stamp.mtimeMs;
    return isUsed ? stale : [];
  });
}
