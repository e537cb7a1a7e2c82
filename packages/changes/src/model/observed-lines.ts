// The types of the observations that workers record, as one line of JSON each, before they publish results.
import type { CodeUse } from "@acme/protocol";
import type { Dependency } from "./dependency.js";
import type { FileStamp } from "./file-versions.js";

/** Says what was not observed and why, as in `srun starts programs elsewhere`. */
export type ObservationGap = string;

/**
 * A path that an attempt has written, and the state in which it left it. That may be unknown.
 *
 * - `made`: created or overwritten. `folder`: a folder was created.
 * - `updated`: changed after it was read, or appended to.
 * - `removed`: deleted, or only temporary.
 */
export type Output = readonly [
  path: string,
  how: "made" | "folder" | "updated" | "removed",
  stamp?: FileStamp | undefined,
];

interface CallRef {
  /** The number of the call, or `wholeRun`. */
  readonly i: number;
  /** The revision under which the call ran. */
  readonly revision: number;
}

/**
 * `started` means that the call may now overwrite its earlier output files. `untouched` cancels that: it
 * wrote nothing.
 */
export interface StartLine extends CallRef {
  readonly state: "started" | "untouched";
}

/** What one attempt of a call has used and written. All paths are absolute. */
export interface AttemptLine extends CallRef {
  readonly state: "succeeded" | "failed";
  readonly cwd: string;
  /** Set if the call was still running. It may have changed its outputs since, and its `uses` are unknown. */
  readonly isUnfinished?: true;
  /** When the states of the outputs were taken. It is 0 if that is unknown. */
  readonly t: number;
  readonly used?: readonly Dependency[];
  /** Long lists that many calls use are stored once, in `defines`, and named by their ids in `shared`. */
  readonly shared?: readonly string[];
  readonly defines?: readonly (readonly [id: string, entries: readonly Dependency[]])[];
  /** The id of the process or thread that ran the call. Its lines are in call order. */
  readonly process?: string | undefined;
  /** What all later calls of the process also depend on, because it may have kept the answer. */
  readonly persistent?: readonly Dependency[];
  /** What counts for all calls of the revision: modules, variables and installed software. */
  readonly common?: readonly Dependency[];
  /** Which code of Python modules has run or was read. That too counts for all calls of the revision. */
  readonly uses?: readonly CodeUse[];
  /** Versions that only the report shows, as in `Python 3.12.1`. */
  readonly versions?: readonly string[];
  readonly outputs?: readonly Output[];
  /** Versions of large files that calls have used, with their hashes. These lines are of `wholeRun`. */
  readonly hashes?: readonly (readonly [path: string, hashed: FileStamp])[];
  /** Set if it has tested paths and run a program, whose questions about sizes look like such tests. */
  readonly ranPrograms?: true;
  readonly gaps?: readonly ObservationGap[];
  /** The outdated outputs of earlier attempts because of which this one has failed. */
  readonly stale?: readonly string[];
  /** The names of its writes to files that other calls also write, if it has read them back. */
  readonly readBack?: readonly string[];
  /** Such writes of other calls, into which this one may have written. Their results do not count. */
  readonly damaged?: readonly string[];
}

export type ObservedLine = StartLine | AttemptLine;

/** In place of a call's number, for outputs that the run's owner has recorded. */
export const wholeRun = -1;

/** An output that was made from something that has changed since. A call that uses it fails. */
export interface StaleOutput {
  readonly path: string;
  readonly stamp: FileStamp;
  /** The number of the call that made it. */
  readonly maker: number;
  /**
   * By default it fails every call that reads it, and its maker if that only finds it. `any` if its maker has
   * been removed, so that any call may take its place. `maker` if it was overwritten, and is input for the others.
   */
  readonly scope?: "any" | "maker" | undefined;
  readonly reason: string;
}
