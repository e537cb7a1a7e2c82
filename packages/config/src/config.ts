// An immutable view of the loaded settings, with typed getters whose errors give the value's file and line.

import { ConfigError, type Origin } from "./errors.js";
import {
  describeKind,
  findPath,
  mergeInto,
  type Tree,
  toPlainValue,
  toTree,
} from "./settings-tree.js";
import {
  type ParseBytesOptions,
  type ParseDurationOptions,
  parseBytes,
  parseDurationMs,
} from "./units.js";

/**
 * Loaded settings. Paths are dotted (`"distributed.comm.timeouts.connect"`), and `-` and `_` in names are
 * equivalent. A setting whose value is `null` counts as set: typed getters return `null` if their fallback
 * is `null`, and throw otherwise.
 *
 * @example
 * ```ts
 * const config = loadConfig({ overrides: { "jobqueue.slurm.memory": "4 GiB" } });
 * config.getBytes("jobqueue.slurm.memory", null); // 4294967296
 * ```
 */
export class Config {
  readonly #tree: Tree;

  /** Use `loadConfig` to create instances. */
  constructor(tree: Tree) {
    this.#tree = tree;
  }

  /**
   * Reads a value or a whole section as plain data.
   *
   * @param path - dotted path
   * @param fallback - returned if the setting is not set
   * @throws ConfigError `CONFIG_MISSING` if the setting is not set and there is no fallback
   */
  get<T = unknown>(path: string, ...fallback: [T?]): T {
    const node = findPath(this.#tree, path);
    if (node !== undefined) return toPlainValue(node) as T;
    if (fallback.length > 0) return fallback[0] as T;
    throw new ConfigError(`the setting "${path}" is not set and has no default`, {
      code: "CONFIG_MISSING",
      path,
    });
  }

  /** Returns whether a setting or section exists. */
  has(path: string): boolean {
    return findPath(this.#tree, path) !== undefined;
  }

  /** Returns where a value was set, or undefined for a section or a missing setting. */
  origin(path: string): Origin | undefined {
    const node = findPath(this.#tree, path);
    return node === undefined || node instanceof Map ? undefined : node.origin;
  }

  /**
   * Reads a size in bytes.
   *
   * @param path - dotted path
   * @param fallback - returned if the setting is not set
   * @param options - `wholeBytes`: the total to which fractions such as `0.6` refer
   * @throws ConfigError `CONFIG_VALUE` if the value is not a size
   */
  getBytes<F extends number | null>(
    path: string,
    fallback: F,
    options: ParseBytesOptions = {},
  ): number | F {
    return this.#read(path, fallback, (value) => parseBytes(asQuantity(value, "a size"), options));
  }

  /**
   * Reads a duration in milliseconds. Bare numbers mean seconds unless `options` specifies another unit.
   *
   * @param path - dotted path
   * @param fallback - returned if the setting is not set
   * @throws ConfigError `CONFIG_VALUE` if the value is not a duration
   */
  getDurationMs<F extends number | null>(
    path: string,
    fallback: F,
    options: ParseDurationOptions = {},
  ): number | F {
    return this.#read(path, fallback, (value) =>
      parseDurationMs(asQuantity(value, "a duration"), options),
    );
  }

  /** Reads a number. @throws ConfigError `CONFIG_VALUE` if the value is not a number */
  getNumber<F extends number | null>(path: string, fallback: F): number | F {
    return this.#read(path, fallback, (value) => {
      if (typeof value === "number") return value;
      throw typeError(value, "a number");
    });
  }

  /** Reads true or false. @throws ConfigError `CONFIG_VALUE` when the value is neither */
  getBoolean<F extends boolean | null>(path: string, fallback: F): boolean | F {
    return this.#read(path, fallback, (value) => {
      if (typeof value === "boolean") return value;
      throw typeError(value, "true or false");
    });
  }

  /** Reads a string, converting a number to one. @throws ConfigError `CONFIG_VALUE` for other types */
  getString<F extends string | null>(path: string, fallback: F): string | F {
    return this.#read(path, fallback, (value) => {
      if (typeof value === "string" || typeof value === "number") return String(value);
      throw typeError(value, "a text");
    });
  }

  /** Returns a copy with the given overrides, whose keys may be dotted paths. */
  with(overrides: Readonly<Record<string, unknown>>): Config {
    const tree: Tree = new Map();
    mergeInto(tree, this.#tree);
    mergeInto(tree, toTree(overrides));
    return new Config(tree);
  }

  /** All settings as plain data. */
  toJSON(): Record<string, unknown> {
    return toPlainValue(this.#tree) as Record<string, unknown>;
  }

  #read<T, F>(path: string, fallback: F, convert: (value: unknown) => T): T | F {
    const node = findPath(this.#tree, path);
    if (node === undefined) return fallback;
    const value = toPlainValue(node);
    if (value === null && fallback === null) return fallback;
    try {
      return convert(value);
    } catch (cause) {
      if (!(cause instanceof ConfigError)) throw cause;
      const origin = this.origin(path);
      throw new ConfigError(`"${path}": ${cause.message}`, {
        code: "CONFIG_VALUE",
        path,
        ...origin,
        cause,
      });
    }
  }
}

function asQuantity(value: unknown, expected: string): number | string {
  if (typeof value === "number" || typeof value === "string") return value;
  throw typeError(value, expected);
}

function typeError(value: unknown, expected: string): ConfigError {
  return new ConfigError(`${expected} is needed here, not ${describeKind(value)}`, {
    code: "CONFIG_VALUE",
  });
}
