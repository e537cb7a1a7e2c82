// Code shared by the providers that start a cluster for a map (SLURM, other batch systems, Spark). `jobOptionsFor`
// returns the job options other than cores and memory, and `awaitFirstWorker` waits until the map can start.

import { loadConfig } from "@acme/config";
import { type ProvideOptions, workerOverheadBytes } from "@acme/futures";
import { spellingFor } from "@acme/runtime/text";
import { definedOnly } from "@acme/runtime/values";
import type { BatchSystem } from "../drivers/driver.js";
import type { JobQueueCluster } from "../job-queue-cluster.js";
import { configuredJob } from "../options/resolve-job.js";
import { awaitWorkers } from "./await-workers.js";
import { gpuShareResource } from "./gpu-shares.js";
import { siteLimits } from "./limits.js";
import { type CallMemory, mib } from "./memory-request.js";
import type { StatusLine } from "./status-line.js";
import { mapWorkerCount } from "./worker-count.js";

/** The timeout that the status line shows without `setupTimeout`. The wait continues after it. */
const defaultWaitMs = 60_000;

/** Whether a cluster starts with only its adopted jobs, and leaves it to the map to request more. */
export const startsEmpty = ({ workers, isOneOfSeveral }: ProvideOptions): boolean =>
  workers === 0 && isOneOfSeveral === true;

export const coordinatorMemoryMib = ({ coordinatorBytes = 0 }: ProvideOptions): number =>
  Math.ceil(coordinatorBytes / mib);

/** Returns the memory requested per call, or undefined if the user has not specified it. */
export function requestedCallMemory({
  needs,
  optionStyle,
}: Pick<ProvideOptions, "needs" | "optionStyle">): CallMemory | undefined {
  const bytes = (needs?.memoryBytes ?? 0) - workerOverheadBytes;
  return bytes > 0
    ? { memoryMib: Math.ceil(bytes / mib), spell: spellingFor(optionStyle) }
    : undefined;
}

/** Sanitizes a job name for the batch system and for log file names. Returns undefined if nothing remains. */
function jobNameFor(system: BatchSystem, name = ""): string | undefined {
  const words = name
    .normalize("NFKD")
    .replace(/\p{M}/gu, "")
    .match(/[A-Za-z0-9][\w.-]*/g);
  if (words === null) return undefined;
  // OAR takes only letters, digits and underscores.
  const joined = system === "oar" ? words.join("_").replace(/\W/g, "_") : words.join("_");
  // Grid Engine and PBS require a leading letter, and Grid Engine reserves three names.
  const needsPrefix = system !== "slurm" && /^\d|^(?:all|none|template)$/i.test(joined);
  const isPbs = system === "pbs" || system === "moab";
  const length = isPbs ? siteLimits.pbsNameLength : siteLimits.nameLength;
  return `${needsPrefix ? "acme_" : ""}${joined}`.slice(0, length);
}

/**
 * Returns the job options that a map specifies, omitting unset ones so that the site's defaults apply. The
 * map's prologue and directives follow the configured ones.
 */
export function jobOptionsFor(system: BatchSystem, request: ProvideOptions) {
  const { walltime, account, prologue, needs, kept } = request;
  const configured = configuredJob(system, loadConfig());
  const jobScriptPrologue =
    prologue === undefined ? undefined : [...configured.prologue, prologue].flat();
  const scheduler = kept && ({ in: "process", kept } as const);
  const jobName = configured.jobName === null ? jobNameFor(system, request.jobName) : undefined;
  const share = gpuShareResource(needs?.gpus);
  const resources = share && { ...configured.resources, ...share };
  const gpus = needs?.gpus && Math.ceil(needs.gpus);
  const options = { jobName, walltime, account, jobScriptPrologue, gpus, resources, scheduler };
  const { isOneOfSeveral: sharesQuota, delayedStart, continuesCalls } = request;
  const mapOptions = { sharesQuota, delayedStart, continuesCalls };
  return { options: definedOnly({ ...options, ...mapOptions }), configured };
}

/**
 * Waits for the first worker, and closes the cluster on failure.
 *
 * @throws WorkersNotStartedError; the signal's reason
 */
export async function awaitFirstWorker<C extends JobQueueCluster>(
  cluster: C,
  line: StatusLine,
  { setupTimeout, signal, calls = 2, firstCalls, isTrial, isOneOfSeveral }: ProvideOptions,
): Promise<C> {
  if (isOneOfSeveral) return cluster;
  try {
    // Neither the program nor spark-submit has specified a number of workers.
    if (cluster.nWorkers === 0) await cluster.scale(mapWorkerCount({ calls, firstCalls }) ?? 1);
    const timeoutMs = setupTimeout === undefined ? defaultWaitMs : setupTimeout * 1_000;
    const keepsWaiting = setupTimeout === undefined;
    const nonInteractive = { atLeast: isTrial ? 0 : 1, answerMs: 0, prompt: null };
    await awaitWorkers(cluster, line, { ...nonInteractive, timeoutMs, keepsWaiting, signal });
    return cluster;
  } catch (error) {
    await cluster.close();
    throw error;
  }
}
