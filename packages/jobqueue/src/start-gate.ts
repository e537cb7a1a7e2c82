// Tracks whether a user's `--begin` or `--dependency` condition has been met. Later jobs are then submitted
// without it. This state is shared by all clusters of a map, and by all processes of a detached run.
import { orElse } from "@acme/runtime/values";
import type { JobQueueOptions } from "./cluster-options.js";
import type { JobReport } from "./core/index.js";
import { isStartRecorded, recordStart } from "./detached/job-records.js";
import { detachedRunOf } from "./scheduler/own-directory.js";

/** SLURM gives these reasons only for jobs whose time has come and whose dependencies are met. */
const waitsForNodes = /^(?:Priority|Resources)\b/;

export class StartGate {
  /** The job script without the conditions. */
  readonly laterScript: string;
  readonly #start: { hasCome: boolean };
  /** The private folder of a detached run. */
  readonly #folder: string | undefined;

  constructor(options: JobQueueOptions, laterScript: string) {
    this.laterScript = laterScript;
    this.#start = options.delayedStart ?? { hasCome: false };
    this.#folder = detachedRunOf(options)?.folder;
  }

  get isOpen(): boolean {
    const folder = this.#folder;
    this.#start.hasCome ||= folder !== undefined && orElse(() => isStartRecorded(folder), false);
    return this.#start.hasCome;
  }

  /** Opens the gate if this job has got past the conditions. */
  observe({ phase, reason }: JobReport): void {
    if (phase === "starting" || phase === "up" || waitsForNodes.test(reason)) this.open();
  }

  open(): void {
    if (this.isOpen) return;
    this.#start.hasCome = true;
    const folder = this.#folder;
    // Ignore errors such as a full disk. The next process can also infer the start from the queue.
    if (folder !== undefined) orElse(() => recordStart(folder), undefined);
  }
}
