// For some calls, acme cannot observe all the files that they use. It then relies on a "snapshot": the sizes and
// times of the files around the map. A file that appears while such calls run is taken as their output
// (`closeSnapshot`). Any other file is one that they may have used, so it becomes a dependency (`nearbyEntries`).
import { isIncidental } from "../exemptions/file-names.js";
import type { FileDependency, Snapshot } from "../model/dependency.js";
import { folderOf, typeOf } from "../model/file-names.js";
import {
  absentFile,
  type FileStamp,
  hasSameSizeAndTime,
  unknownFile,
} from "../model/file-versions.js";
import type { Output } from "../model/observed-lines.js";
import type { RunOutputs } from "./run-outputs.js";

/** The files that a snapshot would have now. `bornMs` is 0 where the file system does not know it. */
export type Listing = ReadonlyMap<string, FileStamp & { readonly bornMs: number }>;

const withoutBirth = ({ bytes, mtimeMs, ino, ctimeMs }: FileStamp): FileStamp => ({
  bytes,
  mtimeMs,
  ino,
  ctimeMs,
});

/** @param listing - undefined if there are too many files */
export const snapshotOf = (listing: Listing | undefined): Snapshot => ({
  files: listing && Array.from(listing, ([path, stamp]) => [path, withoutBirth(stamp)]),
});

/**
 * Reconstructs the snapshot at the start of calls from the files' times. This serves calls that turn out to be
 * unobserved, since listing a large project before every map would slow down all the others.
 */
export function snapshotBefore(listing: Listing | undefined, startMs: number): Snapshot {
  if (listing === undefined) return { files: undefined };
  const files = [...listing].flatMap(([path, stamp]): [string, FileStamp][] => {
    const isOlder = stamp.bornMs > 0 ? stamp.bornMs < startMs : (stamp.ctimeMs ?? 0) < startMs;
    const isWritten = Math.min(stamp.mtimeMs, stamp.ctimeMs ?? Infinity) >= startMs;
    return isOlder ? [[path, isWritten ? unknownFile : withoutBirth(stamp)]] : [];
  });
  return { files };
}

interface CallsEnd {
  readonly listing: Listing;
  /** Later changes are not the calls' doing. */
  readonly untilMs: number;
  /** Whether a path is an output whoever wrote it: one that `makes` names, or that the run wrote before. */
  isOutput(path: string): boolean;
}

/**
 * Ends a snapshot, and returns the outputs that it shows. A file that existed before becomes one only when it
 * changes during a second revision's calls. Until then, somebody may have corrected it.
 */
export function closeSnapshot(
  { files = [], changed: changedBefore = [] }: Snapshot,
  { listing, untilMs, isOutput }: CallsEnd,
): { readonly snapshot: Snapshot; readonly outputs: Output[] } {
  const before = new Map(files);
  const changed = new Set(changedBefore);
  const outputs: Output[] = [];
  for (const [path, stamp] of listing) {
    const old = before.get(path);
    if (hasSameSizeAndTime(stamp, old) || (stamp.ctimeMs ?? 0) > untilMs) continue;
    if (old === undefined || changed.has(path) || isOutput(path))
      outputs.push([path, "made", withoutBirth(stamp)]);
    else changed.add(path);
  }
  for (const path of before.keys()) {
    if (!listing.has(path) && isOutput(path)) outputs.push([path, "removed", absentFile]);
  }
  return { snapshot: { files, changed: [...changed] }, outputs };
}

/**
 * The dependencies that a snapshot stands for. New files count only in the subfolders that held data, and new figures
 * and documents only beside others of their type.
 *
 * @param cwd - where people keep scripts and notes beside the data
 */
export function nearbyEntries(
  { files = [] }: Snapshot,
  listing: Listing | undefined,
  { outputs, cwd }: { readonly outputs: RunOutputs; readonly cwd: string },
): FileDependency[] {
  const inputs = new Map(files.filter(([path]) => outputs.get(path) === undefined));
  const groupOf = (path: string) => `${folderOf(path)}/${isIncidental(path) ? typeOf(path) : ""}`;
  const groups = new Set(Array.from(inputs.keys(), groupOf));
  for (const path of listing?.keys() ?? []) {
    if (inputs.has(path) || folderOf(path) === cwd || !groups.has(groupOf(path))) continue;
    if (!outputs.explainsNew(path)) inputs.set(path, absentFile);
  }
  return Array.from(inputs, ([path, stamp]) => ["nearby", path, stamp]);
}
