// `InProcessCluster` runs a scheduler and its workers in the current thread, connected in memory. It is for tasks
// that only supervise other processes, as those of a map of a Python function or a program do. Start at `start`.
//
// Other programs, such as `acme status`, reach it by TLS like any local cluster. Its ports are open from the start,
// but the certificates are made only when they are needed.
import { availableParallelism } from "node:os";
import type { Security } from "@acme/comm";
import { dashboardLink } from "@acme/credentials/dashboard-link";
import { machineMemoryBytes } from "@acme/runtime";
import type { SchedulerServer } from "@acme/scheduler";
import type { WorkerServer } from "@acme/worker";
import type { LocalClusterOptions } from "./local-cluster.js";
import { DirectoryEntry, makeLocalCertificates } from "./local-directory.js";
import { type ClusterShape, computeShape, memoryLimitBytes } from "./local-shape.js";
import { SignalWitness } from "./signal-witness.js";

type InProcessOptions = Pick<
  LocalClusterOptions,
  "nWorkers" | "threadsPerWorker" | "memoryLimit" | "gpus" | "resources"
>;

const anyInprocName = "inproc://0";

/** @internal It starts without workers: `grow` adds them, and `close` ends them all. */
export class InProcessCluster {
  readonly startsPython = false;
  readonly #options: InProcessOptions;
  readonly #shape: ClusterShape;
  readonly #memoryLimitBytes: number | null;
  readonly #scheduler: SchedulerServer;
  readonly #directoryEntry: DirectoryEntry;
  readonly #workers: WorkerServer[] = [];
  readonly #witness = new SignalWitness((name) => {
    for (const worker of this.#workers) worker.signalled(name);
  });
  #closing: Promise<void> | undefined;

  private constructor(
    options: InProcessOptions,
    shape: ClusterShape,
    limitBytes: number | null,
    { scheduler, getSecurity }: StartedScheduler,
  ) {
    this.#options = options;
    this.#shape = shape;
    this.#memoryLimitBytes = limitBytes;
    this.#scheduler = scheduler;
    this.#directoryEntry = new DirectoryEntry(scheduler, getSecurity);
    void scheduler.ended.then(() => this.close());
  }

  /** @throws LocalClusterError for invalid options, ConfigError, ListenError */
  static async start(options: InProcessOptions): Promise<InProcessCluster> {
    const shape = computeShape(options, availableParallelism());
    const limitBytes = memoryLimitBytes(options.memoryLimit, shape, machineMemoryBytes());
    return new InProcessCluster(options, shape, limitBytes, await startSchedulerHere());
  }

  /** The scheduler's address within this thread. */
  get schedulerAddress(): string {
    return this.#scheduler.addresses.at(-1) as string;
  }

  /** The scheduler's address for other programs. */
  get publicAddress(): string {
    return this.#scheduler.address;
  }

  get dashboardLink(): string | null {
    const { httpHost: host, httpPort: port, httpToken } = this.#scheduler;
    return port === null ? null : dashboardLink({ host, port }, httpToken);
  }

  get nWorkers(): number {
    return this.#workers.length;
  }

  get threadsPerWorker(): number {
    return this.#shape.threadsPerWorker;
  }

  /** Why it will run no more tasks, if the scheduler has ended. */
  get failure(): string | undefined {
    return this.#closing && "the scheduler in this process has ended";
  }

  /**
   * Starts workers until there is one for each call, or as many as the options allow.
   *
   * @throws WorkFolderError
   */
  async grow(calls: number): Promise<void> {
    const { callEnvironment, defaultWorkFolder, startWorker } = await import("@acme/worker");
    const first = this.#workers.length;
    const count = Math.min(this.#shape.nWorkers, calls) - first;
    if (count <= 0) return;
    const env = callEnvironment();
    const starts = Array.from({ length: count }, async (_, offset) => {
      const gpus = this.#options.gpus?.[first + offset];
      const options = {
        scheduler: this.schedulerAddress,
        listen: anyInprocName,
        name: `local-${first + offset}`,
        nthreads: this.#shape.threadsPerWorker,
        memoryLimitBytes: this.#memoryLimitBytes,
        localDirectory: defaultWorkFolder(),
        resources: { ...(gpus && { GPU: gpus.length }), ...this.#options.resources },
        gpus,
        nanny: null,
        logLevel: "warn",
      } as const;
      const sharedThreadEnv = gpus ? { ...env, CUDA_VISIBLE_DEVICES: gpus.join(",") } : env;
      this.#workers.push(await startWorker(options, { sharedThreadEnv }));
    });
    // Wait for all, so that `close` finds every worker that has started.
    await Promise.allSettled(starts);
    await Promise.all(starts);
  }

  /** Workers on standby use almost no CPU time until tasks are submitted. */
  setStandby(isOn: boolean): void {
    for (const worker of this.#workers) worker.setStandby(isOn);
  }

  /** Shuts down the scheduler and the workers, and waits until the processes of their tasks have ended. */
  close(): Promise<void> {
    this.#closing ??= this.#shutDown("the local cluster was closed");
    return this.#closing;
  }

  async #shutDown(reason: string): Promise<void> {
    await this.#scheduler.close(reason);
    for (const worker of this.#workers) worker.leave(0, reason);
    await Promise.all(this.#workers.map((worker) => worker.ended));
    this.#witness.close();
    await this.#directoryEntry.remove();
  }
}

interface StartedScheduler {
  readonly scheduler: SchedulerServer;
  readonly getSecurity: () => Promise<Security>;
}

async function startSchedulerHere(): Promise<StartedScheduler> {
  const { startConfiguredScheduler } = await import("@acme/scheduler");
  let security: Promise<Security> | undefined;
  const getSecurity = () => {
    security ??= makeLocalCertificates();
    return security;
  };
  const options = {
    listen: ["tls://127.0.0.1:0", anyInprocName],
    httpAddress: "127.0.0.1:0",
    logLevel: "warn",
    // A program that blocks its thread silences the workers too, but they cannot be lost.
    core: { workerTtlMs: null },
  } as const;
  return { scheduler: await startConfiguredScheduler(options, { getSecurity }), getSecurity };
}
