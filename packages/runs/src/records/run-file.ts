// Types for `run.json` and for the description of a stored run.
import type { CallList } from "@acme/changes";
import type { FileOutputKind, StorageRules } from "../files/result-values.js";
import type { RunLocation } from "./project-move.js";
import type { RunPaths } from "./run-paths.js";

/** The content of `run.json`. `schema` changes whenever an older release would misread the folder. */
export interface RunFile {
  /** See `migrations/schemas.ts` for the differences between schemas. */
  readonly schema: 1 | 2 | 3 | 4 | 5;
  /** The last revision that was planned under schema 1 or 2, and the last under any earlier schema. */
  readonly migratedAt?: number;
  readonly earlierUntil?: number;
  readonly runId: string;
  /** The function's own name, and its name in file names. */
  readonly function: string;
  readonly name: string;
  /** The number of calls. Null if it was not known in advance. */
  readonly count: number | null;
  readonly created: string;
  readonly resultShape: { readonly slot: readonly (number | "inf")[]; readonly at: number } | null;
  readonly resultDtype: string | null;
  /** Default: `"files"`. */
  readonly output?: FileOutputKind;
  readonly fsync: boolean;
  /** The container holds all results, and the files of the calls may be gone. */
  readonly tidied?: true;
  /** The run's seed, from which the calls' seeds are derived. Defaults to 0. */
  readonly seed?: number;
  /** In a copy that got a seed of its own, the seeds of the results up to each revision, oldest first. */
  readonly earlierSeeds?: readonly { readonly seed: number; readonly until: number }[];
  /** The run's revision, which increases whenever a changed plan is accepted, as in an update. Defaults to 0. */
  readonly revision?: number;
  /** Where the run was last started. Paths in its function and inputs refer to that location. */
  readonly place?: RunLocation | undefined;
  /** The file of a Python function whose text is stored. */
  readonly pythonFile?: string | undefined;
  /** Every version of the code that was accepted, the newest last. */
  readonly code: readonly CodeVersion[];
  /** Patterns of files that do not count as dependencies. */
  readonly ignore?: readonly string[] | undefined;
  /** Warnings that results may be outdated or unreliable. */
  readonly warnings?: readonly RunWarning[] | undefined;
  readonly inputs: {
    readonly sha256: string;
    readonly bytes: number;
    /**
     * False if the inputs are lazy or too large to store. Only a program that recreates them can then
     * resume the run.
     */
    readonly stored: boolean;
  };
}

export interface CodeVersion {
  /** The `code_hash` of the results computed with this version. */
  readonly sha256: string;
  /** The hash in the name of the stored function's file. Defaults to `sha256`. */
  readonly stored?: string;
  /** The hash of the function and its files as they were last seen, if that is not `sha256`. */
  readonly alias?: string;
  /** The versions of kept results that differ from this one only in what cannot matter to them. */
  readonly equals?: readonly string[];
  readonly since: string;
  /** The first revision that used this version. Defaults to 0. */
  readonly revision?: number;
  /** Only in stored runs: the run went on with this version, although the user had not accepted it. */
  readonly doubt?: string;
}

export interface RunWarning {
  /**
   * The subject of the warning:
   * - `files`: input files. Each plan recomputes these warnings.
   * - `inputs`: how the inputs were read.
   * - `calls`: something that calls did.
   * - `session`: why calls are waiting or have stopped. The next plan clears these.
   */
  readonly of: "files" | "inputs" | "calls" | "session";
  readonly text: string;
  /** For a `calls` warning, the revision whose results it concerns. */
  readonly revision?: number;
}

/** A run as described by the records in its folder. */
export interface StoredRun {
  readonly run: RunFile;
  readonly rules: StorageRules;
  readonly paths: RunPaths;
  readonly calls: CallList;
}
