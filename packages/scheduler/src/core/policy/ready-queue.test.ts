// The best queued task comes first, whatever left the queue or changed its priority meanwhile.
import type { TaskKey } from "@acme/protocol";
import fc from "fast-check";
import { expect, it } from "vitest";
import {
  byPriority,
  Constraint,
  Task,
  TaskGroup,
  TaskPrefix,
  WorkerBuckets,
} from "../engine/model.js";
import { EngineState } from "../engine/state.js";
import { dequeue, enqueue, peek, reorder, sortedTasks } from "./ready-queue.js";

const group = new TaskGroup("g", new TaskPrefix("g"));
const state = new EngineState({ id: "Scheduler-1" });

it("orders by user priority, then by order, and skips removed tasks", () => {
  const edit = fc.record({
    action: fc.constantFrom("add", "add", "leave", "take", "reorder"),
    at: fc.nat(19),
  });
  fc.assert(
    fc.property(fc.array(edit, { maxLength: 300, size: "max" }), (edits) => {
      const constraint = new Constraint("c", {}, new WorkerBuckets());
      const { queue } = constraint;
      const tasks = Array.from({ length: 20 }, (_, i) => {
        const task = new Task(`t${i}` as TaskKey, group, constraint);
        task.order = (i * 7) % 20;
        task.userPriority = i % 3;
        return task;
      });
      const queued = new Set<Task>();
      for (const { action, at } of edits) {
        const task = action === "take" ? peek(queue) : (tasks[at] as Task);
        if (task === null) continue;
        if (action === "reorder") {
          task.userPriority = (task.userPriority + 1) % 3;
          reorder(task);
        } else if (action !== "add") {
          if (queued.delete(task)) dequeue(state, task);
        } else if (!queued.has(task)) {
          queued.add(task);
          enqueue(state, task, null);
        }
        const expected = [...queued].sort(byPriority);
        expect(sortedTasks(queue).map(({ key }) => key)).toEqual(expected.map(({ key }) => key));
        expect([queue.size, state.queued.has(constraint)]).toEqual([queued.size, queued.size > 0]);
        expect(peek(queue)).toBe(expected[0] ?? null);
      }
    }),
  );
});

// A list of levels takes more than a minute for this.
it("handles very many distinct priorities", () => {
  const constraint = new Constraint("c", {}, new WorkerBuckets());
  const count = 300_000;
  for (let i = 0; i < count; i++) {
    const task = new Task(`t${i}` as TaskKey, group, constraint);
    task.userPriority = -i;
    enqueue(state, task, null);
  }
  let taken = 0;
  for (; peek(constraint.queue)?.userPriority === -taken; taken++) {
    dequeue(state, peek(constraint.queue) as Task);
  }
  expect([taken, constraint.queue.levelOf.size]).toEqual([count, 0]);
});
