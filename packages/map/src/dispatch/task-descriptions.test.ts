// What a map tells the dashboard about its tasks, and the limits of that work.
import { expect, it } from "vitest";
import type { CallEnd } from "../core/state.js";
import { messageLimits } from "../report/limits.js";
import { TaskDescriptions } from "./task-descriptions.js";

const done = (index: number, durationMs: number): CallEnd => ({
  index,
  ok: true,
  durationMs,
  payload: {},
});

function run(descriptions: TaskDescriptions, taskId: number, ends: CallEnd[]): void {
  const indexes = ends.map(({ index }) => index);
  descriptions.onSent([{ taskId, indexes, attempt: 1, memoryBytes: null }]);
  descriptions.onEvent({ type: "task-ended", taskId, ends });
}

it("lists the failed and the slowest calls of a batch, by their numbers", () => {
  const descriptions = new TaskDescriptions({
    idOf: (at) => 100 + at,
    inputsOf: (at) => `x=${at}`,
  });
  const fault = { code: null, death: null, memory: null, payload: { error: new Error("no") } };
  const ends = Array.from({ length: 49 }, (_, at) => done(at, at === 20 ? 50 : 1));
  run(descriptions, 1, [...ends, { index: 49, ok: false, durationMs: 0, fault }]);
  const [task] = descriptions.take();
  expect(task?.first).toBe(100);
  expect(task?.calls).toHaveLength(messageLimits.callsOfTask);
  expect(task?.calls.slice(0, 2)).toMatchObject([
    { index: 149, inputs: "x=49", traceback: expect.stringMatching(/^Error: no/) },
    { index: 120, durationMs: 50, traceback: null },
  ]);
  expect(descriptions.callMs).toBe(2);
  expect(descriptions.take()).toEqual([]);
});

it("stops formatting inputs that take too long", () => {
  let formattedCount = 0;
  const inputsOf = () => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, messageLimits.describingMs + 10);
    return String(++formattedCount);
  };
  const descriptions = new TaskDescriptions({ idOf: (at) => at, inputsOf });
  for (let at = 0; at < 100; at++) run(descriptions, at, [done(at, 1)]);
  expect(formattedCount).toBe(1);
});
