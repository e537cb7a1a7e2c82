// `LocalCluster` is a cluster on this machine; start reading at `LocalCluster.start`. Its scheduler runs in a
// thread of this process. Each worker is a child process, which a "nanny" in this process restarts after a crash.
// The code of the scheduler and the workers is loaded only when a cluster is started.

import type { ChildProcess } from "node:child_process";
import { mkdirSync } from "node:fs";
import { rm } from "node:fs/promises";
import { createRequire } from "node:module";
import { availableParallelism } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import type { Security } from "@acme/comm";
import { dashboardLink } from "@acme/credentials/dashboard-link";
import type { LogRecord } from "@acme/runtime";
import { pluralize } from "@acme/runtime/text";
import type { HostedScheduler } from "@acme/scheduler/host";
import type { NannyServer, NannyServerOptions, WorkerServerOptions } from "@acme/worker/nanny";
import { type Cluster, warnInTask } from "./cluster.js";
import { displayAs } from "./display.js";
import { clusterLimits } from "./limits.js";
import { DirectoryEntry, makeLocalCertificates } from "./local-directory.js";
import {
  type ClusterShape,
  checkCount,
  computeShape,
  isLimitSoft,
  LocalClusterError,
  memoryLimitBytes,
  type PythonWorkersOptions,
  pythonOptionNames,
  rejectUnknownOptions,
} from "./local-shape.js";
import { guardMemory } from "./memory-guard.js";
import type { PythonWorkers } from "./python-workers.js";

/** Options of {@link LocalCluster.start}. */
export interface LocalClusterOptions {
  /** Number of worker processes; default: one per core. */
  nWorkers?: number | undefined;
  /** Tasks that each worker runs at once; default: so that all cores are used. */
  threadsPerWorker?: number | undefined;
  /** Memory limit per worker, such as `"4 GiB"`, or 0 for none; by default tasks may use all that is free. */
  memoryLimit?: string | number | undefined;
  /** Folder for data spilled to disk; default: a per-user folder in /tmp. */
  localDirectory?: string | undefined;
  /** Python `dask worker` processes to start as well, such as `{ workers: 2 }`; default: none. */
  python?: PythonWorkersOptions | undefined;
  /** GPU ids of each worker, such as `[["0"], ["1"]]`. Sets `CUDA_VISIBLE_DEVICES` and the resource `GPU`. */
  gpus?: readonly (readonly string[])[] | undefined;
  /** Abstract resources of each worker. */
  resources?: Readonly<Record<string, number>> | undefined;
  /**
   * TLS settings: true (default) generates certificates for this cluster, or pass your own. False disables encryption,
   * so that anyone who can reach the scheduler can run code as you.
   */
  security?: boolean | Security | undefined;
  /** Minimum level of the log messages printed to stderr; default `"warn"`. */
  logLevel?: "debug" | "info" | "warn" | "error" | "silent" | undefined;
  /**
   * Receives the log records of scheduler and workers; default: stderr. Output of tasks always goes to stderr.
   *
   * @example
   * ```ts
   * onLog: ({ level, message, ...fields }) => logger[level](fields, message), // pino
   * ```
   */
  onLog?: ((record: LogRecord) => void) | undefined;
  /** Whether to check the internal state of scheduler and workers after every step; slow. */
  validate?: boolean | undefined;
}

const clusterOptionNames = Object.keys({
  nWorkers: true,
  threadsPerWorker: true,
  memoryLimit: true,
  localDirectory: true,
  python: true,
  gpus: true,
  resources: true,
  security: true,
  logLevel: true,
  onLog: true,
  validate: true,
} satisfies Record<keyof LocalClusterOptions, true>);

const logLevels = ["debug", "info", "warn", "error", "silent"];

/** The options shared by all workers of a cluster. */
type WorkerTemplate = Omit<WorkerServerOptions, "name">;

/**
 * A scheduler and workers on this machine.
 *
 * @example
 * ```ts
 * const cluster = await LocalCluster.start({ nWorkers: 2 });
 * const client = await Client.connect(cluster);
 * await client.close();
 * await cluster.close();
 * ```
 */
export class LocalCluster implements Cluster {
  readonly #schedulerStart: Promise<HostedScheduler>;
  readonly #workerTemplate: WorkerTemplate;
  readonly #onLog: LocalClusterOptions["onLog"];
  #scheduler!: HostedScheduler;
  #directoryEntry: DirectoryEntry | undefined;
  readonly #nannies: NannyServer[] = [];
  /** The groups of GPUs that are not assigned to a worker. */
  #freeGpus: (readonly string[])[] = [];
  #python: PythonWorkers | undefined;
  #startedCount = 0;
  #hadWorker = false;
  #keepsAlive = true;
  /** The latest scaling operation. Each operation waits for the previous one. */
  #scaling: Promise<void> = Promise.resolve();
  #closing: Promise<void> | undefined;
  readonly #stopGuarding: (() => void) | undefined;

  private constructor(
    starting: Promise<HostedScheduler>,
    worker: WorkerTemplate,
    onLog: LocalClusterOptions["onLog"],
  ) {
    this.#schedulerStart = starting;
    this.#workerTemplate = worker;
    this.#onLog = onLog;
    const listWorkers = () =>
      this.#nannies.map(({ workerPid, runningTasks }) => ({ processes: workerPid, runningTasks }));
    this.#stopGuarding = this.sharesMemory ? guardMemory(listWorkers) : undefined;
  }

  /** @internal Whether tasks may use all memory that is free. */
  get sharesMemory(): boolean {
    return this.#workerTemplate.isLimitSoft === true;
  }

  /** TLS credentials for clients and workers, including a private key; undefined without encryption. */
  get security(): Security | undefined {
    return this.#workerTemplate.security;
  }

  /** @internal The advice shown when a user tries to send the cluster to a task or return it from one. */
  get [Symbol.for("acme.advice")]() {
    return "await Client.connect() inside of the function connects to the cluster that runs it";
  }

  #attachScheduler(scheduler: HostedScheduler): void {
    this.#scheduler = scheduler;
    const { security } = this;
    this.#directoryEntry = security && new DirectoryEntry(scheduler, async () => security);
    void scheduler.ended.then(({ reason, error }) => {
      if (this.#closing !== undefined) return;
      if (error !== undefined) {
        process.emitWarning(`The scheduler of a local cluster ended: ${reason}`, "AcmeWarning");
      }
      void this.close();
    });
  }

  /**
   * Starts the scheduler and the worker processes. Workers may still be connecting when this resolves.
   *
   * @throws LocalClusterError for invalid options, SchedulerStartError, WorkFolderError, TlsRequiredError
   */
  static async start(options: LocalClusterOptions = {}): Promise<LocalCluster> {
    rejectUnknownOptions("", options, clusterOptionNames);
    rejectUnknownOptions("python.", options.python ?? {}, pythonOptionNames);
    const { logLevel = "warn" } = options;
    if (!logLevels.includes(logLevel)) {
      throw new LocalClusterError(`logLevel: it is ${logLevel}; give ${logLevels.join(", ")}`);
    }
    warnInTask("a cluster on its own machine");
    const cores = availableParallelism();
    const shape = computeShape(options, cores);
    // Spawn workers now, so that they load their code while the scheduler starts. Leave one core free for
    // the scheduler's start, which would otherwise compete with the workers and delay the first result.
    const spares = await spawnWorkers(Math.min(shape.nWorkers, Math.max(cores - 1, 1)));
    try {
      return await LocalCluster.#startWithSpares(spares, options, shape);
    } finally {
      for (const spare of spares) spare.disconnect();
    }
  }

  /** Starts the cluster with already spawned processes. Removes those that become workers from `spares`. */
  static async #startWithSpares(
    spares: ChildProcess[],
    options: LocalClusterOptions,
    shape: ClusterShape,
  ): Promise<LocalCluster> {
    const { logLevel = "warn", onLog, validate, python } = options;
    const security = await resolveSecurity(options);
    const listen = [listenAddress(security)];
    // The scheduler and the workers start in parallel. Workers receive its address once it is known.
    const { hostScheduler } = await import("@acme/scheduler/host");
    const httpAddress = "127.0.0.1:0";
    const starting = hostScheduler({ listen, security, httpAddress, logLevel, validate }, onLog);
    starting.catch(() => {});
    let worker: WorkerTemplate;
    try {
      const scheduler = starting.then(({ address }) => address);
      scheduler.catch(() => {});
      worker = { ...(await workerTemplate(options, shape, security)), scheduler };
      mkdirSync(worker.localDirectory, { mode: 0o700 });
    } catch (error) {
      await (await starting).close("the cluster could not start");
      throw error;
    }
    const cluster = new LocalCluster(starting, worker, onLog);
    cluster.#freeGpus = [...(options.gpus ?? [])];
    try {
      cluster.#scaling = cluster.#scale(shape.nWorkers, spares);
      cluster.#scaling.catch(() => {});
      cluster.#attachScheduler(await starting);
      if (python !== undefined) {
        cluster.#python = await startPython(python, cluster, worker.localDirectory);
      }
      await cluster.#scaling;
    } catch (error) {
      await cluster.close();
      throw error;
    }
    return cluster;
  }

  /** The scheduler's address, such as `tls://10.0.0.1:8786`. */
  get schedulerAddress(): string {
    return this.#scheduler.address;
  }

  /** URL of the dashboard. It includes the access token, so keep it out of shared logs. */
  get dashboardLink(): string | null {
    const { httpHost: host, httpPort: port, httpToken } = this.#scheduler;
    return port === null ? null : dashboardLink({ host, port }, httpToken);
  }

  /** Number of worker processes. */
  get nWorkers(): number {
    return this.#nannies.length;
  }

  /** Number of tasks that each worker runs at once. */
  get threadsPerWorker(): number {
    return this.#workerTemplate.nthreads;
  }

  /** Whether the cluster was started with the `python` option. */
  get startsPython(): boolean {
    return this.#python !== undefined;
  }

  /** Why the Python workers failed permanently, if they did. */
  get pythonFailure(): string | undefined {
    return this.#python?.failure;
  }

  /** Process id of the command that runs the Python workers, if there are any now. */
  get pythonPid(): number | undefined {
    return this.#python?.pid;
  }

  /** Process ids of the workers that run now. */
  get workerPids(): number[] {
    return this.#nannies.flatMap((nanny) => nanny.workerPid ?? []);
  }

  /**
   * Scales to the given number of workers, starting new ones or gracefully retiring the newest.
   *
   * @throws LocalClusterError if the number is invalid or the cluster is closed
   */
  scale(nWorkers: number): Promise<void> {
    const scaling = this.#scaling.then(() => this.#scale(nWorkers));
    this.#scaling = scaling.catch(() => {});
    return scaling;
  }

  /** Lets the process exit while the cluster is running, which shuts the cluster down. */
  unref(): void {
    this.#keepsAlive = false;
    this.#scheduler.unref();
    this.#python?.unref();
    for (const nanny of this.#nannies) nanny.unref();
  }

  /** Shuts down the workers and the scheduler. */
  close(): Promise<void> {
    this.#closing ??= this.#close("the local cluster was closed");
    return this.#closing;
  }

  /** Closes the cluster at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #scale(nWorkers: number, spares: ChildProcess[] = []): Promise<void> {
    checkCount("nWorkers", nWorkers, 0);
    if (this.#closing !== undefined) {
      throw new LocalClusterError("the cluster is closed: start another one");
    }
    const retiringNannies = this.#nannies.splice(nWorkers);
    const { retireGraceMs, retireExtraMs } = clusterLimits;
    for (const nanny of retiringNannies) nanny.leave(retireGraceMs + retireExtraMs);
    const missingCount = Math.max(0, nWorkers - this.#nannies.length - spares.length);
    const prestarted = spares.splice(0).map((spare) => this.#startWorker({ spare }));
    const startAfter = prestarted.length === 0 ? undefined : firstWorkerReady(prestarted);
    const additionalStarts = Array.from({ length: missingCount }, () =>
      this.#startWorker({ startAfter }),
    );
    await Promise.all([...prestarted, ...additionalStarts]);
    await Promise.all(retiringNannies.map((nanny) => nanny.ended));
  }

  async #startWorker(
    startOptions: Pick<NannyServerOptions, "spare" | "startAfter">,
  ): Promise<NannyServer> {
    const { startNanny } = await import("@acme/worker/nanny");
    const name = `local-${this.#startedCount}`;
    this.#startedCount += 1;
    const gpus = this.#freeGpus.shift();
    const gpuOptions = gpus && {
      gpus,
      resources: { GPU: gpus.length, ...this.#workerTemplate.resources },
    };
    const nanny = await startNanny({
      listen: this.#workerTemplate.listen,
      security: this.security,
      entry: workerEntry(),
      onLog: this.#onLog,
      firstStarts: this.#hadWorker ? undefined : clusterLimits.firstStarts,
      onRegistered: () => {
        this.#hadWorker = true;
      },
      ...startOptions,
      worker: { ...this.#workerTemplate, ...gpuOptions, name },
    });
    this.#nannies.push(nanny);
    if (!this.#keepsAlive) nanny.unref();
    // Forget a nanny that has given up, so that the next `scale()` replaces it.
    void nanny.ended.then((code) => {
      if (gpus !== undefined) this.#freeGpus.push(gpus);
      const index = this.#nannies.indexOf(nanny);
      if (index < 0) return;
      this.#nannies.splice(index, 1);
      if (code !== 0) this.#endIfWorkersCannotStart();
    });
    return nanny;
  }

  /** Closes the cluster if no worker could start, because its clients would otherwise wait forever. */
  #endIfWorkersCannotStart(): void {
    if (this.#hadWorker || this.#nannies.length > 0 || this.#python !== undefined) return;
    const reason = "no worker of the local cluster could start; see their errors on standard error";
    this.#closing ??= this.#close(reason);
  }

  /** Shuts down the whole cluster without handing over results. Closing the scheduler also closes its workers. */
  async #close(reason: string): Promise<void> {
    // Keep the process alive until the cluster has closed, even after `unref()`.
    const keepAliveTimer = setInterval(() => {}, clusterLimits.closeGraceMs);
    try {
      await this.#shutDown(reason);
    } finally {
      clearInterval(keepAliveTimer);
    }
  }

  async #shutDown(reason: string): Promise<void> {
    this.#stopGuarding?.();
    await this.#scaling.catch(() => {});
    const nannies = [...this.#nannies];
    const scheduler = await this.#schedulerStart.catch(() => undefined);
    await scheduler?.close(reason);
    for (const nanny of nannies) nanny.leave(clusterLimits.closeGraceMs, { clusterEnds: true });
    await Promise.all([this.#python?.close(), ...nannies.map((nanny) => nanny.ended)]);
    await this.#directoryEntry?.remove();
    await rm(this.#workerTemplate.localDirectory, { recursive: true, force: true }).catch(() => {});
  }
}

displayAs(LocalCluster, ({ schedulerAddress, nWorkers, dashboardLink: link }) => ({
  name: "LocalCluster",
  summary: `${schedulerAddress}, ${pluralize(nWorkers, "worker")}`,
  link,
}));

/** Resolves when the first worker is ready, or after `firstWorkerMs`. */
function firstWorkerReady(starting: readonly Promise<NannyServer>[]): Promise<unknown> {
  // A nanny that cannot listen fails the whole start, and `#scale()` reports that error.
  const ready = starting.map((nanny) => nanny.then((started) => started.ready).catch(() => {}));
  const timeout = sleep(clusterLimits.firstWorkerMs, undefined, { ref: false });
  return Promise.race([...ready, timeout]);
}

/** @throws LocalClusterError */
async function startPython(
  options: PythonWorkersOptions,
  { schedulerAddress, security }: LocalCluster,
  localDirectory: string,
): Promise<PythonWorkers> {
  const { PythonWorkers } = await import("./python-workers.js");
  return PythonWorkers.start(options, { schedulerAddress, security, localDirectory });
}

const workerEntry = (): string =>
  createRequire(import.meta.url).resolve("@acme/worker/worker-process");

async function spawnWorkers(count: number): Promise<ChildProcess[]> {
  const { spawnWorker } = await import("@acme/worker/spawn");
  const entry = workerEntry();
  return Array.from({ length: count }, () => spawnWorker(entry));
}

/** Returns the TLS credentials. Certificates are generated in memory, because the whole start waits for them. */
async function resolveSecurity({
  security = true,
}: LocalClusterOptions): Promise<Security | undefined> {
  if (security === false) {
    const { refuseUnlessEncrypted } = await import("@acme/credentials");
    await refuseUnlessEncrypted([listenAddress(undefined)]);
    return undefined;
  }
  return security === true ? makeLocalCertificates() : security;
}

const listenAddress = (security: Security | undefined): string =>
  `${security === undefined ? "tcp" : "tls"}://127.0.0.1:0`;

/** @throws LocalClusterError, WorkFolderError */
async function workerTemplate(
  options: LocalClusterOptions,
  shape: ClusterShape,
  security: Security | undefined,
): Promise<Omit<WorkerTemplate, "scheduler">> {
  const { claimWorkFolder, defaultWorkFolder, machineMemoryBytes } = await import(
    "@acme/worker/nanny"
  );
  return {
    listen: listenAddress(security),
    security,
    nthreads: shape.threadsPerWorker,
    memoryLimitBytes: memoryLimitBytes(options.memoryLimit, shape, machineMemoryBytes()),
    isLimitSoft: isLimitSoft(options.memoryLimit),
    localDirectory: claimWorkFolder(options.localDirectory ?? defaultWorkFolder(), "cluster"),
    resources: options.resources ?? {},
    nanny: null,
    logLevel: options.logLevel ?? "warn",
    validate: options.validate,
    leaveGraceMs: clusterLimits.retireGraceMs,
  };
}
