// Some work needs Python: turning a Dask graph into tasks ("materializing" it), and planning a shuffle. The
// scheduler's state machine chooses a Python worker or the scheduler's own helper process for it. `PythonRequests`
// sends the request there, and posts the outcome back to the state machine as an event.
import { isAcmeError, type WorkerAddress } from "@acme/protocol";
import type { PythonRequestOrder, SchedulerEvent } from "../../core/index.js";
import type { PythonSide } from "../python-side.js";

export class PythonRequests {
  readonly #python: PythonSide | undefined;
  readonly #post: (event: SchedulerEvent) => void;
  readonly #controllers = new Map<number, AbortController>();

  constructor(python: PythonSide | undefined, post: (event: SchedulerEvent) => void) {
    this.#python = python;
    this.#post = post;
  }

  async execute(order: PythonRequestOrder): Promise<void> {
    const controller = new AbortController();
    const { pythonRequestId } = order;
    this.#controllers.set(pythonRequestId, controller);
    const event = await this.#run(order, controller.signal);
    if (controller.signal.aborted) return;
    this.#controllers.delete(pythonRequestId);
    this.#post(event);
  }

  /** Cancels a request whose answer is no longer needed. */
  abandon(pythonRequestId: number): void {
    this.#controllers.get(pythonRequestId)?.abort();
    this.#controllers.delete(pythonRequestId);
  }

  /** Posts the helper's Dask version, or the reason why the helper could not report it. */
  async queryHelperVersion(): Promise<void> {
    const answer = { type: "helper-answered" as const, dask: null, problem: null };
    try {
      this.#post({ ...answer, dask: (await this.#python?.helperDask()) ?? null });
    } catch (error) {
      if (!isAcmeError(error)) throw error;
      this.#post({ ...answer, problem: error.message });
    }
  }

  close(): void {
    for (const pythonRequestId of [...this.#controllers.keys()]) this.abandon(pythonRequestId);
  }

  async #run(order: PythonRequestOrder, signal: AbortSignal): Promise<SchedulerEvent> {
    const { pythonRequestId, at, task, withBuffers } = order;
    const python = this.#python;
    if (python === undefined)
      return failureEvent(pythonRequestId, "this scheduler was started without Python");
    try {
      if (task.type === "materialize") {
        const messages = [task.message, ...task.batched];
        const [graph, ...batched] = await python.materialize(
          { messages, at, isWhole: withBuffers },
          signal,
        );
        if (graph === undefined) return { type: "python-needs-buffers", pythonRequestId };
        return { type: "materialized", pythonRequestId, graph, behind: batched };
      }
      const layout = await python.layOut(task.plan, at as WorkerAddress, signal);
      return { type: "shuffle-planned", pythonRequestId, layout };
    } catch (error) {
      if (!isAcmeError(error) && !signal.aborted) throw error;
      return failureEvent(pythonRequestId, String((error as Error).message));
    }
  }
}

const failureEvent = (pythonRequestId: number, message: string): SchedulerEvent => ({
  type: "python-request-failed",
  pythonRequestId,
  message,
});
