// Ordinary work in real threads: values in and out, order, functions by reference, throughput.
import type { Serialized } from "@acme/protocol";
import { item } from "@acme/serialize";
import { afterEach, expect, it } from "vitest";
import { execLimits } from "../limits.js";
import { Room } from "./fixtures/room.js";
import { norm, paint } from "./fixtures/tasks.js";
import { formatArguments } from "./inside/task-values.js";

let room: Room;
afterEach(() => room.close());

it("runs a thousand executions over four slots, each once and in order within its slot", async () => {
  room = await Room.open({ nthreads: 4 });
  const template = await room.teach((x: number) => x * 2);
  const rows = Array.from({ length: 1_000 }, (_, x) => [x]);
  const slots = rows.map((_, x) => ({ slot: x % 4 }));
  const instructions = await room.runRows(template, rows, slots);
  const values = await Promise.all(instructions.map((executionId) => room.value(executionId)));
  expect(values).toEqual(rows.map(([x]) => (x as number) * 2));
  const ended = room.events.flatMap((event) =>
    event.type === "executed" ? [event.executionId] : [],
  );
  for (let slot = 0; slot < 4; slot++) {
    const mine = ended.filter((executionId) => (executionId - 1) % 4 === slot);
    expect(mine).toEqual([...mine].sort((a, b) => a - b));
  }
  expect(room.executors.waitingResults).toBe(0);
});

it("names types, gives small values inline and measures the run", async () => {
  room = await Room.open({ nthreads: 1 });
  const template = await room.teach((kind: string) => {
    if (kind === "object") return { a: 1 };
    if (kind === "array") return [1, 2];
    if (kind === "large") return new Float64Array(1e5).fill(3);
    return kind === "nothing" ? undefined : kind;
  });
  const names: Record<string, string> = {
    text: "string",
    object: "Object",
    array: "Array",
    nothing: "undefined",
    large: "Float64Array",
  };
  for (const [kind, name] of Object.entries(names)) {
    const executionId = await room.run(template, [kind]);
    const outcome = await room.ok(executionId);
    expect(outcome.typename).toBe(name);
    expect(outcome.stopMs).toBeGreaterThanOrEqual(outcome.startMs);
    expect(Math.abs(outcome.startMs - Date.now())).toBeLessThan(10_000);
    const result = room.executors.takeResult(executionId) as Serialized;
    expect(outcome.nbytes).toBe(result.nbytes);
    expect(outcome.inline).toBe(kind === "large" ? undefined : result);
  }
});

it("gives each task a large input of its own, copied before or when it begins", async () => {
  room = await Room.open({ nthreads: 1 });
  await room.put("big", new Uint8Array(1e6).fill(1));
  const spoil = await room.teach(
    (ms: number, data: Uint8Array) => {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
      const isFresh = data.every((byte) => byte === 1);
      data.fill(0);
      return isFresh;
    },
    [item(0), new Ref("big")],
    { refOf: (value: object) => (value instanceof Ref ? value.key : undefined) },
  );
  const withInput = { dependencies: ["big"] };
  // The first runs when the others come: one by itself, then three together.
  const instructions = [await room.run(spoil, [100], withInput)];
  instructions.push(await room.run(spoil, [0], withInput));
  instructions.push(...(await room.runRows(spoil, [[0], [0], [0]], [withInput])));
  const fresh = await Promise.all(instructions.map((executionId) => room.value(executionId)));
  expect(fresh).toEqual([true, true, true, true, true]);
  expect((room.store.get("big") as Serialized).frames.at(-1)?.every((byte) => byte === 1)).toBe(
    true,
  );
});

it("keeps a result in shared memory that the next task fills again", async () => {
  room = await Room.open({ nthreads: 1 });
  const fill = await room.teach((x: number) => {
    const kept = globalThis as { heap?: SharedArrayBuffer };
    kept.heap ??= new SharedArrayBuffer(1e6);
    return new Uint8Array(kept.heap).fill(x);
  });
  const first = await room.run(fill, [1]);
  await room.ok(await room.run(fill, [2]));
  expect(((await room.value(first)) as Uint8Array)[0]).toBe(1);
});

it("moves large arrays through shared memory in both directions", async () => {
  room = await Room.open({ nthreads: 1 });
  const make = await room.teach((n: number) => new Float64Array(n).fill(7));
  const first = await room.run(make, [1e6]);
  await room.ok(first);
  const value = room.executors.takeResult(first) as Serialized;
  expect(value.frames.some(({ buffer }) => buffer instanceof SharedArrayBuffer)).toBe(true);
  const array = value.frames.find(({ byteLength }) => byteLength === 8e6) as Uint8Array;
  room.store.set("big", value);
  const reader = await room.teach(
    (data: Float64Array) => {
      const sum = data.reduce((a, b) => a + b, 0);
      // Inputs are private: this must reach neither the store nor the next task.
      data.fill(0);
      return [sum, data.buffer instanceof SharedArrayBuffer];
    },
    [new Ref("big")],
    { refOf: (value: object) => (value instanceof Ref ? value.key : undefined) },
  );
  for (let turn = 0; turn < 2; turn++) {
    const executionId = await room.run(reader, [], { dependencies: ["big"] });
    expect(await room.value(executionId)).toEqual([7e6, false]);
  }
  // The executor saw this very memory: it was handed over, not copied here.
  new Float64Array(array.buffer, array.byteOffset, 1e6).fill(1);
  const executionId = await room.run(reader, [], { dependencies: ["big"] });
  expect(await room.value(executionId)).toEqual([1e6, false]);
});

class Ref {
  readonly key: string;
  constructor(key: string) {
    this.key = key;
  }
}

it("gives inputs to threads and processes, and large arguments of rows", async () => {
  room = await Room.open({ nthreads: 1 });
  await room.put("a", 20);
  await room.put("b", { data: new Uint8Array([1, 2]) });
  const refOf = (value: object) => (value instanceof Ref ? value.key : undefined);
  const add = await room.teach(
    (a: number, b: { data: Uint8Array }, row: Float32Array) => a + (b.data[1] ?? 0) + row.length,
    [new Ref("a"), new Ref("b"), item(0)],
    { refOf },
  );
  const row = [new Float32Array(50_000)];
  for (const executor of ["thread", "process"] as const) {
    const options = { executor, dependencies: ["a", "b"] };
    const instructions = await room.runRows(add, [row, row, row], [options]);
    for (const executionId of instructions) expect(await room.value(executionId)).toBe(50_022);
  }
});

it("awaits promises and collects generators", async () => {
  room = await Room.open({ nthreads: 1 });
  const later = await room.teach(async (x: number) => {
    await new Promise((resolve) => setTimeout(resolve, 5));
    return x;
  });
  const count = await room.teach(function* (n: number) {
    for (let i = 0; i < n; i++) yield i;
  });
  const countLater = await room.teach(async function* (n: number) {
    for (let i = 0; i < n; i++) yield i;
  });
  expect(await room.value(await room.run(later, [3]))).toBe(3);
  expect(await room.value(await room.run(count, [3]))).toEqual([0, 1, 2]);
  expect(await room.value(await room.run(countLater, [2]))).toEqual([0, 1]);
});

it("runs functions of TypeScript modules by reference, enums included", async () => {
  room = await Room.open({ nthreads: 1 });
  const template = await room.teach(norm);
  const painted = await room.teach(paint);
  for (const executor of ["thread", "process"] as const) {
    expect(await room.value(await room.run(template, [{ x: 3, y: 4 }], { executor }))).toBe(5);
    expect(await room.value(await room.run(painted, ["Blue"], { executor }))).toBe("blue");
  }
});

it("reports errors with class, message, stack and properties", async () => {
  room = await Room.open({ nthreads: 1 });
  const template = await room.teach(async (x: number) => {
    throw Object.assign(new RangeError(`no ${x}`), { code: "E_RANGE" });
  });
  const failure = await room.failure(await room.run(template, [7]));
  expect(failure.type).toBe("error");
  expect(failure.exceptionText).toBe("RangeError: no 7");
  expect(failure.tracebackText).toContain("executors.test.ts");
  expect(failure.error).toBeInstanceOf(RangeError);
  expect(failure.error).toMatchObject({ message: "no 7", code: "E_RANGE" });
});

it("rejects unknown templates", async () => {
  room = await Room.open({ nthreads: 1 });
  const unknown = await room.run("no-such-template", [1]);
  expect((await room.failure(unknown)).exceptionText).toContain("was never sent here");
});

it("gives a task its key and address, and sends its output to the worker's stderr", async () => {
  room = await Room.open({ nthreads: 1, workerAddress: "tcp://10.0.0.1:4000" });
  const template = await room.teach(() => {
    const task = Reflect.get(globalThis, Symbol.for("acme.task"));
    console.log("hello from", task.key);
    return [task.key, task.workerAddress, task.signal.aborted, task.isCancelled];
  }, []);
  for (const executor of ["thread", "process"] as const) {
    const executionId = await room.run(template, [], { executor });
    const key = `task-${executionId}`;
    expect(await room.value(executionId)).toEqual([key, "tcp://10.0.0.1:4000", false, false]);
    while (!room.output.includes(`hello from ${key}`)) await new Promise((r) => setTimeout(r, 5));
  }
});

it("takes little CPU time for a task that does nothing", async () => {
  room = await Room.open({ nthreads: 1 });
  const template = await room.teach((x: number) => x);
  const rows = Array.from({ length: 64 }, (_, x) => [x]);
  await room.runRows(template, rows, [{}]);
  const batch = async () => {
    const instructions = await room.runRows(template, rows, [{}]);
    await room.outcome(instructions.at(-1) as number);
    for (const executionId of instructions) room.executors.takeResult(executionId);
  };
  for (let i = 0; i < 50; i++) await batch();
  const from = process.cpuUsage();
  const batches = 200;
  for (let i = 0; i < batches; i++) await batch();
  const { user, system } = process.cpuUsage(from);
  // CPU time of both threads, this test's own work included: wall time depends on what else runs.
  expect((user + system) / (batches * rows.length)).toBeLessThan(200);
  expect(execLimits.cells).toBeGreaterThanOrEqual(64);
});

it("shows each slot its own GPUs, in threads and in child processes", async () => {
  room = await Room.open({ nthreads: 2, gpus: ["4", "5", "6"] });
  const see = await room.teach((_: number) => process.env.CUDA_VISIBLE_DEVICES);
  for (const executor of ["thread", "process"] as const) {
    const instructions = await room.runRows(
      see,
      [[0], [0]],
      [
        { slot: 0, executor },
        { slot: 1, executor },
      ],
    );
    const values = await Promise.all(instructions.map((executionId) => room.value(executionId)));
    expect(values).toEqual(["4,5", "6"]);
  }
});

it("reports the arguments of a failed task", async () => {
  room = await Room.open({ nthreads: 1 });
  const four = await room.teach(() => {
    throw new Error("no");
  }, [item(0), item(1), item(2), item(3)]);
  const textOf = async (...row: unknown[]) => {
    return (await room.failure(await room.run(four, row))).argumentsText;
  };
  expect(await textOf(1, "a", { b: { c: { d: { e: 1 } } } }, new Float64Array(1e6))).toBe(
    "1, 'a', { b: { c: { d: [Object] } } }, Float64Array(1000000) " +
      "[ 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, ... 999990 more items ]",
  );
  const large = Object.fromEntries(Array.from({ length: 1e5 }, (_, i) => [`key ${i}`, i]));
  expect(await textOf(large, 2, "x".repeat(1e4), null)).toMatch(
    /^\[Object\], 2, 'x{200}'\.\.\. 9800 more characters, null$/,
  );
  const long = Array.from("abcd", (char) => new Array(10).fill(char.repeat(190)));
  expect(await textOf(...long)).toHaveLength(1_001);
});

it("formats arguments as far as possible without running user code", () => {
  const trap = () => {
    throw new Error("was called");
  };
  const args = [
    Object.defineProperty({}, "secret", { get: trap, enumerable: true }),
    new Proxy({ a: 1 }, { get: trap, ownKeys: trap }),
    { [Symbol.for("nodejs.util.inspect.custom")]: trap, b: 2 },
    Object.defineProperty({}, Symbol.toStringTag, { get: trap }),
    3,
  ];
  const text = formatArguments(args, []);
  // Newer versions of node mark a proxy, and do not stumble over the tag.
  expect(text.replace(/Proxy\((.*?)\)/, "$1")).toMatch(
    /^\{ secret: \[Getter\] \}, \{ a: 1 \}, \{ b: 2, .*\}, (\[.* cannot be shown\]|\{\}), 3$/,
  );
});
