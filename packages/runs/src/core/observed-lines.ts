// What workers record of their calls, a line of JSON each, before they publish the results.
// Only types, which both the writers and the readers of these lines need.
import type { FileStamp } from "./file-versions.js";

/** A file that was read, and its version at that moment. */
export type FileRead = readonly [path: string, version: FileStamp];

/** A Python installation, as far as a process has imported it. */
export interface PythonEnvironment {
  readonly version: string;
  /** The folder of the installation or virtual environment. */
  readonly prefix?: string;
  readonly packages: Readonly<Record<string, string>>;
}

interface OfCall {
  /** The number of the call. */
  readonly i: number;
  /** The revision of the plan under which it ran. */
  readonly revision: number;
}

/** `started`: it may now rewrite the files that its old result made. `untouched`: it failed and has not. */
export interface StartLine extends OfCall {
  readonly state: "started" | "untouched";
}

/** The files of one attempt of a call; all paths are absolute. */
export interface FilesLine extends OfCall {
  readonly state: "succeeded" | "failed";
  readonly cwd: string;
  /** Files that it names, and that may have changed between the plan and its start. */
  readonly named?: readonly FileRead[];
  /** Files that Python opened for it. */
  readonly reads?: readonly FileRead[];
  /** The Python process that made it; the lines of a process are in the order of its calls. */
  readonly process?: string | undefined;
  /** Files that also count for all later calls of that process, which may have kept their content. */
  readonly lasting?: readonly FileRead[];
  /** The user's modules that the process has imported since its last line. */
  readonly modules?: readonly (readonly [path: string, sha256: string])[];
  readonly environment?: PythonEnvironment | undefined;
  /** Files that it certainly wrote. */
  readonly wrote?: readonly string[];
  /** Files that came into being while it ran. */
  readonly appeared?: readonly string[];
  /** Files that changed while it ran, by its doing or by somebody else's. */
  readonly changed?: readonly string[];
}

export type ObservedLine = StartLine | FilesLine;

/** Stands for the number of a call where a change is known only of the run as a whole. */
export const anyCall = -1;

/** The same where so few files have changed that somebody has probably edited them. */
export const anyEditor = -2;
