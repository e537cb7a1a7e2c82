// The types in which a process reports what it has used to the code that runs its calls.

import type { CodeUse } from "@acme/protocol";
import type { Dependency } from "../model/dependency.js";

/** What has been recorded of a process and its descendants, in the format of `record-format.ts`. */
export interface CallRecords {
  readonly text: string;
  /** Why the preloaded library was not available, if so. */
  readonly unavailable?: string | undefined;
  /** The environment of the process, which says where its temporary files and caches are. */
  readonly env: Readonly<Record<string, string | undefined>>;
  /** When the call or the import began. */
  readonly startMs: number;
  /** Further folders that hold the user's files, even below /tmp or /usr: those of a Python function. */
  readonly project?: readonly string[] | undefined;
  /** The files to which a program that is still running prints. */
  readonly logs?: readonly string[] | undefined;
  /** The name of the process's record file, and the trails that these records make needless. */
  readonly name?: string | undefined;
  readonly trails?: readonly string[] | undefined;
}

/** What a Python process has used since its last answer. All paths are absolute. */
export interface ObservedFiles {
  /** True if the files were used while importing the function, rather than by a call. */
  readonly isImport: boolean;
  readonly records: CallRecords;
  /** The settings of a Python program that count for this call, such as a seed, with their hashes. */
  readonly settings?: Readonly<Record<string, string>> | undefined;
  /** For each `lru_cache` that holds file contents, its hits and the files opened since the last answer. */
  readonly caches?:
    | readonly { readonly id: number; readonly hits: number; readonly paths: readonly string[] }[]
    | undefined;
  /** The modules outside installed packages that were imported. Those from stored copies have no hash here. */
  readonly modules: readonly (readonly [path: string, sha256?: string | undefined])[];
  readonly uses?: readonly CodeUse[] | undefined;
  /** With an import, the version of Python. */
  readonly version?: string | undefined;
  /** True if the call is known not to have changed any file. */
  readonly wroteNothing: boolean;
  /** With an import, what the process has used for earlier maps without a run folder. */
  readonly unrecorded?: readonly Dependency[] | undefined;
}
