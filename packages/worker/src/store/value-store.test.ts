// The store runs the core's instructions in order, and reports their outcomes.
import { mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Serialized, type TaskKey, taskKey } from "@acme/protocol";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import type { WorkerEvent } from "../core/events.js";
import type { StoredValue } from "./spill-files.js";
import { ValueStore } from "./value-store.js";

const a = taskKey("a");
const b = taskKey("b");
const value = (text: string): Serialized => Serialized.acme([new TextEncoder().encode(text)]);

let folder: string;
let spillFolder: string;
let events: WorkerEvent[];
let problems: Error[];
let served: { requestId: number; keys: TaskKey[] }[];
let results: Map<number, StoredValue>;
let store: ValueStore;

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "acme-store-"));
  spillFolder = join(folder, "spill");
  [events, problems, served, results] = [[], [], [], new Map()];
  store = new ValueStore({
    spillFolder,
    takeResult: (executionId) => results.get(executionId),
    onEvent: (event) => events.push(event),
    serve: async (requestId, values) => {
      served.push({ requestId, keys: [...values.keys()] });
    },
    onProblem: (error) => problems.push(error),
  });
});
afterEach(async () => {
  await store.close();
  await rm(folder, { recursive: true, force: true });
});

function keepResult(key: TaskKey, text: string): void {
  results.set(1, value(text));
  store.apply([{ type: "keep", key, source: "execution", id: 1 }]);
}

it("keeps values from executions, fetches and requests", () => {
  store.stage("fetch", 1, new Map([[b, value("from a peer")]]));
  keepResult(a, "computed");
  store.apply([{ type: "keep", key: b, source: "fetch", id: 1 }]);
  expect(store.get(a)?.nbytes).toBe(8);
  expect(store.get(b)?.nbytes).toBe(11);
});

it("discards a staged value once its event has been handled", () => {
  store.stage("fetch", 7, new Map([[a, value("late")]]));
  store.discardStaged("fetch", 7);
  expect(() => store.apply([{ type: "keep", key: a, source: "fetch", id: 7 }])).toThrow(/no value/);
});

it("spills to a file and loads it back", async () => {
  keepResult(a, "spilled");
  store.apply([{ type: "spill", key: a }]);
  await vi.waitFor(() => expect(events).toMatchObject([{ type: "spilled", key: a, ok: true }]));
  expect(store.get(a)).toBeUndefined();
  expect(await readdir(spillFolder)).toHaveLength(1);
  store.apply([{ type: "load", key: a }]);
  await vi.waitFor(() => expect(events[1]).toMatchObject({ type: "loaded", key: a, ok: true }));
  expect(store.get(a)?.nbytes).toBe(7);
  expect(await readdir(spillFolder)).toHaveLength(1);
});

it("does not write a value again that is in a file already", async () => {
  keepResult(a, "spilled");
  store.apply([{ type: "spill", key: a }]);
  await vi.waitFor(() => expect(events).toHaveLength(1));
  const [file] = await readdir(spillFolder);
  for (let turn = 0; turn < 2; turn++) {
    store.apply([{ type: "load", key: a }]);
    await vi.waitFor(() => expect(store.get(a)?.nbytes).toBe(7));
    store.apply([{ type: "unload", key: a }]);
    expect(store.get(a)).toBeUndefined();
    expect(await readdir(spillFolder)).toEqual([file]);
  }
  store.apply([{ type: "drop", key: a }]);
  await vi.waitFor(async () => expect(await readdir(spillFolder)).toEqual([]));
});

it("emits no events for a key that was dropped while being spilled", async () => {
  keepResult(a, "gone");
  store.apply([
    { type: "spill", key: a },
    { type: "drop", key: a },
  ]);
  await vi.waitFor(async () => expect(await readdir(spillFolder)).toEqual([]));
  expect(events).toEqual([]);
});

it("keeps a value in memory when the disk does not take it", async () => {
  await writeFile(spillFolder, "a file where the folder should be");
  keepResult(a, "stays");
  store.apply([{ type: "spill", key: a }]);
  await vi.waitFor(() => expect(events).toMatchObject([{ type: "spilled", key: a, ok: false }]));
  expect(store.get(a)?.nbytes).toBe(5);
  expect(events[0]).toMatchObject({ problem: expect.stringContaining(spillFolder) });
});

it("serves values from memory, and reports completion", async () => {
  keepResult(a, "asked for");
  store.apply([{ type: "serve", requestId: 4, keys: [a, b] }]);
  await vi.waitFor(() => expect(events).toEqual([{ type: "served", requestId: 4 }]));
  expect(served).toEqual([{ requestId: 4, keys: [a] }]);
});

it("does not apply a pending read of an old value to the key's new value", async () => {
  const keys = Array.from({ length: 100 }, (_, i) => taskKey(`part-${i}`));
  for (const key of keys) keepResult(key, "old");
  store.apply(keys.map((key) => ({ type: "spill", key })));
  await vi.waitFor(() => expect(events).toHaveLength(100));
  store.apply(keys.map((key) => ({ type: "load", key })));
  for (const key of keys) keepResult(key, "the new one");
  await vi.waitFor(async () => expect(await readdir(spillFolder)).toEqual([]));
  expect(keys.map((key) => store.get(key)?.nbytes)).toEqual(keys.map(() => 11));
  await store.close();
  expect(events).toHaveLength(100);
  expect(problems).toEqual([]);
});
