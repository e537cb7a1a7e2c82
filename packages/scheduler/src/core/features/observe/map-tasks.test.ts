// The calls behind a map's tasks: what is kept of them, and how a task is explained.
import { mapKeyPrefix, taskKey } from "@acme/protocol";
import { expect, it } from "vitest";
import { coreLimits } from "../../limits.js";
import { newState } from "../table.js";
import { taskDetails } from "./details.js";
import { MapTasks } from "./map-tasks.js";

const map = "0".repeat(32);

const taskOf = (first: number, durationMs: number, traceback: string | null = null) => ({
  first,
  attempt: 1,
  worker: "w1",
  calls: [{ index: first, inputs: `x=${first}`, durationMs, traceback }],
});

it("keeps the slowest and the latest calls within its limit", () => {
  const tasks = new MapTasks();
  const count = 3 * (coreLimits.mapTasksChars / coreLimits.mapCallChars);
  for (let first = 0; first < count; first++) tasks.add(map, taskOf(first, first === 5 ? 900 : 1));
  const isKept = (first: number) => tasks.get(map, { first, attempt: 1 }) !== undefined;
  expect([5, 6, count - 1].map(isKept)).toEqual([true, false, true]);
  expect(Array.from({ length: count }).filter((_, at) => isKept(at)).length).toBeLessThan(
    count / 3,
  );
});

it("explains a released task by the calls of its own attempt", () => {
  const state = newState({ id: "Scheduler-1" });
  state.activities.mapTasks.add(map, taskOf(7, 20, "ValueError"));
  state.activities.mapTasks.add(map, { ...taskOf(7, 30), attempt: 2 });
  const detailsOf = (end: string) =>
    taskDetails(state, taskKey(`${mapKeyPrefix("fit", map)}-${end}`));
  const failed = { state: "erred", calls: [{ index: 7, inputs: "x=7", traceback: "ValueError" }] };
  for (const end of ["7", "7+3s2", "python-12-7"]) expect(detailsOf(end)).toMatchObject(failed);
  expect(detailsOf("7-try2")).toMatchObject({
    function: "fit",
    state: "memory",
    calls: [{ durationMs: 30 }],
  });
  expect(detailsOf("8+3")).toMatchObject({ state: "forgotten", calls: [] });
});
