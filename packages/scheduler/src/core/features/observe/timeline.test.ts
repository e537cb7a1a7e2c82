// The task stream: where and when each run took place, however long the history, and which tasks
// wait for subtasks.
import { outlineGraph, taskKey } from "@acme/protocol";
import { BarColumns, barKinds, type Timeline } from "@acme/protocol/dashboard";
import { expect, it } from "vitest";
import { registered } from "../../../fixtures/crowd.js";
import { Constraint, Task, TaskGroup, TaskPrefix } from "../../engine/model.js";
import { step } from "../../engine/step.js";
import { Turn } from "../../engine/turn.js";
import { coreLimits } from "../../limits.js";
import { newOutbox } from "../../outbox.js";
import { ensureOpenWorkers } from "../../policy/open-workers.js";
import type { SchedulerState } from "../scheduler-state.js";
import { newState } from "../table.js";
import { compactIfFull, endLanes, recordBars } from "./timeline.js";
import { keyOfBar, type TimelineView, timelineSince, timelineView } from "./timeline-view.js";

const startedMs = 1_800_000_000_000;

/** A scheduler with workers of so many threads, and what they say in virtual time. */
class Stage {
  readonly state = newState({ id: "Scheduler-1", startedMs });
  readonly turn = new Turn(this.state, newOutbox(), startedMs);

  constructor(workers = 1, threads = 1) {
    for (let link = 1; link <= workers; link++) {
      const event = registered(link) as { registration: { nthreads: number } };
      event.registration.nthreads = threads;
      step(this.state, [event as never], startedMs, newOutbox());
    }
  }

  worker(link = 1) {
    const worker = this.state.workerOfLink.get(link);
    if (worker === undefined) throw new Error("no such worker");
    return worker;
  }

  task(key: string, name = key.split("-", 1)[0] as string): Task {
    const constraint = new Constraint("", {}, ensureOpenWorkers(this.state, "js"));
    return new Task(taskKey(key), new TaskGroup(name, new TaskPrefix(name)), constraint);
  }

  /** Times in milliseconds since the start. */
  ran(
    key: string,
    startMs: number,
    stopMs: number,
    { link = 1, failed = false, action = "compute" } = {},
  ) {
    this.now(stopMs);
    const times = [startMs, stopMs].map((ms) => (startedMs + ms) / 1_000);
    const startstops = [
      new Map<string, unknown>([
        ["action", action],
        ["start", times[0]],
        ["stop", times[1]],
      ]),
    ];
    const message = { op: failed ? "task-erred" : "task-finished", startstops };
    recordBars(this.turn, this.task(key), this.worker(link), message as never);
  }

  now(ms: number): void {
    Object.assign(this.turn, { nowMs: startedMs + ms });
    this.state.nowMs = startedMs + ms;
  }
}

interface Shown {
  lane: string;
  function: string;
  kind: string;
  from: number;
  to: number;
  count: number;
  failed: number;
}

function bars(
  view: TimelineView,
  lists: readonly ("parts" | "growing" | "running")[] = ["parts", "growing"],
) {
  return lists
    .flatMap((list) => view[list])
    .flatMap(({ length, memory }): Shown[] => {
      const columns = new BarColumns(memory);
      return Array.from({ length }, (_, i) => {
        const lane = view.lanes[columns.lane[i] as number] as Timeline["lanes"][number];
        const from = columns.startMs[i] as number;
        return {
          lane: `${lane.worker.split(":").at(-1)}/${lane.thread}`,
          function: view.functions[columns.function[i] as number] as string,
          kind: barKinds[columns.kind[i] as number] as string,
          from: Math.round(from * 10) / 10,
          to: Math.round((from + (columns.durationMs[i] as number)) * 10) / 10,
          count: columns.count[i] as number,
          failed: columns.failed[i] as number,
        };
      });
    });
}

const short = ({ lane, function: name, from, to, count }: Shown) =>
  `${lane} ${name} ${from}-${to} ×${count}`;

const sum = (numbers: readonly number[]) => numbers.reduce((all, one) => all + one, 0);

it("shows long runs one by one, and finds their tasks", () => {
  const stage = new Stage();
  stage.ran("inc-1", 10, 60);
  stage.ran("inc-2", 60.2, 100, { failed: true });
  stage.ran("inc-3", 101, 300);
  const view = timelineView(stage.state);
  expect(bars(view)).toEqual([
    { lane: "1/0", function: "inc", kind: "compute", from: 10, to: 60, count: 1, failed: 0 },
    { lane: "1/0", function: "inc", kind: "failed", from: 60.2, to: 100, count: 1, failed: 1 },
    { lane: "1/0", function: "inc", kind: "compute", from: 101, to: 300, count: 1, failed: 0 },
  ]);
  expect(keyOfBar(stage.state, { epoch: 0, part: 0, bar: 1 })).toBe("inc-2");
  expect(keyOfBar(stage.state, { epoch: 0, lane: 0, atMs: 200 })).toBe("inc-3");
  // A page may still take an earlier bar for the latest one.
  expect(keyOfBar(stage.state, { epoch: 0, lane: 0, atMs: 80 })).toBe("inc-2");
  expect(keyOfBar(stage.state, { epoch: 1, lane: 0, atMs: 200 })).toBeNull();
});

it("merges short runs of one function, and of others within the resolution", () => {
  const stage = new Stage();
  for (let i = 0; i < 100; i++) stage.ran(`f-${i}`, i / 2, i / 2 + 0.4, { failed: i === 7 });
  for (let i = 0; i < 10; i++)
    stage.ran(`${i % 2 === 0 ? "g" : "h"}-${i}`, 60 + i / 20, 60 + (i + 1) / 20);
  const view = timelineView(stage.state);
  expect(bars(view).map(short)).toEqual(["1/0 f 0-49.9 ×100", "1/0 g 60-60.5 ×10"]);
  expect(bars(view)[0]?.failed).toBe(1);
  expect(keyOfBar(stage.state, { epoch: 0, part: 0, bar: 0 })).toBeNull();
  const spent = view.spent.map(({ function: place, kind, count, ms }) => [
    place,
    kind,
    count,
    Math.round(ms),
  ]);
  expect(spent).toEqual([
    [0, "compute", 99, 40],
    [0, "failed", 1, 0],
    [1, "compute", 5, 0],
    [2, "compute", 5, 0],
  ]);
});

it("assigns overlapping runs of a worker to different lanes", () => {
  const stage = new Stage(1, 2);
  stage.ran("a-1", 0, 10);
  stage.ran("a-2", 0, 30);
  stage.ran("b-1", 10, 40);
  stage.ran("b-2", 31, 50);
  stage.ran("b-2", 5, 20, { action: "transfer" });
  expect(bars(timelineView(stage.state)).map(short).sort()).toEqual([
    "1/-1 b 5-20 ×1",
    "1/0 a 0-10 ×1",
    "1/0 b 10-40 ×1",
    "1/1 a 0-30 ×1",
    "1/1 b 31-50 ×1",
  ]);
});

it("corrects for a worker's clock skew, and omits invalid spans", () => {
  const stage = new Stage();
  stage.ran("ahead-1", 0, 100);
  const spans = (start: unknown, stop: unknown) => [
    new Map([
      ["action", "compute"],
      ["start", start],
      ["stop", stop],
    ]),
  ];
  const send = (key: string, startstops: unknown) =>
    recordBars(stage.turn, stage.task(key), stage.worker(), {
      op: "task-finished",
      startstops,
    } as never);
  stage.now(400);
  send("late-1", spans(1_000, 1_000.2));
  for (const nonsense of [[], spans("x", 1), spans(null, {}), spans(-1e300, 5), [new Map()]])
    send("bad-1", nonsense);
  expect(bars(timelineView(stage.state)).map(short)).toEqual([
    "1/0 ahead 0-100 ×1",
    "1/0 late 200-400 ×1",
  ]);
});

it("fits any history in bounded space, merging bars incrementally", () => {
  const stage = new Stage(20);
  const runs = 400_000;
  let longestMs = 0;
  for (let i = 0; i < runs; i++) {
    const atMs = Math.floor(i / 20) * 12;
    stage.ran(`f${Math.floor(i / 1_000) % 3}-${i}`, atMs, atMs + 10, { link: 1 + (i % 20) });
    if (i % 100 !== 0) continue;
    const begun = process.cpuUsage();
    compactIfFull(stage.turn);
    const { user, system } = process.cpuUsage(begun);
    longestMs = Math.max(longestMs, (user + system) / 1_000);
  }
  const { timeline } = stage.state;
  expect(timeline.epoch).toBeGreaterThan(0);
  expect(timeline.bars.parts.length).toBeLessThanOrEqual(coreLimits.timelineParts + 8);
  const all = bars(timelineEnd(stage.state));
  expect(sum(all.map(({ count }) => count))).toBe(runs);
  expect([Math.min(...all.map(({ from }) => from)), Math.max(...all.map(({ to }) => to))]).toEqual([
    0,
    (runs / 20 - 1) * 12 + 10,
  ]);
  expect(longestMs).toBeLessThan(100);
});

/** What the steps end with. */
function timelineEnd(state: SchedulerState, sinceMs = 0): TimelineView {
  const steps = timelineSince(state, sinceMs);
  for (let next = steps.next(); ; next = steps.next()) if (next.done === true) return next.value;
}

it("gives a report only the runs that ended after its start", () => {
  const stage = new Stage();
  stage.ran("old-1", 10, 60);
  stage.ran("new-1", 70, 90, { failed: true });
  stage.ran("new-2", 95, 115);
  const view = timelineEnd(stage.state, startedMs + 65);
  expect(bars(view).map(short)).toEqual(["1/0 new 70-90 ×1", "1/0 new 95-115 ×1"]);
  expect(view.spent.map(({ kind, count }) => [kind, count])).toEqual([
    ["compute", 1],
    ["failed", 1],
  ]);
});

it("sends the missing parts, or all parts after the epoch changes", () => {
  const stage = new Stage();
  const count = 3 * BarColumns.capacity + 10;
  for (let i = 0; i < count; i++) stage.ran(`f-${i}`, 10 * i, 10 * i + 9);
  const indices = (query: object) =>
    timelineView(stage.state, query).parts.map(({ index, length }) => [index, length]);
  expect(indices({ epoch: 0, part: 2 })).toEqual([
    [2, 1024],
    [3, 9],
  ]);
  expect(indices({ epoch: 7, part: 2 })).toHaveLength(4);
  expect(indices({ epoch: 0, part: 99 })).toEqual([]);
  expect(indices({ part: 0, most: 1 })).toEqual([[0, 1024]]);
  expect(indices({ most: 0 })).toEqual([]);
});

it("forgets the threads of workers that are long gone when there are too many", () => {
  const stage = new Stage(1, 1);
  const { timeline } = stage.state;
  const worker = stage.worker();
  for (let i = 0; i < coreLimits.timelineLanes + 100; i++) {
    const other = Object.assign(Object.create(worker), { address: `tcp://10.9.9.9:${i}` });
    const startstops = [
      new Map<string, unknown>([
        ["action", "compute"],
        ["start", 0],
        ["stop", 1],
      ]),
    ];
    recordBars(stage.turn, stage.task("f-1"), other, { op: "task-finished", startstops } as never);
    endLanes(stage.turn, other);
    compactIfFull(stage.turn);
  }
  expect(timeline.lanes.length).toBeLessThan(coreLimits.timelineLanes);
  expect(timeline.lanes.at(-1)?.worker).toBe(`tcp://10.9.9.9:${coreLimits.timelineLanes + 99}`);
  const all = bars(timelineEnd(stage.state));
  expect(sum(all.map(({ count }) => count)) + timeline.leftOut).toBe(
    coreLimits.timelineLanes + 100,
  );
});

it("shows running tasks, and distinguishes those waiting for subtasks", () => {
  const { state } = new Stage(1, 2);
  const client = { type: "client-registered", requestId: 9, link: 9, client: "c", acme: 1 };
  const at = (ms: number, ...events: object[]) => {
    const out = newOutbox();
    step(state, events as never, startedMs + ms, out);
    const sent = (out.links.get(1) ?? []) as readonly { op: string; key: string; run_id: number }[];
    return sent.filter(({ op }) => op === "compute-task");
  };
  const submit = (sequence: number, keys: string[], by?: string) => {
    const message = { op: "update-graph", graph: outlineGraph(keys), sequence, keys: [] };
    const messages = [by === undefined ? message : { ...message, submitting_task: by }];
    return { type: "client-messages", link: 9, messages };
  };
  const send = (message: object) => ({
    type: "worker-messages",
    link: 1,
    messages: [{ stimulus_id: "s", ...message }],
  });
  const [outer] = at(0, client, submit(0, ["outer-1"]));
  const { run_id } = outer as { run_id: number };
  at(100, send({ op: "long-running", key: "outer-1", run_id, compute_duration: 0.1 }));
  const [inner] = at(100, submit(1, ["inner-1"], "outer-1"));
  expect(inner?.key).toBe("inner-1");
  const executing = new Map([
    ["outer-1", 0.4],
    ["inner-1", 0.3],
  ]);
  const address = [...state.workers.keys()][0];
  const request = { op: "heartbeat_worker", address, now: 0, metrics: new Map(), executing };
  at(400, { type: "request", requestId: 10, link: 1, request });
  const view = timelineView(state);
  expect(bars(view, ["running"])).toEqual([
    { lane: "1/-2", function: "outer", kind: "waiting", from: 100, to: 400, count: 0, failed: 0 },
    { lane: "1/0", function: "inner", kind: "compute", from: 100, to: 400, count: 0, failed: 0 },
  ]);
  const ofFunction = (name: string) => view.submitters[view.functions.indexOf(name)];
  expect([ofFunction("outer"), ofFunction("inner")]).toEqual([
    null,
    view.functions.indexOf("outer"),
  ]);

  const span = (start: number, stop: number) =>
    new Map<string, unknown>([
      ["action", "compute"],
      ["start", startedMs / 1_000 + start],
      ["stop", startedMs / 1_000 + stop],
    ]);
  const ended = { op: "task-finished", nbytes: 1, type: null, typename: "int" };
  at(500, send({ ...ended, key: "inner-1", run_id: inner?.run_id, startstops: [span(0.1, 0.5)] }));
  at(600, send({ ...ended, key: "outer-1", run_id, startstops: [span(0, 0.6)] }));
  expect(
    bars(timelineView(state))
      .map((bar) => `${bar.kind} ${short(bar)}`)
      .sort(),
  ).toEqual([
    "compute 1/0 inner 100-500 ×1",
    "compute 1/1 outer 0-100 ×1",
    "waiting 1/-2 outer 100-600 ×1",
  ]);
  expect(bars(timelineView(state), ["running"])).toEqual([]);
});

it("shows the tasks of a lost worker as failed", () => {
  const { state } = new Stage();
  const at = (ms: number, ...events: object[]) =>
    step(state, events as never, startedMs + ms, newOutbox());
  const client = { type: "client-registered", requestId: 9, link: 9, client: "c", acme: 1 };
  const message = { op: "update-graph", graph: outlineGraph(["lost-1"]), sequence: 0, keys: [] };
  at(0, client, { type: "client-messages", link: 9, messages: [message] });
  const executing = new Map([["lost-1", 0.5]]);
  const address = [...state.workers.keys()][0];
  const request = { op: "heartbeat_worker", address, now: 0, metrics: new Map(), executing };
  at(600, { type: "request", requestId: 10, link: 1, request });
  at(700, { type: "worker-gone", link: 1, reason: "no power" });
  expect(bars(timelineView(state))).toEqual([
    { lane: "1/0", function: "lost", kind: "failed", from: 100, to: 700, count: 1, failed: 1 },
  ]);
});
