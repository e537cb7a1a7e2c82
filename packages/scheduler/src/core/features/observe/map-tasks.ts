// A user can click a bar in the dashboard's task stream to see its calls, even after the task has been released. Only
// the client knows the inputs and tracebacks of calls, so it reports them to the scheduler. `MapTasks` stores these
// reports up to a size limit, and then keeps those of the latest and the slowest tasks.
import type { TaskCalls } from "@acme/protocol/dashboard";
import { coreLimits } from "../../limits.js";

interface KeptTask {
  readonly task: TaskCalls;
  /** The duration of its slowest call. */
  readonly longestMs: number;
  readonly chars: number;
}

type TaskId = Pick<TaskCalls, "first" | "attempt">;

const idText = (map: string, { first, attempt }: TaskId): string => `${map} ${first} ${attempt}`;

export class MapTasks {
  /** Least recently reported first. */
  #tasks = new Map<string, KeptTask>();
  #chars = 0;

  get(map: string, id: TaskId): TaskCalls | undefined {
    return this.#tasks.get(idText(map, id))?.task;
  }

  /** Replaces an earlier report of the same task. */
  add(map: string, task: TaskCalls): void {
    const id = idText(map, task);
    let [longestMs, chars] = [0, 0];
    for (const { inputs, traceback, durationMs } of task.calls) {
      longestMs = Math.max(longestMs, durationMs ?? 0);
      chars += coreLimits.mapCallChars + inputs.length + (traceback?.length ?? 0);
    }
    this.#chars += chars - (this.#tasks.get(id)?.chars ?? 0);
    this.#tasks.delete(id);
    if (chars > 0) this.#tasks.set(id, { task, longestMs, chars });
    if (this.#chars > coreLimits.mapTasksChars) this.#thinOut();
  }

  /** Keeps only the latest and the slowest tasks, each up to a third of the size limit. */
  #thinOut(): void {
    const latest = [...this.#tasks.values()].reverse();
    const slowest = latest.toSorted((a, b) => b.longestMs - a.longestMs);
    const kept = new Set([...firstThatFit(latest), ...firstThatFit(slowest)]);
    for (const [id, one] of this.#tasks) {
      if (kept.has(one)) continue;
      this.#tasks.delete(id);
      this.#chars -= one.chars;
    }
  }
}

function* firstThatFit(tasks: readonly KeptTask[]): Generator<KeptTask> {
  let roomChars = coreLimits.mapTasksChars / 3;
  for (const task of tasks) {
    roomChars -= task.chars;
    if (roomChars < 0) return;
    yield task;
  }
}
