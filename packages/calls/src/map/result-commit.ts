// Commits the results of a task in groups. A result is written as soon as its call ends. `flush` then syncs the group
// together with the records of what its calls have used, names the files, and only then enters them in the report.
import { assertSameRun } from "@acme/runs/write";
import { runningTask } from "@acme/runtime/task";
import { CallInterruptedError } from "../errors.js";
import type { TaskWatch } from "../watch/call-watch.js";
import type { CallJob, ResultStore } from "./call-job.js";
import type { TaskReport } from "./task-report.js";

interface CommitParts {
  readonly job: CallJob;
  readonly store: ResultStore | undefined;
  readonly watch: TaskWatch | undefined;
  readonly report: TaskReport;
  /** Returns for how long the task's calls have run. */
  elapsedMs(): number;
}

export class ResultCommit {
  readonly #parts: CommitParts;
  /** The calls whose results are written but not yet durable. */
  #group: { readonly at: number; readonly logTail: string }[] = [];
  /** The signal that interrupted the job, if any. Results since the last flush may then be incomplete. */
  #interruption: string | undefined;

  constructor(parts: CommitParts) {
    this.#parts = parts;
  }

  /** Whether the group is large or old enough to be flushed. */
  get isDue(): boolean {
    return this.#parts.store?.isDue === true;
  }

  /** Adds the current call, whose result has been put into the store. */
  add(logTail: string): void {
    this.#group.push({ at: this.#parts.report.length, logTail });
  }

  /** Flushes must not overlap with each other, or with a `put`. @throws CallInterruptedError */
  async flush(): Promise<void> {
    const { store, report } = this.#parts;
    const group = this.#group;
    this.#group = [];
    this.#interruption ??= await runningTask()?.interruption?.();
    // Results whose input files cannot be recorded are dropped, because they would never be detected as outdated.
    const recording = this.#recordFiles(group.length > 0);
    const recorded = recording.catch(() => {});
    if (this.#interruption !== undefined) {
      await Promise.all([recorded, store?.discard?.()]);
      const { worker } = report.content.where;
      throw new CallInterruptedError(this.#interruption, worker, this.#parts.elapsedMs());
    }
    const outcomes = (await store?.flush?.(recording)) ?? [];
    await recorded;
    for (const [k, outcome] of outcomes.entries()) {
      const { at, logTail } = group[k] as (typeof group)[number];
      report.content.values[at] = outcome.status === "fulfilled" ? outcome.value : null;
      if (outcome.status === "rejected") report.addFailure(outcome.reason, logTail, at);
    }
  }

  async #recordFiles(hasResults: boolean): Promise<void> {
    const { job, watch } = this.#parts;
    // This check cannot race: the results' temporary files already exist, and vanish if the folder is
    // replaced.
    if (hasResults && job.run !== undefined) assertSameRun(job.run);
    await watch?.flush();
  }
}
