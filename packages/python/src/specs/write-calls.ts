// `CallWriter` writes calls as pickles of Dask's `Task`, for unmodified Python workers. Calls of one function share
// a head and a tail (the "template"), with a few bytes per call in between (an "item"). The scheduler can thus
// build each pickle by concatenation, without parsing it.
import { createHash } from "node:crypto";
import { LimitError, type TaskKey, wireKey } from "@acme/protocol";
import { pickleLimits } from "../limits.js";
import {
  type PickleNode,
  PyBuffer,
  PyGlobal,
  PyObject,
  PyTuple,
  pyCall,
  pyGlobal,
} from "../pickle/nodes.js";
import { opcodes } from "../pickle/opcodes.js";
import { PickleWriter } from "../pickle/write-pickle.js";
import { PythonObject } from "../values/read-value.js";
import {
  pythonNode,
  readArrayDescriptor,
  unpackHandle,
  valuePickleOptions,
} from "../values/write-value.js";
import { keyNode, readJsReference } from "./run-spec.js";

const specModule = "dask._task_spec";

/** Returns the key if the value refers to another task's result, and otherwise undefined. */
export type ReferenceOf = (value: object) => string | undefined;

/** Keyword arguments for a Python function; created by `kwargs()`. */
export class KeywordArguments {
  /** The arguments by name. */
  readonly entries: Readonly<Record<string, unknown>>;

  constructor(entries: Readonly<Record<string, unknown>>) {
    this.entries = entries;
  }
}

/** Calls of one function. */
export interface PythonCalls {
  /**
   * The function: the key of a task that returns it, a global to import when the task runs, or any other
   * pickle node.
   */
  readonly target: PickleNode;
  /** Arguments that all calls share, after their own. */
  readonly shared: readonly unknown[];
  /** Keyword arguments of all calls. */
  readonly keywords: Readonly<Record<string, unknown>>;
}

/** The frames of a call or template, and the keys of the tasks that it refers to. */
export interface WrittenCall {
  readonly frames: readonly Uint8Array[];
  readonly refs: readonly string[];
}

/** Writes many calls of one function. */
export class CallWriter {
  /** The part that all calls share: head, tail and large buffers. */
  readonly template: WrittenCall & { readonly id: string };
  readonly #writer = new PickleWriter(valuePickleOptions);
  readonly #resolveRef: ReferenceOf;
  readonly #target: PickleNode;
  readonly #shared: readonly unknown[];
  readonly #keywords: ReadonlyMap<string, unknown>;
  readonly #isJsFunction: boolean;
  /** Caches each array's node, so that its data is written only once. */
  readonly #arrays = new WeakMap<object, PickleNode>();
  #refs = new Set<string>();

  /** @throws PythonValueError for shared arguments that have no form in Python */
  constructor({ target, shared, keywords }: PythonCalls, resolveRef: ReferenceOf) {
    this.#resolveRef = resolveRef;
    this.#isJsFunction = readJsReference(target) !== undefined;
    this.#target = this.#callable(target);
    this.#shared = shared.map((each) => this.#argument(each, 0));
    this.#keywords = this.#arguments(keywords);
    this.template = this.#writeTemplate();
    this.#writer.checkpoint();
  }

  /**
   * Writes one call.
   *
   * @param callArgs - its own arguments
   * @throws PythonValueError for arguments that have no form in Python
   */
  item(callArgs: readonly unknown[]): WrittenCall {
    this.#refs = new Set();
    this.#writer.rollback();
    const args = [...callArgs.map((each) => this.#argument(each, 0)), ...this.#shared];
    const last = args.at(-1);
    const hasCallKeywords = last instanceof KeywordArguments;
    if (hasCallKeywords) args.pop();
    const keywords = hasCallKeywords
      ? new Map([...this.#keywords, ...this.#arguments(last.entries)])
      : this.#keywords;
    if (!isGraphNode(this.#target)) {
      for (const node of [this.#target, ...args]) this.#writer.write(node);
    } else {
      const list = args.some(isGraphNode)
        ? pyCall(specModule, "List", ...(args as PickleNode[]))
        : args;
      for (const node of [apply, this.#target, list, toDictNode(keywords)])
        this.#writer.write(node);
    }
    const { bytes, buffers } = this.#writer.take();
    return { frames: [bytes, ...buffers], refs: [...this.#refs] };
  }

  #writeTemplate(): WrittenCall & { id: string } {
    const writer = this.#writer;
    writer.begin();
    // Write and pop the shared objects, so that each call can refer to them through the memo.
    const sharedNodes = [this.#target, apply, ...this.#shared, ...this.#keywords.values()];
    for (const node of sharedNodes) {
      if (typeof node !== "object" || node === null || node instanceof KeywordArguments) continue;
      writer.write(node);
      writer.opcode(opcodes.POP);
    }
    writer.write(taskClass);
    writer.opcode(opcodes.MARK);
    writer.write(null);
    const { bytes, buffers } = writer.take();
    const frames = [bytes, tail, ...buffers];
    const hash = createHash("sha256");
    for (const frame of frames) hash.update(`${frame.byteLength}:`).update(frame);
    for (const [key, value] of this.#keywords) hash.update(`${key}=${String(value)}`);
    for (const value of this.#shared) if (typeof value !== "object") hash.update(`|${value}`);
    return { id: `py-${hash.digest("hex").slice(0, 32)}`, frames, refs: [...this.#refs] };
  }

  #callable(target: PickleNode): PickleNode {
    if (typeof target === "string") return this.#reference(target);
    if (!(target instanceof PyGlobal)) return target;
    return deferredCall("pkgutil", "resolve_name", `${target.module}:${target.name}`);
  }

  #reference(key: string): PickleNode {
    this.#refs.add(key);
    return pyCall(specModule, "TaskRef", keyNode(wireKey(key as TaskKey)));
  }

  #arguments(entries: Readonly<Record<string, unknown>>): Map<string, unknown> {
    const definedEntries = Object.entries(entries).filter(([, value]) => value !== undefined);
    return new Map(definedEntries.map(([key, value]) => [key, this.#argument(value, 0)]));
  }

  /** Wraps a value in Dask's graph nodes if it contains references, and otherwise returns it unchanged. */
  #argument(value: unknown, depth: number): unknown {
    if (typeof value !== "object" || value === null) return value;
    if (depth > pickleLimits.depth) throw new LimitError("depth", depth, pickleLimits.depth);
    const key = this.#resolveRef(value);
    if (key !== undefined) return this.#reference(key);
    if (value instanceof PythonObject) return handleTask(value);
    const convertChild = (each: unknown) => this.#argument(each, depth + 1);
    if (Array.isArray(value)) return this.#container("List", value, value.map(convertChild));
    if (value instanceof PyTuple) {
      return this.#container("Tuple", value, value.items.map(convertChild));
    }
    if (value instanceof Set) return this.#container("Set", value, [...value].map(convertChild));
    if (value instanceof Map) {
      const items = [...value].flatMap(([name, each]) => [name, convertChild(each)]);
      return this.#container("Dict", value, items);
    }
    const prototype: unknown = Object.getPrototypeOf(value);
    const isPlain = prototype === Object.prototype || prototype === null;
    if (ArrayBuffer.isView(value) || readArrayDescriptor(value) !== undefined) {
      return this.#array(value) ?? value;
    }
    if (!isPlain) return value;
    const items = Object.entries(value).flatMap(([name, each]) => [name, convertChild(each)]);
    return this.#container("Dict", value, items);
  }

  /** Returns a task that builds a NumPy array. Undefined for other values, or for a JavaScript function. */
  #array(value: object): PickleNode | undefined {
    if (this.#isJsFunction || Buffer.isBuffer(value)) return undefined;
    const cachedTask = this.#arrays.get(value);
    if (cachedTask !== undefined) return cachedTask;
    const node = pythonNode(value);
    if (!(node instanceof PyObject) || !node.isMadeBy("numpy", "ndarray")) return undefined;
    const task = arrayTask(node);
    this.#arrays.set(value, task);
    return task;
  }

  #container(kind: string, value: object, items: unknown[]): unknown {
    return items.some(isGraphNode) ? pyCall(specModule, kind, ...(items as PickleNode[])) : value;
  }
}

const apply = pyGlobal("dask.utils", "apply");
const taskClass = pyGlobal(specModule, "Task");
const tail = Uint8Array.of(opcodes.TUPLE, opcodes.REDUCE, opcodes.STOP);

/**
 * Defers a call until the task runs. An error during unpickling, such as a failed import, would kill the
 * Dask worker.
 */
const deferredCall = (module: string, name: string, ...args: readonly PickleNode[]): PyObject =>
  new PyObject("call", taskClass, [null, pyGlobal(module, name), ...args]);

const ndarray = deferredCall("pkgutil", "resolve_name", "numpy:ndarray");

/**
 * Builds an array when the task runs, so that a missing NumPy fails the task rather than the worker. Using
 * a PickleBuffer lets Dask's scheduler forward the data without NumPy too.
 */
function arrayTask({ args }: PyObject): PyObject {
  const parts = args.map((part) =>
    part instanceof PyBuffer ? pyCall("pickle", "PickleBuffer", part) : part,
  );
  return new PyObject("call", taskClass, [null, apply, ndarray, parts]);
}

/** Returns a task that rebuilds the Python value behind a handle, from its original payload and its path in that. */
function handleTask(handle: PythonObject): PyObject {
  const { header, frames, path } = unpackHandle(handle);
  const payloadTask = deferredCall(
    "distributed.protocol.serialize",
    "merge_and_deserialize",
    header,
    frames,
  );
  return path.reduce<PyObject>(
    (part, step) => deferredCall("operator", "getitem", part, step),
    payloadTask,
  );
}

const isGraphNode = (value: unknown): boolean =>
  value instanceof PyObject && value.maker?.module === specModule;

function toDictNode(entries: ReadonlyMap<string, unknown>): unknown {
  if (![...entries.values()].some(isGraphNode)) return entries;
  return pyCall(specModule, "Dict", ...([...entries].flat() as PickleNode[]));
}
