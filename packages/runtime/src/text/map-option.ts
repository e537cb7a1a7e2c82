// The fields of an entry in the table of map options (`map-option-table.ts`).

/** The checks that an entry can name. They are implemented in the client's `option-checks.ts`. */
export type OptionCheck =
  | "boolean"
  | "choice"
  | "count"
  | "gpus"
  | "gracePeriod"
  | "interpreter"
  | "lines"
  | "logfile"
  | "memory"
  | "name"
  | "patterns"
  | "positiveCount"
  | "resume"
  | "seconds"
  | "seed"
  | "stages"
  | "stopClient"
  | "text"
  | "time";

export interface MapOption {
  /**
   * Where the value goes: into the options of `compute()` (the default), into its `resume` object, or only
   * to `detach()`. With `"front"`, the command line and Python interpret the value themselves.
   */
  readonly target?: "resume" | "detach" | "front";
  /** The flag in Commander's syntax, such as `"-w, --workers <n>"`. Without a placeholder it is a switch. */
  readonly flag?: string;
  /** The flag's line in `--help`. */
  readonly help?: string;
  /** How the flag's text is converted. `"names"` and `"calls"` split at commas. Default: not at all. */
  readonly parse?: "count" | "calls" | "names" | "number" | "repeatable" | "seconds";
  /** The allowed values of the flag, and of the check `"choice"`. */
  readonly choices?: readonly string[];
  /** The value of the flag if it is not given. */
  readonly flagDefault?: string;
  /** The name of an option whose flag cannot be combined with this flag. */
  readonly conflicts?: string;
  /** The keyword argument in Python. */
  readonly python?: string;
  /** How `compute()` validates the value. Without a check, the code that uses the value validates it. */
  readonly check?: OptionCheck;
  /** Describes a valid value in the error message, in place of the check's own description. */
  readonly expected?: string;
  /** Whether a resumed run reuses the value of its earlier sessions. */
  readonly kept?: true;
  /** Whether the value may differ between calls, as a function or as a `{column}` of the inputs. */
  readonly perCall?: true;
  /**
   * The option has an effect only if the map starts its own cluster (`"cluster"`), if that cluster also runs
   * in batch jobs (`"jobs"`), or if the map also submits these jobs itself (`"submission"`).
   */
  readonly scope?: "cluster" | "jobs" | "submission";
}

/** Returns `--workers` for the flag `-w, --workers <n>`. */
export const longFlag = (flag: string): string => /--[\w-]+/.exec(flag)?.[0] ?? flag;

/** Whether the API takes this option in milliseconds. Its flag and its Python keyword take seconds. */
export const isInMilliseconds = (name: string): boolean => name.endsWith("Ms");
