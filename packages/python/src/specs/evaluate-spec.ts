// A Python client can submit Dask tasks that call JavaScript functions. `evaluateSpec` runs such a task from its
// parsed run spec (run-spec.ts): it assembles the arguments and calls the functions. The caller supplies
// dependencies and functions, and can convert literal values with `readSpecValue`.
import { type Pickled, Serialized, type TaskKey } from "@acme/protocol";
import { RunSpecError } from "../errors.js";
import { pickleLimits } from "../limits.js";
import { type PickleNode, PyObject, pyCall, pyGlobal } from "../pickle/nodes.js";
import { writePickle } from "../pickle/write-pickle.js";
import { PythonObject, ValueReader } from "../values/read-value.js";
import { pythonNode } from "../values/write-value.js";
import type { JsReference, Spec, SpecCall, SpecPath } from "./run-spec.js";

/** The callbacks needed to evaluate a run spec. */
export interface SpecSurroundings {
  /** The value of another task. @throws if it is not there */
  input(key: TaskKey): unknown;
  /** Loads a function. */
  load(reference: JsReference): Promise<(...args: unknown[]) => unknown>;
  /** Converts a literal value. @throws if JavaScript cannot represent it */
  value(node: PickleNode, path: SpecPath | null): unknown;
}

/**
 * Computes a task from its run spec; functions may be asynchronous.
 *
 * @param spec - from `readRunSpec`
 * @param context - where inputs, functions and plain values come from
 * @throws what the functions throw; RunSpecError if the spec calls Python or is inconsistent
 * @example
 * ```ts
 * const value = await evaluateSpec(spec, { input: (key) => inputs.get(key), load, value });
 * ```
 */
export function evaluateSpec(spec: Spec, context: SpecSurroundings): Promise<unknown> {
  return new Evaluation(context).evaluate(spec);
}

class Evaluation {
  readonly #context: SpecSurroundings;
  /** The inner tasks of a fused task. */
  readonly #innerTasks: ReadonlyMap<TaskKey, Spec>;
  readonly #started = new Set<TaskKey>();
  readonly #results = new Map<TaskKey, unknown>();

  constructor(context: SpecSurroundings, innerTasks: ReadonlyMap<TaskKey, Spec> = new Map()) {
    this.#context = context;
    this.#innerTasks = innerTasks;
  }

  async evaluate(spec: Spec): Promise<unknown> {
    switch (spec.type) {
      case "value":
        return this.#context.value(spec.node, spec.place);
      case "ref":
        return this.#ref(spec.key);
      case "list":
      case "tuple":
        return this.#evaluateAll(spec.items);
      case "set":
        return new Set(await this.#evaluateAll(spec.items));
      case "dict":
        return this.#dict(spec.entries);
      case "call":
        return this.#call(spec);
      case "fused": {
        const nested = new Evaluation(this.#context, spec.tasks);
        return nested.#ref(spec.output);
      }
    }
  }

  async #ref(key: TaskKey): Promise<unknown> {
    if (this.#results.has(key)) return this.#results.get(key);
    const spec = this.#innerTasks.get(key);
    if (spec === undefined || (spec.type === "ref" && spec.key === key)) {
      return this.#context.input(key);
    }
    // Evaluation is sequential, so reaching an unfinished task again means a cycle.
    if (this.#started.has(key)) throw new RunSpecError(`task ${key} needs itself`);
    this.#started.add(key);
    const value = await this.evaluate(spec);
    this.#results.set(key, value);
    return value;
  }

  /** Evaluates specs sequentially, so that a task's functions never run concurrently. */
  async #evaluateAll(specs: readonly Spec[]): Promise<unknown[]> {
    const values: unknown[] = [];
    for (const spec of specs) values.push(await this.evaluate(spec));
    return values;
  }

  async #dict(entries: readonly (readonly [Spec, Spec])[]): Promise<unknown> {
    const pairs: [unknown, unknown][] = [];
    for (const [key, value] of entries)
      pairs.push([await this.evaluate(key), await this.evaluate(value)]);
    return toObjectOrMap(pairs);
  }

  async #call(spec: SpecCall): Promise<unknown> {
    const args = await this.#evaluateAll(spec.args);
    if (spec.kwargs.length > 0) {
      const options: [string, unknown][] = [];
      for (const [name, value] of spec.kwargs) options.push([name, await this.evaluate(value)]);
      args.push(Object.fromEntries(options));
    }
    const call = await this.#context.load(spec.function);
    return call(...args);
  }
}

/** Converts a dict to an object if all its keys are strings, and otherwise to a Map. */
function toObjectOrMap(pairs: readonly (readonly [unknown, unknown])[]): unknown {
  const isRecord = pairs.every(([key]) => typeof key === "string" && key !== "__proto__");
  return isRecord ? Object.fromEntries(pairs as [string, unknown][]) : new Map(pairs);
}

const pickleOptions = { convert: pythonNode, outOfBandBytes: pickleLimits.outOfBandBytes };
const emptyPayload = new Serialized({ serializer: "pickle", writeable: [] });

/**
 * Converts one node of a run spec to a value. Unconvertible parts become handles; when a handle is passed
 * back to Python, Python extracts the object from the original run spec.
 *
 * @param path - the node's location in the run spec
 * @param runSpec - the original pickled run spec
 */
export function readSpecValue(node: PickleNode, path: SpecPath | null, runSpec: Pickled): unknown {
  if (typeof node !== "object" || node === null) return node;
  const reader = new ValueReader(emptyPayload);
  const value = reader.read(node);
  if (!reader.foundHandle) return value;
  // Refer to the original pickle. Re-pickling the node would lose calls made only for their side effects.
  const root = new PythonObject("dask._task_spec.GraphNode", runSpec, []);
  const { bytes, buffers } = writePickle(nodeAtPath(path, root as never), pickleOptions);
  const writeable = buffers.map(() => true);
  const payload = new Serialized({ serializer: "pickle", writeable }, [bytes, ...buffers]);
  return new ValueReader(payload).read(node);
}

/** Returns a pickle node with which Python extracts the value at `path` from `root`. */
function nodeAtPath(path: SpecPath | null, root: PickleNode): PickleNode {
  if (path === null) return root;
  const { of, attribute, item } = path;
  let part = nodeAtPath(of, root);
  if (attribute !== "") {
    const getter = new PyObject("call", pyGlobal("operator", "attrgetter"), [attribute]);
    part = new PyObject("call", getter, [part]);
  }
  return item === undefined ? part : pyCall("operator", "getitem", part, item);
}
