// Decides where an inference program runs: as the ranks of an MPI launcher, on the cluster of a client, or
// on this machine. The program is the same everywhere.
import { availableParallelism } from "node:os";
import { LocalCluster } from "@acme/cluster";
import { loadConfig } from "@acme/config";
import {
  Client,
  type ClusterHandle,
  clientOfTask,
  clusterOfStarter,
  currentClient,
} from "@acme/futures";
import { type Launcher, MPICluster } from "@acme/mpi";
import {
  ArgumentError,
  checkOptions,
  expectKind,
  isAcmeError,
  wrongArgument,
} from "@acme/protocol";
import { Backend } from "./backend.js";
import { backendLimits } from "./limits.js";
import { detectLauncher } from "./ranks/program-launcher.js";
import { type RankOptions, setThreads } from "./ranks/rank-options.js";

/** Options of {@link openBackend}. */
export interface BackendOptions extends RankOptions {
  /** Client whose cluster to run on; it stays open when the backend is closed. */
  readonly client?: Client | undefined;
  /** Cluster to run on, Spark or any other; it stays open when the backend is closed. */
  readonly spark?: ClusterHandle | undefined;
  /** Default limit on the items of a list computed at once, like Spark's `numSlices`; default: one per worker. */
  readonly parallelism?: number | undefined;
  /** Base seed (an integer below 2^32) for the per-call seeds; default: random. */
  readonly seed?: number | undefined;
  /** Whether to print the models' output and each map's progress to stderr; default false. */
  readonly verbose?: boolean | undefined;
}

const optionNames: Readonly<Record<keyof BackendOptions, true>> = {
  client: true,
  spark: true,
  parallelism: true,
  seed: true,
  verbose: true,
  processPerModel: true,
  threadsPerRank: true,
  sharedFolder: true,
  host: true,
  interface: true,
  timeoutMs: true,
  handleSignals: true,
};

/**
 * Opens a backend that suits how the program was launched. Under `mpirun` or `srun`, only rank 0 returns; the other
 * ranks work until the backend is closed. Otherwise it uses `client`, `spark`, the current client, the launching system
 * (`spark-submit`), Dask's `scheduler-address` setting or, failing those, local processes.
 *
 * @throws WorldSizeError, RanksApartError, RanksInUseError, UnknownLauncherError, ArgumentError; what
 *   `Client.connect` throws
 * @example
 * ```ts
 * // node model.mjs, or mpirun -np 5 node model.mjs
 * const backend = await openBackend();
 * const squares = backend.map((x: number) => x ** 2, backend.parallelize([1, 2, 3]));
 * console.log(await backend.collect(squares)); // [1, 4, 9]
 * await backend.close();
 * ```
 */
export async function openBackend(options: BackendOptions = {}): Promise<Backend> {
  checkBackendOptions(options);
  const launcher = detectLauncher(process.env);
  const isMultiRank = launcher !== null && launcher.size > 1;
  if (isMultiRank) rejectClusterOptions(options, launcher);
  const cluster = isMultiRank ? undefined : await findExistingCluster(options);
  if (cluster !== undefined) return createBackend(cluster, options);
  if (launcher !== null) {
    const { openRanks } = await import("./ranks/open-ranks.js");
    const { seed, parallelism, verbose } = options;
    return new Backend({ ...(await openRanks(launcher, options)), seed, parallelism, verbose });
  }
  return createBackend(await startOwnCluster(options), options);
}

function checkBackendOptions(options: BackendOptions): void {
  expectKind(["the options of openBackend()", options], "object", "openBackend({ seed: 7 })");
  checkOptions(Object.keys(optionNames), options);
  for (const name of ["parallelism", "processPerModel", "threadsPerRank"] as const) {
    const value = options[name];
    if (value === undefined || (Number.isSafeInteger(value) && value > 0)) continue;
    throw wrongArgument(`the option ${name}`, value, `a count of at least 1, as in { ${name}: 2 }`);
  }
  const { client, spark, seed, verbose = false } = options;
  if (typeof verbose !== "boolean")
    throw wrongArgument("the option verbose", verbose, "true or false");
  if (spark !== undefined && typeof Object(spark).schedulerAddress !== "string") {
    const example = "a cluster, as in { spark: await LocalCluster.start() }";
    throw wrongArgument("the option spark", spark, example);
  }
  if (client !== undefined && spark !== undefined) {
    throw new ArgumentError("openBackend() is given a client and a cluster: leave out one of them");
  }
  if (seed !== undefined && !(Number.isSafeInteger(seed) && seed >= 0 && seed < 2 ** 32)) {
    throw wrongArgument(
      "the option seed",
      seed,
      "a whole number from 0 to 2^32, as in { seed: 7 }",
    );
  }
}

/** Rejects a `client` or `spark` option under a launcher, since every rank would run the whole program on it. */
function rejectClusterOptions({ client, spark }: BackendOptions, { size }: Launcher): void {
  if (client === undefined && spark === undefined) return;
  const optionKind = client === undefined ? "cluster" : "client";
  throw new ArgumentError(
    `${size} processes were started, and openBackend() is given a ${optionKind}: leave out the ${optionKind} ` +
      "to compute on these processes, or start the program as one",
  );
}

interface ResolvedCluster {
  readonly client: Client;
  /** The expected number of slots, including those of workers that are still starting. */
  readonly slots?: number | undefined;
  /** Whether the client lets the program exit without being closed. */
  readonly endsWithProgram?: boolean;
  readonly close: () => Promise<void>;
}

/** Finds the cluster that the options specify or that the program runs in, if any. */
async function findExistingCluster(options: BackendOptions) {
  const { client, spark, parallelism: workers, host } = options;
  if (spark !== undefined) return connectTo(spark, { closesCluster: false });
  const existingClient = client ?? currentClient() ?? (await clientOfTask());
  if (existingClient !== undefined) return { client: existingClient, close: async () => {} };
  const launched = await clusterOfStarter({ workers, host, interface: options.interface });
  return launched && connectTo(launched.cluster, { closesCluster: true });
}

async function startOwnCluster(options: BackendOptions): Promise<ResolvedCluster> {
  if (loadConfig().get("scheduler-address", undefined) !== undefined) {
    const client = await Client.connect();
    return { client, close: () => client.close() };
  }
  const { threadsPerRank, processPerModel: ranks = 1 } = options;
  setThreads(threadsPerRank);
  const cores = availableParallelism();
  const modelCount = Math.max(1, Math.floor(cores / ((threadsPerRank ?? 1) * ranks)));
  const cluster =
    ranks === 1
      ? await LocalCluster.start({ nWorkers: modelCount })
      : await MPICluster.start({ teams: modelCount, ranks });
  return { ...(await connectTo(cluster, { closesCluster: true })), slots: modelCount * ranks };
}

async function connectTo(
  cluster: ClusterHandle & { readonly nWorkers?: number },
  options: { readonly closesCluster: boolean },
): Promise<ResolvedCluster> {
  const client = await Client.connect(cluster, options);
  const resolvedCluster = { client, endsWithProgram: true, close: () => client.close() };
  if (!("nRegistered" in cluster)) return { ...resolvedCluster, slots: cluster.nWorkers };
  try {
    await awaitWorkers(cluster as ClusterHandle & RequestedWorkers);
    return resolvedCluster;
  } catch (error) {
    await client.close();
    throw error;
  }
}

/** A cluster that requests workers from Spark or a batch system, which may not grant them all. */
interface RequestedWorkers {
  readonly nWorkers: number;
  readonly nRegistered: number;
  waitForWorkers(count: number, options?: { readonly timeoutMs: number }): Promise<void>;
}

/** Waits for the first worker, and for further ones as long as they keep coming. */
async function awaitWorkers(cluster: RequestedWorkers): Promise<void> {
  await cluster.waitForWorkers(Math.min(1, cluster.nWorkers));
  const timeoutMs = backendLimits.nextWorkerMs;
  try {
    while (cluster.nRegistered < cluster.nWorkers) {
      await cluster.waitForWorkers(cluster.nRegistered + 1, { timeoutMs });
    }
  } catch (error) {
    if (!isAcmeError(error, "WORKERS_NOT_STARTED")) throw error;
  }
}

async function createBackend(
  { client, close, slots = 0, endsWithProgram = false }: ResolvedCluster,
  options: BackendOptions,
): Promise<Backend> {
  const { processPerModel: ranks = 1, seed, parallelism, verbose } = options;
  const threads = [...(await client.ncores()).values()].reduce((sum, one) => sum + one, 0);
  const size = Math.floor(Math.max(threads, slots) / ranks);
  // This must come after `ncores()`: after `unref()`, a pending request no longer keeps the process alive.
  if (endsWithProgram) client.unref();
  return new Backend({ client, close, seed, parallelism, verbose, ranks, size });
}
