// Programs' reports on their maps and jobs are shown as sent, and malformed reports do no harm.
import { WholeFloat } from "@acme/protocol";
import { expect, it } from "vitest";
import { Turn } from "../../engine/turn.js";
import { coreLimits } from "../../limits.js";
import { newOutbox } from "../../outbox.js";
import { newState } from "../table.js";
import { recordActivity } from "./activities.js";
import { status } from "./status.js";

const logEvents = (...events: [topic: string | string[], message: unknown][]) => {
  const state = newState({ id: "Scheduler-1" });
  const turn = new Turn(state, newOutbox(), 1_000);
  for (const [topic, message] of events) recordActivity(turn, topic, message);
  const { maps, jobs } = status(state);
  return { maps, jobs };
};

/** As it comes over the wire. */
const wire = (value: unknown): unknown => {
  if (Array.isArray(value)) return value.map(wire);
  if (typeof value !== "object" || value === null || value instanceof WholeFloat) return value;
  return new Map(Object.entries(value).map(([name, one]) => [name, wire(one)]));
};

const failure = {
  index: 3,
  atMs: 7,
  attempt: 1,
  error: "no",
  traceback: "at f",
  inputs: "[3]",
  log: null,
  worker: "w1",
  output: "hm",
};
const map = {
  id: "m1",
  name: "fit",
  state: "running",
  calls: 10,
  done: 4,
  failed: 1,
  reused: 2,
  callMs: 30,
  hasProfile: false,
  startedMs: 5,
  endedMs: null,
  folder: "/data/<b>",
  container: null,
  reportCommand: "acme results out --report",
  failures: [failure],
  kinds: [{ kind: "n", count: 1, firstMs: 1_000, lastMs: 1_000 }],
};

it("keeps the latest status of each map and each cluster's jobs", () => {
  const job = { id: 17, state: "PENDING", reason: "Priority", workers: new WholeFloat(2) };
  const { maps, jobs } = logEvents(
    ["acme-map", wire(map)],
    ["acme-map", wire({ ...map, id: "m2" })],
    [["other", "acme-map"], wire({ ...map, done: 9 })],
    ["acme-jobs", wire({ cluster: "c", jobs: [{ id: "1" }, { id: "2" }] })],
    ["acme-jobs", wire({ cluster: "c", jobs: [job] })],
  );
  expect(maps).toEqual([
    { ...map, done: 9 },
    { ...map, id: "m2" },
  ]);
  const rest = { name: "17", expectedStartMs: null, workers: 2 };
  expect(jobs).toEqual([{ cluster: "c", ...job, id: "17", ...rest }]);
});

it("counts a map's calls once, however often they are reported", () => {
  const state = newState({ id: "Scheduler-1" });
  const turn = new Turn(state, newOutbox(), 1_000);
  const later = { ...map, done: 8, failed: 2, failures: [failure, { ...failure, index: 5 }] };
  for (const fields of [map, later, { ...later, failures: [] }]) {
    recordActivity(turn, "acme-map", wire(fields));
  }
  const { totals, maps } = status(state);
  expect(totals).toEqual({ done: 8, failed: 2, skipped: 0, reused: 2, open: 0 });
  expect(maps[0]?.failures.map(({ index }) => index)).toEqual([3, 5]);
});

it("ignores malformed reports, and limits the size of valid ones", () => {
  const odd = [null, 5, "x", [], {}, { id: "x" }, { ...map, id: {} }, { ...map, state: "odd" }];
  const none = logEvents(
    ...odd.map((one): [string, unknown] => ["acme-map", wire(one)]),
    ...odd.map((one): [string, unknown] => ["acme-jobs", wire(one)]),
    ["acme-jobs", wire({ cluster: "c", jobs: odd.slice(0, 5) })],
    ["another", wire(map)],
  );
  expect(none).toEqual({ maps: [], jobs: [] });

  const long = "x".repeat(100_000);
  const [first] = logEvents([
    "acme-map",
    wire({
      ...map,
      name: long,
      done: "many",
      failures: Array.from({ length: 1_000 }, (_, index) => ({ ...failure, index, error: long })),
    }),
  ]).maps;
  expect(first?.name.length).toBeLessThan(2 * coreLimits.failureText);
  expect([first?.done, first?.failures.length]).toEqual([0, coreLimits.activityFailures]);
  const many = Array.from({ length: 500 }, (_, i): [string, unknown] => {
    return ["acme-map", wire({ ...map, id: `m${i}` })];
  });
  expect(logEvents(...many).maps.length).toBe(coreLimits.activityMaps);
  expect(logEvents(...many).maps[0]?.id).toBe("m499");
});
