// The core of a map, event by event: the window, retries, chunks, and how it ends.
import { expect, test } from "vitest";
import { mapCoreLimits } from "./limits.js";
import {
  type CallEnd,
  type Fault,
  type LargeValue,
  type MapEvent,
  MapOutbox,
  type MapRules,
  MapState,
  type RetryRules,
  validate,
} from "./state.js";
import { step } from "./step.js";

const noRetries: RetryRules = {
  max: 0,
  backoffMs: 100,
  backoffMaxMs: 1_000,
  backoffFactor: 2,
  memoryFactor: 2,
};

function mapOf(rules: Partial<MapRules> = {}, total?: number) {
  const retries = { ...noRetries, ...rules.retries };
  const all = {
    onError: "throw" as const,
    maxInFlight: null,
    parallelism: null,
    memoryBytes: null,
    ...rules,
    retries,
  };
  const state = new MapState(all, total);
  const at = (nowMs: number, ...events: MapEvent[]): MapOutbox => {
    const out = new MapOutbox();
    step(state, events, nowMs, out);
    validate(state);
    return out;
  };
  return { state, at };
}

const range = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => from + i);
const arrived = (indexes: readonly number[]): MapEvent => ({
  type: "arrived",
  indexes,
  pulled: indexes.length,
});
const ok = (index: number, durationMs = 50): CallEnd => ({
  index,
  ok: true,
  durationMs,
  payload: `result ${index}`,
});
const fault: Fault = { code: null, death: null, memory: null, payload: "why" };
const bad = (index: number, more: Partial<Fault> = {}): CallEnd => ({
  index,
  ok: false,
  durationMs: 50,
  fault: { ...fault, ...more },
});
const ended = (taskId: number, ...ends: CallEnd[]): MapEvent => ({
  type: "task-ended",
  taskId,
  ends,
});

test("reads inputs, sends tasks, reports outcomes, and ends after the last call", () => {
  const { at } = mapOf();
  expect(at(0).pull).toBe(mapCoreLimits.inFlight);
  const sent = at(1, arrived([0, 1]), { type: "source-ended" });
  expect(sent.send.map(({ taskId, indexes, attempt }) => [taskId, indexes, attempt])).toEqual([
    [1, [0], 1],
    [2, [1], 1],
  ]);
  expect(sent.pull).toBe(0);
  const first = at(60, ended(2, ok(1)));
  expect(first.outcomes).toEqual([{ index: 1, status: "done", attempts: 1, payload: "result 1" }]);
  expect(first.end).toBeNull();
  expect(at(70, ended(1, ok(0))).end).toBe("complete");
  expect(at(80, ended(1, ok(0))).outcomes).toEqual([]);
});

test("a map without calls is complete at once", () => {
  const { at } = mapOf();
  at(0);
  expect(at(0, { type: "source-ended" }).end).toBe("complete");
});

test("stays within maxInFlight, counting unconsumed results", () => {
  const { state, at } = mapOf({ maxInFlight: 4 });
  expect(at(0).pull).toBe(4);
  const { send } = at(0, arrived(range(0, 4)));
  expect(send).toHaveLength(4);
  expect(at(100, ended(1, ok(0)), ended(2, ok(1))).pull).toBe(0);
  expect(state.unconsumed).toBe(2);
  expect(at(100, { type: "taken", count: 2 }).pull).toBe(2);
});

test("stays within parallelism, counting retries, and still batches short calls", () => {
  const { at } = mapOf({ parallelism: 2, retries: { ...noRetries, max: 1, backoffMs: 0 } });
  at(0, { type: "slots", count: 50 });
  let tasks = at(0, arrived(range(0, 2_000)), { type: "source-ended" }).send;
  const batch: number[] = [];
  let sent = 0;
  for (let nowMs = 1; tasks.length > 0; nowMs++) {
    expect(tasks.length).toBeLessThanOrEqual(2);
    sent += tasks.length;
    const ends = tasks.map(({ taskId, indexes, attempt }) =>
      ended(taskId, ...indexes.map((i) => (i === 3 && attempt === 1 ? bad(i) : ok(i, 0.1)))),
    );
    batch.push(...tasks.flatMap(({ indexes }) => indexes));
    tasks = at(nowMs, ...ends).send;
  }
  expect(new Set(batch).size).toBe(2_000);
  expect(sent).toBeLessThan(60);
});

test("retries a failed call with a growing delay", () => {
  const { at } = mapOf({ retries: { ...noRetries, max: 2 } });
  at(0);
  at(0, arrived([0]), { type: "source-ended" });
  const failed = at(10, ended(1, bad(0)));
  expect(failed).toMatchObject({ outcomes: [], send: [], wakeAtMs: 110, end: null });
  expect(failed.retries).toEqual([{ index: 0, attempt: 1, afterMs: 100, payload: "why" }]);
  expect(at(109).send).toEqual([]);
  expect(at(110).send).toMatchObject([{ taskId: 2, indexes: [0], attempt: 2 }]);
  expect(at(120, ended(2, bad(0))).wakeAtMs).toBe(320);
  expect(at(320).send).toMatchObject([{ taskId: 3, attempt: 3 }]);
  const last = at(330, ended(3, bad(0)));
  expect(last.outcomes).toMatchObject([{ index: 0, status: "failed", attempts: 3 }]);
  expect(last.end).toBe("complete");
});

test("resends a forgotten task without counting an attempt, up to a limit", () => {
  const { at } = mapOf();
  at(0);
  at(0, arrived([0]), { type: "source-ended" });
  for (let taskId = 1; taskId <= mapCoreLimits.forgottenTimes; taskId++) {
    const { send, retries, outcomes } = at(taskId, { type: "task-forgotten", taskId, fault });
    expect(send).toMatchObject([{ taskId: taskId + 1, indexes: [0], attempt: 1 }]);
    expect([retries, outcomes]).toEqual([[], []]);
  }
  const taskId = mapCoreLimits.forgottenTimes + 1;
  const { outcomes, end } = at(taskId, { type: "task-forgotten", taskId, fault });
  expect(outcomes).toMatchObject([{ index: 0, status: "failed" }]);
  expect(end).toBe("complete");
});

test("does not retry a call whose result has the wrong shape", () => {
  const { at } = mapOf({ retries: { ...noRetries, max: 5 } });
  at(0);
  at(0, arrived([0]), { type: "source-ended" });
  const { outcomes } = at(1, ended(1, bad(0, { code: "RESULT_SHAPE" })));
  expect(outcomes).toMatchObject([{ status: "failed", attempts: 1 }]);
});

test("raises the memory request after an out-of-memory death, up to the largest worker", () => {
  const { at } = mapOf({ retries: { ...noRetries, max: 3, backoffMs: 0 }, memoryBytes: 100 });
  at(0);
  expect(at(0, arrived([0])).send[0]?.memoryBytes).toBeNull();
  const died = (workerBytes: number): Fault => ({
    ...fault,
    death: "memory",
    memory: { workerBytes, largestBytes: 700 },
  });
  const second = at(1, { type: "task-failed", taskId: 1, fault: died(150) });
  expect(second.send).toMatchObject([{ attempt: 2, memoryBytes: 300 }]);
  const third = at(2, { type: "task-failed", taskId: 2, fault: died(320) });
  expect(third.send).toMatchObject([{ attempt: 3, memoryBytes: 640 }]);
  const fourth = at(3, { type: "task-failed", taskId: 3, fault: died(640) });
  expect(fourth.send).toMatchObject([{ attempt: 4, memoryBytes: 700 }]);
});

test.each([
  ["memory", true],
  ["killed", true],
  ["gone", true],
  ["crashed", false],
  ["ended", false],
  ["failed", false],
  [null, false],
] as const)("a retry after the death %j requests more memory: %j", (death, isMore) => {
  const { at } = mapOf({ retries: { ...noRetries, max: 1, backoffMs: 0 } });
  at(0);
  at(0, arrived([0]));
  const memory = { workerBytes: 100, largestBytes: 1_000 };
  const again = at(1, { type: "task-failed", taskId: 1, fault: { ...fault, death, memory } });
  expect(again.send[0]?.memoryBytes).toBe(isMore ? 200 : null);
});

test("fail-fast cancels all others with the first failure", () => {
  const { state, at } = mapOf({ onError: "fail-fast" });
  at(0);
  at(0, arrived(range(0, 200)));
  const { cancel, end, outcomes, send } = at(9, ended(3, bad(2)), ended(1, ok(0)));
  expect(outcomes).toMatchObject([{ index: 2, status: "failed" }]);
  expect(cancel).toHaveLength(mapCoreLimits.pilotCalls - 1);
  expect([end, send]).toEqual(["failed", []]);
  expect(state.waiting.length).toBe(0);
});

test("cancelling ends the map, and later results are ignored", () => {
  const { at } = mapOf();
  at(0);
  at(0, arrived([0, 1]));
  expect(at(1, { type: "cancel" })).toMatchObject({ cancel: [1, 2], end: "cancelled" });
  expect(at(2, ended(1, ok(0)))).toMatchObject({ outcomes: [], end: null });
});

test("reports existing results without sending a task", () => {
  const { at } = mapOf();
  at(0);
  const { outcomes, end } = at(
    0,
    { type: "known", ends: [{ index: 0, payload: "old" }], pulled: 1 },
    { type: "source-ended" },
  );
  expect(outcomes).toEqual([{ index: 0, status: "done", attempts: 0, payload: "old" }]);
  expect(end).toBe("complete");
});

/** Sends a pilot of small calls and has it end; gives what is sent then. */
function afterPilot(calls: number, durationMs: number, slots = 2) {
  const map = mapOf();
  map.at(0, { type: "slots", count: slots });
  const pilot = map.at(0, arrived(range(0, calls)));
  expect(pilot.send).toHaveLength(Math.max(mapCoreLimits.pilotCalls, 2 * slots));
  const ends = pilot.send.map(({ taskId, indexes }) => {
    return ended(taskId, ok(indexes[0] as number, durationMs));
  });
  return { ...map, out: map.at(20, ...ends) };
}

test("batches short calls and limits the number of tasks in flight", () => {
  const { state, out } = afterPilot(5_000, 0.5);
  expect(new Set(out.send.map(({ indexes }) => indexes.length))).toEqual(new Set([200]));
  expect(out.send).toHaveLength(mapCoreLimits.tasksAtLeast);
  expect(state.waiting.length).toBe(5_000 - mapCoreLimits.pilotCalls - 200 * out.send.length);
});

test("the slow first call of each slot does not determine the batch size", () => {
  const map = mapOf();
  map.at(0, { type: "slots", count: 40 });
  const pilot = map.at(0, arrived(range(0, 5_000))).send;
  expect(pilot).toHaveLength(80);
  const end = (from: number, to: number, durationMs: number) =>
    pilot.slice(from, to).map(({ taskId, indexes }) => {
      return ended(taskId, ok(indexes[0] as number, durationMs));
    });
  // More of them go alone until a second call of most slots has ended.
  const first = map.at(500, ...end(0, 40, 400)).send;
  expect(first.map(({ indexes }) => indexes.length)).toEqual(Array(40).fill(1));
  const then = map.at(510, ...end(40, 60, 1)).send;
  expect(then.length).toBeGreaterThan(0);
  expect(Math.min(...then.map(({ indexes }) => indexes.length))).toBeGreaterThan(10);
});

test("spreads returned calls over the current slots without counting an attempt", () => {
  const { at, out } = afterPilot(5_000, 0.5);
  const { taskId, indexes } = out.send[0]!;
  const slots: MapEvent = { type: "slots", count: 20 };
  const then = at(3_000, slots, ended(taskId, ok(indexes[0]!, 2_900)));
  expect(then.outcomes).toMatchObject([{ index: indexes[0], status: "done" }]);
  const again = then.send.slice(0, 40);
  expect(again.flatMap((batch) => batch.indexes)).toEqual(indexes.slice(1));
  expect(again.map(({ attempt }) => attempt)).toEqual(Array(40).fill(1));
});

test("sends all long calls at once, one per task", () => {
  const { state, out } = afterPilot(5_000, 200);
  expect(out.send.every(({ indexes }) => indexes.length === 1)).toBe(true);
  expect(state.waiting.length).toBe(0);
});

test("small calls are spread over all slots", () => {
  const { out } = afterPilot(164, 0.01, 20);
  expect(out.send.length).toBeGreaterThanOrEqual(40);
});

test("a small map of quick calls takes few tasks, of which the last are not tiny", () => {
  const map = mapOf();
  map.at(0, { type: "slots", count: 2 });
  const open = [...map.at(0, arrived(range(0, 500))).send];
  const sizes = [];
  for (let task = open.shift(); task !== undefined; task = open.shift()) {
    sizes.push(task.indexes.length);
    open.push(...map.at(1, ended(task.taskId, ...task.indexes.map((i) => ok(i, 0.3)))).send);
  }
  expect(sizes.reduce((sum, size) => sum + size)).toBe(500);
  expect(sizes.filter((size) => size === 1).length).toBeLessThanOrEqual(9);
  expect(Math.min(...sizes.slice(9, -1))).toBeGreaterThan(30);
});

test("limits the batch size by the size of the arguments", () => {
  const map = afterPilot(5_000, 0.5);
  const first = map.out.send[0]!;
  const packed: MapEvent = { type: "packed", bytesPerCall: mapCoreLimits.taskBytes / 2 };
  const out = map.at(30, packed, ended(first.taskId, ...first.indexes.map((i) => ok(i, 0.5))));
  expect(out.send.length).toBeGreaterThan(0);
  expect(Math.max(...out.send.map(({ indexes }) => indexes.length))).toBe(2);
});

const text = (mb: number): LargeValue => ({ bytes: mb * 1e6, bufferBytes: 0 });

/** Calls with one large value each arrive at a map whose first eight took so long. */
function withValues(values: readonly LargeValue[], durationMs: number, rules?: Partial<MapRules>) {
  const { at, state } = mapOf(rules);
  at(0, { type: "slots", count: 2 });
  const pilot = at(0, arrived(range(0, 8))).send;
  at(1, ...pilot.map(({ taskId, indexes }) => ended(taskId, ok(indexes[0]!, durationMs))));
  const sizes = new Map(
    values.map((value, i) => [
      8 + i,
      { values: [value], newBytes: values.indexOf(value) < i ? 0 : value.bytes },
    ]),
  );
  const out = at(2, {
    type: "arrived",
    indexes: [...sizes.keys()],
    pulled: state.pulled,
    sizes: [...sizes],
  });
  return { at, out, calls: out.send.map(({ indexes }) => indexes.length) };
}

test("batches short calls with large arguments only if they share the value", () => {
  expect(
    withValues(
      range(0, 400).map(() => text(10)),
      0.5,
    ).calls,
  ).toEqual(Array(8).fill(1));
  expect(withValues(Array(400).fill(text(10)), 0.5).calls).toEqual(Array(4).fill(100));
});

test("sends copies of a large value as others finish, and at least two per slot", () => {
  const { at, out } = withValues(Array(400).fill(text(10)), 200);
  expect(out.send).toHaveLength(27);
  expect(at(3, ended(out.send[0]!.taskId, ok(8, 200))).send).toHaveLength(1);
  expect(at(4, { type: "slots", count: 50 }).send).toHaveLength(100 - 27);
});

test("a large buffer shared by all tasks does not delay sending", () => {
  expect(withValues(Array(400).fill({ bytes: 1e7, bufferBytes: 1e7 }), 200).calls).toHaveLength(
    400,
  );
});

test("stops reading inputs while open calls are large, unless maxInFlight is set", () => {
  const values = range(0, 27).map(() => text(10));
  const { at, out } = withValues(values, 200);
  expect(out.pull).toBe(0);
  expect(at(3, ended(out.send[0]!.taskId, ok(8, 200))).pull).toBeGreaterThan(0);
  expect(withValues(values, 200, { maxInFlight: 100 }).out.pull).toBe(100 - 27 - 8);
});

test("sends more calls when the pilot phase times out", () => {
  const { at } = mapOf();
  at(0);
  expect(at(0, arrived(range(0, 1_000))).wakeAtMs).toBe(mapCoreLimits.pilotMs);
  expect(at(mapCoreLimits.pilotMs).send).toHaveLength(1_000 - mapCoreLimits.pilotCalls);
  // Further calls wait until they can be batched, or there are slots for them.
  expect(at(3_000, arrived(range(1_000, 5_000))).send).toEqual([]);
  expect(at(3_001, { type: "slots", count: 500 }).send).toHaveLength(1_000);
});

test("retries the calls of a dead task singly, and fails only the one that caused it", () => {
  const map = afterPilot(5_000, 0.5);
  const first = map.out.send[0]!;
  const apart = map.at(30, { type: "task-failed", taskId: first.taskId, fault });
  const alone = apart.send.filter(({ indexes }) => indexes.length === 1).slice(0, 200);
  expect(alone.map(({ indexes }) => indexes[0])).toEqual(first.indexes);
  expect(alone.every(({ attempt }) => attempt === 1)).toBe(true);
  const out = map.at(40, { type: "task-failed", taskId: alone[3]!.taskId, fault });
  expect(out.outcomes).toMatchObject([{ index: first.indexes[3], status: "failed", attempts: 1 }]);
});

test("keeps no state for finished calls", () => {
  const { state, at } = mapOf({ maxInFlight: 100 });
  let out = at(0);
  let done = 0;
  for (let next = 0; done < 20_000; ) {
    const { pull, send } = out;
    const ends = send.map(({ taskId, indexes }) => ended(taskId, ...indexes.map((i) => ok(i, 1))));
    out = at(0, arrived(range(next, next + pull)), ...ends);
    next += pull;
    done += out.outcomes.length;
    if (out.outcomes.length === 0) continue;
    const again = at(0, { type: "taken", count: out.outcomes.length });
    out = { ...again, send: [...out.send, ...again.send], pull: out.pull + again.pull };
  }
  expect(state.lastTaskId).toBeLessThan(10_000);
  expect(Math.max(...sizes(state))).toBeLessThanOrEqual(100);
});

const sizes = (state: MapState) => [
  state.tasks.size,
  state.retries.size,
  state.waiting.length,
  state.delayed.length,
];

/** Its inputs are read as far as it likes, and its pilot is over. */
function busyMap(total: number, callMs: number | null, rules: Partial<MapRules> = {}) {
  const map = mapOf(rules, total);
  const read = Math.min(total, map.at(0).pull);
  const { send } = map.at(0, arrived(range(0, read)));
  const ends =
    callMs === null ? [] : send.map((one) => ended(one.taskId, ok(one.indexes[0]!, callMs)));
  expect(map.at(2_000, ...ends, { type: "taken", count: ends.length }).remaining).toBeNull();
  return map;
}

test.each([
  ["calls that share tasks", 100_008, 25, {}, { tasks: 25_000, slots: 625 }],
  ["calls that one slot makes as fast as they come", 100_008, 0.01, {}, { tasks: 101, slots: 1 }],
  ["long calls", 100_008, 1_000, {}, { tasks: 100_000, slots: 10_000 }],
  ["calls of unknown length", 100_008, null, {}, { tasks: 10_000, slots: 10_000 }],
  ["a limit of tasks", 108, 1_000, { parallelism: 8 }, { tasks: 100, slots: 8 }],
  ["a limit of calls", 1_008, 1_000, { maxInFlight: 50 }, { tasks: 1_000, slots: 50 }],
  ["inputs without a length", Infinity, 1_000, { maxInFlight: 50 }, { tasks: 92, slots: 50 }],
  ["calls that are all sent", 100, 1_000, {}, null],
])("reports the remaining work for %s", (_, total, callMs, rules, remaining) => {
  expect(busyMap(total, callMs, rules).at(3_000).remaining).toEqual(remaining);
});

test("reports the remaining work every second, and at once when all calls are sent", () => {
  const { at } = busyMap(17, 1_000, { parallelism: 8 });
  expect(at(3_000)).toMatchObject({ remaining: { tasks: 9 }, wakeAtMs: 4_000 });
  expect(at(3_500).remaining).toBeNull();
  expect(at(3_600, ended(9, ok(8, 1_000)))).toMatchObject({
    remaining: { tasks: 0 },
    wakeAtMs: null,
  });
});

test.each([
  ["its results are not taken", 0],
  ["its inputs do not come", 30],
])("asks for no workers while %s", (_, count) => {
  const { at } = busyMap(1_000, 1_000, { maxInFlight: 50 });
  const ends = range(8, 38).map((index) => ended(index + 1, ok(index, 1_000)));
  at(2_500, ...ends, { type: "taken", count });
  expect(at(3_000)).toMatchObject({ remaining: null, wakeAtMs: null });
});

test("a killed call goes to a larger job at once, and keeps its retries", () => {
  const { at } = mapOf({ retries: { ...noRetries, max: 1 } });
  const larger = { memoryBytes: 2e9 };
  const killed: MapEvent = {
    type: "killed",
    index: 1,
    size: undefined,
    fault: { ...fault, larger },
  };
  at(0);
  at(1, arrived([0, 1]), { type: "source-ended" });
  const grown = at(2, killed);
  expect([grown.cancel, grown.send]).toMatchObject([[2], [{ indexes: [1], size: larger }]]);
  // The second small job that it has killed meanwhile changes nothing.
  expect(at(3, killed)).toMatchObject({ cancel: [], send: [] });
  expect(at(4, ended(3, bad(1))).retries).toMatchObject([{ afterMs: 100 }]);
  expect(at(104).send).toMatchObject([{ attempt: 3, size: larger }]);
  const last = at(105, { type: "killed", index: 1, size: larger, fault });
  expect(last.outcomes).toMatchObject([{ index: 1, status: "failed", attempts: 3 }]);
});

test("a batch that reaches the time limit is split, and none of its calls fails", () => {
  const { at } = mapOf();
  const indexes = Array.from({ length: 200 }, (_, i) => i);
  let { send } = at(0, arrived(indexes), { type: "source-ended" });
  const open = [...send];
  for (let now = 1; !open.some((batch) => batch.indexes.length > 1); now++) {
    const { taskId, indexes: [index = 0] = [] } = open.shift() ?? { taskId: 0 };
    ({ send } = at(now, ended(taskId, ok(index, 0.1))));
    open.push(...send);
  }
  const batch = open.find((one) => one.indexes.length > 1);
  const out = at(500, { type: "killed", index: batch?.indexes[0] ?? 0, size: undefined, fault });
  expect([out.cancel, out.outcomes]).toEqual([[batch?.taskId], []]);
  expect(out.send[0]?.indexes).toEqual(batch?.indexes.slice(0, 1));
});

test("keeps the failures and job sizes recorded by an earlier coordinator", () => {
  const { at } = mapOf();
  const size = { walltimeS: 120 };
  at(0);
  const out = at(
    1,
    { type: "known", ends: [{ index: 0, status: "failed", payload: "why" }], pulled: 1 },
    { type: "arrived", indexes: [], grown: [{ index: 1, attempts: 1, size }], pulled: 1 },
  );
  expect(out).toMatchObject({
    outcomes: [{ index: 0, status: "failed" }],
    send: [{ indexes: [1], attempt: 2, size }],
  });
});
