// What a client resends to a new scheduler, and how long it keeps the graphs for that.
import type { Serialized } from "@acme/protocol";
import { expect, test } from "vitest";
import { clientLimits } from "../limits.js";
import { graphOf, k, keysOf, payloadOf, startConnected, submit } from "./fixtures/core-run.js";

const acknowledge = (sequence: number) => ({ op: "graph-received" as const, sequence });

function sentTo(core: ReturnType<typeof startConnected>, link: number, isNew = true) {
  core.run({ type: "disconnected", link: link - 1 });
  return core.run({ type: "connected", link, isNew }).toScheduler;
}

test("resends acknowledged graphs with current desires, but only to a new scheduler", () => {
  const core = startConnected("x", "y", "z");
  core.run({ type: "released", keys: keysOf("x") });
  core.run({ type: "cancelled", keys: keysOf("y"), force: false });
  const desires = { op: "client-desires-keys", keys: ["z"], all: true };
  expect(sentTo(core, 2, false)).toEqual([desires]);
  const graph = { ...graphOf("x", "y", "z"), desired: [2] };
  const again = { op: "update-graph", sequence: 0, keys: [], graph, again: true };
  expect(sentTo(core, 3)).toEqual([again, desires]);
  // The connection broke before that scheduler had it.
  expect(sentTo(core, 4, false)).toEqual([again, desires]);
});

test("a graph is kept for its futures, and for later graphs that need it", () => {
  const core = startConnected("x");
  const graph = { ...graphOf("y"), external: ["x"] };
  core.run({ type: "submitted", graph, desired: keysOf("y") });
  core.says(acknowledge(1));
  core.run({ type: "released", keys: keysOf("x") });
  expect([...core.state.recipes.keys()]).toEqual([0, 1]);
  expect(sentTo(core, 2)).toMatchObject([
    { op: "update-graph", sequence: 0, graph: { desired: [0] } },
    { op: "update-graph", sequence: 1, graph: { desired: [0] } },
    { op: "client-desires-keys", keys: ["y"], all: true },
  ]);
  core.says(acknowledge(0), acknowledge(1));
  core.run({ type: "released", keys: keysOf("y") });
  expect([core.state.recipes.size, core.state.recipeBytes]).toEqual([0, 0]);
});

test("a failed future stays failed, and its error is sent to a new scheduler", () => {
  const core = startConnected("x");
  const texts = { exception_text: "Error: no", traceback_text: "at f" };
  const failure = { exception: payloadOf("no"), traceback: null, ...texts };
  core.says({ op: "task-erred", key: "x", ...failure });
  expect(sentTo(core, 2)[0]).toMatchObject({ failed: new Map([[0, failure]]) });
  core.says(acknowledge(0), { op: "cancelled-keys", keys: ["x"], reason: "unknown key" });
  expect(core.statusOf("x")).toBe("error");
});

test("keys that no graph produces are requested before graphs are resent", () => {
  const core = startConnected("x");
  core.run({ type: "desired", keys: keysOf("data") });
  expect(sentTo(core, 2)).toMatchObject([
    { op: "client-desires-keys", keys: ["data"], again: true },
    { op: "update-graph" },
    { op: "client-desires-keys", keys: ["x", "data"], all: true },
  ]);
});

test("a key that is submitted again belongs to the newer graph", () => {
  const core = startConnected("x");
  core.run(submit("x", "y"));
  core.says(acknowledge(1));
  expect([...core.state.recipes.keys()]).toEqual([1]);
  core.run({ type: "released", keys: [k("x"), k("x"), k("y")] });
  expect(core.state.recipes.size).toBe(0);
});

test("the oldest graphs are dropped at the size limit, with a single warning", () => {
  const core = startConnected("small");
  const submitLarge = (key: string, sequence: number) => {
    // As much as is kept, without taking it.
    const nbytes = clientLimits.recipeBytes / 2;
    const graph = { ...graphOf(key), buffers: { nbytes } as Serialized };
    core.run({ type: "submitted", graph, desired: keysOf(key) });
    return core.says(acknowledge(sequence)).log;
  };
  expect(submitLarge("a", 1)).toEqual([]);
  expect(submitLarge("b", 2)).toMatchObject([
    { level: "warn", event: "recipes-dropped", message: expect.stringContaining("than 1024 MiB") },
  ]);
  expect([...core.state.recipes.keys()]).toEqual([2]);
  expect(submitLarge("c", 3)).toEqual([]);
  expect([...core.state.recipes.keys()]).toEqual([3]);
});

test("graphs share one copy of a large template, until the last is dropped", () => {
  const core = startConnected();
  const template = () => ({
    id: "f",
    name: "f",
    body: payloadOf("w".repeat(5_000)),
    dependencies: [],
  });
  for (const [sequence, key] of ["x", "y", "z"].entries()) {
    const graph = { ...graphOf(key), templates: [template()] };
    core.run({ type: "submitted", graph, desired: keysOf(key) });
    core.says(acknowledge(sequence));
  }
  core.run({ type: "released", keys: keysOf("x") });
  const bodies = sentTo(core, 2).flatMap((one) =>
    "graph" in one ? one.graph!.templates[0]!.body : [],
  );
  expect(bodies).toEqual([template().body, template().body]);
  expect(bodies[0]).toBe(bodies[1]);
  core.says(acknowledge(1), acknowledge(2));
  core.run({ type: "released", keys: keysOf("y", "z") });
  expect(core.state.templates.size).toBe(0);
});
