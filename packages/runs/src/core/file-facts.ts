// What a plan knows of files: those that calls name, and what they were and are.
// Reads no files.
import type { FileTable, FileVersion } from "./file-versions.js";
import type { Observations } from "./observations.js";

/** Files that a call is known to depend on before it runs. Many calls may share one group. */
export interface FileGroup {
  /**
   * `named`: by an argument; `folder`: in a folder that an argument names; `needed`: declared; `code`: named
   * by the fixed words of a command, or loaded with a function, and no script.
   */
  readonly kind: "named" | "folder" | "needed" | "code";
  readonly files: readonly string[];
  /** The key under which the names of these files are a version of their own, for a folder or glob. */
  readonly listing?: string | undefined;
}

/** The key of the listing of a folder that an argument names. */
export const folderListing = (folder: string): string => `${folder}/*`;

/** What the files of a run were and are. */
export interface FileFacts {
  readonly table: FileTable;
  readonly observations: Observations;
  /** As they are now; undefined for one that has vanished. */
  readonly present: ReadonlyMap<string, FileVersion | undefined>;
  /** When a call of the run may last have been running. */
  readonly activeUntilMs: number;
  /** Whether the user has excluded an observed file, or one in a folder. */
  readonly isIgnored: (path: string) => boolean;
}

/** A result, and the files that its call names. */
export interface Fingerprint {
  readonly id: number;
  readonly revision: number;
  /** When its call ended. */
  readonly endedMs: number;
  readonly groups: readonly FileGroup[];
}
