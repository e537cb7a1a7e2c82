// Which process materializes a graph if there is a helper beside the scheduler: the helper first if
// it is preferred, otherwise only while no worker can, and never a process with another release of
// Dask.
import { clientId, Serialized } from "@acme/protocol";
import { expect, it } from "vitest";
import { step } from "../../engine/step.js";
import { validate } from "../../engine/validate.js";
import { coreLimits, type PythonSettings } from "../../limits.js";
import { newOutbox, type Outbox } from "../../outbox.js";
import { hasWork, idleSince } from "../../view.js";
import type { SchedulerState } from "../scheduler-state.js";
import { newState } from "../table.js";
import { adaptiveTarget } from "../workers/adaptive.js";

class World {
  nowMs = 1_000;
  state: SchedulerState;

  constructor(python: PythonSettings | null, allowedFailures = 3) {
    const options = { id: "Scheduler-1", startedMs: 0, validate: true };
    this.state = newState({ ...options, python, allowedFailures });
    const versions = new Map([["packages", new Map([["dask", "2026.8.0"]])]]);
    const client = clientId("c");
    this.step({ type: "client-registered", requestId: 1, link: 1, client, versions });
  }

  step(...events: Parameters<typeof step>[1]): Outbox {
    const out = newOutbox();
    step(this.state, events, this.nowMs, out);
    validate(this.state);
    return out;
  }

  submit(...frameBytes: number[]): Outbox {
    const frames = frameBytes.map((length) => new Uint8Array(length));
    const expr_ser = new Serialized({ serializer: "pickle" }, frames);
    const message = { op: "update-graph" as const, keys: ["x"], expr_ser };
    return this.step({ type: "client-messages", link: 1, messages: [message] });
  }

  worker(link: number, dask: string, memory_limit: number | null = null): Outbox {
    return this.step({
      type: "worker-registered",
      requestId: link,
      link,
      registration: {
        op: "register-worker",
        address: `tcp://10.0.0.${link}:1`,
        status: "running",
        nthreads: 1,
        name: `w${link}`,
        now: 0,
        resources: new Map(),
        keys: [],
        nbytes: new Map(),
        types: new Map(),
        memory_limit,
        nanny: null,
        metrics: new Map(),
        extra: new Map(),
        versions: new Map([["packages", new Map([["dask", dask]])]]),
        stimulus_id: "register",
      } as never,
    });
  }
}

const MiB = 2 ** 20;
const answered = (dask: string | null, problem: string | null = null) =>
  ({ type: "helper-answered", dask, problem }) as const;
const asked = (out: Outbox) => out.pythonRequests.map(({ at }) => at);

it("asks the helper first if it is preferred", () => {
  const world = new World({ helper: "python3", isHelperFirst: true });
  expect(world.state.pythonRequests.helper?.hasPendingRequest).toBe(true);
  world.worker(2, "2026.8.0");
  expect(asked(world.submit())).toEqual([]);
  expect(hasWork(world.state)).toBe(true);
  expect(idleSince(world.state)).toBeNull();
  expect(asked(world.step(answered("2026.8.0")))).toEqual([null]);
  const out = world.step({ type: "python-request-failed", pythonRequestId: 1, message: "it died" });
  expect(out.asksHelper).toBe(true);
  for (const _ of [1, 2]) {
    expect(asked(world.step(answered("2026.8.0")))).toEqual([null]);
    world.step({ type: "python-request-failed", pythonRequestId: 1, message: "it died" });
  }
  expect(world.state.pythonRequests.open.get(1)?.assignee).toMatchObject({ name: "w2" });
});

it("asks a worker where there is one, of the same release if possible", () => {
  const world = new World({ helper: null, isHelperFirst: false });
  world.worker(2, "2026.1.0");
  world.worker(3, "2026.8.0");
  expect(asked(world.submit())).toEqual(["tcp://10.0.0.3:1"]);
  const out = world.step({ type: "python-request-failed", pythonRequestId: 1, message: "it died" });
  expect(asked(out)).toEqual(["tcp://10.0.0.2:1"]);
});

it("uses the helper instead of risking a second worker", () => {
  const world = new World({ helper: "python3", isHelperFirst: false });
  world.worker(2, "2026.8.0");
  world.worker(3, "2026.8.0");
  world.submit();
  const out = world.step({ type: "python-request-failed", pythonRequestId: 1, message: "it died" });
  expect([out.asksHelper, asked(out)]).toEqual([true, []]);
  expect(asked(world.step(answered("2026.8.0")))).toEqual([null]);
});

it.each([
  [0, 4],
  [3, 4],
  [9, 10],
])("with allowed-failures %i lets a small graph cost %i workers, and no more", (allowed, cost) => {
  const world = new World({ helper: null, isHelperFirst: false }, allowed);
  for (let link = 2; link < 15; link++) world.worker(link, "2026.8.0");
  const tried = new Set(asked(world.submit()));
  const die = () =>
    world.step({ type: "python-request-failed", pythonRequestId: 1, message: "it died" });
  for (let i = 1; i < cost; i++) for (const at of asked(die())) tried.add(at);
  expect(tried.size).toBe(cost);
  const out = die();
  expect(asked(out)).toEqual([]);
  expect(out.links.get(1)).toMatchObject([{ op: "task-erred", key: "x" }]);
});

it("gives up on a large graph after it crashes a worker", () => {
  const world = new World({ helper: null, isHelperFirst: false });
  world.worker(2, "2026.8.0");
  world.worker(3, "2026.8.0");
  world.submit(4 * MiB);
  const out = world.step({ type: "python-request-failed", pythonRequestId: 1, message: "it died" });
  expect(asked(out)).toEqual([]);
  expect(out.log.at(-1)?.text).toContain("not retried on workers");
});

it("asks only workers with enough memory, counting large buffers if needed", () => {
  const world = new World({ helper: null, isHelperFirst: false });
  world.worker(2, "2026.8.0", 500 * MiB);
  world.worker(3, "2026.8.0", 5_000 * MiB);
  expect(asked(world.submit(4_000, 100 * MiB))).toEqual(["tcp://10.0.0.2:1"]);
  const whole = world.step({ type: "python-needs-buffers", pythonRequestId: 1 });
  expect(whole.pythonRequests).toMatchObject([{ at: "tcp://10.0.0.3:1", withBuffers: true }]);
  const other = new World({ helper: null, isHelperFirst: false });
  other.worker(2, "2026.8.0", 500 * MiB);
  const [reported] = other.submit(100 * MiB).links.get(1) ?? [];
  expect(reported).toMatchObject({ op: "task-erred", key: "x" });
});

it("waits for a worker while the helper is unusable", () => {
  const world = new World({ helper: "python3", isHelperFirst: false });
  expect(world.submit().asksHelper).toBe(true);
  expect(world.step(answered(null, "no such command")).pythonRequests).toEqual([]);
  world.nowMs += coreLimits.helperRetryMs;
  expect(world.step().asksHelper).toBe(true);
  expect(asked(world.step(answered("2024.1.0")))).toEqual([]);
  expect(asked(world.worker(2, "2026.8.0"))).toEqual(["tcp://10.0.0.2:1"]);
});

it("rejects a graph at once without Python, or later if no process can help", () => {
  const without = new World(null);
  const [reported] = without.submit().links.get(1) ?? [];
  expect(reported).toMatchObject({ op: "task-erred", key: "x" });
  const alone = new World({ helper: "python3", isHelperFirst: false });
  alone.submit();
  alone.step(answered(null, "no such command"));
  alone.nowMs += coreLimits.pythonRequestWaitMs;
  expect(alone.step().asksHelper).toBe(true);
  const out = alone.step(answered(null, "no such command"));
  expect(out.links.get(1)?.[0]).toMatchObject({ op: "task-erred", key: "x" });
  expect(alone.state.pythonRequests.open.size).toBe(0);
});

it("cancels materialization when the client leaves", () => {
  const world = new World({ helper: "python3", isHelperFirst: true });
  world.step(answered("2026.8.0"));
  world.submit();
  const out = world.step({ type: "client-gone", link: 1, reason: "gone" });
  expect(out.abandoned).toEqual([1]);
  expect(hasWork(world.state)).toBe(false);
});

/** The first of these graphs is being materialized; the length of each tells it from the others. */
function withGraphs(...sizes: number[]) {
  const world = new World({ helper: null, isHelperFirst: false });
  world.worker(2, "2026.8.0");
  world.worker(3, "2026.8.0");
  for (const bytes of sizes) world.submit(bytes);
  return world;
}

const sent = ({ pythonRequests }: Outbox) =>
  pythonRequests
    .flatMap(({ task }) => (task.type === "materialize" ? [task.message, ...task.batched] : []))
    .map(({ expr_ser }) => expr_ser?.frames[0]?.length);

const refused = (pythonRequestId: number, ...errors: string[]) => {
  const [graph = { error: "no" }, ...behind] = errors.map((error) => ({ error }));
  return { type: "materialized", pythonRequestId, graph, behind } as const;
};

it("materializes queued small graphs in a batch, and resends those left over", () => {
  const world = withGraphs(1, 2, 3, 4, 5, MiB, 6);
  expect(sent(world.step(refused(1)))).toEqual([2, 3, 4, 5]);
  const out = world.step(refused(2, "second", "third"));
  expect(JSON.stringify(out.log)).toMatch(/second.*third/);
  expect(sent(out)).toEqual([4, 5]);
  expect(sent(world.step({ type: "python-needs-buffers", pythonRequestId: 3 }))).toEqual([4]);
});

it("sends graphs individually after their batch has caused a crash", () => {
  const world = withGraphs(1, 2, 3, 4);
  world.step(refused(1));
  expect(
    sent(world.step({ type: "python-request-failed", pythonRequestId: 2, message: "died" })),
  ).toEqual([2]);
  expect(sent(world.step(refused(2)))).toEqual([3]);
});

it("leaves a graph to a silent worker that has no task", () => {
  const world = withGraphs(1);
  world.nowMs += 20_000;
  expect(asked(world.step())).toEqual([]);
});

const lacksCode = {
  type: "materialized",
  pythonRequestId: 1,
  graph: { error: "No module named 'study'", exception: new Uint8Array(1), lacksCode: true },
} as const;

function worldWithHelper(): World {
  const world = new World({ helper: "python3", isHelperFirst: true });
  world.step(answered("2026.8.0"));
  return world;
}

it("lets one worker try a graph whose code the helper lacks", () => {
  const world = worldWithHelper();
  world.worker(2, "2026.8.0");
  world.worker(3, "2026.8.0");
  expect(asked(world.submit())).toEqual([null]);
  expect(asked(world.step(lacksCode))).toEqual(["tcp://10.0.0.2:1"]);
  expect(asked(world.step(lacksCode))).toEqual([]);
  expect(world.state.pythonRequests.open.size).toBe(0);
});

it("asks for a worker if the helper lacks a graph's code, and waits for a limited time", () => {
  const world = worldWithHelper();
  world.submit();
  expect(adaptiveTarget(world.state)).toBe(0);
  expect(asked(world.step(lacksCode))).toEqual([]);
  expect(adaptiveTarget(world.state)).toBe(1);
  world.nowMs += coreLimits.pythonRequestWaitMs;
  expect(JSON.stringify(world.step().log)).toMatch(/no Python worker is connected.*'study'/);
  expect(adaptiveTarget(world.state)).toBe(0);
});
