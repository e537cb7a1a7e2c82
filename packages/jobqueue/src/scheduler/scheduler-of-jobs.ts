// Manages a scheduler that runs in a batch job. Before the job reaches its time limit, a new one is
// submitted whose scheduler takes over, so a cluster can outlive any time limit.
import { setTimeout as sleep } from "node:timers/promises";
import type { ClusterDirectory, Contact } from "@acme/credentials";
import { isAcmeError } from "@acme/protocol";
import { deferred } from "@acme/runtime";
import { reconcileLimits, slotName } from "../core/index.js";
import type { BatchDriver, JobRef } from "../drivers/driver.js";
import { SchedulerJobError } from "../errors.js";
import type { ResolvedJob } from "../options/job-options.js";
import type { Commands } from "../shell/commands.js";
import { shellLimits } from "../shell/limits.js";
import { QueuePoll } from "../shell/queue-poll.js";
import type { SchedulerHandle } from "./scheduler-option.js";
import type { SchedulerWatch } from "./scheduler-watch.js";

interface SchedulerContext {
  readonly driver: BatchDriver;
  readonly commands: Commands;
  readonly directory: ClusterDirectory;
}

interface SchedulerInstance {
  readonly ref: JobRef;
  readonly watch: SchedulerWatch;
}

/** The means to start a replacement scheduler. */
export interface NextScheduler {
  readonly script: string;
  readonly job: ResolvedJob;
  submit(): Promise<JobRef>;
  waitForScheduler(ref: JobRef): Promise<SchedulerWatch>;
}

/**
 * Created for a scheduler that already answers, and from then on monitors and replaces it. `close()` shuts it down
 * and cancels its job; `release()` leaves it running. `ended` resolves if it is lost without a replacement.
 */
export class JobScheduler implements SchedulerHandle {
  readonly place = "job";
  readonly dashboardLink = null;
  readonly #end = deferred<{ readonly reason: string }>();
  readonly ended = this.#end.promise;
  readonly next: NextScheduler | null;
  onSubmitted: (ref: JobRef) => void = () => {};
  readonly #context: SchedulerContext;
  readonly #poll: QueuePoll;
  readonly #stopped = new AbortController();
  #instance: SchedulerInstance;
  #address: string;
  /** The replacement that is pending or starting while the current scheduler still runs. */
  #successor: { readonly ref: JobRef; readonly ready: Promise<SchedulerWatch> } | null = null;

  constructor(context: SchedulerContext, instance: SchedulerInstance, next: NextScheduler | null) {
    this.#context = context;
    this.#poll = new QueuePoll(context.driver, context.commands);
    this.next = next;
    this.#instance = instance;
    this.#address = this.#monitor(instance);
    void this.#replaceBeforeLimit();
  }

  get address(): string {
    return this.#address;
  }

  get ref(): JobRef {
    return this.#instance.ref;
  }

  unref(): void {}

  async release(): Promise<void> {
    this.#stopped.abort();
    await this.#instance.watch.stop();
    // Cancel the replacement, because a process that attaches will look for the current scheduler.
    if (this.#successor !== null) await this.#cancelAndWait(this.#successor.ref);
  }

  async close(): Promise<void> {
    this.#stopped.abort();
    const { watch, ref } = this.#instance;
    await watch.terminate();
    await watch.stop();
    for (const one of [ref, this.#successor?.ref]) if (one) await this.#cancelAndWait(one);
  }

  /** Starts monitoring a scheduler, and returns its address. */
  #monitor({ ref, watch }: SchedulerInstance): string {
    watch.start(async () => {
      if (this.#successor !== null) return null;
      const status = await this.#poll.queryOne(ref);
      if (status === null) return "its job is not in the queue any more";
      if (status === "silent" || status.state !== "ended") return null;
      return `its job has ended: ${status.outcome} ${status.reason}`.trim();
    });
    void watch.ended.then(async (end) => {
      // The replacement may start only after this scheduler has ended, so wait for it.
      const isReplaced = await this.#successor?.ready.then(
        () => true,
        () => false,
      );
      if (isReplaced !== true) this.#end.resolve(end);
    });
    return (this.#context.directory.contact() as Contact).address;
  }

  async #replaceBeforeLimit(): Promise<void> {
    const { signal } = this.#stopped;
    while (this.next !== null) {
      try {
        const remainingMs = await this.#msUntilReplacement();
        const pauseMs = Math.min(remainingMs ?? recheckMs, recheckMs);
        if (pauseMs > 0) await sleep(pauseMs, undefined, { signal, ref: false });
        else await this.#replaceScheduler(this.next);
      } catch (error) {
        if (signal.aborted) return;
        if (!isAcmeError(error)) throw error;
        // Retry, which is harmless while the old scheduler is running.
        await sleep(shellLimits.schedulerCheckMs, undefined, { signal, ref: false }).catch(
          () => {},
        );
      }
    }
  }

  /** Returns the time until a replacement should be submitted, or null if no time limit is known. */
  async #msUntilReplacement(): Promise<number | null> {
    const status = await this.#poll.queryOne(this.#instance.ref);
    if (status === null || status === "silent" || status.startMs === null) return null;
    const limitMs = this.next?.job.walltimeMs ?? null;
    const endMs = status.endMs ?? (limitMs === null ? null : status.startMs + limitMs);
    if (endMs === null) return null;
    return Math.max(0, endMs - replacementLeadMs(endMs - status.startMs) - Date.now());
  }

  async #replaceScheduler(next: NextScheduler): Promise<void> {
    const ref = await next.submit();
    this.onSubmitted(ref);
    const ready = next.waitForScheduler(ref);
    this.#successor = { ref, ready };
    try {
      const instance = { ref, watch: await ready };
      if (this.#stopped.signal.aborted) return void instance.watch.stop();
      await this.#instance.watch.stop();
      this.#instance = instance;
      this.#address = this.#monitor(instance);
    } finally {
      if (!this.#stopped.signal.aborted) this.#successor = null;
    }
  }

  async #cancelAndWait(ref: JobRef): Promise<void> {
    const { driver, commands } = this.#context;
    for (const command of driver.cancel([ref])) await commands.run(command);
    const deadlineMs = performance.now() + shellLimits.closeMs;
    while (performance.now() < deadlineMs) {
      if (await this.#poll.hasEnded(ref)) return;
      await sleep(shellLimits.schedulerPollMs);
    }
    throw new SchedulerJobError(`Job ${slotName(ref)} with the scheduler is still in the queue`);
  }
}

/** Returns how long before a job's end to submit its replacement, which may have to queue for hours. */
const replacementLeadMs = (totalMs: number): number =>
  Math.max(Math.min(reconcileLimits.replaceLeadMs, totalMs / 2), totalMs / 4);

/** Recheck at least this often: the queue may report a limit late, and timers cannot wait for months. */
const recheckMs = 3_600_000;
