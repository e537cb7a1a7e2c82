// The content of `run.json`, and a run as it is known from that file.
// Only types.
import type { CallList } from "../core/match-calls.js";
import type { FileOutputKind, StorageRules } from "../files/result-values.js";
import type { RunPlace } from "./project-move.js";
import type { RunPaths } from "./run-paths.js";

/** What is written; `schema` changes when an older reader would misunderstand. */
export interface RunFile {
  /** The older ones are explained in `migration.ts`. */
  readonly schema: 1 | 2 | 3 | 4;
  /** The last revision that an earlier version has planned. */
  readonly migratedAt?: number;
  readonly runId: string;
  /** The function's own name, and its name in file names. */
  readonly function: string;
  readonly name: string;
  /** null: as many as came. */
  readonly count: number | null;
  readonly created: string;
  readonly resultShape: { readonly slot: readonly (number | "inf")[]; readonly at: number } | null;
  readonly resultDtype: string | null;
  /** Default: `"files"`. */
  readonly output?: FileOutputKind;
  readonly fsync: boolean;
  /** The container holds all results, and the files of the calls may be gone. */
  readonly tidied?: true;
  /** From which the seeds of calls are made; default 0. */
  readonly seed?: number;
  /** Counts the accepted plans that differed from the one before; default 0. */
  readonly revision?: number;
  /** Where it was started last; the paths in its function and inputs are those of that place. */
  readonly place?: RunPlace | undefined;
  /** The file of a Python function whose text is stored. */
  readonly pythonFile?: string | undefined;
  /** Every version of the code that was accepted, the newest last. */
  readonly code: readonly CodeVersion[];
  /** Patterns of files that are no dependencies. */
  readonly ignore?: readonly string[] | undefined;
  /** What makes its results doubtful. */
  readonly warnings?: readonly RunWarning[] | undefined;
  readonly inputs: {
    readonly sha256: string;
    readonly bytes: number;
    /** False: too large to keep, so that a run goes on only where its inputs are made again. */
    readonly stored: boolean;
  };
}

export interface CodeVersion {
  /** The `code_hash` of its results. */
  readonly sha256: string;
  /** The hash in the name of the function's file; default: the same. */
  readonly stored?: string;
  /** The hash of the function and its files as they were last seen, if that is not `sha256`. */
  readonly alias?: string;
  readonly since: string;
  /** The first revision that had it; default 0. */
  readonly revision?: number;
  /** What had changed, if a plain resume took it over with a warning. */
  readonly doubt?: string;
}

export interface RunWarning {
  /**
   * `files`: each plan finds these anew. `inputs`: of how they were read. `calls`: of what they did.
   * `session`: why calls wait or have stopped, until the next plan.
   */
  readonly of: "files" | "inputs" | "calls" | "session";
  readonly text: string;
  /** The revision whose results it is about, for those of calls. */
  readonly revision?: number;
}

/** A run as its folder tells it. */
export interface StoredRun {
  readonly run: RunFile;
  readonly rules: StorageRules;
  readonly paths: RunPaths;
  readonly calls: CallList;
}
