// The details shown for one task, one worker, the graph and failures, after real steps.
import { taskKey } from "@acme/protocol";
import { expect, it } from "vitest";
import { play } from "../../../scenarios/run.js";
import { Turn } from "../../engine/turn.js";
import { coreLimits } from "../../limits.js";
import { newOutbox } from "../../outbox.js";
import { failures, parseDisplayedKey, taskDetails, workerDetails } from "../../view.js";
import type { SchedulerState } from "../scheduler-state.js";
import { recordFailure } from "./failures.js";
import { graphView } from "./graph-view.js";

/** Plays a scenario for what it leaves; what it prints is compared elsewhere. */
const after = (...commands: string[]) =>
  play(commands.map((one) => `${one}\n----\n`).join("\n")).world.state;

/** What steps end with. */
function done<T>(steps: Generator<undefined, T>): T {
  for (let next = steps.next(); ; next = steps.next()) if (next.done === true) return next.value;
}

function workerNamed(state: SchedulerState, name: string) {
  const worker = state.aliases.get(name);
  if (worker === undefined) throw new Error(`no worker ${name}`);
  return done(workerDetails(state, worker));
}

it("explains a task's state, and lists its related tasks", () => {
  const state = after("worker w1\nclient c1", "graph c1 load-1 fit-1(load-1) fit-2(load-1)");
  const load = taskDetails(state, taskKey("load-1"));
  expect(load).toMatchObject({
    key: "load-1",
    function: "load",
    state: "processing",
    workers: ["tcp://w1:1"],
    resultBytes: null,
    dependencies: { count: 0, tasks: [] },
    failure: null,
  });
  expect(load.dependents.tasks.map(({ key }) => key)).toEqual(["fit-1", "fit-2"]);
  expect(load.why).toContain("Sent to tcp://w1:1");
  expect(load.story.map(({ text }) => text.split(" (")[0])).toEqual([
    "released → waiting",
    "waiting → processing",
  ]);
  expect(taskDetails(state, taskKey("fit-1")).why).toContain("load-1 (processing)");
});

it("keeps the failures of released tasks, but not inherited errors", () => {
  const failed = ["worker w1\nclient c1", "graph c1 a-1 b-1(a-1)", "err w1 a-1"];
  const state = after(...failed, "release c1 a-1 b-1");
  expect(state.tasks.size).toBe(0);
  const [failure, ...others] = failures(state).failures;
  expect([failure?.key, failure?.function, failure?.worker]).toEqual(["a-1", "a", "tcp://w1:1"]);
  expect([failure?.error, failure?.arguments, others]).toEqual(["Error: no", null, []]);
  expect(taskDetails(state, taskKey("a-1"))).toMatchObject({ state: "forgotten", failure });
  expect(taskDetails(state, taskKey("a-1")).why).toContain("Error: no");
  expect(taskDetails(state, taskKey("b-1")).why).toContain("result was released");
  expect(taskDetails(state, taskKey("c-1")).why).toContain("never submitted");
});

it("keeps the latest failures, and counts all", () => {
  const state = after("worker w1\nclient c1", "graph c1 a", "err w1 a");
  const [task] = state.tasks.values();
  const most = 2 * coreLimits.maxFailures;
  for (let i = 0; i < 3 * most; i++) {
    recordFailure(new Turn(state, newOutbox(), i), task as never);
    expect(state.failures.latest.length).toBeLessThan(most);
  }
  const { count, failures: latest } = failures(state);
  expect([count, latest.length]).toEqual([3 * most + 1, coreLimits.maxFailures]);
  expect(latest[0]?.atMs).toBe(3 * most - 1);
});

it("finds tasks by tuple keys in Python syntax", () => {
  const state = after("worker w1\nclient c1", "graph c1 a");
  const key = taskKey(["('x", 0]);
  expect(parseDisplayedKey(state, "a")).toBe("a");
  expect(parseDisplayedKey(state, "(odd")).toBe("(odd");
  for (const tuple of [["x-1", 0], ["x", [1, "b c"]], ["one"]]) {
    const name = taskDetails(state, taskKey(tuple as never)).key;
    expect(parseDisplayedKey(state, name)).toBe(taskKey(tuple as never));
  }
  expect(taskDetails(state, key).state).toBe("forgotten");
});

it.each([
  ["there is nothing left to do", [], "All submitted tasks are finished"],
  ["no program is there", ["lose c1", "time 60000", "worker w3"], "No client is connected"],
  ["it is paused", ["status w2 paused"], "Its status is paused"],
  ["tasks need another worker", ["graph c1 a b c workers=w1"], "none of them may run on this one"],
  [
    "tasks wait for others",
    ["graph c1 a b(a) c(b)"],
    "waiting for results of tasks that run elsewhere",
  ],
])("reports that a worker is idle because %s", (_, commands, why) => {
  const state = after("worker w1\nworker w2\nclient c1", ...commands);
  expect(workerNamed(state, "w2").idle).toContain(why);
});

it("lists a worker's running tasks and results", () => {
  const begin = ["worker w1\nclient c1", "graph c1 a-1 a-2 b-1", "finish w1 a-1 nbytes=5"];
  const state = after(...begin, "finish w1 a-2 nbytes=6");
  const { idle, executing, holds, worker } = workerNamed(state, "w1");
  expect([idle, worker.address]).toEqual([null, "tcp://w1:1"]);
  expect(executing).toEqual({ count: 1, tasks: [{ key: "b-1", state: "processing" }] });
  expect(holds).toEqual([{ function: "a", count: 2, bytes: 11 }]);
});

it("draws small graphs by task, and large graphs by function", () => {
  const few = done(graphView(after("worker w1\nclient c1", "graph c1 a-1 b-1(a-1) b-2(a-1)")));
  expect(few.nodes.map(({ name, states }) => [name, states])).toEqual([
    ["a-1", { processing: 1 }],
    ["b-1", { waiting: 1 }],
    ["b-2", { waiting: 1 }],
  ]);
  expect([few.of, few.edges, few.looked, few.total]).toEqual([
    "tasks",
    [
      [0, 1, 1],
      [0, 2, 1],
    ],
    3,
    3,
  ]);
  const many = done(
    graphView(after("worker w1\nclient c1", "graph c1 a-1 b[400](a-1) c-1(b-0,b-7)")),
  );
  expect([many.of, many.looked, many.total]).toEqual(["functions", 402, 402]);
  const edges = many.edges.map(([from, to, n]) => [
    many.nodes[from]?.name,
    many.nodes[to]?.name,
    n,
  ]);
  expect(edges.sort()).toEqual([
    ["a", "b", 400],
    ["b", "c", 1],
  ]);
});
