// The types of the observations that workers record, as one line of JSON each, before they publish results.
import type { FileStamp } from "./file-versions.js";

/**
 * A file that was read, and its version at that moment. `native` means that only the preloaded library saw
 * it. So does `rewritten`, but the call then changed or removed the file, and the version is the one it left.
 */
export type FileRead = readonly [
  path: string,
  version: FileStamp,
  readKind?: "native" | "rewritten",
];

/** Says what was not observed and why, as in `srun starts programs elsewhere`. */
export type ObservationGap = string;

/** A Python installation, with the packages that a process has imported. */
export interface PythonEnvironment {
  readonly version: string;
  /** The folder of the installation or virtual environment. */
  readonly prefix?: string;
  readonly packages: Readonly<Record<string, string>>;
}

interface CallRef {
  /** The number of the call. */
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

/** The files of one attempt of a call; all paths are absolute. */
export interface FilesLine extends CallRef {
  readonly state: "succeeded" | "failed";
  readonly cwd: string;
  /** Files named by the call that may have changed between planning and its start. */
  readonly named?: readonly FileRead[];
  /** Files that were opened for reading during the call. */
  readonly reads?: readonly FileRead[];
  /** The id of the Python process that ran the call. A process's lines are in call order. */
  readonly process?: string | undefined;
  /** Files on which all later calls of the process also depend, because it may have cached their content. */
  readonly lasting?: readonly FileRead[];
  /** The user's modules that the process has imported since its last line. */
  readonly modules?: readonly (readonly [path: string, sha256: string])[];
  readonly environment?: PythonEnvironment | undefined;
  /** Files that the call is known to have written. */
  readonly wrote?: readonly string[];
  /** For a fully observed program, how many of those are not its logs. They come first. */
  readonly fileCount?: number;
  /** Files that were created while the call ran. */
  readonly appeared?: readonly string[];
  /** Files that changed while the call ran, whether or not the call changed them. */
  readonly changed?: readonly string[];
  /** Why some files of this call, or of later calls in its task, may be missing here. */
  readonly gaps?: readonly ObservationGap[];
}

export type ObservedLine = StartLine | FilesLine;

/** A placeholder call number, for a change that can only be attributed to the run as a whole. */
export const anyCall = -1;

/** Like `anyCall`, but used when so few files changed that a person probably edited them. */
export const anyEditor = -2;
