// The scheduler keeps the bytes of tasks that it has, and not those of all that came with them.
import { patchBytes, taskKey } from "@acme/protocol";
import { describe, expect, it } from "vitest";
import { perform } from "../../../scenarios/commands.js";
import { parseCommand } from "../../../scenarios/script.js";
import { World } from "../../../scenarios/world.js";
import { PickledSpecs } from "./run-specs.js";

describe.each([
  ["ours", "", 1_000],
  ["ours in parts", "", 2],
  ["Python's", "python", 1_000],
  ["Python's in parts", "python", 2],
])("graphs of %s", (_, kind, keysPerStep) => {
  /** Which of the three tasks that came with `kept` still have their array. */
  function arraysAfter(...lines: string[]) {
    const world = new World({ keysPerStep });
    for (const line of ["worker w python", `client c ${kind}`, ...lines]) {
      perform(
        world,
        parseCommand(line.startsWith("graph") ? `${line} ${kind} buffer=100000` : line),
      );
      for (let part = 0; part < 8; part++) world.settle();
    }
    const spec = world.state.tasks.get(taskKey("kept"))!.spec!;
    return [0, 1, 2].filter((item) => spec.buffersAt(item) !== undefined);
  }

  it("keep the arrays of all desired tasks", () => {
    expect(arraysAfter("graph c a kept b")).toEqual([0, 1, 2]);
  });

  it("drop the arrays of forgotten tasks", () => {
    expect(arraysAfter("graph c a kept b", "release c a b")).toEqual([1]);
  });

  it("drop the arrays of existing or unneeded tasks", () => {
    expect(arraysAfter("graph c data", "graph c data kept(data) b want=kept")).toEqual([1]);
  });
});

it.each([false, true])("compacts items without changing them (patched: %s)", (isPatched) => {
  const [count, size] = [64, 2_000];
  const cut = (all: Uint8Array, item: number) => all.subarray(item * size, (item + 1) * size);
  // The first tenth of each item is its own.
  const bytes = new Uint8Array(count * size).map((_, at) => (at % size < 200 ? at / size : at));
  const arrays = bytes.map((byte) => 255 - byte);
  const offsets = Uint32Array.from({ length: count + 1 }, (_, item) => item * size);
  const items = Array.from({ length: count }, (_, at) => (at * 27) % count);
  const specs = new PickledSpecs({
    ...(isPatched ? patchBytes(offsets, bytes) : { offsets, bytes, references: null }),
    buffers: new Map(items.map((item) => [item, [cut(arrays, item)]])),
  });
  for (const item of items) specs.use(item);
  specs.seal();
  while (items.length > 1) {
    specs.release(items.shift()!);
    for (const item of items) {
      expect(Buffer.compare(specs.bytesAt(item), cut(bytes, item))).toBe(0);
      expect(Buffer.compare(specs.buffersAt(item)![0]!, cut(arrays, item))).toBe(0);
    }
  }
  // The first item is what the others are patches of, and so a view of all that is kept.
  expect(specs.bytesAt(0).buffer.byteLength).toBeLessThanOrEqual(4 * size);
  expect(specs.buffersAt(items[0]!)![0]!.buffer.byteLength).toBe(size);
});

it.each([
  [100_000, 100_000],
  [900_000, 1_000_000],
])("keeps %i shared bytes of a message once, in a buffer of %i", (length, keptBytes) => {
  const message = new Uint8Array(1_000_000);
  const buffers = new Map(
    Array.from({ length: 8 }, (_, item) => [item, [message.subarray(0, length)]]),
  );
  const specs = new PickledSpecs({
    offsets: new Uint32Array(9),
    bytes: new Uint8Array(0),
    references: null,
    buffers,
  });
  for (const item of [2, 5]) specs.use(item);
  specs.seal();
  const kept = new Set([2, 5].map((item) => specs.buffersAt(item)![0]!.buffer));
  expect([...kept].map(({ byteLength }) => byteLength)).toEqual([keptBytes]);
});
