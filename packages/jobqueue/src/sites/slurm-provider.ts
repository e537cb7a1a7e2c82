// The cluster that a map gets by itself where there is SLURM: registered when this package is
// imported, asked when somebody computes without a client. How workers are started is not known here.

import { accessSync, constants, existsSync } from "node:fs";
import { hostname } from "node:os";
import { delimiter, join } from "node:path";
import type { ClusterProvider, ProvideOptions } from "@acme/client";
import { standardError } from "@acme/runtime";
import type { Wording } from "@acme/runtime/text";
import { CommandError, hasNoSystem, JobClusterError } from "../errors.js";
import { Commands } from "../shell/commands.js";
import { shellLimits } from "../shell/limits.js";
import {
  asksForNone,
  callMemoryOf,
  coordinatorMibOf,
  jobOptionsFor,
  workersFor,
} from "./map-jobs.js";
import { startWorkers } from "./setup.js";
import { readSetup, type SetupOptions } from "./setup-options.js";
import { knownSites, plainSite, type Site } from "./site.js";
import { StatusLine } from "./status-line.js";

export const slurmProvider: ClusterProvider = {
  name: "slurm",
  title: "SLURM jobs",

  async isAvailable(wish: ProvideOptions): Promise<boolean> {
    const { isQuiet = false, partition, batchSystem, walltime, account, jobOptions } = wish;
    if (!isOnPath("sinfo")) return false;
    // Who has named it gets an error, and not this machine.
    const line = lineFor(isQuiet || batchSystem !== undefined);
    const { SLURM_CONF: configuration = "" } = process.env;
    // For a minute sinfo would wait for the file to come.
    if (configuration !== "" && !existsSync(configuration)) {
      sayAway(line, `SLURM_CONF names ${configuration}, which does not exist`);
      return false;
    }
    const argv = ["sinfo", "--noheader", "--format=%P"];
    // A busy controller takes its time, and this may be a login node, where the map does not belong.
    const late = setTimeout(() => line.say("waiting for SLURM to answer"), shellLimits.isThereMs);
    try {
      await new Commands().run({ argv });
      return true;
    } catch (error) {
      if (!(error instanceof CommandError)) throw error;
      // It is there, and too busy: if it stays so, the start fails with its words.
      if (error.timedOut) return true;
      const [why] = error.message.split("\n");
      // Whoever describes jobs wants compute nodes, and this machine is probably a login node.
      if ((partition ?? walltime ?? account ?? jobOptions) !== undefined && !hasNoSystem(error)) {
        const text: Wording = (spell) =>
          `SLURM does not answer (${why}), so no job can go to ${partition ?? "its queue"}: try again later, or ` +
          `give ${spell("local: true", "--local")} to compute on this machine`;
        throw new JobClusterError(text, { cause: error });
      }
      sayAway(line, why);
      return false;
    } finally {
      clearTimeout(late);
    }
  },

  async start({ isQuiet = false, signal, ...wish }: ProvideOptions) {
    const site = siteOf(hostname());
    // A name in the site's own options counts as the user's.
    const options = setupFor(site.options?.jobName ? { ...wish, jobName: undefined } : wish);
    const isOpen = wish.partition === "auto" && options.memPerWorker === undefined;
    const memoryEstimate = isOpen ? await wish.estimateMemory?.() : undefined;
    const setup = {
      ...readSetup({ ...options, memoryEstimate }, site),
      isForOneCall: wish.needs !== undefined,
      call: callMemoryOf(wish),
      coordinatorMib: coordinatorMibOf(wish),
      asksForNone: asksForNone(wish),
      demand: { workers: wish.mostWorkers ?? (wish.workers || undefined), calls: wish.calls },
    };
    const line = lineFor(isQuiet);
    // A map that nobody waits for has time: its jobs stay in the queue.
    const waitsOn = wish.setupTimeout === undefined;
    const cluster = await startWorkers({ setup, site, line, signal, waitsOn });
    if (cluster !== null) return cluster;
    throw new JobClusterError("SLURM's commands have disappeared from this machine");
  },
};

/** As if the map had called the site's own setup function. */
export function setupFor(wish: ProvideOptions): SetupOptions {
  const { partition, needs, setupTimeout: timeout, interactive, jobOptions } = wish;
  const { options, configured } = jobOptionsFor("slurm", wish);
  const { directives } = configured;
  return {
    nWorkers: workersFor(asksForNone(wish) ? { calls: wish.calls } : wish),
    partition,
    timeout,
    interactive,
    ...options,
    ...(directives.length > 0 && { jobExtraDirectives: directives }),
    ...((wish.isTrial || wish.isOneOfSeveral) && { nWorkersStartup: 0 }),
    memPerWorker: needs?.memoryBytes ?? wish.memPerWorker,
    ...(needs && { coresPerWorker: needs.cpus ?? 1 }),
    ...(jobOptions !== undefined && { jobExtra: [jobOptions].flat() }),
  };
}

/** The site whose machines are called so; else a plain one. */
export function siteOf(host: string): Site {
  return knownSites.find(({ hostNames }) => hostNames?.test(host)) ?? plainSite;
}

const sayAway = (line: StatusLine, why = "") =>
  line.say(`SLURM's commands are installed, but it does not answer (${why}): using this machine`);

const lineFor = (isQuiet: boolean): StatusLine =>
  new StatusLine("acme", isQuiet ? { write: () => true } : standardError);

/** Without starting anything: most machines have no SLURM, and a map should begin at once there. */
function isOnPath(command: string): boolean {
  const folders = (process.env.PATH ?? "").split(delimiter);
  return folders.some((folder) => isExecutable(join(folder, command)));
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
