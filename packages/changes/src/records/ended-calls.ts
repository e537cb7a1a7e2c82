// Workers cannot record all outputs of calls. After the calls have ended, the run's owner adds the rest with
// `linesAfterCalls`: the outputs of calls that were not fully observed, and the final state of files that several
// calls wrote. If the owner crashes first, the next plan does this.

import type { Evidence } from "../compare/plan-types.js";
import { closeSnapshot, snapshotBefore } from "../compare/snapshots.js";
import type { RevisionRecord, SharedList } from "../model/dependency.js";
import { absentFile, hasSameSizeAndTime } from "../model/file-versions.js";
import type { Observations } from "../model/observations.js";
import { type ObservedLine, type Output, wholeRun } from "../model/observed-lines.js";
import { stampOf } from "../today/file-stamp.js";

export interface EndedCalls {
  /** The snapshot of the revision is ended in here. */
  readonly revisions: Map<number, RevisionRecord>;
  /** Undefined if the owner was killed before it sent a call. */
  readonly startedMs: number | undefined;
  readonly observations: Observations;
  readonly revision: number;
  readonly cwd: string;
  /** The latest time at which the calls may have been running. */
  readonly untilMs: number;
  readonly listing: Evidence["listing"];
  /** Whether `makes` or the text of a batch script names a path as an output. */
  isDeclared(path: string): boolean;
  /** The input files that the arguments and the text of a batch script name. */
  readonly lists: ReadonlySet<SharedList>;
}

export function linesAfterCalls(ended: EndedCalls): ObservedLine[] {
  const { observations, revision, cwd } = ended;
  const outputs = [...endSnapshot(ended), ...sharedOutputs(ended)];
  // The line must be the last, whatever the clocks of the workers say.
  const t = outputs.reduce(
    (ms, [path]) => Math.max(ms, observations.outputs.get(path)?.last.endedMs ?? 0),
    Date.now(),
  );
  return outputs.length === 0
    ? []
    : [{ state: "failed", i: wholeRun, revision, cwd, t: t + 1, outputs }];
}

/**
 * Returns the final state of files that several calls wrote. It may differ from what the last call saw: a database
 * may change when its last user closes it, and NFS shows each host another size.
 */
function sharedOutputs({ observations, revision, untilMs }: EndedCalls): Output[] {
  return [...observations.outputs].flatMap(([path, { stamp, last, writers }]): Output[] => {
    const isShared = writers.some(({ attempt: { id } }) => id !== last.id && id !== wholeRun);
    if (
      stamp === undefined ||
      last.revision !== revision ||
      !isShared ||
      writers[0]?.how === "folder"
    )
      return [];
    const now = stampOf(path) ?? absentFile;
    return hasSameSizeAndTime(stamp, now) || (now.ctimeMs ?? 0) > untilMs
      ? []
      : [[path, "made", now]];
  });
}

/**
 * Compares the nearby files with their listing from before the calls (the snapshot), and returns the outputs that no
 * call has recorded. Drops the snapshot if all calls were fully observed.
 */
function endSnapshot(ended: EndedCalls): Output[] {
  const { revisions, observations, revision, untilMs, isDeclared } = ended;
  const current = revisions.get(revision);
  if (current === undefined || (current.snapshot && !current.snapshot.isOpen)) return [];
  if (current.gap === undefined && !observations.hasGaps(revision)) {
    revisions.set(revision, { ...current, snapshot: undefined });
    return [];
  }
  const { startedMs } = ended;
  const listing = ended.listing();
  const start =
    current.snapshot ?? (startedMs === undefined ? undefined : snapshotBefore(listing, startedMs));
  if (start === undefined) return [];
  if (listing === undefined || start.files === undefined) {
    revisions.set(revision, { ...current, snapshot: { files: undefined } });
    return [];
  }
  const changed = [...revisions.values()].flatMap(({ snapshot }) => snapshot?.changed ?? []);
  const isOutput = (path: string) => observations.outputs.has(path) || isDeclared(path);
  const { snapshot, outputs } = closeSnapshot(
    { ...start, changed },
    { listing, untilMs, isOutput },
  );
  revisions.set(revision, { ...current, snapshot });
  // An index points into a glob of inputs, so a file that appears there changes what it means.
  const inputs = new Set(start.files.flatMap(([path]) => (isOutput(path) ? [] : path)));
  const listed = new Set(
    [...ended.lists].flatMap(({ source, files }) =>
      source === "glob" && files.some((path) => inputs.has(path)) ? files : [],
    ),
  );
  return outputs.filter(
    ([path, , stamp]) =>
      (isOutput(path) || !listed.has(path)) &&
      observations.outputs.get(path)?.stamp?.mtimeMs !== stamp?.mtimeMs,
  );
}
