// Tasks as Python clients describe them and values as Python peers send them, through real threads
// and processes. That real dask writes and reads the same is for the end-to-end tests.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { decodeNumpy, encodeNumpy, Pickled, type Serialized, type TaskKey } from "@acme/protocol";
import {
  jsCallable,
  type PickleNode,
  PyObject,
  PyTuple,
  pyCall,
  pyGlobal,
  readPickle,
  readPython,
  readPythonException,
  writePickle,
} from "@acme/python";
import { item } from "@acme/serialize";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import type { FailedOutcome } from "../core/events.js";
import { Room } from "./fixtures/room.js";

const source = `
export const add = (a, b) => a + b;
export const later = async (a) => { await null; return [a, { n: a }]; };
export const scale = (array, { by }) => array.map((x) => x * by);
export const fail = () => { throw new RangeError("too far"); };
export const same = (value) => value;
export const die = () => process.kill(process.pid, "SIGKILL");
export const closure = () => () => 1;
`;

let folder: string;
let room: Room;

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), "acme-python-tasks-"));
  writeFileSync(join(folder, "tasks.mjs"), source);
});
afterEach(() => room.close());
afterAll(() => rmSync(folder, { recursive: true, force: true }));

interface Task {
  readonly args?: readonly PickleNode[];
  readonly kwargs?: Readonly<Record<string, PickleNode>>;
  readonly dependencies?: readonly string[];
  readonly executor?: "thread" | "process";
}

let lastExecution = 0;

/** Gives the room a task that calls an export of the module above, or anything else. */
function instruction(func: string | PickleNode, task: Task = {}): number {
  const callable =
    typeof func === "string" ? jsCallable({ module: `${folder}/tasks.mjs`, export: func }) : func;
  const spec = new PyObject("new", pyGlobal("dask._task_spec", "Task"), []);
  const { args = [], kwargs = {}, dependencies = [], executor = "thread" } = task;
  const before = [false, null, null, null, null];
  spec.state = new PyTuple([
    ...[...before, new PyTuple(args), callable, "k"],
    new Map<PickleNode, PickleNode>(Object.entries(kwargs)),
  ]);
  lastExecution += 1;
  room.executors.apply([
    {
      type: "execute",
      executionId: lastExecution,
      slot: 0,
      key: `task-${lastExecution}` as TaskKey,
      runSpec: Pickled.of(writePickle(spec).bytes),
      dependencies: dependencies as TaskKey[],
      executor,
      isolate: false,
    },
  ]);
  return lastExecution;
}

const ref = (key: string) => pyCall("dask._task_spec", "TaskRef", key);

async function result(executionId: number): Promise<Serialized> {
  await room.ok(executionId);
  return room.executors.takeResult(executionId) as Serialized;
}

async function failure(executionId: number): Promise<FailedOutcome> {
  const outcome = await room.outcome(executionId);
  if ("exception" in outcome) return outcome;
  throw new Error(`instruction ${executionId} ended as ${outcome.type}`);
}

describe.each(["thread", "process"] as const)("in a %s", (executor) => {
  it("calls exported functions and returns results in Python's format", async () => {
    room = await Room.open({ nthreads: 1 });
    await room.put("ours", 40);
    const dependencies = ["ours"];
    const sum = instruction("add", { args: [ref("ours"), 2], dependencies, executor });
    expect(readPython(await result(sum))).toBe(42);
    expect(readPython(await result(instruction("later", { args: [1], executor })))).toEqual([
      1,
      { n: 1 },
    ]);
  });

  it("reads arrays as private typed arrays, and returns arrays", async () => {
    room = await Room.open({ nthreads: 1 });
    const large = new Float64Array(100_000).fill(1.5);
    const stored = encodeNumpy(large, [100, 1000]);
    room.store.set("small", encodeNumpy(Int32Array.of(1, 2)));
    room.store.set("large", stored);
    const task = (key: string) => ({ args: [ref(key)], dependencies: [key], executor });
    const small = await result(instruction("scale", { ...task("small"), kwargs: { by: 3 } }));
    expect(decodeNumpy(small)).toMatchObject({ dtype: "<i4", data: Int32Array.of(3, 6) });
    const again = decodeNumpy(await result(instruction("same", task("large"))));
    expect(again.shape).toEqual([100, 1000]);
    expect(again.data[99_999]).toBe(1.5);
    expect(large[0]).toBe(1.5);
  });

  it("fails with an exception that any Python raises", async () => {
    room = await Room.open({ nthreads: 1 });
    const { type, exception, exceptionText } = await failure(instruction("fail", { executor }));
    expect([type, exceptionText]).toEqual(["error", "RangeError: too far"]);
    expect(readPythonException(exception as Serialized)).toMatchObject({
      pythonType: "builtins.RuntimeError",
      message: "RangeError: too far",
    });
  });
});

describe("a value from Python", () => {
  it("is passed on unchanged if JavaScript cannot read it", async () => {
    room = await Room.open({ nthreads: 1 });
    const model = pyCall("sklearn.model", "Model", 1);
    // What Python does to get it: take the run spec, and of that the first argument.
    const inline = await result(instruction("same", { args: [model] }));
    const made = readPickle(inline.frames[0] as Uint8Array) as PyObject;
    expect(made.isMadeBy("operator", "getitem")).toBe(true);
    expect(made.args[1]).toBe(0);
    room.store.set("model", inline);
    const stored = await result(
      instruction("same", { args: [ref("model")], dependencies: ["model"] }),
    );
    expect(stored.frames).toEqual(inline.frames);
  });

  it("can be an input to the tasks of acme clients", async () => {
    room = await Room.open({ nthreads: 1 });
    room.store.set("array", encodeNumpy(Float64Array.of(1, 2)));
    // The client's packer puts futures into arguments; here the reference stands in the template.
    const template = await room.teach((x: number) => x + 1, [item(0)]);
    const run = await room.run(template, [1], { dependencies: ["array"] });
    expect(await room.value(run)).toBe(2);
  });
});

describe("failures", () => {
  it("a Python-only task is not run at all", async () => {
    room = await Room.open({ nthreads: 1 });
    const outcome = await failure(instruction(pyGlobal("builtins", "len"), { args: [[1]] }));
    expect(outcome.type).toBe("only-python");
    expect(outcome.exceptionText).toMatch(/calls builtins.len, which is Python's.*\n.*LANG-py/);
    expect(readPythonException(outcome.exception as Serialized).message).toContain("builtins.len");
  });

  it("unconvertible results, missing exports and unknown run specs fail", async () => {
    room = await Room.open({ nthreads: 1 });
    expect((await failure(instruction("closure"))).exceptionText).toContain(
      "a function cannot be converted to Python",
    );
    expect((await failure(instruction("gone"))).exceptionText).toContain(
      "exports no function 'gone'",
    );
    const strange = pyCall("dask._task_spec", "Novelty", 1);
    expect((await failure(instruction("same", { args: [strange] }))).exceptionText).toContain(
      "dask's Novelty is not known here",
    );
  });

  it("the death of an executor process is reported to Python", async () => {
    room = await Room.open({ nthreads: 1 });
    const { type, exception } = await failure(instruction("die", { executor: "process" }));
    expect(type).toBe("died");
    expect(readPythonException(exception as Serialized).message).toMatch(/was killed by SIGKILL/);
  });
});
