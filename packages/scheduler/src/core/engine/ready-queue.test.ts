// Goal: the best queued task comes first, whatever left the queue by other ways meanwhile.
import type { TaskKey } from "@acme/protocol";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import {
  Buckets,
  byPriority,
  Constraint,
  flag,
  isSet,
  Task,
  TaskGroup,
  TaskPrefix,
} from "./model.js";
import {
  dequeue,
  dropQueued,
  enqueue,
  peek,
  peekPastEarmarked,
  queuedTasks,
} from "./ready-queue.js";

const group = new TaskGroup("g", new TaskPrefix("g"));

describe("ReadyQueue", () => {
  it("orders by user priority, then by order, and skips what has left", () => {
    const edit = fc.record({
      action: fc.constantFrom("add", "leave", "take", "earmark", "pass"),
      at: fc.nat(19),
    });
    fc.assert(
      fc.property(fc.array(edit, { maxLength: 300, size: "max" }), (edits) => {
        const constraint = new Constraint("c", {}, new Buckets());
        const { queue } = constraint;
        const tasks = Array.from({ length: 20 }, (_, i) => {
          const task = new Task(`t${i}` as TaskKey, group, constraint);
          task.order = (i * 7) % 20;
          task.userPriority = i % 3;
          return task;
        });
        const queued = () => tasks.filter((task) => task.state === "queued").sort(byPriority);
        for (const { action, at } of edits) {
          const task = tasks[at] as Task;
          if (action === "add" && task.state !== "queued") {
            task.state = "queued";
            enqueue(queue, task);
          } else if (action === "leave" && task.state === "queued") {
            task.state = "released";
            dropQueued(queue);
          } else if (action === "earmark") task.flags |= flag.earmarked;
          else if (action === "pass" && queue.size > 0) {
            const level = queued().filter((one) => one.userPriority === peek(queue)?.userPriority);
            const free = level.find((one) => !isSet(one, flag.earmarked));
            expect(peekPastEarmarked(queue)).toBe(free ?? null);
          } else if (action === "take") {
            const best = queued()[0] ?? null;
            expect(dequeue(queue)).toBe(best);
            if (best !== null) {
              best.state = "processing";
              dropQueued(queue);
            }
          }
          expect([...queuedTasks(queue)].length).toBe(queue.size);
          expect(queue.size).toBe(queued().length);
          expect(peek(queue)).toBe(queued()[0] ?? null);
        }
      }),
    );
  });

  // A list of levels takes more than a minute for this.
  it("takes a priority for each of very many tasks", () => {
    const constraint = new Constraint("c", {}, new Buckets());
    const count = 300_000;
    for (let i = 0; i < count; i++) {
      const task = new Task(`t${i}` as TaskKey, group, constraint);
      Object.assign(task, { state: "queued", userPriority: -i });
      enqueue(constraint.queue, task);
    }
    let taken = 0;
    while (dequeue(constraint.queue)?.userPriority === -taken) taken += 1;
    expect([taken, constraint.queue.levelOf.size]).toEqual([count, 0]);
  });
});
