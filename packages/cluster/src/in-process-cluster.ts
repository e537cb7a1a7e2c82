// `InProcessCluster` runs a scheduler and its workers in the current thread, connected in memory. It is for tasks
// that only supervise other processes, as those of a map of a Python function or a program do. Start at `grow`.
//
// Other programs, such as `acme status`, reach it by TLS like any local cluster. Its ports are open from the start,
// but the certificates are made only when they are needed.
import { availableParallelism } from "node:os";
import type { Security } from "@acme/comm";
import { dashboardLink } from "@acme/credentials/dashboard-link";
import { gpuVariables, machineMemoryBytes, SharedThread } from "@acme/runtime";
import type { SchedulerServer } from "@acme/scheduler";
import type { WorkerServer } from "@acme/worker";
import type { LocalClusterOptions } from "./local-cluster.js";
import { DirectoryEntry, makeLocalCertificates } from "./local-directory.js";
import { type ClusterShape, computeShape, isLimitSoft, memoryLimitBytes } from "./local-shape.js";
import { type GuardedWorker, guardMemory } from "./memory-guard.js";
import { SignalWitness } from "./signal-witness.js";

type InProcessOptions = Pick<
  LocalClusterOptions,
  "nWorkers" | "threadsPerWorker" | "memoryLimit" | "gpus" | "resources"
>;

const anyInprocName = "inproc://0";

/** @internal The first `grow` starts it. It must be closed even if that fails. */
export class InProcessCluster {
  readonly startsPython = false;
  /** Whether calls may use all memory that is free. */
  readonly sharesMemory: boolean;
  readonly #options: InProcessOptions;
  readonly #shape: ClusterShape;
  readonly #memoryLimitBytes: number | null;
  /** One for each worker, including those that are starting. */
  readonly #threads: SharedThread[] = [];
  readonly #workers: WorkerServer[] = [];
  readonly #guarded: GuardedWorker[] = [];
  #stopGuarding: (() => void) | undefined;
  #scheduler: SchedulerServer | undefined;
  #directoryEntry: DirectoryEntry | undefined;
  #witness: SignalWitness | undefined;
  #security: Promise<Security> | undefined;
  #closing: Promise<void> | undefined;

  /** @throws LocalClusterError for invalid options */
  constructor(options: InProcessOptions) {
    this.#options = options;
    this.sharesMemory = isLimitSoft(options.memoryLimit);
    this.#shape = computeShape(options, availableParallelism());
    this.#memoryLimitBytes = memoryLimitBytes(
      options.memoryLimit,
      this.#shape,
      machineMemoryBytes(),
    );
  }

  /** The scheduler's address within this thread. */
  get schedulerAddress(): string {
    return this.#scheduler?.addresses.at(-1) ?? "";
  }

  /** The scheduler's address for other programs. */
  get publicAddress(): string | undefined {
    return this.#scheduler?.address;
  }

  get dashboardLink(): string | null {
    if (this.#scheduler === undefined) return null;
    const { httpHost: host, httpPort: port, httpToken } = this.#scheduler;
    return port === null ? null : dashboardLink({ host, port }, httpToken);
  }

  get nWorkers(): number {
    return this.#workers.length;
  }

  get threadsPerWorker(): number {
    return this.#shape.threadsPerWorker;
  }

  /** Why it will run no more tasks, if it has closed. */
  get failure(): string | undefined {
    return this.#closing && "the scheduler and the workers in this process have ended";
  }

  /**
   * Starts workers until there is one for each call, or as many as the options allow.
   *
   * @param prepareSlot - runs in a slot of each new worker, before the code of scheduler and workers is loaded
   * @throws ConfigError, ListenError, WorkFolderError
   */
  async grow(calls: number, prepareSlot: (worker: number) => void): Promise<void> {
    const first = this.#threads.length;
    const count = Math.min(this.#shape.nWorkers, calls);
    if (count > first) await this.#addThreads(count, prepareSlot);
    this.#scheduler ??= await this.#startScheduler();
    const starts = this.#threads.slice(first).map((one, at) => this.#startWorker(one, first + at));
    // Wait for all, so that `close` finds every worker that has started.
    await Promise.allSettled(starts);
    await Promise.all(starts);
    this.#guard(true);
  }

  /** Runs `action` in a slot of each worker, outside any task. */
  runInWorkers(action: () => void): void {
    for (const thread of this.#threads) thread.runInFirstSlot(action);
  }

  /** Stops the processes that tasks have left for later ones, and waits for them. With `mayStay`, each one decides. */
  async endKeptProcesses(mayStay: boolean): Promise<void> {
    await Promise.all(this.#workers.map((worker) => worker.endKeptProcesses(mayStay)));
  }

  /** Workers on standby use almost no CPU time until tasks are submitted. */
  setStandby(isOn: boolean): void {
    for (const worker of this.#workers) worker.setStandby(isOn);
    this.#guard(!isOn);
  }

  /** Shuts down the scheduler and the workers, and waits until the processes of their tasks have ended. */
  close(): Promise<void> {
    this.#closing ??= this.#shutDown("the local cluster was closed");
    return this.#closing;
  }

  #guard(isOn: boolean): void {
    this.#stopGuarding?.();
    const guards = isOn && this.sharesMemory && this.#closing === undefined;
    this.#stopGuarding = guards ? guardMemory(() => this.#guarded) : undefined;
  }

  async #addThreads(count: number, prepareSlot: (worker: number) => void): Promise<void> {
    const { callEnvironment } = await import("@acme/worker/spawn");
    const env = callEnvironment();
    while (this.#threads.length < count) {
      const gpus = this.#options.gpus?.[this.#threads.length];
      const thread = new SharedThread(gpus?.length ? { ...env, ...gpuVariables(env, gpus) } : env);
      this.#threads.push(thread);
      thread.runInFirstSlot(() => prepareSlot(this.#threads.length - 1));
    }
  }

  async #startScheduler(): Promise<SchedulerServer> {
    this.#witness = new SignalWitness((name) => {
      for (const worker of this.#workers) worker.signalled(name);
    });
    const { startConfiguredScheduler } = await import("@acme/scheduler");
    const getSecurity = () => {
      this.#security ??= makeLocalCertificates();
      return this.#security;
    };
    const options = {
      listen: ["tls://127.0.0.1:0", anyInprocName],
      httpAddress: "127.0.0.1:0",
      logLevel: "warn",
      // A program that blocks its thread silences the workers too, but they cannot be lost.
      core: { workerTtlMs: null },
    } as const;
    const scheduler = await startConfiguredScheduler(options, { getSecurity });
    this.#directoryEntry = new DirectoryEntry(scheduler, getSecurity);
    void scheduler.ended.then(() => this.close());
    return scheduler;
  }

  async #startWorker(sharedThread: SharedThread, number: number): Promise<void> {
    const { defaultWorkFolder, startWorker } = await import("@acme/worker");
    const gpus = this.#options.gpus?.[number];
    const options = {
      scheduler: this.schedulerAddress,
      listen: anyInprocName,
      name: `local-${number}`,
      nthreads: this.#shape.threadsPerWorker,
      memoryLimitBytes: this.#memoryLimitBytes,
      isLimitSoft: this.sharesMemory,
      localDirectory: defaultWorkFolder(),
      resources: { ...(gpus && { GPU: gpus.length }), ...this.#options.resources },
      gpus,
      nanny: null,
      logLevel: "warn",
    } as const;
    const worker = await startWorker(options, { sharedThread });
    this.#workers.push(worker);
    this.#guarded.push({
      processes: sharedThread.pids,
      get runningTasks() {
        return worker.runningTasks;
      },
    });
    // Nothing replaces a worker that has failed, so its map would wait forever.
    void worker.ended.then(({ exitCode }) => (exitCode === 0 ? undefined : this.close()));
  }

  async #shutDown(reason: string): Promise<void> {
    this.#guard(false);
    await this.#scheduler?.close(reason);
    for (const worker of this.#workers) worker.leave(0, reason);
    await Promise.all(this.#workers.map((worker) => worker.ended));
    for (const thread of this.#threads) thread.close();
    this.#witness?.close();
    await this.#directoryEntry?.remove();
  }
}
