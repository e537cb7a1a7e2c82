// Types that describe a run's input files to plan.ts, which decides what to recompute. They cover the files
// that calls name (mention in their arguments), and the past and present versions of those files.
import type { FileTable, FileVersion } from "./file-versions.js";
import type { Observations } from "./observations.js";

/** Files that a call is known to depend on before it runs. Many calls may share one group. */
export interface FileGroup {
  /**
   * - `named`: an argument names the file.
   * - `folder`: an argument names the folder that contains it.
   * - `needed`: it is declared with `needs`.
   * - `code`: it is not a script, but is named by a command's constant arguments or loaded with the
   *   function.
   * - `mentioned`: its name merely occurs in a batch script. A change never blocks a resume.
   */
  readonly kind: "named" | "folder" | "needed" | "code" | "mentioned";
  /** Set if every call has this group, although each may use only some of its files. */
  readonly isCommon?: true;
  readonly files: readonly string[];
  /** For a folder or glob, the key under which its list of file names is versioned. */
  readonly listing?: string | undefined;
}

/** The key of the listing of a folder that an argument names. */
export const folderListing = (folder: string): string => `${folder}/*`;

/** The recorded and current state of a run's files. */
export interface FileStates {
  readonly table: FileTable;
  readonly observations: Observations;
  /** The current version of each file. Undefined for a deleted file. */
  readonly present: ReadonlyMap<string, FileVersion | undefined>;
  /** The latest time at which any call of the run may have been running. */
  readonly activeUntilMs: number;
  /** Whether the user has excluded an observed file, or one in a folder. */
  readonly isIgnored: (path: string) => boolean;
  /** The files that are compared as code, whether or not a call was seen to read them. */
  readonly code?: ReadonlySet<string>;
  /** Whether a result is a program's, and every file that it read is known. */
  readonly isFullyObserved?: (result: Pick<Fingerprint, "revision" | "endedMs">) => boolean;
}

/** A result, and the files that its call names. */
export interface Fingerprint {
  readonly id: number;
  readonly revision: number;
  /** When the call ended. */
  readonly endedMs: number;
  readonly groups: readonly FileGroup[];
}
