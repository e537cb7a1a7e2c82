// The public setup functions: a generic one for any SLURM cluster, two for known sites, and `defineSite`
// for creating more.
import type { Client } from "@acme/futures";
import { expectKind } from "@acme/protocol";
import { JobOptionError } from "../errors.js";
import { setUpSite } from "./setup.js";
import type { SetupOptions } from "./setup-options.js";
import { bicSite, esiSite, genericSite, type Site } from "./site.js";

/** A setup function, which starts SLURM workers at one site and returns a client. */
export interface ClusterSetup {
  (nWorkers: number, partition: string, options?: SetupOptions): Promise<Client>;
  (options?: SetupOptions): Promise<Client>;
}

/**
 * Creates a setup function like {@link slurmClusterSetup} with the defaults of one SLURM site.
 *
 * That function submits worker jobs, reports their progress on stderr, and returns a client, which becomes the current
 * one. Closing the client cancels the jobs. Inside a task, it connects to that task's cluster instead. It throws
 * JobOptionError for invalid options or partitions, SubmitError if sbatch fails, WorkersNotStartedError if no worker
 * starts, CommandError if SLURM does not respond, and JobClusterError if SLURM is not installed.
 *
 * @example
 * ```ts
 * export const myClusterSetup = defineSite({
 *   name: "myClusterSetup",
 *   excludedPartitions: ["test"],
 *   logDirectory: "/scratch/logs/{user}/{stamp}",
 *   options: { account: "my-group", walltime: "04:00:00" },
 * });
 * const client = await myClusterSetup(10, "short");
 * ```
 */
export function defineSite(site: Site): ClusterSetup {
  const example = 'defineSite({ name: "myClusterSetup", … })';
  expectKind(["what defineSite() is given", site], "object", example);
  expectKind(["the name of a site", site.name], "text", example);
  return async (
    countOrOptions?: number | SetupOptions,
    partition?: string,
    options?: SetupOptions,
  ) => {
    if (typeof countOrOptions === "object" || countOrOptions === undefined)
      return setUpSite(countOrOptions ?? {}, site);
    // Catch swapped arguments: Python's ACME takes the partition first.
    if (typeof countOrOptions !== "number" || typeof partition !== "string") {
      const example = `${site.name}(10, "8GBXS")`;
      throw new JobOptionError(
        "partition",
        `specify the number of workers and the partition, as in ${example}`,
      );
    }
    if (options !== undefined) {
      expectKind(
        [`the options of ${site.name}()`, options],
        "object",
        `${site.name}(10, "8GBXS", { timeout: 60 })`,
      );
    }
    return setUpSite({ ...options, nWorkers: countOrOptions, partition }, site);
  };
}

/**
 * Starts workers on any SLURM cluster and returns a client. Needs neither accounting nor default limits.
 *
 * @example
 * ```ts
 * const client = await slurmClusterSetup({ nWorkers: 10, partition: "short" });
 * ```
 */
export const slurmClusterSetup: ClusterSetup = defineSite(genericSite);

/**
 * Starts workers at the Ernst Strüngmann Institute.
 *
 * @example
 * ```ts
 * const client = await esiClusterSetup(10, "8GBXS");
 * ```
 */
export const esiClusterSetup: ClusterSetup = defineSite(esiSite);

/**
 * Starts workers at the Cooperative Brain Imaging Center.
 *
 * @example
 * ```ts
 * const client = await bicClusterSetup(10, "8GBSx86");
 * ```
 */
export const bicClusterSetup: ClusterSetup = defineSite(bicSite);
