// The batch system as a detached run sees it: submits its coordinators, lists all its jobs, and cancels
// them. When that is done is decided by the client package.
import { setTimeout as sleep } from "node:timers/promises";
import type { KeptCluster, RunJob, RunJobs } from "@acme/client";
import { shellQuote } from "@acme/runtime/text";
import { definedOnly } from "@acme/runtime/values";
import { slotName } from "../core/index.js";
import type { BatchSystem, JobRef } from "../drivers/driver.js";
import { drivers } from "../drivers/drivers.js";
import { JobClusterError, SubmitError } from "../errors.js";
import { schedulerJobOptions } from "../scheduler/scheduler-command.js";
import { Commands } from "../shell/commands.js";
import { shellLimits } from "../shell/limits.js";
import { localDriver, siteDriver } from "../shell/local-driver.js";
import { QueuePoll } from "../shell/queue-poll.js";
import { recordedJobs, recordingWatch } from "./job-records.js";

export class BatchRunJobs implements RunJobs {
  readonly hasSuccessors: boolean;
  readonly #system: BatchSystem;
  readonly #run: KeptCluster;
  /** Differs from the workers' tag, so that a coordinator is not taken for a stray worker job. */
  readonly #tag: string;
  readonly #commands = new Commands();
  /** Remembered, since the records go when the run ends, and its last job a moment later. */
  readonly #known = new Map<string, { readonly ref: JobRef; readonly tag: string }>();

  constructor(system: BatchSystem, run: KeptCluster) {
    this.hasSuccessors = drivers[system].after !== undefined;
    this.#system = system;
    this.#run = run;
    this.#tag = `acme-coordinator:${run.name}`;
  }

  async submit({ argv, log, wish, after }: Parameters<RunJobs["submit"]>[0]): Promise<string> {
    const found = await localDriver(drivers[this.#system], this.#commands);
    const { jobOf } = await import("../start-parts.js");
    const { partition, walltime, account, jobOptions } = wish;
    const queue = partition === "auto" ? undefined : partition;
    const own = { in: "job", jobName: "acme-coordinator", logDirectory: false } as const;
    const options = schedulerJobOptions(definedOnly({ queue, walltime, account }), own);
    const { job } = jobOf(this.#system, options, this.#run.name);
    const driver = siteDriver(found, job);
    const first = after && { jobId: after.replace(/_\d+$/, ""), index: null };
    const waits = first ? [driver.after?.(first) ?? ""] : [];
    const directives = [...job.directives, ...[jobOptions ?? []].flat(), ...waits];
    const small = { ...job, jobMemory: null, directives, epilogue: [] };
    const words = [job.nodePath, ...argv].map(shellQuote).join(" ");
    const workerCommand = `${words} "${driver.slotExpression}" >>${shellQuote(log)} 2>&1`;
    const script = driver.script(small, { tag: this.#tag, workerCommand });
    const printed = await this.#commands.run(driver.submit(script, 1, small)).catch((error) => {
      throw new SubmitError((error as Error).message, script, error);
    });
    const refs = driver.parseSubmit(printed, 1);
    recordingWatch(this.#run.folder, this.#tag).submitted(refs);
    return slotName(refs[0] as JobRef);
  }

  async list(): Promise<(RunJob & { readonly ref: JobRef })[]> {
    for (const job of recordedJobs(this.#run.folder)) this.#known.set(slotName(job.ref), job);
    const driver = await localDriver(drivers[this.#system], this.#commands);
    const refs = [...this.#known.values()].map(({ ref }) => ref);
    const statuses = await new QueuePoll(driver, this.#commands).ask(refs);
    return statuses.flatMap(({ ref, comment, state, word, reason, isHopeless }) => {
      const name = slotName(ref);
      // A job has only its mark if the coordinator was killed while submitting it.
      const tag = this.#known.get(name)?.tag ?? comment;
      if (!tag.includes(this.#run.name)) return [];
      const text = reason === "" ? word : `${word} (${reason})`;
      const [isOver, isWaiting] = [state === "ended", state === "pending" || state === "held"];
      return { name, ref, isCoordinator: tag === this.#tag, isOver, isWaiting, isHopeless, text };
    });
  }

  async cancel(which: (job: RunJob) => boolean): Promise<void> {
    const driver = await localDriver(drivers[this.#system], this.#commands);
    const untilMs = performance.now() + shellLimits.closeMs;
    for (; ; await sleep(shellLimits.schedulerPollMs)) {
      const left = (await this.list()).filter((job) => !job.isOver && which(job));
      if (left.length === 0) return;
      if (performance.now() > untilMs) {
        const names = left.map(({ name }) => name).join(", ");
        throw new JobClusterError(`jobs ${names} were cancelled, but are still in the queue`);
      }
      // Whether it worked is seen in the queue.
      for (const command of driver.cancel(left.map(({ ref }) => ref))) {
        await this.#commands.run(command).catch(() => {});
      }
    }
  }
}
