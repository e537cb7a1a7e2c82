// Python runs maps and reads runs through a Node process, `acme serve`, with which it exchanges JSON lines. This
// file has their types: `ServeRequest` and `ServeEvent` at the end, preceded by their parts.
// docs/reference/serve.md describes them for the authors of other front ends.
//
// The "kernel" is the user's Python process. A "growing map" is one to which calls are submitted while it runs.

import type { PickledConfigs } from "./config-flows.js";
import type { LineRequest } from "./line-frames.js";

/** A function that Python has pickled, with the arguments of its calls. A stored one may lack any optional field. */
export interface PickledFunction {
  /** The format version of the archive and fingerprints. Undefined for the first. */
  readonly format?: number | undefined;
  /**
   * Present if an earlier release started the run. `format` is that release's.
   * `isSameCode` is true if the function is unchanged since.
   */
  readonly migration?: { readonly isSameCode: boolean; readonly format?: number } | undefined;
  /**
   * For such a run, the class of an object whose state formats 1 and 2 compared only in part. The key is a
   * name in `parts` or an argument's fingerprint.
   */
  readonly extended?: Readonly<Record<string, string>> | undefined;
  /** Fingerprints of the function and of all that it captures, by name. They alone identify its code. */
  readonly parts: Readonly<Record<string, string>>;
  /**
   * Short fingerprints of attributes. The outer key is a name in `parts` or an argument's fingerprint, and
   * the inner key is the attribute's path.
   */
  readonly details?: Readonly<Record<string, Readonly<Record<string, string>>>> | undefined;
  /** The folder that holds `files`. The first file is the archive, and the rest are its large buffers. */
  readonly folder: string;
  readonly files: readonly string[];
  /** Where workers leave large results that are not stored. Default: `folder`. */
  readonly resultsFolder?: string | undefined;
  /** For a growing map that stores nothing, the archive itself in base64. `files` then does not name it. */
  readonly archive?: string | undefined;
  /** The arguments that are passed by position, in their order. */
  readonly positional: readonly string[];
  /** Folders with the user's modules. Relative paths are resolved against the working directory. */
  readonly path: readonly string[];
  /** The kernel's `sys.path`, with the kinds that `search_path.py` defines. */
  readonly searchPath?: readonly (readonly [folder: string, kind: string])[] | undefined;
  /** The versions of the packages that the kernel has loaded. A call that uses another one fails. */
  readonly versions?: Readonly<Record<string, string>> | undefined;
  /** The files of the user's modules that the kernel has loaded, by module name. */
  readonly modules?: Readonly<Record<string, string>> | undefined;
  /** The names of those modules that an import would not find. */
  readonly pinned?: readonly string[] | undefined;
  /** Installed modules that an idle Python process may import in advance, before it receives the function. */
  readonly packages?: readonly string[] | undefined;
  /** The variables and attributes that the function's code names. */
  readonly names?: readonly string[] | undefined;
  /** The digests of its functions, by a key that ignores the names of local variables. Only Python reads them. */
  readonly spellings?: Readonly<Record<string, readonly string[]>> | undefined;
  /** Strings in the function's code that look like names of environment variables. */
  readonly variableNames?: readonly string[] | undefined;
  /**
   * Present if calls get random streams of their own. `generators` names those that the kernel has split, and
   * `mapNumber` counts its earlier maps. Absent for joblib's calls.
   */
  readonly streams?:
    | { readonly mapNumber: number; readonly generators: readonly string[] }
    | undefined;
  /**
   * Hashes of the settings that count only for the calls which report them, such as a global seed, by their name in
   * messages. Those that have their defaults are left out.
   */
  readonly settings?: Readonly<Record<string, string>> | undefined;
  /** For a run that has already begun with this code, the set-up that stops only new runs. */
  readonly waived?: readonly string[] | undefined;
  /** Absent if every config counts whole, as in a growing map. */
  readonly configs?: PickledConfigs | undefined;
  /** For a growing map, what the kernel needs to find its calls again. `_replay.py` describes it. */
  readonly replay?: unknown;
  /** The global generators that the kernel has seeded, as `global_streams.py` reads them. */
  readonly seeds?: Readonly<Record<string, readonly [root: string, isStated: boolean]>> | undefined;
  /** Present if each process has a line to the kernel. */
  readonly line?: LineRequest | undefined;
  /** Present if the calls are the leases of a live pool, for `lease.py`. */
  readonly pool?: Readonly<Record<string, string | number | boolean>> | undefined;
  /** The kernel's warning filters, as `warned.py` writes them. They decide which warnings calls show. */
  readonly warningFilters?: readonly (readonly (string | number)[])[] | undefined;
}

/** One argument of all calls: an entry per call, or a single one if they share it. */
export interface MappedArgument {
  readonly name: string;
  readonly isShared: boolean;
  /**
   * The values as shown in tables and messages. Numbers that JSON would change are wrapped, as in `{
   * $float: "1.0" }` and `{ $int: "…" }`.
   */
  readonly labels: readonly unknown[];
  /** References that identify the values and let Python load them. Empty for a table-only column. */
  readonly references: readonly string[];
}

/** The calls of a map from Python. */
export interface PickledMap {
  readonly name: string;
  /** The modules that the pickles need. The user's own modules among them are watched for edits. */
  readonly imports: readonly string[];
  /**
   * The user files that the sender found by following `imports`. If the map runs with the same `python` and
   * `cwd`, no extra process has to be started to check them.
   */
  readonly searched?: {
    readonly python: string;
    readonly cwd: string;
    readonly modules: readonly (readonly [path: string, isNeighbour: boolean])[];
    /** The config files that they only parse. */
    readonly parsed: readonly string[];
  };
  readonly pickled: PickledFunction;
  readonly count: number;
  readonly arguments: readonly MappedArgument[];
  /** Whether one of several arguments was spread without a marker. The map then prints how it has spread them. */
  readonly isGuessed?: boolean;
  /**
   * The fingerprints and references (by argument) in the format of the earlier release that started the
   * run, if one did.
   */
  readonly former?: {
    readonly parts?: PickledFunction["parts"];
    readonly references: Readonly<Record<string, readonly string[]>>;
    /** The names in `settings` that the run's results may depend on, if that release recorded none. */
    readonly settings?: readonly string[];
  };
}

/** Requests the function stored under a name in a run folder. */
export interface StoredRequest {
  readonly function: string;
  readonly outputDir?: string | undefined;
}

/** Asks for the environment variables of a map's calls. */
export interface VariablesRequest extends StoredRequest {
  /** Undefined if the map cannot be pickled, in which case the stored run's calls are assumed. */
  readonly map?: PickledMap | undefined;
  readonly count: number;
  /** The base seed to use if the folder holds no run yet. */
  readonly seed: number;
}

/** Asks where the pickles of the next map belong. */
export interface PlaceRequest {
  readonly function: string;
  readonly outputDir?: string | undefined;
  readonly cleanupThresholdDays?: number | undefined;
  /** True if the map's results are not stored as files. */
  readonly isTemporary?: boolean | undefined;
  /** True if only this machine needs a temporary folder. Otherwise it is in the working directory. */
  readonly isLocal?: boolean | undefined;
  /** Takes the place of the working directory for that, if it exists. */
  readonly parent?: string | undefined;
  /** True if the folder is for growing maps, and stays until `endMaps`. */
  readonly isHeld?: boolean | undefined;
}

/** How the variables of a submitted call's function differ from those of the first call in its run. */
export interface SubmittedVariables {
  /** The labels of those that differ, by name. */
  readonly values: Readonly<Record<string, unknown>>;
  /** The labels that they had in the first call, as far as those are known. */
  readonly first?: Readonly<Record<string, unknown>> | undefined;
  /** The first call's variables that this function does not have. */
  readonly lacking?: readonly string[] | undefined;
}

/** A call of a growing map. It carries its function, since that may differ from the map's first. */
export interface SubmittedCall {
  /** The `position` of the event that tells its outcome. */
  readonly id: number;
  /** Identifies the call in its run, and differs between equal calls. Empty if nothing is stored. */
  readonly key: string;
  readonly labels: Readonly<Record<string, unknown>>;
  readonly variables?: SubmittedVariables | null | undefined;
  readonly references: Readonly<Record<string, string>>;
  readonly positional: readonly string[];
  /** Gives equal calls different random streams. */
  readonly repeat: number;
  /** The entries of its archive by name, as indexes into the request's `entries`. */
  readonly entries: Readonly<Record<string, number>>;
  /** The folder of its large buffers. */
  readonly folder: string;
}

/** Asks to put the stored run that a step of a joblib block continues into the step's folder. */
export interface ArrangeRequest {
  /** The absolute path of the block's folder. The step's folder in it is named by its number. */
  readonly block: string;
  readonly number: number;
  readonly map: PickledMap;
  readonly update: boolean;
  /** Whether the block has the option `seed`. */
  readonly keepsSeed: boolean;
  /** From the answer for the step before. */
  readonly displaced: readonly string[];
}

/** A run of the function `name` that was renamed or copied within the folder of its block. */
export interface MovedRun {
  readonly from: string;
  readonly to: string;
  readonly name: string;
}

export interface Arrangement {
  /** The folders that the block has set aside or updated so far. */
  readonly displaced: readonly string[];
  readonly moves: readonly MovedRun[];
  /** Whether the map may change the run's list of calls without `update`. */
  readonly takesOtherInputs: boolean;
}

type Options = Readonly<Record<string, unknown>>;

interface RunTarget {
  readonly folder: string;
  readonly name?: string | undefined;
  /** Allows operations that execute another user's code. */
  readonly trust?: boolean | undefined;
  /** The reply to the `version` request. Results of any other version are not read. */
  readonly version?: string | undefined;
}

/** A line that `acme serve` reads. */
export type ServeRequest = {
  readonly id: number;
  readonly cwd?: string | undefined;
  /** The variables to set in the server. Null removes one. */
  readonly env?: Readonly<Record<string, string | null>> | undefined;
  /** The command line for the calls of maps, with the script's name first. */
  readonly argv?: readonly string[] | undefined;
  /** Present if the log records of a map's calls are wanted. */
  readonly handlers?: LineRequest["handlers"];
} & (
  | ({ readonly op: "place" } & PlaceRequest)
  | ({ readonly op: "arrange" } & ArrangeRequest)
  | { readonly op: "undoMoves"; readonly block: string; readonly moves: readonly MovedRun[] }
  | ({ readonly op: "stored" | "tags" } & StoredRequest)
  | ({ readonly op: "variables" } & VariablesRequest)
  | {
      readonly op: "compute" | "detach" | "plan";
      readonly map: PickledMap;
      readonly options: Options;
    }
  | ({ readonly op: "resume"; readonly detach?: boolean; readonly options: Options } & RunTarget)
  | ({ readonly op: "version" | "wait" | "cancel" } & RunTarget)
  | ({ readonly op: "describe"; readonly isLookup?: boolean | undefined } & RunTarget)
  | ({ readonly op: "count"; readonly atMost?: number | undefined } & RunTarget)
  | ({ readonly op: "table"; readonly withLayout?: boolean | undefined } & RunTarget)
  | ({ readonly op: "report"; readonly file?: string | undefined } & RunTarget)
  | ({
      readonly op: "values";
      readonly from: number;
      readonly to: number;
      /** Positions to leave out, such as those of failed calls. */
      readonly skip?: readonly number[] | undefined;
    } & RunTarget)
  | {
      readonly op: "setup";
      readonly site: "local" | "slurm" | "esi" | "bic";
      readonly options: Options;
    }
  | { readonly op: "grow"; readonly map: PickledMap; readonly options: Options }
  | {
      readonly op: "submit";
      /** The `id` of the request `grow`. */
      readonly map: number;
      /** Rises whenever the program submits calls. It may have changed files before. */
      readonly round: number;
      readonly entries: readonly string[];
      readonly calls: readonly SubmittedCall[];
    }
  | { readonly op: "isLocal"; readonly options: Options }
  | { readonly op: "versionOfMap"; readonly map: PickledMap }
  | { readonly op: "finish"; readonly map: number }
  | { readonly op: "interrupt" | "release" | "endJobs" | "endMaps" | "withdraw" }
);

/** A result for Python. It is one pickle, or the datasets to which its recipe refers. */
export interface ValueData {
  readonly recipe?: string | undefined;
  /** NumPy's type of each dataset, or `str` for texts that each end with NUL. */
  readonly dtypes?: readonly string[] | undefined;
  /** The pickle, or the elements of each dataset. Empty if they are in `file`. */
  readonly parts: readonly Uint8Array[];
  /** The bytes of the stored result, their checksum, and where the parts are in `path`. */
  readonly file?: {
    readonly path: string;
    readonly at: number;
    readonly bytes: number;
    readonly crc32: number;
    readonly ranges: readonly (readonly [at: number, bytes: number])[];
  };
}

/** A line that `acme serve` writes while it works on a request. */
export type ServeEvent =
  | {
      readonly event: "progress";
      readonly total: number | null;
      /** Successful calls only. */
      readonly done: number;
      readonly failed: number;
      /** How many of the successful calls had their results before this map began. */
      readonly resumed?: number | undefined;
      /** With the option `listsFinished`, the positions whose results were stored since the last event. */
      readonly finished?: readonly number[] | undefined;
      readonly firstFailure?: string | undefined;
      readonly dashboard?: string | undefined;
      /** How to reach the dashboard, or what a detached run waits for. */
      readonly note?: string | undefined;
    }
  /** Rows of a table as JSON objects, each followed by a comma. */
  | { readonly event: "rows"; readonly text: string }
  /** A piece of a part that is too long for one line. The `value` event has the last piece. */
  | {
      readonly event: "bytes";
      readonly position: number;
      readonly part: number;
      readonly base64: string;
    }
  | (Omit<ValueData, "parts"> & {
      readonly event: "value";
      readonly position: number;
      /** In base64. */
      readonly parts: readonly string[];
      readonly isTrusted: boolean;
      /** How long a submitted call took, unless it was stored before. */
      readonly ms?: number | undefined;
      /** Whether a submitted call was stored before. */
      readonly isReplayed?: true | undefined;
    })
  /** A submitted call has failed. `exception` is the base64 of a pickle, if Python could make one. */
  | {
      readonly event: "failed";
      readonly position: number;
      readonly code: string;
      readonly message: string;
      readonly exception?: string | undefined;
    }
  /** A growing map has stopped, and its calls get no further events. */
  | {
      readonly event: "stopped";
      readonly map: number;
      readonly code: string;
      readonly message: string | undefined;
    }
  /** How many submitted calls can run at once. */
  | { readonly event: "slots"; readonly count: number };
