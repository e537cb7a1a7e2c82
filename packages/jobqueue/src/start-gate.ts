// Tracks whether a user's `--begin` or `--dependency` condition has been met. Later jobs are then submitted
// without it. This state is shared by all clusters of a map, and by all processes of a detached run.
import { orElse } from "@acme/runtime/values";
import type { JobQueueOptions } from "./cluster-options.js";
import type { JobReport } from "./core/index.js";
import { isStartRecorded, recordStart } from "./detached/job-records.js";
import { getDetachedRun } from "./scheduler/own-directory.js";

/** SLURM gives these reasons only for jobs whose time has come and whose dependencies are met. */
const nodeWaitReasons = /^(?:Priority|Resources)\b/;

/** Closed until a job is seen to have met the conditions, and then open for good. */
export class StartGate {
  /** The job script without the conditions. */
  readonly laterScript: string;
  readonly #delayedStart: { hasCome: boolean };
  /** The private folder of a detached run. */
  readonly #folder: string | undefined;

  constructor(options: JobQueueOptions, laterScript: string) {
    this.laterScript = laterScript;
    this.#delayedStart = options.delayedStart ?? { hasCome: false };
    this.#folder = getDetachedRun(options)?.folder;
  }

  get isOpen(): boolean {
    const folder = this.#folder;
    this.#delayedStart.hasCome ||=
      folder !== undefined && orElse(() => isStartRecorded(folder), false);
    return this.#delayedStart.hasCome;
  }

  /** Opens the gate if this job has got past the conditions. */
  observe({ phase, reason }: JobReport): void {
    if (phase === "starting" || phase === "up" || nodeWaitReasons.test(reason)) this.open();
  }

  open(): void {
    if (this.isOpen) return;
    this.#delayedStart.hasCome = true;
    const folder = this.#folder;
    // Ignore errors such as a full disk. The next process can also infer the start from the queue.
    if (folder !== undefined) orElse(() => recordStart(folder), undefined);
  }
}
