// Loads the configuration by merging defaults, files, environment variables and overrides in Dask's order
// of precedence.

import { Config } from "./config.js";
import { environmentTree } from "./environment.js";
import { configLocations, homeFolder, readLocation } from "./files.js";
import { mergeInto, type Tree, toTree } from "./settings-tree.js";

export interface LoadConfigOptions {
  /** Environment variables; those of this process by default. */
  env?: Readonly<Record<string, string | undefined>>;
  /** The home folder that contains `.config/dask` and `.config/acme`. */
  homeDir?: string;
  /** Settings with the lowest precedence, such as a package's defaults. */
  defaults?: Readonly<Record<string, unknown>>;
  /** Settings with the highest precedence, such as options given in code. */
  overrides?: Readonly<Record<string, unknown>>;
}

/**
 * Loads the settings. The sources are, from lowest to highest precedence:
 *
 * 1. `defaults`
 * 2. Files in `/etc/dask`, `etc/dask` of the active Python environment, `~/.config/dask` and `$DASK_CONFIG`
 * 3. Files in the corresponding locations for acme
 * 4. Variables `DASK_…` and then `ACME_…`, with `__` between levels
 * 5. `overrides`
 *
 * @throws ConfigError if a file is malformed, or the file named by `ACME_CONFIG` cannot be read
 * @example
 * ```ts
 * const config = loadConfig({ env: { ACME_JOBQUEUE__SLURM__QUEUE: "8GBXS" }, homeDir: "/home/ada" });
 * config.get("jobqueue.slurm.queue"); // "8GBXS"
 * ```
 */
export function loadConfig(options: LoadConfigOptions = {}): Config {
  const { env = process.env, homeDir = homeFolder(), defaults = {}, overrides = {} } = options;
  const tree: Tree = toTree(defaults);
  for (const location of configLocations(env, homeDir)) mergeInto(tree, readLocation(location));
  for (const prefix of ["DASK", "ACME"]) mergeInto(tree, environmentTree(env, prefix));
  mergeInto(tree, toTree(overrides));
  return new Config(tree);
}
