// A scheduler that replaces another one reconciles what workers hold with what clients resend, in
// any order of arrival. A fresh cluster does not wait.
import { clientId, plainErrorOf, Serialized, type TaskKey } from "@acme/protocol";
import { beforeEach, expect, test } from "vitest";
import type { SchedulerEvent } from "../../events.js";
import { newOutbox, newState, type SchedulerState, step, validate } from "../../index.js";
import { coreLimits } from "../../limits.js";

const startedMs = 1_700_000_000_000;
let state: SchedulerState;
let nowMs = startedMs;

beforeEach(() => {
  state = newState({ id: "Scheduler-2", startedMs, validate: true });
  nowMs = startedMs;
});

/** What is said over each connection, by op. */
function after(ms: number, ...events: unknown[]) {
  nowMs += ms;
  const out = newOutbox();
  step(state, events as SchedulerEvent[], nowMs, out);
  validate(state);
  const output = [...out.links].flatMap(([link, messages]) =>
    messages.map((message) => [link, message.op, message] as const),
  );
  return {
    sentMessages: output,
    ops: output.map(([link, op]) => `${link} ${op}`),
    wakeAtMs: out.wakeAtMs,
  };
}

const worker = (link: number, held = {}, server_id = `server-${link}`, workers = 0) => ({
  type: "worker-registered",
  requestId: link,
  link,
  registration: {
    op: "register-worker",
    address: `tcp://w${link}:1`,
    status: "running",
    nthreads: 1,
    name: `w${link}`,
    now: 0,
    resources: new Map(),
    memory_limit: null,
    nanny: null,
    metrics: new Map(),
    extra: new Map<string, unknown>([
      ["lang", "js"],
      ["acme", 1],
    ]),
    stimulus_id: "register",
    server_id,
    held: new Map(Object.entries(held)),
    workers,
  },
});

const client = (link: number) => ({
  type: "client-registered",
  requestId: link,
  link,
  client: clientId(`c${link}`),
  acme: 1,
});

/** Each key needs the one before it. */
function graph(keys: string[], external: string[] = []) {
  const first = external.length > 0 ? [keys.length] : [];
  const rows = keys.map((_, i) => (i === 0 ? first : [i - 1]));
  const offsets = [0];
  for (const row of rows) offsets.push(offsets.at(-1)! + row.length);
  const words = (list: number[]) => new Uint8Array(Uint32Array.from(list).buffer);
  return {
    templates: [{ id: "f", name: "f", body: Serialized.acme([]), dependencies: [] }],
    keys,
    external,
    template_of: 0,
    slab_tasks: keys.length,
    items: Serialized.acme([words([0, ...keys.map(() => 0)]), new Uint8Array(0)]),
    buffers: null,
    buffer_of: new Map(),
    dependencies: Serialized.acme([words(offsets), words(rows.flat())]),
    desired: [keys.length - 1],
    constraints: [],
    constraint_of: -1,
    retries: 0,
    user_priority: 0,
  };
}

const clientSends = (link: number, ...messages: unknown[]) => ({
  type: "client-messages",
  link,
  messages,
});
const update = (keys: string[], more = {}) => ({
  op: "update-graph",
  keys: [],
  sequence: 0,
  graph: graph(keys),
  ...more,
});
const stateOf = (key: string) => state.tasks.get(key as TaskKey)?.state;

test("a worker's results are not recomputed, even if the client connects first", () => {
  expect(after(0, client(1), clientSends(1, update(["a", "b", "c"], { again: true }))).ops).toEqual(
    [],
  );
  expect(after(500, worker(2, { b: 8 })).ops).toEqual([]);
  const { sentMessages, ops } = after(coreLimits.settleMs - 500);
  expect(ops).toContain("2 compute-task");
  expect(sentMessages.find(([, op]) => op === "compute-task")?.[2]).toMatchObject({ key: "c" });
  expect([stateOf("a"), stateOf("b"), stateOf("c")]).toEqual(["released", "memory", "processing"]);
});

test("clients stop waiting once all previous workers have reconnected", () => {
  after(0, client(1), clientSends(1, update(["a", "b"], { again: true })));
  expect(after(200, worker(2, {}, "server-2", 2)).ops).toEqual([]);
  const { sentMessages } = after(200, worker(3, { a: 8 }, "server-3", 2));
  const computed = sentMessages.filter(([, op]) => op === "compute-task");
  expect(computed).toMatchObject([[3, "compute-task", { key: "b" }]]);
});

test("neither a new cluster nor a reconnecting worker makes clients wait", () => {
  after(0, worker(2), client(1));
  expect(after(0, clientSends(1, update(["a"]))).ops).toContain("2 compute-task");
  after(0, worker(3, { x: 8 }, "server-2"));
  expect(after(0, clientSends(1, update(["b"], { sequence: 1 }))).ops).toContain(
    "1 graph-received",
  );
});

test("a new graph is computed even if an old result has the same key", () => {
  after(0, worker(2, { a: 8 }), client(1));
  after(coreLimits.settleMs);
  const { ops } = after(0, clientSends(1, update(["a"])));
  expect(ops).toEqual(expect.arrayContaining(["2 free-keys", "2 compute-task"]));
  expect(ops.indexOf("2 free-keys")).toBeLessThan(ops.indexOf("2 compute-task"));
});

test("a running task continues, and its result is kept until it is requested", () => {
  const { registration, ...event } = worker(2, {}, "server-2", 1);
  const running = new Map([
    ["a", 7],
    ["b", 8],
  ]);
  after(0, { ...event, registration: { ...registration, running } });
  const finished = { op: "task-finished", key: "a", run_id: 7, nbytes: 8, startstops: [] };
  const rest = { type: "int", typename: "int", stimulus_id: "x" };
  const ended = { type: "worker-messages", link: 2, messages: [{ ...finished, ...rest }] };
  expect(after(100, ended).ops).toEqual([]);
  const { sentMessages } = after(100, client(1), clientSends(1, update(["a"], { again: true })));
  // The worker answers this with what it has.
  expect(sentMessages.filter(([link]) => link === 2).map(([, , message]) => message)).toMatchObject(
    [{ op: "task-template" }, { op: "compute-task", key: "a", run_id: 7 }],
  );
  after(0, ended);
  expect(stateOf("a")).toBe("memory");
});

/** A worker that runs `a` for the scheduler before, under run id 7. */
function running(link: number, more = {}) {
  const { registration, ...event } = worker(link, {}, `server-${link}`, 1);
  const runs = { running: new Map([["a", 7]]) };
  return { ...event, registration: { ...registration, ...runs, ...more } };
}
const workerSends = (link: number, message: object) => ({
  type: "worker-messages",
  link,
  messages: [{ stimulus_id: "x", ...message }],
});
const ends = (link: number, key: string, run_id: number) =>
  workerSends(link, {
    op: "task-finished",
    key,
    run_id,
    nbytes: 8,
    startstops: [],
    typename: "int",
  });
const asksAgain = (keys: string[]) => [client(1), clientSends(1, update(keys, { again: true }))];
const toWorker = ({ sentMessages }: ReturnType<typeof after>) =>
  sentMessages
    .filter(([link, op]) => link === 2 && op !== "task-template")
    .map(([, , message]) => message);

test("accepts a run that ends while its reassignment is in transit", () => {
  after(0, running(2));
  const order = { op: "compute-task", key: "a", run_id: 7 };
  expect(toWorker(after(0, ...asksAgain(["a"])))).toMatchObject([order]);
  expect(after(0, ends(2, "a", 7)).ops).toEqual(["1 key-in-memory"]);
  // Its answer to the order.
  expect(after(0, ends(2, "a", 7)).ops).toEqual([]);
  expect(stateOf("a")).toBe("memory");
});

test("accepts a run that ends between a registration and its reply", () => {
  after(0, running(2));
  expect(after(0, workerSends(2, { op: "add-keys", keys: ["a"] })).ops).toEqual([]);
  const order = { op: "compute-task", key: "a", run_id: 7 };
  expect(toWorker(after(0, ...asksAgain(["a"])))).toMatchObject([order]);
});

test("accepts a run that ends before its worker is ready for work", () => {
  after(0, ...asksAgain(["a"]));
  after(coreLimits.settleMs);
  after(0, running(2, { status: "init" }));
  expect(after(0, ends(2, "a", 7)).ops).toEqual([]);
  const accepts = workerSends(2, { op: "worker-status-change", status: "running" });
  expect(toWorker(after(0, accepts))).toMatchObject([{ op: "compute-task", run_id: 7 }]);
});

test("an early result is dropped if its task is not assigned in time", () => {
  after(0, ...asksAgain(["a"]));
  after(coreLimits.settleMs);
  after(0, running(2, { status: "paused" }), ends(2, "a", 7));
  const dropped = toWorker(after(coreLimits.formerRunsMs));
  expect(dropped).toMatchObject([{ op: "free-keys", keys: ["a"] }]);
});

test("accepts a run that ends while its worker reconnects to the same scheduler", () => {
  after(0, worker(2), client(1));
  const [order] = toWorker(after(0, clientSends(1, update(["a"]))));
  const { run_id } = order as { run_id: number };
  after(0, { type: "worker-gone", link: 2, reason: "connection lost" });
  const back = running(2, { running: new Map([["a", run_id]]), workers: 0 });
  expect(toWorker(after(coreLimits.recoveredValuesMs, back))).toMatchObject([{ key: "a", run_id }]);
  expect(after(0, ends(2, "a", run_id)).ops).toEqual(["1 key-in-memory"]);
});

test("an early result is not used for a new graph with the same key", () => {
  after(0, running(2), ends(2, "a", 7), client(1));
  expect(toWorker(after(0, clientSends(1, update(["a"]))))).toMatchObject([
    { op: "free-keys", keys: ["a"] },
    { op: "compute-task", run_id: expect.not.toBeOneOf([7]) },
  ]);
});

test("unclaimed runs are dropped in one message", () => {
  const runs = new Map(Object.entries({ a: 7, b: 8 }));
  after(0, running(2, { running: runs }));
  expect(toWorker(after(coreLimits.formerRunsMs))).toMatchObject([{ keys: ["a", "b"] }]);
});

test("keeps a run's result that has become a replica of another worker's", () => {
  after(0, running(2), worker(3, { a: 8 }), ...asksAgain(["a"]));
  after(0, workerSends(2, { op: "add-keys", keys: ["a"] }));
  expect(stateOf("a")).toBe("memory");
  expect(toWorker(after(coreLimits.formerRunsMs))).toEqual([]);
});

test("a run is dropped at once if its task is under way elsewhere", () => {
  after(0, worker(3), client(1), clientSends(1, update(["a"])));
  const reported = toWorker(after(0, running(2, { status: "init" })));
  expect(reported).toMatchObject([{ op: "free-keys", keys: ["a"] }]);
});

test("a run that fails before its assignment is repeated with a new run id", () => {
  after(0, running(2));
  const failure = { op: "task-erred", key: "a", run_id: 7, exception: Serialized.acme([]) };
  expect(after(0, workerSends(2, failure)).ops).toEqual(["2 free-keys"]);
  const reported = toWorker(after(0, ...asksAgain(["a"])));
  expect(reported).toMatchObject([{ op: "compute-task", run_id: expect.not.toBeOneOf([7]) }]);
});

test("recovered data without a graph is available to clients that name it", () => {
  after(0, worker(2, { data: 8, more: 8 }), client(1));
  const needs = { ...update([]), graph: graph(["a"], ["data"]) };
  after(0, clientSends(1, needs, { op: "client-desires-keys", keys: ["a", "more"], all: true }));
  const { sentMessages } = after(coreLimits.settleMs);
  expect([stateOf("data"), stateOf("more"), stateOf("a")]).toEqual([
    "memory",
    "memory",
    "processing",
  ]);
  expect(sentMessages.filter(([, op]) => op === "cancelled-keys")).toEqual([]);
});

test("a failed task is not run again, and its dependents fail", () => {
  const failure = { exception: Serialized.acme([]), traceback: null };
  const graphs = update(["a", "b"], { again: true, failed: new Map([[0, failure]]) });
  after(
    0,
    worker(2),
    client(1),
    clientSends(1, { ...graphs, graph: { ...graphs.graph, desired: "all" } }),
  );
  const { ops, sentMessages } = after(coreLimits.settleMs);
  const erred = sentMessages
    .filter(([, op]) => op === "task-erred")
    .map(([, , message]) => ("key" in message ? message.key : null));
  expect(new Set(erred)).toEqual(new Set(["a", "b"]));
  expect(ops).not.toContain("2 compute-task");
});

test("a failure in a graph that is applied in parts fails the tasks of later parts", () => {
  state = newState({ id: "Scheduler-2", startedMs, validate: true, keysPerStep: 2 });
  const failed = new Map([[1, { exception: Serialized.acme([]), traceback: null }]]);
  const keys = ["a", "b", "c", "d", "e"];
  const { ops } = after(
    0,
    worker(2),
    client(1),
    clientSends(1, update(keys, { again: true, failed })),
  );
  for (const _ of keys) ops.push(...after(coreLimits.settleMs).ops);
  expect(stateOf("e")).toBe("erred");
  expect(ops).not.toContain("2 compute-task");
});

test("a new graph cannot have failed yet: its tasks run", () => {
  const failed = new Map([[0, { exception: Serialized.acme([]), traceback: null }]]);
  after(0, worker(2), client(1), clientSends(1, update(["a"], { failed })));
  expect(stateOf("a")).toBe("processing");
  expect(state.tasks.get("a" as TaskKey)?.extras?.exception ?? null).toBeNull();
});

test("a failure that a client hands back keeps its message, for Python clients too", () => {
  const texts = { exception_text: "RangeError: too far", traceback_text: "at walk" };
  const failure = { exception: Serialized.acme([]), traceback: null, ...texts };
  after(
    0,
    worker(2),
    client(1),
    clientSends(1, update(["a"], { again: true, failed: new Map([[0, failure]]) })),
  );
  after(coreLimits.settleMs);
  const desire = { op: "client-desires-keys", keys: ["a"] };
  const python = { ...client(4), acme: 0 };
  const { sentMessages } = after(
    0,
    client(3),
    python,
    clientSends(3, desire),
    clientSends(4, desire),
  );
  const reportTo = (to: number) =>
    sentMessages.find(([link, op]) => link === to && op === "task-erred");
  expect(reportTo(3)?.[2]).toMatchObject(texts);
  const error = { code: "JS_ERROR", message: "RangeError: too far", stack: "at walk" };
  expect(reportTo(4)?.[2]).toEqual({
    op: "task-erred",
    key: "a",
    exception: plainErrorOf(error),
    traceback: null,
  });
});

test("workers drop results that no client requests in time", () => {
  expect(after(0, worker(2, { a: 8 })).wakeAtMs).toBeLessThanOrEqual(startedMs + 60_000);
  expect(after(coreLimits.recoveredValuesMs).ops).toEqual(["2 free-keys"]);
  expect(state.recovery.recovered.size).toBe(0);
});
