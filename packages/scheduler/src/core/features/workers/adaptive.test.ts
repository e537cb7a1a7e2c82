// The target size of an adaptive cluster, and which workers may be retired: by work, by data, and
// by the jobs that they belong to.
import { expect, it } from "vitest";
import { play } from "../../../scenarios/run.js";
import type { SchedulerState } from "../scheduler-state.js";
import { adaptiveTarget, workersToClose } from "./adaptive.js";

function after(...commands: string[]): SchedulerState {
  return play(commands.map((one) => `${one}\n----\n`).join("\n")).world.state;
}

const names = (prefix: string, count: number) =>
  Array.from({ length: count }, (_, i) => `${prefix}-${i}`).join(" ");

const closing = (state: SchedulerState, options: Parameters<typeof workersToClose>[1] = {}) =>
  workersToClose(state, options).map(({ name }) => name);

it("targets no workers without work, and at least one with any work", () => {
  expect(adaptiveTarget(after("client c1"))).toBe(0);
  expect(adaptiveTarget(after("client c1", "graph c1 inc-1"))).toBe(1);
});

it("targets enough workers to finish in time, but no more than there are tasks", () => {
  // Half a second each as long as nobody knows better.
  const state = after("client c1", `graph c1 ${names("inc", 40)}`);
  expect(adaptiveTarget(state)).toBe(4);
  expect(adaptiveTarget(state, { targetDurationMs: 10_000 })).toBe(2);
  expect(adaptiveTarget(state, { targetDurationMs: 1 })).toBe(40);
  expect(adaptiveTarget(state, { targetDurationMs: 1, nthreads: 4 })).toBe(10);
});

it("counts both assigned and waiting tasks", () => {
  const state = after("worker w1\nworker w2\nclient c1", `graph c1 ${names("inc", 40)}`);
  expect(adaptiveTarget(state)).toBe(4);
});

it("counts the slots that tasks occupy", () => {
  const state = after("worker w1 nthreads=4\nclient c1", `graph c1 ${names("inc", 6)} slots=4`);
  expect(adaptiveTarget(state, { targetDurationMs: 1 })).toBe(6);
});

it("keeps busy workers, and closes idle ones", () => {
  const state = after("worker w1\nworker w2\nworker w3\nclient c1", "graph c1 inc-1");
  expect(adaptiveTarget(state)).toBe(1);
  expect(closing(state)).toEqual(["w2", "w3"]);
  expect(closing(state, { minimum: 2 })).toEqual(["w2"]);
  expect(closing(state, { target: 2 })).toEqual(["w2"]);
  expect(closing(state, { n: 3 })).toEqual(["w2", "w3", "w1"]);
});

it("closes all workers of a job, or none", () => {
  const state = after(
    "worker a at=a0 name=7_0-0\nworker b at=a1 name=7_0-1",
    "worker c at=a2 name=7_1-0\nworker d at=a3 name=7_1-1",
    "client c1",
    "graph c1 inc-1",
  );
  expect(adaptiveTarget(state)).toBe(1);
  expect(adaptiveTarget(state, { key: "job" })).toBe(2);
  expect(closing(state, { key: "job" })).toEqual(["7_1-0", "7_1-1"]);
  expect(closing(state, { key: "job", target: 3 })).toEqual([]);
});

it("keeps enough memory for the data, and grows when memory is low", () => {
  const state = after(
    "worker w1\nworker w2\nworker w3\nworker w4\nclient c1",
    "graph c1 inc-1",
    "finish w1 inc-1",
  );
  const [first] = state.workers.values();
  for (const worker of state.workers.values()) worker.memoryLimitBytes = 100;
  if (first !== undefined) first.heldBytes = 90;
  expect(closing(state)).toEqual(["w2", "w3"]);
  for (const worker of state.workers.values()) worker.heldBytes = 61;
  expect(adaptiveTarget(state)).toBe(8);
  for (const worker of state.workers.values()) worker.memoryLimitBytes = null;
  // One without a limit has room for all, but somebody has to stay with the data.
  expect(adaptiveTarget(state)).toBe(1);
});

it("ignores leaving workers, and never closes one with a seceded task", () => {
  const two = "worker w1\nworker w2\nworker w3\nclient c1";
  const leaving = after(two, "graph c1 inc-1", "retire w2");
  expect(adaptiveTarget(leaving)).toBe(1);
  expect(closing(leaving)).toEqual(["w3"]);
  const seceded = after(two, "graph c1 inc-1", "long-running w1 inc-1");
  expect(closing(seceded, { n: 3 })).toEqual(["w2", "w3"]);
});

const withMap = (...commands: string[]) =>
  after("client c1", `graph c1 ${names("inc", 40)}`, ...commands);

it("counts a map's unsent tasks once, up to the slots that it can use", () => {
  expect(adaptiveTarget(withMap("remaining c1 inc-1a 400 400"))).toBe(40);
  expect(adaptiveTarget(withMap("remaining c1 inc-1a 400 400"), { nthreads: 4 })).toBe(10);
  expect(adaptiveTarget(withMap("remaining c1 inc-1a 40 40"))).toBe(4);
  expect(adaptiveTarget(withMap("remaining c1 inc-1a 400 7"))).toBe(7);
  expect(adaptiveTarget(withMap("remaining c1 inc-1a 400 7", "remaining c1 inc-2b 90 90"))).toBe(
    16,
  );
  expect(adaptiveTarget(withMap("remaining c1 other-1a 400 400"))).toBe(4);
});

it("drops a map's report when it is withdrawn or expires", () => {
  const reported = "remaining c1 inc-1a 400 400";
  const other = "remaining c1 inc-2b 90 90";
  expect(adaptiveTarget(withMap(reported, "remaining c1 inc-1a 0 0"))).toBe(4);
  expect(adaptiveTarget(withMap(reported, "time +5000"))).toBe(4);
  expect(adaptiveTarget(withMap(reported, other, "time +4000", reported, "time +4000"))).toBe(40);
});

it("counts only tasks of the requested language, even within one prefix", () => {
  const inPython = names("inc-1p", 200);
  const state = withMap("client c2 python", `graph c2 ${inPython} python`);
  const targets = (of: SchedulerState) =>
    ["js", "py", undefined].map((lang) => adaptiveTarget(of, { lang }));
  expect(targets(state)).toEqual([4, 20, 24]);
  expect(targets(withMap("remaining c1 inc-1a 400 400 python"))).toEqual([4, 40, 40]);
});

const mixedJobs = [
  "worker a name=7_0\nworker pa name=python-7_0-0 python",
  "worker b name=7_1\nworker pb name=python-7_1-0 python",
  "client c1 python",
];

it("keeps a job whose Python worker is busy", () => {
  const state = after(...mixedJobs, "graph c1 inc-1 python");
  expect(adaptiveTarget(state, { key: "job", lang: "js" })).toBe(1);
  expect(closing(state, { key: "job", lang: "js", n: 1 })).toEqual(["7_1"]);
});

it("neither closes other clusters' workers, nor grows for their tasks", () => {
  const workers = "worker w1\nworker w2\nworker w3 name=7_0\nclient c1";
  const own = { key: "job" as const, jobs: ["7_0"], targetDurationMs: 1 };
  expect(closing(after(workers), { ...own, n: 1 })).toEqual(["7_0"]);
  const wanted = (tasks: number) =>
    adaptiveTarget(after(workers, `graph c1 ${names("inc", tasks)}`), own);
  expect([2, 3, 20].map(wanted)).toEqual([0, 1, 18]);
});

const statuses = ({ workers }: SchedulerState) => Array.from(workers.values(), (one) => one.status);

it("retires a job's workers together, and none if one has to stay", () => {
  const retire = "close=yes drain=yes together=yes";
  const draining = [...mixedJobs, "graph c1 inc-1 python", `retire a pa ${retire}`];
  const leaving = ["closing_gracefully", "closing_gracefully", "running", "running"];
  expect(statuses(after(...draining))).toEqual(leaving);
  expect(statuses(after(...draining, "finish pa inc-1"))).toEqual(leaving);
  const handedOver = [...draining, "finish pa inc-1", "add-keys pb inc-1"];
  expect(statuses(after(...handedOver))).toEqual(["running", "running"]);
  expect(statuses(after(...handedOver, `retire b pb ${retire}`))).toEqual(["running", "running"]);
});

it("reclaims unstarted tasks from a draining Dask worker", () => {
  const draining = [...mixedJobs, "graph c1 inc-1 python", "retire pa close=yes drain=yes"];
  const busy = ({ workers }: SchedulerState) =>
    [...workers.values()].flatMap(({ name, processing }) => (processing.size > 0 ? [name] : []));
  expect(busy(after(...draining, "steal-response pa inc-1 ready"))).toEqual(["python-7_1-0"]);
  expect(busy(after(...draining, "steal-response pa inc-1 executing"))).toEqual(["python-7_0-0"]);
});
