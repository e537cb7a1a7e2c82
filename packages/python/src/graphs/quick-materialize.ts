// Expanding a pickled Dask graph into tasks ("materializing") normally needs a Python process. `quickMaterialize`
// is a fast path for the single-task graph of Python's `client.submit`. It cuts the task out of the pickle, and
// reads its key and dependencies without executing anything. Any other layout is left to Python.
import {
  isAcmeError,
  type MaterializedGraph,
  Pickled,
  Serialized,
  type TaskKey,
  taskKey,
  WholeFloat,
} from "@acme/protocol";
import { pythonLimits } from "../limits.js";
import {
  type PickleNode,
  PyBuffer,
  PyFloat,
  PyFrozenSet,
  PyGlobal,
  PyObject,
  PyTuple,
} from "../pickle/nodes.js";
import { readPickle } from "../pickle/read-pickle.js";
import { writePickle } from "../pickle/write-pickle.js";
import { programFunction } from "../python-programs.js";
import { nodeToTaskKey } from "../specs/run-spec.js";
import type { PickledGraph } from "./materialize-request.js";

/** PROTO 5 and FRAME, whose length follows. */
const head = Uint8Array.of(0x80, 5, 0x95);
const headBytes = head.byteLength + 8;
/** `Expr._reconstruct(LLGExpr, {` */
const picklePrefix = Buffer.from(
  "\x8c\x0adask._expr\x94\x8c\x11Expr._reconstruct\x94\x93\x94(h\x00\x8c\x07LLGExpr\x94\x93\x94}\x94",
  "latin1",
);
/** Matches `}, token, {})`, the fixed-length bytes that follow the task. */
const pickleSuffix = /^s\x8c\x20[0-9a-f]{32}\x94\}\x94t\x94R\x94\.$/;
const suffixBytes = 43;
/** A task's fields, in the order of their names: _data_producer, _dependencies, …, key, kwargs. */
const stateLength = 9;
const keyField = 7;

/** A graph that was materialized without Python. */
export interface QuickGraph {
  readonly graph: MaterializedGraph;
  /** The globals that Python imports to unpickle the task, as `module:name`. */
  readonly names: ReadonlySet<string>;
}

/** @returns null if only Python can materialize it */
export function quickMaterialize(graph: PickledGraph): QuickGraph | null {
  const { expr_ser: pickled, keys } = graph;
  if (!(pickled instanceof Serialized) || keys.length !== 1) return null;
  const [pickle, ...buffers] = pickled.frames;
  if (pickle === undefined || pickled.header.get("serializer") !== "pickle") return null;
  if (pickled.header.has("compression") || pickled.header.has("split-offsets")) return null;
  const task = truncateAfterTask(pickle);
  if (task === null) return null;
  try {
    const annotations = readAnnotations(graph.annotations);
    const tree = readPickle(pickle, buffers);
    const info = readTaskInfo(tree);
    if (annotations === null || info === null) return null;
    if (info.key !== taskKey(keys[0])) return null;
    const { names, mayFail } = listImports(tree);
    const taskPickle = mayFail ? guardTask(info.keyNode, task, buffers) : task;
    const spec = new Pickled({ "pickled-obj": taskPickle }, buffers);
    return { graph: singleTaskGraph(info, spec, annotations), names };
  } catch (error) {
    if (isAcmeError(error)) return null;
    throw error;
  }
}

/** Truncates the pickle after the task. The bytes before the task stay, so memo indexes remain valid. */
function truncateAfterTask(pickle: Uint8Array): Uint8Array | null {
  const { byteLength } = pickle;
  if (byteLength > pythonLimits.quickBytes) return null;
  const bytes = Buffer.from(pickle.buffer, pickle.byteOffset, byteLength);
  const end = byteLength - suffixBytes;
  if (end <= headBytes + picklePrefix.byteLength || !startsWith(bytes, 0, head)) return null;
  // The whole pickle must be one frame.
  if (bytes.readBigUInt64LE(head.byteLength) !== BigInt(byteLength - headBytes)) return null;
  if (!startsWith(bytes, headBytes, picklePrefix)) return null;
  if (!pickleSuffix.test(bytes.toString("latin1", end))) return null;
  // Leave tasks that may call JavaScript to Python, which determines their language.
  if (bytes.includes("__js__")) return null;
  return Buffer.concat([head.subarray(0, 2), bytes.subarray(headBytes, end), Buffer.from(".")]);
}

/** Wraps a task's pickle so that an unpickling error produces a failing task. */
function guardTask(key: PickleNode, task: Uint8Array, buffers: readonly Uint8Array[]): Uint8Array {
  const args = [key, task, buffers.map((bytes) => new PyBuffer(bytes))];
  const call = new PyObject("call", programFunction("guard", "read"), args);
  return writePickle(call, { outOfBandBytes: 0 }).bytes;
}

const startsWith = (bytes: Buffer, at: number, text: Uint8Array): boolean =>
  bytes.subarray(at, at + text.byteLength).equals(text);

interface TaskInfo {
  readonly key: TaskKey;
  readonly keyNode: PickleNode;
  readonly dependencies: TaskKey[];
  readonly isProducer: boolean;
}

function readTaskInfo(expression: PickleNode): TaskInfo | null {
  const tasks = expression instanceof PyObject ? expression.args[1] : undefined;
  if (!(tasks instanceof Map) || tasks.size !== 1) return null;
  const [node] = tasks.values();
  if (!(node instanceof PyObject) || !node.isMadeBy("dask._task_spec", "Task")) return null;
  const state = node.state instanceof PyTuple ? node.state.items : [];
  const [isProducer, dependencies] = state;
  const key = state[keyField];
  if (state.length !== stateLength || key === undefined) return null;
  if (typeof isProducer !== "boolean" || !(dependencies instanceof PyFrozenSet)) return null;
  return {
    key: nodeToTaskKey(key),
    keyNode: key,
    dependencies: dependencies.items.map(nodeToTaskKey),
    isProducer,
  };
}

function singleTaskGraph(
  { key, dependencies, isProducer }: TaskInfo,
  spec: Pickled,
  annotations: ReadonlyMap<string, unknown>,
): MaterializedGraph {
  const bytes = spec.headerBytes;
  const buffers = spec.frames.length === 0 ? null : new Map([[0, spec.frames]]);
  const indices = Uint32Array.from(dependencies, (_, i) => i + 1);
  const offsets = Uint32Array.of(0, dependencies.length);
  const hasAnnotations = annotations.size > 0;
  return {
    keys: [key],
    externals: dependencies,
    rows: dependencies.length === 0 ? null : { offsets, indices },
    ranks: null,
    producers: isProducer ? Uint8Array.of(1) : null,
    javascript: null,
    annotations: hasAnnotations ? [annotations] : [],
    annotationOf: hasAnnotations ? Int32Array.of(0) : null,
    slabs: [{ offsets: Uint32Array.of(0, bytes.byteLength), bytes, references: null, buffers }],
  };
}

/** Reads annotations with simple values. Returns null if any of them needs Python. */
function readAnnotations(annotations: unknown): ReadonlyMap<string, unknown> | null {
  if (annotations == null) return new Map();
  if (annotations instanceof Map) return annotations.size === 0 ? annotations : null;
  if (!(annotations instanceof Pickled) || annotations.frames.length > 0) return null;
  const wireValue = toWireValue(readPickle(annotations.pickle, [], true));
  return wireValue instanceof Map ? wireValue : null;
}

/** Converts a pickle node to a wire value, or returns undefined if that is impossible. */
function toWireValue(node: PickleNode): unknown {
  if (node === null || typeof node !== "object") return node;
  if (node instanceof PyFloat) return new WholeFloat(node.value);
  if (node instanceof PyTuple) return toWireValues(node.items);
  if (Array.isArray(node) || node instanceof Set) return toWireValues([...node]);
  if (!(node instanceof Map)) return undefined;
  const wireMap = new Map<unknown, unknown>();
  for (const [name, value] of node) {
    const wireValue = toWireValue(value);
    if (typeof name !== "string" || wireValue === undefined) return undefined;
    wireMap.set(name, wireValue);
  }
  return wireMap;
}

function toWireValues(items: readonly PickleNode[]): unknown[] | undefined {
  const wireValues = items.map(toWireValue);
  return wireValues.includes(undefined) ? undefined : wireValues;
}

const cloudpickle = "cloudpickle.cloudpickle";

/** Callables that run no user code, and so cannot fail during unpickling once they are imported. */
const safeCallables = new Set([
  "dask._expr:Expr._reconstruct",
  `${cloudpickle}:_make_function`,
  `${cloudpickle}:_make_cell`,
  `${cloudpickle}:_make_empty_cell`,
  `${cloudpickle}:_builtin_type`,
  `${cloudpickle}:_function_setstate`,
  `${cloudpickle}:subimport`,
  "functools:partial",
  // These rebuild an array from its buffer.
  "numpy._core.numeric:_frombuffer",
  "numpy.core.numeric:_frombuffer",
  "numpy:dtype",
  "builtins:range",
  "builtins:slice",
  "builtins:complex",
]);
const isSafeCallable = (name: string): boolean =>
  safeCallables.has(name) || /^dask\._task_spec:\w+$/.test(name);

const qualifiedName = ({ module, name }: PyGlobal): string => `${module}:${name}`;

/**
 * Returns the name that Python must be able to import for this call to succeed. Returns null if the call
 * could fail even when the import works.
 */
function callableName({ callable, maker, args }: PyObject): string | null {
  if (maker?.is(cloudpickle, "subimport")) return `${String(args[0])}:`;
  if (maker !== undefined)
    return isSafeCallable(qualifiedName(maker)) ? qualifiedName(maker) : null;
  // Include the argument count of a code object, which differs between Python versions.
  const isCode =
    callable instanceof PyObject &&
    callable.isMadeBy(cloudpickle, "_builtin_type") &&
    callable.args[0] === "CodeType";
  return isCode ? `types:CodeType/${args.length}` : null;
}

/**
 * Lists the globals that unpickling imports, as `module:name`. `mayFail` is true if unpickling can fail
 * even though all the imports succeed.
 */
function listImports(tree: PickleNode): { names: Set<string>; mayFail: boolean } {
  let mayFail = false;
  const names = new Set<string>();
  const seen = new Set<object>();
  const stack: unknown[] = [tree];
  while (stack.length > 0) {
    const node = stack.pop();
    if (typeof node !== "object" || node === null || node instanceof Uint8Array) continue;
    if (seen.has(node)) continue;
    seen.add(node);
    if (node instanceof PyGlobal) names.add(qualifiedName(node));
    else if (node instanceof PyObject) {
      const { callable, args, kwargs, state: objectState, items, entries } = node;
      const name = callableName(node);
      if (name === null) mayFail = true;
      else names.add(name);
      stack.push(callable, ...args, kwargs, objectState, items, entries);
    } else if (node instanceof Map) stack.push(...node.keys(), ...node.values());
    else if (node instanceof PyTuple || node instanceof PyFrozenSet) stack.push(...node.items);
    else if (Array.isArray(node) || node instanceof Set) stack.push(...node);
  }
  return { names, mayFail };
}
