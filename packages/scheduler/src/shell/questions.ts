// Sends "questions" (graphs to materialize and shuffles to plan) to the Python process that the scheduler's
// state machine has chosen, and posts the outcomes back to the state machine as events.
import { isAcmeError, type WorkerAddress } from "@acme/protocol";
import type { QuestionOrder, SchedulerEvent } from "../core/index.js";
import type { PythonSide } from "./python-side.js";

export class Questions {
  readonly #python: PythonSide | undefined;
  readonly #post: (event: SchedulerEvent) => void;
  readonly #open = new Map<number, AbortController>();

  constructor(python: PythonSide | undefined, post: (event: SchedulerEvent) => void) {
    this.#python = python;
    this.#post = post;
  }

  async carryOut(order: QuestionOrder): Promise<void> {
    const controller = new AbortController();
    const { questionId } = order;
    this.#open.set(questionId, controller);
    const event = await this.#answer(order, controller.signal);
    if (controller.signal.aborted) return;
    this.#open.delete(questionId);
    this.#post(event);
  }

  /** Cancels a question whose answer is no longer needed. */
  abandon(questionId: number): void {
    this.#open.get(questionId)?.abort();
    this.#open.delete(questionId);
  }

  async askHelper(): Promise<void> {
    const answer = { type: "helper-answered" as const, dask: null, problem: null };
    try {
      this.#post({ ...answer, dask: (await this.#python?.helperDask()) ?? null });
    } catch (error) {
      if (!isAcmeError(error)) throw error;
      this.#post({ ...answer, problem: error.message });
    }
  }

  close(): void {
    for (const questionId of [...this.#open.keys()]) this.abandon(questionId);
  }

  async #answer(order: QuestionOrder, signal: AbortSignal): Promise<SchedulerEvent> {
    const { questionId, at, task, isWhole } = order;
    const python = this.#python;
    if (python === undefined)
      return failed(questionId, "this scheduler was started without Python");
    try {
      if (task.type === "unfold") {
        const messages = [task.message, ...task.behind];
        const [graph, ...behind] = await python.unfold({ messages, at, isWhole }, signal);
        if (graph === undefined) return { type: "question-lacks", questionId };
        return { type: "materialized", questionId, graph, behind };
      }
      const layout = await python.layOut(task.plan, at as WorkerAddress, signal);
      return { type: "shuffle-planned", questionId, layout };
    } catch (error) {
      if (!isAcmeError(error) && !signal.aborted) throw error;
      return failed(questionId, String((error as Error).message));
    }
  }
}

const failed = (questionId: number, message: string): SchedulerEvent => ({
  type: "question-failed",
  questionId,
  message,
});
