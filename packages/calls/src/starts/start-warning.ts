// A call with `checkpoints` should save its state before its job ends. `StartWarning` sends it SIGUSR1 shortly
// before the time limit, or when the job is preempted, if it handles the signal. Each start of the call has one
// instance, and polls `giveIfDue`.
import { isMainThread } from "node:worker_threads";
import { runningTask } from "@acme/runtime/task";
import { orElse } from "@acme/runtime/values";
import { startLimits } from "../limits.js";
import type { CallWarning } from "../task-context.js";
import { type JobTime, warningAtMs } from "./core/start-rules.js";
import { jobTime } from "./job-clock.js";
import { isPreempted } from "./preemption.js";
import { handlersBelow } from "./signal-handlers.js";

/** An executor that is a process listens to the signal itself. */
const executorListenerCount = isMainThread ? 1 : 0;

export class StartWarning implements CallWarning {
  isGiven = false;
  /** The processes that the call is running. */
  readonly pids = new Set<number>();
  scriptSignal: CallWarning["scriptSignal"];
  readonly #startMs: number;
  readonly #task = runningTask();
  readonly #onExit: () => never;
  #isConfirmed = false;

  /** @param onExit - replaces `process.exit` after the warning, which would count as a crash */
  constructor(startMs: number, onExit: () => never) {
    this.#startMs = startMs;
    this.#onExit = onExit;
  }

  /** Marks the call as warned, and retires the worker, so that the next start gets another job. */
  give(): void {
    this.isGiven = true;
    this.#task?.retireWorker?.();
  }

  /** Call this repeatedly, since a call may set its handler late. Returns the job's time. */
  async giveIfDue(): Promise<JobTime | undefined> {
    if (isPreempted() && !this.isGiven) this.#send();
    let job = await jobTime();
    if (this.#isDue(job) && !this.#isConfirmed) job = await jobTime(startLimits.beatMs);
    this.#isConfirmed = this.#isDue(job);
    if (this.#isConfirmed) this.#send();
    return job;
  }

  #isDue(job: JobTime | undefined): boolean {
    const signal = this.scriptSignal;
    if (job === undefined || this.isGiven || typeof signal === "function") return false;
    const leadMs = signal && signal.stepLeadMs + startLimits.earlySignalMs;
    return Date.now() >= warningAtMs(this.#startMs, job, leadMs);
  }

  #send(): void {
    if (this.scriptSignal !== undefined) {
      this.give();
      // SLURM signals the steps itself, and nobody can tell whether it has.
      if (typeof this.scriptSignal === "function") this.scriptSignal();
      return;
    }
    const pids = [...this.pids].flatMap(handlersBelow);
    // The listeners of a shared thread are those of the user's program, not of a call.
    const listeners = this.#task?.slot
      ? []
      : process.rawListeners("SIGUSR1").slice(executorListenerCount);
    if (pids.length + listeners.length === 0) return;
    this.give();
    for (const pid of pids) orElse(() => process.kill(pid, "SIGUSR1"), false);
    if (listeners.length === 0) return;
    process.exit = this.#onExit;
    // Threads get no signals. The latest listener comes first, since that of a finished call might exit.
    for (const listener of listeners.reverse()) listener("SIGUSR1");
  }
}
