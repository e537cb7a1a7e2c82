// A cluster inside an existing SLURM allocation: a scheduler in this process, and one job step with workers
// on each node. Restarts a node's workers when they exit, and fails when no node is left.

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Security } from "@acme/comm";
import type { PassingCluster } from "@acme/credentials";
import type { ClusterHandle } from "@acme/futures";
import { deferred } from "@acme/runtime";
import { cleanUpSync } from "@acme/runtime/files";
import { shellLines } from "../drivers/script-text.js";
import type { ResolvedJob } from "../options/job-options.js";
import { prologueFailures, prologueFailuresPath, watchedPrologue } from "../prologue.js";
import type { SchedulerHandle } from "../scheduler/scheduler-option.js";
import { readTail } from "../shell/job-logs.js";
import { shellLimits } from "../shell/limits.js";
import { gpuShareResource } from "../sites/gpu-shares.js";
import { workerCommand } from "../worker-command.js";
import { allocationLimits } from "./limits.js";
import { NodeStep } from "./node-step.js";
import { type NodeWorkers, usedGpus } from "./placement.js";
import { stepCommand, stepLines } from "./step-command.js";

export interface AllocationParts {
  readonly directory: PassingCluster;
  readonly scheduler: SchedulerHandle;
  /** The configured worker settings. The sizes in them are overridden for each node. */
  readonly job: ResolvedJob;
  /** Returns why the allocation has ended, or undefined if it is still running or SLURM does not answer. */
  endReason(): Promise<string | undefined>;
  warn(text: string): void;
}

/**
 * Starts the job steps when it is constructed, and keeps them running until `close`. `failed` resolves if the
 * scheduler ends or all nodes have been given up; the owner must then still call `close`.
 */
export class AllocationCluster implements ClusterHandle {
  readonly schedulerAddress: string;
  readonly security: Security;
  readonly dashboardLink: string | null;
  /** Why the cluster has failed permanently, if it has. */
  failure: string | undefined;
  readonly #failed = deferred<string>();
  readonly failed = this.#failed.promise;
  readonly #parts: AllocationParts;
  readonly #logFolder: string;
  readonly #steps = new Set<NodeStep>();
  readonly #warnedLines = new Set<string>();
  readonly #closed = new AbortController();
  #closing: Promise<void> | undefined;
  #keepsLogs = false;
  #isUnrefed = false;

  constructor(parts: AllocationParts, placement: readonly NodeWorkers[]) {
    this.#parts = parts;
    this.schedulerAddress = parts.scheduler.address;
    this.security = parts.directory.security;
    this.dashboardLink = parts.scheduler.dashboardLink;
    this.#logFolder = dirname(prologueFailuresPath(parts.directory.name));
    mkdirSync(this.#logFolder, { recursive: true, mode: 0o700 });
    const nodeEndReasons = placement.map((workers, at) =>
      this.#keepRunning(workers, at).catch((error: Error) => error.message),
    );
    void Promise.all(nodeEndReasons).then(([reason]) => this.#fail(`no worker is left: ${reason}`));
    void parts.scheduler.ended.then(({ reason }) => this.#fail(`the scheduler ended: ${reason}`));
  }

  unref(): void {
    this.#isUnrefed = true;
    this.#parts.scheduler.unref();
    for (const step of this.#steps) step.unref();
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  /** Keeps the nodes' logs after the cluster closes, and returns their folder. */
  keepLogs(): string {
    this.#keepsLogs = true;
    return this.#logFolder;
  }

  /** Warns once about each prologue line that has failed on any node. */
  warnPrologueFailures(): void {
    const { directory, job } = this.#parts;
    let failureLog: string;
    try {
      failureLog = readFileSync(prologueFailuresPath(directory.name), "utf8");
    } catch {
      // The file exists only after a failure.
      return;
    }
    for (const failure of prologueFailures(job.prologue, failureLog)) {
      if (this.#warnedLines.has(failure)) continue;
      this.#warnedLines.add(failure);
      const advice = `Correct the line, or add || true if it may fail; see ${this.keepLogs()}`;
      this.#parts.warn(`${failure}\nThe workers continue without it. ${advice}`);
    }
  }

  /** Runs a node's workers, restarting them when they exit. Returns the reason once it gives up. */
  async #keepRunning(workers: NodeWorkers, position: number): Promise<string> {
    const { restarts, restartPauseMs, stableMs, stepSpacingMs } = allocationLimits;
    const { signal } = this.#closed;
    const { name } = workers.node;
    const log = join(this.#logFolder, `${name}.out`);
    const command = stepCommand(workers, this.#parts.job.jobName, this.#writeScript(workers));
    await sleep(position * stepSpacingMs, undefined, { signal });
    for (let exitCount = 1; ; exitCount++) {
      signal.throwIfAborted();
      const startMs = performance.now();
      const step = new NodeStep(command, log);
      if (this.#isUnrefed) step.unref();
      this.#steps.add(step);
      const exitText = await step.ended;
      this.#steps.delete(step);
      // Pause before restarting. If the time limit ended the step, this process is about to be signalled
      // too.
      await sleep(restartPauseMs, undefined, { signal });
      const endReason = await this.#parts.endReason();
      if (endReason !== undefined) return endReason;
      signal.throwIfAborted();
      this.#keepsLogs = true;
      if (performance.now() - startMs > stableMs) exitCount = 1;
      const exitMessage = `the workers on ${name} ended (${exitText})`;
      if (exitCount === 1) this.#parts.warn(`${exitMessage} and are started again; see ${log}`);
      if (exitCount <= restarts) continue;
      this.#parts.warn(`${name} is no longer used: its workers ended ${exitCount} times in a row`);
      return `${exitMessage}; the end of ${log}:\n${await readTail(log, shellLimits.tailBytes)}`;
    }
  }

  /** Writes the script that starts a node's workers, and returns the command that runs it. */
  #writeScript(workers: NodeWorkers): string[] {
    const { directory, job: baseJob } = this.#parts;
    const { node, count, cpus, memoryBytes, gpus, resources } = workers;
    const job: ResolvedJob = {
      ...baseJob,
      processes: count,
      cores: count * cpus,
      memoryBytes: memoryBytes && count * memoryBytes,
      gpus: usedGpus(workers),
      resources: { ...baseJob.resources, ...gpuShareResource(gpus), ...resources },
      // Multiple workers require nannies, which are also the only way to restart a single worker.
      nanny: true,
      prologue: watchedPrologue(baseJob.prologue, prologueFailuresPath(directory.name)),
    };
    const entry = createRequire(import.meta.url).resolve("@acme/worker/cli");
    // Include the process id in the name, since the node's previous workers may still be registered.
    const slotExpression = `${node.name}-$$`;
    const location = { entry, clusterFolder: directory.folder, address: null, slotExpression };
    const context = { tag: directory.name, workerCommand: workerCommand(job, location) };
    const path = join(directory.folder, `${node.name}.sh`);
    const lines = [job.shebang, ...stepLines(workers), ...shellLines(job, context), ""];
    writeFileSync(path, lines.join("\n"), { mode: 0o600 });
    // Call the interpreter explicitly, since the home folder may be mounted with `noexec`.
    return [...job.shebang.replace(/^#!/, "").trim().split(/\s+/), path];
  }

  #fail(reason: string): void {
    if (this.#closed.signal.aborted) return;
    this.failure ??= reason;
    this.#failed.resolve(reason);
  }

  async #close(): Promise<void> {
    const { scheduler, directory } = this.#parts;
    this.#closed.abort();
    try {
      await scheduler.close("the cluster was closed");
    } finally {
      await Promise.all([...this.#steps].map((step) => step.end()));
      this.warnPrologueFailures();
      directory.remove();
      if (!this.#keepsLogs) cleanUpSync(this.#logFolder);
    }
  }
}
