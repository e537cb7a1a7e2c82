// The types of what a Python process that executes calls (`call-process.ts`) is sent, and of what it reports.

import type { CodeUse } from "@acme/protocol";
import type { PythonCallRules, PythonImport, PythonSource } from "../python-programs.js";

/** The package around a Python file. */
export interface PackagePlace {
  /** The folder that holds the outermost package. */
  readonly root: string;
  /** Whether the file is imported as a module of the package, rather than as a script. */
  readonly isMember: boolean;
}

export interface ServedFile extends PythonSource {
  readonly path?: string | undefined;
  readonly package?: PackagePlace | undefined;
}

/** The function that a process calls, and the format of its results. */
export type ServedFunction = (PythonImport | ServedFile) &
  Pick<PythonCallRules, "form"> & {
    /** Sources by absolute path, which are imported instead of those files, in child processes too. */
    readonly texts?: Readonly<Record<string, string>> | undefined;
    /** What becomes `sys.argv`. Without `script`, its first item is the function's file. */
    readonly commandLine?: {
      readonly args: readonly string[];
      readonly script?: string | undefined;
    };
    /** The number that `multiprocessing` shows for the process. */
    readonly slotNumber?: number | undefined;
    /** The dimensions of one result, if results are stacked. */
    readonly rank?: number | undefined;
  };

export interface ProcessUsage {
  /** The CPU time since the process started. */
  readonly cpuMs: number;
  /** The peak memory during the request. `keptBytes` is the memory in use afterwards. */
  readonly peakBytes: number;
  readonly keptBytes: number;
}

/** What a process has done with files since its last answer, as `reports.py` describes it. */
export interface ProcessFiles {
  /** The unfiltered records of the preloaded library, followed by those of Python's hooks. */
  readonly records: string;
  /** Whether the process runs with that library. If not, Python's hooks record the files that it opens. */
  readonly hasLibrary: boolean;
  /** When the request began and ended. Present after a load, and whenever there are records. */
  readonly times?: { readonly startMs: number; readonly endMs: number };
  /** The folders that certainly hold the user's files. Present only after a load. */
  readonly project?: readonly string[];
  /** The version of Python. Present only after a load. */
  readonly version?: string;
  /** For each `lru_cache` that holds file contents, its hits and the files opened since the last answer. */
  readonly caches?: readonly {
    readonly id: number;
    readonly hits: number;
    readonly paths: readonly string[];
  }[];
  /** The newly loaded modules of the user's. Those that were not stored have a hash. */
  readonly modules?: readonly (readonly [path: string, sha256?: string])[];
  /** What it has newly done with the code of those modules. */
  readonly uses?: readonly CodeUse[];
  /** The settings of a notebook's kernel that the call depends on, with their hashes. */
  readonly settings?: Readonly<Record<string, string>>;
  /** Whether the request failed without writing anything except printed output. */
  readonly wroteNothing: boolean;
}

export interface Call {
  readonly args: readonly unknown[];
  readonly keywords: Readonly<Record<string, unknown>>;
  /** How many earlier calls of the map have equal arguments. It varies the call's random streams. */
  readonly repeat?: number | undefined;
  /** The environment variables to set for the call. */
  readonly environment: Readonly<Record<string, string>>;
}

/** What holds for all calls of a batch. */
export interface BatchRules {
  /** Python ends the batch early at this time, size of its answers, or memory that it keeps between calls. */
  readonly limits?: {
    readonly ms?: number;
    readonly answerBytes?: number;
    readonly keptBytes?: number;
  };
  /** Whether large arrays of the results may stay in Python; see `CallProcess.held`. */
  readonly holdsArrays?: boolean | undefined;
  /** If set, Python's hooks write their records to the library's file at once, since no answer may come. */
  readonly mayBeKilled?: boolean | undefined;
  /** Whether to find out `ProcessFiles.wroteNothing`, which is otherwise false. */
  readonly countsWrites?: boolean | undefined;
}
