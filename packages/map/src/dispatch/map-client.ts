// Chooses the client for a map: the `client` option, the current client, a client of the cluster that runs the
// calling task, or a client of a new cluster. The entry point is `withClient`. `prestartWorkers` may start local
// workers ahead of it, to save time.
import { existsSync } from "node:fs";
import type { SpareSpec } from "@acme/calls";
import type { ProvideOptions } from "@acme/futures";
import {
  Client,
  chooseProvider,
  currentClient,
  getPickled,
  getPythonInfo,
  isInTask,
  type ProvidedCluster,
  setCurrentClient,
  startLocalCluster,
  startWith,
  thisMachineTitle,
} from "@acme/futures";
import { givenFolder, runPaths } from "@acme/runs";
import { standardError } from "@acme/runtime";
import { commandSpec } from "../command/command.js";
import { existingOrigins } from "../options/cluster-origins.js";
import type { ComputeMapOptions, MapDefinition } from "../options/compute-options.js";
import { programState, sentProgram } from "../options/program-state.js";
import { idleAllocationWarning } from "../report/idle-allocation.js";
import { jobGroups } from "./jobs/job-groups.js";
import { keepJobs, reuseIdleJobs } from "./jobs/kept-jobs.js";
import { dispatchLimits } from "./limits.js";
import { LocalWorkers } from "./local-workers.js";
import { callResourcesFor } from "./map-cluster.js";
import { buildPythonSpec } from "./python-route.js";

interface MapClientOptions
  extends Pick<
    ComputeMapOptions,
    "client" | "signal" | "stopClient" | "setupTimeout" | "local" | "advice"
  > {
  /** The options for a new cluster, if one has to be started. */
  readonly clusterRequest: ProvideOptions;
  /** The map, or undefined if the cluster is needed for something other than its calls. */
  readonly definition?: MapDefinition | undefined;
  /** Workers that {@link prestartWorkers} has already started. */
  readonly started?: LocalWorkers | undefined;
}

interface ClientOrigin {
  readonly origin: string;
  readonly isOwn?: true;
}

type OwnedClient = ClientOrigin & {
  readonly client: Client;
  readonly workers?: LocalWorkers | undefined;
};

/**
 * Whether a local cluster for this map can run in this process. That requires that the calls run no JavaScript, and
 * that the cluster is not left open for other maps. Inside a task, the thread is already an executor.
 */
function runsInProcess({ fn, options }: MapDefinition): boolean {
  const ranks = commandSpec(fn)?.ranks ?? options.ranks;
  const isProcess = getPythonInfo(fn) !== undefined || commandSpec(fn) !== undefined;
  const needsOwnExecutors = ranks !== undefined || options.executor === "process" || isInTask();
  return isProcess && !needsOwnExecutors && options.stopClient !== false;
}

/**
 * Starts the local workers of a Python map and their Python processes while its folder is opened. Skips
 * existing runs, which may have no calls left. Errors are ignored here, and recur when the map requests a
 * cluster.
 */
export async function prestartWorkers(
  definition: MapDefinition,
  signal: AbortSignal,
): Promise<LocalWorkers | undefined> {
  const { fn, inputs, options, isHere, coordinator } = definition;
  const { outputDir, client, local, resume } = options;
  const hasCluster = isHere || coordinator || client || (!local && currentClient());
  if (hasCluster || !getPythonInfo(fn) || !runsInProcess(definition)) return undefined;
  try {
    const hasRun = outputDir && existsSync(runPaths(givenFolder(outputDir), { name: fn.name }).run);
    if (hasRun || resume?.plan || options.after || inputs.count === 0) return undefined;
    const [{ clusterRequest }] = jobGroups(definition);
    return local || !(await chooseProvider(clusterRequest))
      ? await acquireWorkers(definition, clusterRequest, signal)
      : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Calls `use` with a client, and afterwards closes the client or keeps it, as `stopClient` specifies.
 *
 * @param use - `origin` describes the client for messages, `isOwn` is set if its cluster was started for
 *   the map, and `release` releases the client early
 * @throws NoClusterError, ConnectError if no cluster is available
 */
export async function withClient<T>(
  options: MapClientOptions,
  use: (client: Client, clientOrigin: ClientOrigin, release: () => Promise<void>) => Promise<T>,
): Promise<T> {
  const { stopClient = "auto" } = options;
  const existingClient = options.client ?? (options.local ? undefined : currentClient());
  const isOwn = existingClient === undefined;
  const { clusterRequest, definition, signal } = options;
  const keepsJobs = isOwn && definition?.options.keepsJobs && !clusterRequest.isOneOfSeveral;
  const reusedCluster = keepsJobs ? await reuseIdleJobs(clusterRequest) : undefined;
  const { client, workers, ...clientOrigin }: OwnedClient = isOwn
    ? ((reusedCluster && { ...reusedCluster, isOwn }) ?? (await startOwnedClient(options)))
    : { client: existingClient, origin: describeClient(options) };
  if (keepsJobs) client.session.cluster?.batchJobs?.keepIdle(clusterRequest, dispatchLimits.warmMs);
  let releasePromise: Promise<void> | undefined;
  const release = () => {
    releasePromise ??= (async () => {
      if (stopClient === true || (isOwn && stopClient === "auto")) await client.close();
      else if (isOwn) setCurrentClient(client.unref());
    })();
    return releasePromise;
  };
  try {
    return await use(client, clientOrigin, release);
  } finally {
    const mayKeep = stopClient === "auto" && releasePromise === undefined && !signal?.aborted;
    if (workers && definition && getPickled(definition.fn) && mayKeep)
      await workers.release(spareSpecFor(definition));
    else if (keepsJobs && mayKeep)
      keepJobs({ client, origin: clientOrigin.origin }, clusterRequest);
    else await release();
  }
}

/** Gets at most one worker for each call that may run at once. */
function acquireWorkers(
  definition: MapDefinition,
  clusterRequest: ProvideOptions,
  signal: AbortSignal | undefined,
): Promise<LocalWorkers> {
  const request = clusterRequest.singleClusterRequest ?? clusterRequest;
  const { parallelism = Number.POSITIVE_INFINITY } = definition.options;
  const calls = Math.min(request.calls ?? parallelism, parallelism);
  return LocalWorkers.acquire({ ...request, calls }, spareSpecFor(definition), signal);
}

/** Describes the Python process to start in advance for this map, or for a similar one. */
function spareSpecFor(definition: MapDefinition): SpareSpec | undefined {
  const { python, gracePeriodMs } = definition.options;
  if (!getPythonInfo(definition.fn) || typeof python !== "string") return undefined;
  return {
    like: buildPythonSpec(definition, python, []),
    program: sentProgram(definition.program ?? programState()),
    share: callResourcesFor(definition),
    gracePeriodMs,
  };
}

function describeClient({ client }: MapClientOptions): string {
  if (client !== undefined) return existingOrigins.given;
  return isInTask() ? existingOrigins.task : existingOrigins.current;
}

/**
 * Creates a client for one map. Inside a task it connects to the task's cluster; otherwise it starts a
 * cluster that closes with the client.
 */
export async function startOwnedClient(options: MapClientOptions): Promise<OwnedClient> {
  const { clusterRequest, signal, setupTimeout, local, definition, started } = options;
  if (isInTask() && !local) {
    return { client: await Client.connect(undefined, { signal }), origin: describeClient(options) };
  }
  warnOfIdleAllocation(options);
  const provider =
    local || started ? undefined : await chooseProvider({ ...clusterRequest, signal });
  const isInProcess =
    provider === undefined && definition !== undefined && runsInProcess(definition);
  const workers =
    started ?? (isInProcess ? await acquireWorkers(definition, clusterRequest, signal) : undefined);
  const { cluster, title }: ProvidedCluster = provider
    ? await startWith(provider, { ...clusterRequest, signal })
    : {
        cluster: workers?.cluster ?? (await startLocalCluster(clusterRequest)),
        title: thisMachineTitle,
      };
  try {
    const client =
      workers?.client ?? (await Client.connect(cluster, { signal, closesCluster: true }));
    try {
      const shouldWait = !clusterRequest.isOneOfSeveral || cluster.batchJobs === undefined;
      if (setupTimeout !== undefined && shouldWait) {
        await client.waitForWorkers(1, { timeoutMs: setupTimeout * 1_000, signal });
      }
      return { client, workers, origin: title, isOwn: true };
    } catch (error) {
      await client.close();
      throw error;
    }
  } catch (error) {
    await cluster.close();
    throw error;
  }
}

let hasWarnedOfAllocation = false;

/**
 * Warns that the current allocation will be left idle. Called before the cluster starts, since its jobs may
 * wait for the allocation's own nodes.
 */
function warnOfIdleAllocation(options: MapClientOptions): void {
  const { allocation, kept, isQuiet } = options.clusterRequest;
  if (hasWarnedOfAllocation || allocation || kept || isQuiet || isInTask()) return;
  const text = idleAllocationWarning(options, process.env);
  if (text === undefined) return;
  hasWarnedOfAllocation = true;
  standardError.write(`acme: WARNING: ${text}\n`);
}
