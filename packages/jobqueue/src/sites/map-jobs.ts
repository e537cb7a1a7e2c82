// What all clusters have in common that a map starts by itself: how many jobs there are, what they ask
// for besides cores and memory, and the wait for the first one.
import { mapLimits, type ProvideOptions } from "@acme/client";
import { loadConfig } from "@acme/config";
import { spellingFor } from "@acme/runtime/text";
import { definedOnly } from "@acme/runtime/values";
import type { BatchSystem } from "../drivers/driver.js";
import type { JobQueueCluster } from "../job-queue-cluster.js";
import { configuredJob } from "../options/resolve-job.js";
import { awaitWorkers } from "./await-workers.js";
import { siteLimits } from "./limits.js";
import { type CallMemory, mib } from "./memory-request.js";
import type { StatusLine } from "./status-line.js";

/** Until it is said that it goes on with those that are there. */
const waitMs = 60_000;

export const workersFor = ({ workers, calls }: ProvideOptions): number | undefined =>
  workers ??
  (calls === undefined ? undefined : Math.max(1, Math.min(calls, siteLimits.workersUnasked)));

/** Such a cluster begins with the jobs that it adopts, if any, and the map asks for more when it needs them. */
export const asksForNone = ({ workers, isOneOfSeveral }: ProvideOptions): boolean =>
  workers === 0 && isOneOfSeveral === true;

export const coordinatorMibOf = ({ coordinatorBytes = 0 }: ProvideOptions): number =>
  Math.ceil(coordinatorBytes / mib);

/** Undefined unless the calls have said how much memory they need. */
export function callMemoryOf({
  needs,
  advice,
}: Pick<ProvideOptions, "needs" | "advice">): CallMemory | undefined {
  const bytes = (needs?.memoryBytes ?? 0) - mapLimits.workerBytes;
  return bytes > 0 ? { memoryMib: Math.ceil(bytes / mib), spell: spellingFor(advice) } : undefined;
}

/** A name that the batch system takes, and that is safe in the names of log files; undefined if none is left. */
function jobNameFor(system: BatchSystem, name = ""): string | undefined {
  const words = name
    .normalize("NFKD")
    .replace(/\p{M}/gu, "")
    .match(/[A-Za-z0-9][\w.-]*/g);
  if (words === null) return undefined;
  // OAR takes only letters, digits and underscores.
  const joined = system === "oar" ? words.join("_").replace(/\W/g, "_") : words.join("_");
  // Grid Engine and PBS want a letter first, and Grid Engine keeps three words for itself.
  const isRefused = system !== "slurm" && /^\d|^(?:all|none|template)$/i.test(joined);
  const isPbs = system === "pbs" || system === "moab";
  const length = isPbs ? siteLimits.pbsNameLength : siteLimits.nameLength;
  return `${isRefused ? "acme_" : ""}${joined}`.slice(0, length);
}

/**
 * Only the options that are given, so that the site's own apply otherwise. The prologue follows the
 * configured one, and the configured directives come before the map's.
 */
export function jobOptionsFor(system: BatchSystem, wish: ProvideOptions) {
  const { walltime, account, prologue, needs, kept } = wish;
  const configured = configuredJob(system, loadConfig());
  const jobScriptPrologue =
    prologue === undefined ? undefined : [...configured.prologue, prologue].flat();
  const scheduler = kept && ({ in: "process", kept } as const);
  const jobName = configured.jobName === null ? jobNameFor(system, wish.jobName) : undefined;
  const options = { jobName, walltime, account, jobScriptPrologue, gpus: needs?.gpus, scheduler };
  const { isOneOfSeveral: sharesQuota, delayedStart } = wish;
  return { options: definedOnly({ ...options, sharesQuota, delayedStart }), configured };
}

/** @throws WorkersNotStartedError, the signal's reason; the cluster is closed then */
export async function awaitFirstWorker<C extends JobQueueCluster>(
  cluster: C,
  line: StatusLine,
  { setupTimeout, signal, calls = 2, isTrial, isOneOfSeveral }: ProvideOptions,
): Promise<C> {
  if (isOneOfSeveral) return cluster;
  try {
    // Neither the program nor spark-submit has said how many.
    if (cluster.nWorkers === 0) await cluster.scale(workersFor({ calls }) ?? 1);
    const timeoutMs = setupTimeout === undefined ? waitMs : setupTimeout * 1_000;
    const waitsOn = setupTimeout === undefined;
    const asksNobody = { atLeast: isTrial ? 0 : 1, answerMs: 0, ask: null };
    await awaitWorkers(cluster, line, { ...asksNobody, timeoutMs, waitsOn, signal });
    return cluster;
  } catch (error) {
    await cluster.close();
    throw error;
  }
}
