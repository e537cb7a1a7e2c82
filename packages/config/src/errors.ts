// Defines `ConfigError`. It has the shape of every acme error (a literal `code`, structured fields and the
// shared brand), but does not extend `AcmeError`, to avoid depending on the package that defines it.

const brand: unique symbol = Symbol.for("acme.error") as never;

/**
 * - `CONFIG_UNREADABLE`: the file named by `ACME_CONFIG` is missing or cannot be read
 * - `CONFIG_SYNTAX`: a file is not valid YAML or JSON
 * - `TEXT_ENCODING`: a file is not text in an encoding that is read
 * - `CONFIG_NOT_A_MAP`: a file or section is not a mapping of names to values
 * - `CONFIG_MISSING`: a setting without a default is not set
 * - `CONFIG_VALUE`: a value has the wrong type, or is not a valid size or duration
 */
export type ConfigErrorCode =
  | "CONFIG_UNREADABLE"
  | "CONFIG_SYNTAX"
  | "TEXT_ENCODING"
  | "CONFIG_NOT_A_MAP"
  | "CONFIG_MISSING"
  | "CONFIG_VALUE";

/** Where a value came from: a file and line, or the name of an environment variable. */
export interface Origin {
  /** The file that contains the value. Absent for environment variables and values given in code. */
  file?: string | undefined;
  /** Line in that file, counted from 1. */
  line?: number | undefined;
  /** Environment variable the value came from. */
  variable?: string | undefined;
}

export interface ConfigErrorOptions extends Origin {
  code: ConfigErrorCode;
  /** Dotted path of the setting, such as `"distributed.worker.memory.target"`. */
  path?: string | undefined;
  cause?: unknown;
}

/** Thrown for an invalid configuration file, variable or value. The message gives its location. */
export class ConfigError extends Error {
  readonly code: ConfigErrorCode;
  readonly path: string | undefined;
  readonly file: string | undefined;
  readonly line: number | undefined;
  readonly variable: string | undefined;

  constructor(message: string, options: ConfigErrorOptions) {
    const location = describeOrigin(options);
    super(
      location === undefined ? message : `${message} (${location})`,
      "cause" in options ? { cause: options.cause } : undefined,
    );
    this.name = "ConfigError";
    this.code = options.code;
    this.path = options.path;
    this.file = options.file;
    this.line = options.line;
    this.variable = options.variable;
  }

  /** True on every acme error, whichever package made it. */
  get [brand](): true {
    return true;
  }
}

/**
 * Describes where a value was set. Returns undefined for values given in code.
 *
 * @example
 * ```ts
 * describeOrigin({ variable: "DASK_SCHEDULER_ADDRESS" }); // "environment variable DASK_SCHEDULER_ADDRESS"
 * ```
 */
export function describeOrigin({ file, line, variable }: Origin): string | undefined {
  if (variable !== undefined) return `environment variable ${variable}`;
  if (file === undefined) return undefined;
  return line === undefined ? file : `${file}:${line}`;
}
