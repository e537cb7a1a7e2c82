// What the slots of a worker have in common if they run in the thread of their map. It is made before the worker, so
// that a slot can start its Python process while the worker's code is still loading.
import { SlotContext } from "./task.js";

export class SharedThread {
  /** The environment with which each slot begins. */
  readonly env: NodeJS.ProcessEnv;
  /** The running processes that the slots have started. */
  readonly pids = new Set<number>();
  /** The context of the first slot, which gets the worker's tasks unless it is busy. */
  #first: SlotContext;
  #isFirstTaken = false;

  constructor(env: NodeJS.ProcessEnv) {
    this.env = env;
    this.#first = new SlotContext({ ...env }, this.pids);
  }

  /** Runs `action` as part of the first slot, but outside any task. */
  runInFirstSlot(action: () => void): void {
    if (!this.#first.ended.aborted) this.#first.run(action);
  }

  /** Returns the context for a new executor of a slot. The executor ends it. */
  takeContext(slot: number): SlotContext {
    if (slot > 0) return new SlotContext({ ...this.env }, this.pids);
    if (this.#isFirstTaken) this.#first = new SlotContext({ ...this.env }, this.pids);
    this.#isFirstTaken = true;
    return this.#first;
  }

  /** Ends the first slot if its worker has never started. */
  close(): void {
    this.#first.end();
  }
}
