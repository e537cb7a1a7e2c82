// A worker that runs in the process of its map has no nanny, and that process must never be killed.
// `CallProcesses` applies the nanny's memory limit to the processes that the worker's tasks have started.
import { type Logger, ProcessTree } from "@acme/runtime";
import { nannyLimits } from "../limits.js";
import { kill } from "./child.js";
import { memoryKillText } from "./core/nanny.js";

export class CallProcesses {
  readonly #tree: ProcessTree;
  readonly #killAboveBytes: number | undefined;
  readonly #logger: Logger;
  #isMeasuring = false;

  /** @param pids - the processes, without their descendants; the tasks keep it up to date */
  constructor(pids: ReadonlySet<number>, memoryLimitBytes: number | null, logger: Logger) {
    this.#tree = new ProcessTree(pids);
    this.#killAboveBytes =
      memoryLimitBytes === null ? undefined : memoryLimitBytes * nannyLimits.terminateFraction;
    this.#logger = logger;
  }

  /** Kills the largest program if all together exceed the limit. */
  async enforceLimit(): Promise<void> {
    if (this.#killAboveBytes === undefined || this.#isMeasuring) return;
    this.#isMeasuring = true;
    const { treeBytes, largest } = await this.#tree.measure(this.#killAboveBytes);
    this.#isMeasuring = false;
    if (treeBytes <= this.#killAboveBytes || largest === undefined) return;
    const { pid, pool = [], bytes } = largest;
    this.#logger.warn({ taskPid: pid, bytes }, memoryKillText);
    for (const member of [pid, ...pool]) kill(member, "SIGKILL");
  }
}
