// `readRunSpec` parses a run spec, Dask's pickled description of a task, into a tree that a worker can evaluate
// (evaluate-spec.ts). The node types correspond to the classes in Dask's _task_spec.py. Nothing is imported or
// called here. The exports at the end convert task keys and references to JavaScript functions, in both directions.
import { type TaskKey, taskKey, type WireKey } from "@acme/protocol";
import { RunSpecError } from "../errors.js";
import { pickleLimits } from "../limits.js";
import { type PickleNode, PyGlobal, PyObject, PyTuple } from "../pickle/nodes.js";
import { readPickle } from "../pickle/read-pickle.js";

/** A JavaScript function as Python programs name it: `operator.methodcaller("__js__", "m#f")`. */
export interface JsReference {
  /** A path, a URL, or the name of a package. */
  readonly module: string;
  readonly export: string;
}

/** A location in a run spec, as a linked path: `of.attribute[item]`. */
export interface SpecPath {
  /** The parent location, or null for the root. */
  readonly of: SpecPath | null;
  readonly attribute: string;
  readonly item?: PickleNode;
}

/** One node of a run spec. */
export type Spec =
  /** A literal value. */
  | { readonly type: "value"; readonly node: PickleNode; readonly place: SpecPath | null }
  /** The value of another task. */
  | { readonly type: "ref"; readonly key: TaskKey }
  | { readonly type: "list" | "tuple" | "set"; readonly items: readonly Spec[] }
  | { readonly type: "dict"; readonly entries: readonly (readonly [Spec, Spec])[] }
  | SpecCall
  /** Tasks that were fused into one. The result is that of the task `output`. */
  | {
      readonly type: "fused";
      readonly tasks: ReadonlyMap<TaskKey, Spec>;
      readonly output: TaskKey;
    };

/** The call of a JavaScript function. */
export interface SpecCall {
  readonly type: "call";
  readonly function: JsReference;
  readonly args: readonly Spec[];
  /** Keyword arguments: the function gets them as one object after the others. */
  readonly kwargs: readonly (readonly [string, Spec])[];
}

/** A parsed run spec, and the languages that it needs. */
export interface RunSpec {
  readonly spec: Spec;
  /** Whether the task calls any JavaScript function. */
  readonly callsJs: boolean;
  /** The first Python function that the task calls, such as `builtins.len`, or undefined. */
  readonly callsPython: string | undefined;
}

const specModule = "dask._task_spec";
/** The indices of a Task's fields in its pickled state, which lists its slots alphabetically. */
const taskState = { length: 9, args: 5, func: 6, kwargs: 8 };
const containerState = { length: 11, args: 5 };
const containers = { List: "list", Tuple: "tuple", Set: "set" } as const;

/**
 * Reads the run spec of a task.
 *
 * @param pickle - the bytes
 * @param buffers - out-of-band buffers that came with it
 * @throws PickleFormatError, LimitError, RunSpecError for what no release of dask known here writes
 * @example
 * ```ts
 * const { spec, callsPython } = readRunSpec(pickled.pickle, pickled.frames);
 * if (callsPython !== undefined) console.log(`only Python can call ${callsPython}`);
 * ```
 */
export function readRunSpec(pickle: Uint8Array, buffers: readonly Uint8Array[] = []): RunSpec {
  const reader = new SpecReader();
  const spec = reader.read(readPickle(pickle, buffers), null, 0);
  return { spec, callsJs: reader.callsJs, callsPython: reader.callsPython };
}

class SpecReader {
  callsJs = false;
  callsPython: string | undefined;

  read(node: PickleNode, path: SpecPath | null, depth: number): Spec {
    if (depth > pickleLimits.depth) {
      throw new RunSpecError(`a run spec is nested more than ${pickleLimits.depth} deep`);
    }
    const { maker } = node instanceof PyObject ? node : {};
    if (!(node instanceof PyObject) || maker?.module !== specModule) {
      return { type: "value", node, place: path };
    }
    switch (maker.name) {
      case "TaskRef":
        return { type: "ref", key: nodeToTaskKey(requireArgument(node, 0)) };
      case "Alias":
        return { type: "ref", key: nodeToTaskKey(requireArgument(node, 1)) };
      case "DataNode":
        return {
          type: "value",
          node: requireArgument(node, 1),
          place: { of: path, attribute: "value" },
        };
      case "Task":
        return this.#task(node, path, depth + 1);
      case "List":
      case "Tuple":
      case "Set": {
        const { args } = readFields(node, containerState);
        return { type: containers[maker.name], items: this.#items(args, path, depth + 1) };
      }
      case "Dict":
        return this.#dict(readFields(node, containerState).args, path, depth + 1);
      default:
        throw new RunSpecError(`dask's ${maker.name} is not known here`);
    }
  }

  /** The `args` of a node. */
  #items(args: readonly PickleNode[], parent: SpecPath | null, depth: number): Spec[] {
    return args.map((node, item) =>
      this.read(node, { of: parent, attribute: "args", item }, depth),
    );
  }

  #dict(args: readonly PickleNode[], path: SpecPath | null, depth: number): Spec {
    const items = this.#items(args, path, depth);
    const entries: [Spec, Spec][] = [];
    for (let i = 0; i + 1 < items.length; i += 2) entries.push([items[i]!, items[i + 1]!]);
    return { type: "dict", entries };
  }

  #task(node: PyObject, parent: SpecPath | null, depth: number): Spec {
    const { args, state } = readFields(node, taskState);
    const func = state[taskState.func] as PickleNode;
    const keywords = state[taskState.kwargs];
    if (func instanceof PyGlobal && func.is(specModule, "_execute_subgraph")) {
      return this.#parseFused(args, parent, depth);
    }
    const reference = readJsReference(func);
    if (reference === undefined) {
      this.callsPython ??= describeFunction(func);
      return { type: "value", node, place: parent };
    }
    this.callsJs = true;
    const kwargs: [string, Spec][] = [];
    for (const [name, value] of keywords instanceof Map ? keywords : []) {
      if (typeof name !== "string") throw new RunSpecError("a keyword argument has no name");
      kwargs.push([name, this.read(value, { of: parent, attribute: "kwargs", item: name }, depth)]);
    }
    return { type: "call", function: reference, args: this.#items(args, parent, depth), kwargs };
  }

  /** Parses `_execute_subgraph(tasks, output, keys, *values)`, where `values` are the inputs named by `keys`. */
  #parseFused(args: readonly PickleNode[], parent: SpecPath | null, depth: number): Spec {
    const [innerTasks, output, keys, ...values] = args;
    if (!(innerTasks instanceof Map) || output === undefined || !(keys instanceof PyTuple)) {
      throw new RunSpecError("a fused task has no tasks");
    }
    const tasks = new Map<TaskKey, Spec>();
    const tasksPath: SpecPath = { of: parent, attribute: "args", item: 0 };
    for (const [key, task] of innerTasks) {
      const path: SpecPath = { of: tasksPath, attribute: "", item: key };
      tasks.set(nodeToTaskKey(key), this.read(task, path, depth));
    }
    for (const [index, key] of keys.items.entries()) {
      const value = values[index];
      // Skip inputs that refer to other tasks. They have the same key inside and outside the fused task, so
      // they would look like self-references.
      const path: SpecPath = { of: parent, attribute: "args", item: index + 3 };
      const spec = value === undefined ? undefined : this.read(value, path, depth);
      if (spec !== undefined && spec.type !== "ref") tasks.set(nodeToTaskKey(key), spec);
    }
    return { type: "fused", tasks, output: nodeToTaskKey(output) };
  }
}

function requireArgument(node: PyObject, index: number): PickleNode {
  const value = node.args[index];
  if (value === undefined) throw new RunSpecError(`dask's ${node.maker?.name} has no arguments`);
  return value;
}

function readFields(node: PyObject, layout: { readonly length: number; readonly args: number }) {
  const { state } = node;
  const fields = state instanceof PyTuple ? state.items : state;
  const args = Array.isArray(fields) ? fields[layout.args] : undefined;
  if (!Array.isArray(fields) || fields.length !== layout.length || !(args instanceof PyTuple)) {
    throw new RunSpecError(
      `dask's ${node.maker?.name} has fields that are not known here: this worker reads what ` +
        "the newest release of dask writes",
    );
  }
  return { args: args.items, state: fields as readonly PickleNode[] };
}

/** Returns a Python function's name for messages. */
function describeFunction(node: PickleNode): string {
  if (node instanceof PyGlobal) return `${node.module}.${node.name}`;
  if (!(node instanceof PyObject)) return "an object";
  const { maker, args } = node;
  if (maker?.is("functools", "partial") && args[0] !== undefined) return describeFunction(args[0]);
  if (maker?.module.startsWith("cloudpickle")) return "a function sent by value";
  return maker === undefined ? "an object" : `an instance of ${maker.module}.${maker.name}`;
}

const jsMethodName = "__js__";

/**
 * Reads `operator.methodcaller("__js__", "module#export")`.
 *
 * @returns undefined if the node is anything else
 */
export function readJsReference(node: PickleNode): JsReference | undefined {
  if (!(node instanceof PyObject) || node.made !== "call") return undefined;
  const { maker, args } = node;
  if (maker?.name !== "methodcaller") return undefined;
  if (maker.module !== "operator" && maker.module !== "_operator") return undefined;
  return args.length === 2 && args[0] === jsMethodName ? parseJsReference(args[1]) : undefined;
}

/** Encodes a reference as a pickle node; the inverse of {@link readJsReference}. */
export function jsCallable(reference: JsReference): PyObject {
  const text = `${reference.module}#${reference.export}`;
  return new PyObject("call", new PyGlobal("operator", "methodcaller"), [jsMethodName, text]);
}

/** `module#export`; without `#export` the default export is meant. */
export function parseJsReference(text: unknown): JsReference | undefined {
  if (typeof text !== "string") return undefined;
  const at = text.lastIndexOf("#");
  const module = at < 0 ? text : text.slice(0, at);
  const name = at < 0 ? "default" : text.slice(at + 1);
  return module === "" || name === "" ? undefined : { module, export: name };
}

/** Converts a key to a pickle node. */
export function keyNode(key: WireKey): PickleNode {
  if (Array.isArray(key)) return new PyTuple((key as readonly WireKey[]).map(keyNode));
  if (key instanceof Uint8Array) return Buffer.from(key);
  return key as string | number | bigint | boolean;
}

/**
 * The canonical form of a pickled key.
 *
 * @throws RunSpecError if the node cannot be one
 */
export function nodeToTaskKey(node: PickleNode): TaskKey {
  return taskKey(toWireKey(node, 0));
}

const depthMax = 32;

function toWireKey(node: PickleNode, depth: number): WireKey {
  switch (typeof node) {
    case "string":
    case "number":
    case "bigint":
    case "boolean":
      return node;
    default:
  }
  if (node instanceof Uint8Array) return node;
  if (node instanceof PyTuple && depth < depthMax) {
    return node.items.map((item) => toWireKey(item, depth + 1));
  }
  throw new RunSpecError("a task key is not a string, number or tuple of them");
}
