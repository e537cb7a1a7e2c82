// Rules for the files that a call has written. `essentialOutputs` selects those that its result relies on, and
// `declaredOutputs` those that the `makes` option names. `staleOutputsUsed` detects that the call has built on an
// outdated file which an earlier call left behind.
import { basename, resolve } from "node:path";
import {
  type Dependency,
  isFigure,
  isLog,
  type Output,
  rerunLimits,
  type StaleOutput,
} from "@acme/runs/write";
import { type FilePattern, filesOf } from "../command/declared-files.js";
import { type FileActivity, outputOf } from "../observe/file-activity.js";
import { filesNamedBy } from "./call-paths.js";

/** How a call has ended. */
export interface CallEnd {
  /** Undefined for a program, and for a function that returns nothing. */
  readonly value: unknown;
  readonly cwd: string;
  /** The outputs that it has also tested or read. */
  readonly lookedAt: ReadonlySet<string>;
  isTemporary(path: string): boolean;
}

/**
 * Returns the outputs without which a result is doubtful. If the call returns nothing, these are all files that it
 * made. Otherwise they are those that it returned, tested or read. A test of a figure does not count, because
 * libraries test that path before they save it.
 */
export function essentialOutputs(outputs: readonly Output[], end: CallEnd): Dependency[] {
  const made = outputs.filter(
    ([path, how]) => how === "made" && !isLog(path) && !end.isTemporary(path),
  );
  if (made.length === 0) return [];
  const { value, lookedAt } = end;
  const isReturned = value === undefined ? () => true : returnedPaths(value, end.cwd);
  return made.flatMap(([path, , stamp]): Dependency[] =>
    stamp && (isReturned(path) || (lookedAt.has(path) && !isFigure(path)))
      ? [["output", path, stamp]]
      : [],
  );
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
