// The provider that starts a SLURM cluster for a map without a client. It is registered when this package
// is imported.

import { accessSync, constants, existsSync } from "node:fs";
import { hostname } from "node:os";
import { delimiter, join } from "node:path";
import type { ClusterProvider, ProvideOptions } from "@acme/futures";
import { standardError } from "@acme/runtime";
import type { Wording } from "@acme/runtime/text";
import { CommandError, JobClusterError, lacksBatchSystem } from "../errors.js";
import { Commands } from "../shell/commands.js";
import { shellLimits } from "../shell/limits.js";
import { jobNeeds } from "./gpu-shares.js";
import { siteLimits } from "./limits.js";
import {
  coordinatorMemoryMib,
  jobOptionsFor,
  requestedCallMemory,
  startsEmpty,
} from "./map-jobs.js";
import { startWorkers } from "./setup.js";
import { readSetup, type SetupOptions } from "./setup-options.js";
import { genericSite, knownSites, type Site } from "./site.js";
import { StatusLine } from "./status-line.js";
import { mapWorkerCount } from "./worker-count.js";

export const slurmProvider: ClusterProvider = {
  name: "slurm",
  title: "SLURM jobs",

  async isAvailable(request: ProvideOptions): Promise<boolean> {
    const { isQuiet = false, partition, batchSystem, walltime, account, jobOptions } = request;
    if (!isOnPath("sinfo")) return false;
    // If the user named the batch system, stay quiet: the map fails instead of falling back to this
    // machine.
    const line = createStatusLine(isQuiet || batchSystem !== undefined);
    const { SLURM_CONF: configuration = "" } = process.env;
    // sinfo would wait a minute for the missing file to appear.
    if (configuration !== "" && !existsSync(configuration)) {
      warnControllerDown(line, `SLURM_CONF names ${configuration}, which does not exist`);
      return false;
    }
    // Wait for a busy controller instead of falling back, since this machine may be a login node.
    const timer = setTimeout(
      () => line.print("waiting for SLURM to answer"),
      shellLimits.slowAnswerMs,
    );
    try {
      await askController();
      return true;
    } catch (error) {
      if (!(error instanceof CommandError)) throw error;
      // SLURM exists but is busy. If it stays busy, the start fails with SLURM's own message.
      if (error.timedOut) return true;
      const [reason] = error.message.split("\n");
      // A user who gives job options wants compute nodes, so do not fall back to what is probably a login
      // node.
      if (
        (partition ?? walltime ?? account ?? jobOptions) !== undefined &&
        !lacksBatchSystem(error)
      ) {
        const text: Wording = (spell) =>
          `SLURM does not answer (${reason}), so no job can go to ${partition ?? "its queue"}: try again later, or ` +
          `give ${spell("local: true", "--local")} to compute on this machine`;
        throw new JobClusterError(text, { cause: error });
      }
      warnControllerDown(line, reason);
      return false;
    } finally {
      clearTimeout(timer);
    }
  },

  async start({ isQuiet = false, signal, ...request }: ProvideOptions) {
    const site = siteForHost(hostname());
    // A job name in the site's options takes precedence over the map's.
    const options = toSetupOptions(
      site.options?.jobName ? { ...request, jobName: undefined } : request,
    );
    const needsEstimate = request.partition === "auto" && options.memPerWorker === undefined;
    const memoryEstimate = needsEstimate ? await request.estimateMemory?.() : undefined;
    const setup = {
      ...readSetup({ ...options, memoryEstimate }, site),
      isForOneCall: request.needs !== undefined,
      script: request.script,
      ranks: request.ranks,
      // Advice on the memory of a call assumes that it has a job to itself.
      call: options.processesPerWorker ? undefined : requestedCallMemory(request),
      coordinatorMib: coordinatorMemoryMib(request),
      startsEmpty: startsEmpty(request),
      demand: {
        workers: request.mostWorkers ?? (request.workers || undefined),
        calls: request.firstCalls ?? request.calls,
      },
    };
    const line = createStatusLine(isQuiet);
    // Without a `setupTimeout`, wait in the queue for as long as it takes.
    const keepsWaiting = request.setupTimeout === undefined;
    const cluster = await startWorkers({ setup, site, line, signal, keepsWaiting });
    if (cluster !== null) return cluster;
    throw new JobClusterError("SLURM's commands have disappeared from this machine");
  },
};

/** The last failure of `sinfo` on a machine that has SLURM's commands, but no configuration for them. */
let unconfigured: { error: CommandError; variables: string; untilMs: number } | undefined;

/**
 * Checks with `sinfo` that SLURM answers. If SLURM is not configured here, the failure is remembered briefly, since
 * running `sinfo` again would take a tenth of the time of each small map in a loop. Other failures are not remembered.
 *
 * @throws CommandError
 */
async function askController(): Promise<void> {
  const variables = JSON.stringify(process.env);
  if (unconfigured?.variables === variables && performance.now() < unconfigured.untilMs)
    throw unconfigured.error;
  try {
    await new Commands().run({ argv: ["sinfo", "--noheader", "--format=%P"] });
  } catch (error) {
    if (error instanceof CommandError && lacksBatchSystem(error))
      unconfigured = { error, variables, untilMs: performance.now() + siteLimits.unconfiguredMs };
    throw error;
  }
}

/** Converts a map's options to those of a setup function. */
export function toSetupOptions(request: ProvideOptions): SetupOptions {
  const { partition, needs, setupTimeout: timeout, interactive, jobOptions } = request;
  const { options, configured } = jobOptionsFor("slurm", request);
  const { directives } = configured;
  const job = jobNeeds(request);
  return {
    nWorkers: mapWorkerCount(startsEmpty(request) ? { calls: request.calls } : request),
    partition,
    timeout,
    interactive,
    ...options,
    ...(directives.length > 0 && { jobExtraDirectives: directives }),
    ...((request.isTrial || request.isOneOfSeveral) && { nWorkersStartup: 0 }),
    memPerWorker: job.memory,
    ...(needs && { coresPerWorker: job.cpus }),
    ...(job.workers > 1 && { processesPerWorker: job.workers }),
    ...(jobOptions !== undefined && { jobExtra: [jobOptions].flat() }),
  };
}

/** Returns the site that matches a host name, or the generic site. */
export function siteForHost(host: string): Site {
  return knownSites.find(({ hostNames }) => hostNames?.test(host)) ?? genericSite;
}

const warnControllerDown = (line: StatusLine, reason = "") =>
  line.print(
    `SLURM's commands are installed, but it does not answer (${reason}): using this machine`,
  );

const createStatusLine = (isQuiet: boolean): StatusLine =>
  new StatusLine("acme", isQuiet ? { write: () => true } : standardError);

/** Searches PATH without spawning a process, so that maps start quickly on machines without SLURM. */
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
