// Converts Python payloads and pickles to JavaScript values, following docs/reference/python-values.md. An
// unconvertible value becomes a `PythonObject` handle, which keeps the original payload and its path in it.
// `readPython` is the entry point, and `ValueReader` converts the nodes of a parsed pickle.
import type { InspectOptions } from "node:util";
import {
  type Inflate,
  isNumpy,
  LimitError,
  openPayload,
  type PayloadPart,
  type Pickled,
  Serialized,
  type ValuePart,
  WireFormatError,
} from "@acme/protocol";
import { pickleLimits } from "../limits.js";
import { type PickleNode, PyFrozenSet, PyGlobal, PyObject, PyTuple } from "../pickle/nodes.js";
import { readPickle } from "../pickle/read-pickle.js";
import {
  arrayFromBuffer,
  arrayFromCall,
  arrayFromHeader,
  arrayFromState,
  numpyScalar,
  readBytes,
} from "./arrays.js";
import { readDate, readDatetime } from "./dates.js";
import { isException, PythonException, readException, tracebackText } from "./exceptions.js";

/**
 * Reads a value that Python serialized. Arrays are views of the payload if their alignment allows it.
 * Unconvertible values become {@link PythonObject} handles.
 *
 * @param inflate - decompresses frames; required if any are compressed
 * @throws WireFormatError, PickleFormatError if the payload is damaged; LimitError; UnserializableError
 */
export function readPython(payload: Serialized | Pickled, inflate?: Inflate): unknown {
  return readPart(payload, openPayload(payload, inflate), []);
}

const { headerBytes: pickleHeader } = new Serialized({ serializer: "pickle", writeable: [] }, [
  new Uint8Array(),
]);

export const payloadOfPickle = (bytes: Uint8Array): Serialized =>
  new Serialized(pickleHeader, [bytes]);

/**
 * Reads a pickle without out-of-band buffers, such as a file. Handles in the result keep `bytes` alive.
 *
 * @throws PickleFormatError if the pickle is damaged; LimitError
 */
export const readPythonPickle = (bytes: Uint8Array): unknown => readPython(payloadOfPickle(bytes));

/** Reads the `exception` and `traceback` fields of a message. Each may be a pickle or a serialized payload. */
export function readPythonException(
  exception: Serialized | Pickled | Uint8Array,
  traceback?: Serialized | Pickled | Uint8Array | null,
): PythonException {
  const node = parsePickle(exception);
  const text = traceback === undefined || traceback === null ? "" : readTraceback(traceback);
  if (!(node instanceof PyObject)) {
    const message = typeof node === "string" ? node : "an exception that cannot be read here";
    return new PythonException({
      module: "builtins",
      name: "Exception",
      args: [message],
      traceback: text,
      notes: [],
    });
  }
  const payload = exception instanceof Uint8Array ? undefined : exception;
  const reader = new ValueReader(payload as Serialized, null);
  const error = readException(node, (each) => reader.read(each));
  return text === "" ? error : error.withTraceback(text);
}

function readTraceback(traceback: Serialized | Pickled | Uint8Array): string {
  const node = parsePickle(traceback);
  return typeof node === "string" ? node : tracebackText(node);
}

/** Parses a pickle, which may be wrapped in a serialized `bytes` payload. */
function parsePickle(source: Serialized | Pickled | Uint8Array): PickleNode {
  if (source instanceof Uint8Array) return readPickle(source);
  const part = openPayload(source);
  if (part.type !== "value") throw new WireFormatError("an exception that is not a pickle");
  if (part.serializer === "pickle") {
    const node = parsePicklePart(part);
    return node instanceof Uint8Array ? readPickle(node) : node;
  }
  const [bytes] = part.frames;
  if (bytes === undefined) throw new WireFormatError("an exception without bytes");
  return readPickle(bytes);
}

function parsePicklePart({ header, frames }: ValuePart): PickleNode {
  const headerPickle = header.get("pickled-obj");
  if (headerPickle instanceof Uint8Array) return readPickle(headerPickle, frames);
  const [pickle, ...buffers] = frames;
  if (pickle === undefined) throw new WireFormatError("a pickle without bytes");
  return readPickle(pickle, buffers);
}

function readPart(
  payload: Serialized | Pickled,
  part: PayloadPart,
  path: readonly PickleNode[],
): unknown {
  switch (part.type) {
    case "msgpack":
      return part.value;
    case "collection": {
      const { items, keys, collection } = part;
      if (collection === "dict") {
        const entries = items.map((item, i) => {
          const key = keys[i] as PickleNode;
          return [key, readPart(payload, item, [...path, key])] as const;
        });
        const isPlain = keys.every((key) => typeof key === "string" && key !== "__proto__");
        return isPlain ? Object.fromEntries(entries as [string, unknown][]) : new Map(entries);
      }
      const values = items.map((item, i) => readPart(payload, item, [...path, i]));
      return collection === "set" ? new Set(values) : values;
    }
    case "value":
      return readValue(payload, part, path);
  }
}

function readValue(
  payload: Serialized | Pickled,
  part: ValuePart,
  path: readonly PickleNode[],
): unknown {
  const { serializer, header, frames } = part;
  if (serializer === "pickle") return new ValueReader(payload, path).read(parsePicklePart(part));
  const type = String(header.get("type") ?? "object");
  if (serializer === "dask") {
    const bytesTypes = ["bytes", "builtins.bytes", "bytearray", "builtins.bytearray", "memoryview"];
    if (bytesTypes.includes(type) && frames.length === 1) return asBuffer(frames[0]);
    const array = isNumpy(part) ? readArray(payload, part, path) : undefined;
    if (array !== undefined) return array;
  }
  return new PythonObject(type, payload, path);
}

function readArray(
  payload: Serialized | Pickled,
  part: ValuePart,
  path: readonly PickleNode[],
): unknown {
  const subHeader = part.header.get("sub-header");
  const fields = subHeader instanceof Map ? subHeader : part.header;
  if (fields.get("pickle") === true) {
    return new ValueReader(payload, path).read(readPickle(part.frames[0]!, part.frames.slice(1)));
  }
  return arrayFromHeader(fields, part.frames[0] ?? new Uint8Array(0));
}

/** Reads the values of one payload. */
export class ValueReader {
  readonly #payload: Serialized | Pickled;
  /** The keys and indices that lead to the current node, or null if indexing cannot reach it. */
  #path: readonly PickleNode[] | null;
  readonly #converted = new Map<object, unknown>();
  #depth = 0;
  /** Whether any value was unconvertible and became a handle. */
  foundHandle = false;

  /** @param path - the root node's path in the payload, or null if it has none */
  constructor(payload: Serialized | Pickled, path: readonly PickleNode[] | null = []) {
    this.#payload = payload;
    this.#path = path;
  }

  /** @throws LimitError if it is nested too deep */
  read(node: PickleNode): unknown {
    if (typeof node !== "object" || node === null) return node;
    if (node instanceof Uint8Array) return asBuffer(node);
    const cachedValue = this.#converted.get(node);
    if (cachedValue !== undefined) return cachedValue;
    this.#depth += 1;
    if (this.#depth > pickleLimits.depth) {
      throw new LimitError("depth", this.#depth, pickleLimits.depth);
    }
    const value = this.#object(node);
    this.#depth -= 1;
    this.#converted.set(node, value);
    return value;
  }

  #object(node: Exclude<PickleNode, Uint8Array> & object): unknown {
    if (Array.isArray(node)) return this.#list(node, node);
    if (node instanceof PyTuple) return this.#list(node, node.items);
    if (node instanceof Map) return this.#dict(node, node);
    if (node instanceof Set) return this.#set(node, [...node]);
    if (node instanceof PyFrozenSet) return this.#set(node, node.items);
    if (node instanceof PyObject) return this.#readObject(node) ?? this.#createHandle(node);
    return this.#createHandle(node);
  }

  #readObject(node: PyObject): unknown {
    const { maker } = node;
    if (isException(node)) return readException(node, (each) => this.#readUnindexed(each));
    if (maker === undefined) return undefined;
    const { args } = node;
    switch (`${maker.module}:${maker.name}`) {
      case "numpy._core.numeric:_frombuffer":
      case "numpy.core.numeric:_frombuffer":
        return arrayFromBuffer(node);
      case "numpy._core.multiarray:_reconstruct":
      case "numpy.core.multiarray:_reconstruct":
        return arrayFromState(node);
      case "numpy._core.multiarray:scalar":
      case "numpy.core.multiarray:scalar":
        return numpyScalar(node);
      case "numpy:ndarray":
        return arrayFromCall(node);
      case "datetime:datetime":
        return readDatetime(node);
      case "datetime:date":
        return readDate(node);
      case "builtins:set":
      case "builtins:frozenset":
        return Array.isArray(args[0]) ? this.#set(node, args[0]) : new Set();
      case "collections:OrderedDict":
      case "collections:defaultdict":
        return this.#dict(node, node.entries ?? new Map());
      case "collections:Counter":
        return args[0] instanceof Map ? this.#dict(node, args[0]) : undefined;
      case "_codecs:encode":
      case "builtins:bytearray":
      case "builtins:bytes":
        return asBuffer(readBytes(node) ?? readBytes(args[0]));
      default:
        return undefined;
    }
  }

  #list(node: object, items: readonly PickleNode[]): unknown[] {
    const values: unknown[] = new Array(items.length);
    this.#converted.set(node, values);
    for (let i = 0; i < items.length; i++) values[i] = this.#readChild(i, items[i]!);
    return values;
  }

  #dict(node: object, entries: ReadonlyMap<PickleNode, PickleNode>): unknown {
    for (const key of entries.keys()) if (typeof key !== "string") return this.#map(node, entries);
    const values: Record<string, unknown> = {};
    this.#converted.set(node, values);
    for (const [key, childNode] of entries as ReadonlyMap<string, PickleNode>) {
      const value = this.#readChild(key, childNode);
      if (key !== "__proto__") values[key] = value;
      else Object.defineProperty(values, key, { value, ...dataDescriptor });
    }
    return values;
  }

  #map(node: object, entries: ReadonlyMap<PickleNode, PickleNode>): Map<unknown, unknown> {
    const values = new Map<unknown, unknown>();
    this.#converted.set(node, values);
    for (const [key, childNode] of entries)
      values.set(this.#readUnindexed(key), this.#readChild(key, childNode));
    return values;
  }

  #set(node: object, items: readonly PickleNode[]): unknown {
    const values = new Set<unknown>();
    this.#converted.set(node, values);
    for (const item of items) values.add(this.#readUnindexed(item));
    return values;
  }

  /** Reads a child node, with its key or index appended to the path. */
  #readChild(step: PickleNode, node: PickleNode): unknown {
    // Most nodes are scalars, which need no path.
    if (typeof node !== "object" || node === null) return node;
    const previousPath = this.#path;
    this.#path = previousPath === null ? null : [...previousPath, step];
    const value = this.read(node);
    this.#path = previousPath;
    return value;
  }

  /** Reads a node that indexing cannot reach: a set member, a dict key or an argument. */
  #readUnindexed(node: PickleNode): unknown {
    const previousPath = this.#path;
    this.#path = null;
    const value = this.read(node);
    this.#path = previousPath;
    return value;
  }

  #createHandle(node: PickleNode): PythonObject {
    this.foundHandle = true;
    return new PythonObject(typeNameOf(node), this.#payload, this.#path);
  }
}

const dataDescriptor = { enumerable: true, configurable: true, writable: true };

/** Represents Python's `bytes` as a Buffer, which distinguishes them from a uint8 array. */
function asBuffer(bytes: Uint8Array | undefined): Buffer | undefined {
  if (bytes === undefined) return undefined;
  return Buffer.from(bytes.buffer as ArrayBuffer, bytes.byteOffset, bytes.byteLength);
}

function typeNameOf(node: PickleNode): string {
  if (node instanceof PyGlobal) return `${node.module}.${node.name}`;
  if (!(node instanceof PyObject)) return "object";
  const { maker, args } = node;
  if (maker === undefined) return "object";
  // The helper functions of copyreg, pandas and cloudpickle take the class as their first argument.
  const cls = /^_|^__newobj/.test(maker.name) ? args[0] : undefined;
  return cls instanceof PyGlobal ? `${cls.module}.${cls.name}` : `${maker.module}.${maker.name}`;
}

/**
 * An opaque Python value with no JavaScript equivalent, such as a data frame. Pass it to another Python task, which
 * receives the original value.
 *
 * @example
 * ```ts
 * const model = await client.submit(python("mypackage:fit"), [table]).result();
 * console.log(model); // PythonObject <sklearn.linear_model._base.LinearRegression>
 * await client.submit(python("mypackage:predict"), [model, 3]).result();
 * ```
 */
export class PythonObject {
  /** Module and name of the value's class or constructor, if known. */
  readonly typeName: string;
  /** @internal The unchanged payload that contains this object. */
  readonly payload: Serialized | Pickled;
  /** @internal The keys and indices that lead to this object in the payload, or null if there are none. */
  readonly path: readonly PickleNode[] | null;

  /** @internal Made while a value is read. */
  constructor(
    typeName: string,
    payload: Serialized | Pickled,
    path: readonly PickleNode[] | null = [],
  ) {
    this.typeName = typeName;
    this.payload = payload;
    this.path = path;
  }

  /** @internal Advice for the error shown when a handle is sent anywhere other than to a Dask worker. */
  get [Symbol.for("acme.advice")]() {
    const advice = "pass the path of its .pickle file instead, or the data that it is made from";
    return { given: advice, returned: advice };
  }

  [Symbol.for("nodejs.util.inspect.custom")](_depth: number, _options: InspectOptions): string {
    return `PythonObject <${this.typeName}>`;
  }
}
