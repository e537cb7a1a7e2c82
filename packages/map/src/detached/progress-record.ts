// Keeps `progress.json` in the private folder up to date while a process coordinates: how many calls have
// ended, and which jobs the clusters need. The background process and `acme results` read it.
import type { JobDemand } from "@acme/futures";
import { detachLimits } from "../core/detach-limits.js";
import {
  progressPath,
  type RunProgress,
  readProgress,
  type Submission,
  writeJson,
} from "../status/records.js";

/** Belongs to one coordinator. Changes are written after a short delay, so call `flush` before exiting. */
export class ProgressRecord {
  /** Whether all calls have finished. */
  isComplete = false;
  readonly #run: Submission;
  readonly #beforeWrite: () => void;
  /** The job demand of each cluster that this process has started. */
  readonly #demands = new Map<string, JobDemand>();
  #progress: RunProgress;
  #timer: NodeJS.Timeout | undefined;
  #writing: Promise<unknown> = Promise.resolve();

  constructor(run: Submission, beforeWrite: () => void) {
    this.#run = run;
    this.#beforeWrite = beforeWrite;
    this.#progress = { ...readProgress(run), pace: undefined };
  }

  get ended(): number {
    return this.#progress.done + this.#progress.failed;
  }

  get hasWorkers(): boolean {
    return [...this.#demands.values()].some(({ working }) => working > 0);
  }

  get hasFullQuota(): boolean {
    return [...this.#demands.values()].some(({ quota }) => quota !== undefined);
  }

  /** Updates the call counts. `done` includes failed calls, and restarts from 0 with each coordinator. */
  count({ done, failed, total }: { done: number; failed: number; total: number }): void {
    this.isComplete = done >= total;
    if (done > this.ended) this.#update({ done: done - failed, failed });
  }

  /** Starts measuring the rate of calls. Called once calls can run, so that time in the queue is excluded. */
  startRateMeasurement(): void {
    this.#update({ pace: { sinceMs: Date.now(), ended: this.ended } });
  }

  /** @returns the demands of all clusters that this process has started */
  recordDemand(cluster: string, demand: JobDemand): JobDemand[] {
    const hadWorkers = this.hasWorkers;
    this.#demands.set(cluster, demand);
    if (this.hasWorkers && !hadWorkers) this.startRateMeasurement();
    const workedMs = hadWorkers || this.hasWorkers ? Date.now() : this.#progress.workedMs;
    this.#update({ demands: { ...this.#progress.demands, [cluster]: demand }, workedMs });
    return [...this.#demands.values()];
  }

  #update(change: Partial<RunProgress>): void {
    this.#progress = { ...this.#progress, ...change };
    this.#timer ??= setTimeout(() => void this.flush(), detachLimits.minQueryMs).unref();
  }

  /** Writes the progress file. Errors such as a full disk are ignored, since slightly stale counts are acceptable. */
  async flush(): Promise<void> {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    const write = () => {
      this.#beforeWrite();
      if (this.hasWorkers) this.#progress = { ...this.#progress, workedMs: Date.now() };
      return writeJson(progressPath(this.#run), this.#progress);
    };
    this.#writing = this.#writing.then(write).catch(() => {});
    await this.#writing;
  }
}
