// Packing with the real serializer, up to calling what was packed.
import { decodeCall, FunctionShipError } from "@acme/serialize";
import { describe, expect, test } from "vitest";
import { type Delayed, delayed } from "../delayed.js";
import { python } from "../python/python-function.js";
import { buildGraph, planUpdates } from "./build-graph.js";
import { contentKeys } from "./call-keys.js";
import { packCalls } from "./pack.js";
import { getPacker } from "./packers.js";
import { type KeyResolver, ref, rejectRemote } from "./references.js";
import type { TaskBatch } from "./task-batch.js";
import { packDelayed, packTaskGraph } from "./task-graph.js";

const options = { constraint: null, retries: 0, userPriority: 0 };
const add = (a: number, b: number): number => a + b;
const call = async (
  { template, packedArgs }: Pick<TaskBatch, "template" | "packedArgs">,
  i = 0,
) => {
  const resolveRef = (key: string) => `<${key}>`;
  const { fn, args } = await decodeCall(template.frames, packedArgs[i]!.frames, { resolveRef });
  return (fn as (...args: readonly unknown[]) => unknown)(...args);
};

describe("packing calls", () => {
  test("a task receives both its own and the shared arguments", async () => {
    const packed = await packCalls(
      { fn: add, callArgs: [[1], [2]], shared: [10] },
      { name: rejectRemote },
    );
    expect(await call(packed, 1)).toBe(12);
  });

  test("the warnings of a call's own arguments are passed on", async () => {
    const callArgs = [[1], [new Int32Array(new SharedArrayBuffer(4))]];
    const packed = await packCalls({ fn: add, callArgs, shared: [] }, { name: rejectRemote });
    expect(packed.warnings.map(({ code }) => code)).toEqual(["SHARED_MEMORY"]);
  });

  test("nested and shared futures are replaced by keys once those are known", async () => {
    let known = false;
    let attempts = 0;
    const name: KeyResolver = () => {
      attempts += 1;
      if (known) return "k-1";
      return Promise.resolve().then(() => {
        known = true;
      });
    };
    const join = (x: { deep: unknown[] }, y: unknown) => JSON.stringify([x, y]);
    const calls = { fn: join, callArgs: [[{ deep: [ref("a")] }]], shared: [ref("b")] };
    const packed = await packCalls(calls as never, { name });
    expect(attempts).toBe(4);
    expect([packed.template.refs, packed.packedArgs[0]?.refs]).toEqual([["k-1"], ["k-1"]]);
    expect(await call(packed)).toBe('[{"deep":["<k-1>"]},"<k-1>"]');
  });

  test("equal calls have equal keys, and another function or argument changes the key", async () => {
    const keyOf = async (fn: (...args: never[]) => unknown, ...row: unknown[]) => {
      const { template, packedArgs } = await packCalls(
        { fn, callArgs: [row], shared: [] },
        { name: rejectRemote },
      );
      return contentKeys(template, packedArgs)[0];
    };
    const key = await keyOf(add, 1, 2);
    expect(await keyOf(add, 1, 2)).toBe(key);
    expect(await keyOf(add, 2, 1)).not.toBe(key);
    const maker = (k: number) => (x: number) => x + k;
    expect(await keyOf(maker(1), 1)).not.toBe(await keyOf(maker(2), 1));
    expect(await keyOf(add, new Float64Array(500))).not.toBe(
      await keyOf(add, new Float64Array(500).fill(1)),
    );
  });

  test("captures values at the time of each call", async () => {
    let k = 0;
    const addK = (x: number) => x + k;
    const packed = [];
    for (k = 1; k <= 5; k++) {
      packed.push(
        await packCalls({ fn: addK, callArgs: [[10]], shared: [] }, { name: rejectRemote }),
      );
    }
    const results = await Promise.all(packed.map((each) => call(each)));
    expect(results).toEqual([11, 12, 13, 14, 15]);
  });

  test("back-to-back calls each capture the values at the time of the call", async () => {
    const captured = { gain: 0, table: new Float64Array(1_000) };
    const own = new Float64Array(1_000);
    const shared = { offset: 0 };
    const fn = (array: Float64Array, { offset }: { offset: number }) =>
      [captured.gain, captured.table[999], array[999], offset].join();
    const packing = [];
    for (let i = 1; i <= 3; i++) {
      captured.gain = i;
      captured.table.fill(10 * i);
      own.fill(100 * i);
      shared.offset = 1_000 * i;
      packing.push(packCalls({ fn, callArgs: [[own]], shared: [shared] }, { name: rejectRemote }));
    }
    const results = await Promise.all(packing.map(async (packed) => call(await packed)));
    expect(results).toEqual(["1,10,100,1000", "2,20,200,2000", "3,30,300,3000"]);
  });

  test("Python keywords are copied while packing waits for a future's key", async () => {
    let isKnown = false;
    const name: KeyResolver = () => {
      if (isKnown) return "k-1";
      return Promise.resolve().then(() => {
        isKnown = true;
      });
    };
    const named = { unit: "before" };
    const fn = python("m:f").with({ named, later: ref("a") });
    const packing = getPacker(fn).pack({ fn, callArgs: [[]], shared: [] }, { name });
    named.unit = "after";
    const { frames } = (await packing).template;
    expect(Buffer.concat(frames).toString("latin1")).toMatch(/unit.*before/s);
  });

  test("unserializable values and misplaced references are rejected", async () => {
    const calls = { fn: add, callArgs: [[{ inner: new WeakMap() }]], shared: [] };
    await expect(packCalls(calls as never, { name: rejectRemote })).rejects.toThrow(
      FunctionShipError,
    );
    const remote = { fn: add, callArgs: [[ref("x"), 1]], shared: [] };
    await expect(packCalls(remote as never, { name: rejectRemote })).rejects.toThrow(
      /cannot be used here/,
    );
  });
});

const same = <T>(key: T): T => key;

describe("graphs of tasks", () => {
  test("delayed calls include their dependencies, inputs first and shared ones once", async () => {
    const lazy = delayed(add);
    const base = lazy(1, 2);
    const left = lazy(base, 3);
    const root = lazy(left, base);
    const batches = await packDelayed([root as Delayed], { name: rejectRemote }, same);
    expect(batches.map((batch) => batch.keys[0])).toEqual([base.key, left.key, root.key]);
    expect(batches.map((batch) => batch.desired)).toEqual([false, false, true]);
    const graph = buildGraph(batches);
    expect(graph.templates.length).toBe(1);
    expect(graph.desired).toEqual([2]);
  });

  test("packs a chain of ten thousand delayed calls", async () => {
    const lazy = delayed((x: number) => x + 1);
    let last = lazy(0);
    for (let i = 0; i < 10_000; i++) last = lazy(last);
    const batches = await packDelayed([last as Delayed], { name: rejectRemote }, same);
    expect(batches.length).toBe(10_001);
    expect(batches.at(-1)?.keys).toEqual([last.key]);
  });

  test("packs explicit graphs of tasks and values, and does not treat strings as keys", async () => {
    const graph = {
      total: [add, ref("x"), { nested: "x" }],
      x: 5,
      alias: ref("total"),
    };
    const batches = await packTaskGraph(
      graph,
      new Set(),
      { name: rejectRemote },
      { onCluster: same },
    );
    expect(batches.map((batch) => batch.keys[0])).toEqual(["x", "total", "alias"]);
    expect(await call(batches[0]!)).toBe(5);
    expect(await call(batches[2]!)).toBe("<total>");
    expect(batches[1]?.packedArgs[0]?.refs).toEqual(["x"]);
  });

  test("tasks of one function keep their own arguments, however many, and their options", async () => {
    const join = (...parts: unknown[]) => parts.join();
    const first = delayed(join, { retries: 2 })(1, 2);
    const roots = [first, delayed(add)(3, 4), delayed(join)(5), delayed(join)(first, 6)];
    const batches = await packDelayed(roots as Delayed[], { name: rejectRemote }, same);
    expect(batches.map(({ keys }) => keys)).toEqual(roots.map(({ key }) => [key]));
    expect(batches.map(({ options }) => options.retries)).toEqual([2, 0, 0, 0]);
    expect(batches.map(({ packedArgs }) => packedArgs[0]?.refs)).toEqual([[], [], [], [first.key]]);
    const values = await Promise.all(batches.map((batch) => call(batch)));
    expect(values).toEqual(["1,2", 7, "5", `<${first.key}>,6`]);
  });

  test("a cycle is refused", async () => {
    const graph = { a: [add, ref("b"), 1], b: [add, ref("a"), 1] };
    const packed = packTaskGraph(graph, new Set(), { name: rejectRemote }, { onCluster: same });
    await expect(packed).rejects.toThrow(/cycle/);
  });
});

test("a map of 10^5 calls is packed, named and laid out (about 4 µs a call on a free core)", async () => {
  const count = 100_000;
  const callArgs = Array.from({ length: count }, (_, i) => [i, `subject-${i}`]);
  const times: number[] = [];
  for (let round = 0; round < 3; round++) {
    const cpuBefore = process.cpuUsage();
    const start = performance.now();
    const packed = await packCalls({ fn: add, callArgs, shared: [] }, { name: rejectRemote });
    const packedMs = performance.now() - start;
    const keys = contentKeys(packed.template, packed.packedArgs);
    const keysMs = performance.now() - start - packedMs;
    const { updates } = planUpdates([{ ...packed, keys, desired: true, options }]);
    const totalMs = performance.now() - start;
    times.push(process.cpuUsage(cpuBefore).user / 1000);
    expect(updates.length).toBe(4);
    const us = (ms: number) => ((ms / count) * 1000).toFixed(2);
    console.info(
      `µs per call: pack ${us(packedMs)}, keys ${us(keysMs)}, ` +
        `lay out ${us(totalMs - packedMs - keysMs)}, total ${us(totalMs)}`,
    );
  }
  // CPU time, since other programs run beside tests; anything quadratic would take minutes.
  expect(Math.min(...times)).toBeLessThan(3_000);
});
