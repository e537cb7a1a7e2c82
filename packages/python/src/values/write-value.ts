// Serializes JavaScript values for Python, following docs/reference/python-values.md. Arrays and bytes are sent
// without copying, and everything else as a pickle with out-of-band buffers. Unsupported values throw an error that
// names their type. Futures are handled in write-calls.ts. `writePython` is the entry point, and `pythonNode`
// converts the values inside a pickle.
import { encodeBytes, encodeNumpy, type NumpyData, Pickled, Serialized } from "@acme/protocol";
import { isContiguous, isWholeFloat } from "@acme/runtime/values";
import { PythonValueError } from "../errors.js";
import { pickleLimits } from "../limits.js";
import {
  type PickleNode,
  PyBuffer,
  PyFloat,
  PyObject,
  PyTuple,
  pyCall,
  pyGlobal,
} from "../pickle/nodes.js";
import { type PickleOptions, writePickle } from "../pickle/write-pickle.js";
import {
  type ArrayData,
  dtypeOfData,
  encodeStrings,
  entryCountForDtype,
  shortDtype,
} from "./arrays.js";
import { writeDate } from "./dates.js";
import { PythonException } from "./exceptions.js";
import { PythonObject } from "./read-value.js";

/** The pickle options for all values sent to Python. */
export const valuePickleOptions: PickleOptions = {
  convert: pythonNode,
  outOfBandBytes: pickleLimits.outOfBandBytes,
};

/**
 * Serializes a value for Python peers.
 *
 * @param value - any type listed in docs/reference/python-values.md; typed arrays are not copied
 * @throws PythonValueError if it cannot be converted; LimitError if it is nested too deeply
 * @example
 * ```ts
 * writePython(new Float64Array([1, 2])); // arrives as numpy.array([1., 2.])
 * ```
 */
export function writePython(value: unknown): Serialized {
  if (Buffer.isBuffer(value)) return encodeBytes(value);
  if (value instanceof PythonObject && value.path?.length === 0) {
    const { payload } = value;
    if (payload instanceof Serialized) return payload;
  }
  if (ArrayBuffer.isView(value) && !(value instanceof DataView)) {
    const data = value instanceof Uint8ClampedArray ? toByteView(value) : value;
    return encodeNumpy(data as NumpyData);
  }
  const descriptor =
    typeof value === "object" && value !== null ? readArrayDescriptor(value) : undefined;
  if (descriptor !== undefined && isIdentifiedByClass(descriptor.dtype)) {
    const { data, shape, order } = descriptor;
    return encodeNumpy(data as NumpyData, shape, order);
  }
  const { bytes, buffers } = writePickle(value as never, valuePickleOptions);
  const writeable = buffers.map(() => true);
  return new Serialized({ serializer: "pickle", writeable }, [bytes, ...buffers]);
}

/** Whether a typed array's class is enough to identify this dtype. */
const isIdentifiedByClass = (dtype: string): boolean => !/^.(?:b1|f2|[cU]\d+)$/.test(dtype);

/**
 * Converts a JavaScript value to a pickle node. Used as a pickle writer's `convert` option.
 *
 * @throws PythonValueError if Python cannot represent the value
 */
export function pythonNode(value: unknown): PickleNode {
  if (typeof value !== "object" || value === null) throw unsupportedError(value);
  if (isWholeFloat(value)) return new PyFloat(value.valueOf());
  if (ArrayBuffer.isView(value)) return viewNode(value);
  if (value instanceof ArrayBuffer || value instanceof SharedArrayBuffer) {
    return Buffer.from(value as ArrayBuffer);
  }
  if (value instanceof Date) return writeDate(value);
  if (value instanceof Error) return errorNode(value);
  if (value instanceof PythonObject) return handleNode(value);
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype !== Object.prototype && prototype !== null) throw unsupportedError(value);
  return arrayNode(value) ?? new Map(Object.entries(value) as [string, PickleNode][]);
}

/** Reads `{ data, shape, dtype?, strides? }` as an array. Returns undefined for any other object. */
export function readArrayDescriptor(
  value: object,
): { data: ArrayData; dtype: string; shape: readonly number[]; order: "C" | "F" } | undefined {
  const { data, shape, dtype } = value as Record<string, unknown>;
  if (!Array.isArray(shape)) return undefined;
  const size = shape.reduce((product: number, length) => product * Number(length), 1);
  const isText = dtype === "str" && Array.isArray(data) && data.length === size;
  if (isText && data.every((text) => typeof text === "string")) {
    return { ...encodeStrings(data), shape, order: detectOrder(value, shape) };
  }
  if (!ArrayBuffer.isView(data) || data instanceof DataView) return undefined;
  const shortName = typeof dtype === "string" ? shortDtype(dtype) : dtypeOfData(data);
  const array = data as ArrayData;
  if (shortName === undefined || size * entryCountForDtype(shortName) !== array.length)
    return undefined;
  return { data: array, dtype: shortName, shape, order: detectOrder(value, shape) };
}

function detectOrder(value: object, shape: readonly number[]): "C" | "F" {
  const { strides, stride, offset } = value as Record<string, unknown>;
  const rawStrides = strides ?? stride;
  if (rawStrides === undefined) return "C";
  const steps = Array.from(rawStrides as ArrayLike<number>);
  const order = (["C", "F"] as const).find((one) => isContiguous({ shape, strides: steps }, one));
  if ((offset ?? 0) === 0 && order !== undefined) return order;
  throw new PythonValueError(
    `an array with strides [${steps}] cannot be sent to Python: copy it into a contiguous array`,
  );
}

function arrayNode(value: object): PickleNode | undefined {
  const array = readArrayDescriptor(value);
  return array && ndarray(array.data, array.dtype, array.shape, array.order);
}

function viewNode(view: ArrayBufferView): PickleNode {
  if (view instanceof DataView) return Buffer.from(toByteView(view));
  const dtype = dtypeOfData(view);
  if (dtype === undefined) throw unsupportedError(view);
  return ndarray(view, dtype, [(view as ArrayData).length], "C");
}

function ndarray(
  view: ArrayBufferView,
  dtype: string,
  shape: readonly number[],
  order: "C" | "F",
): PickleNode {
  const memory = new PyBuffer(toByteView(view));
  return pyCall("numpy", "ndarray", new PyTuple(shape), dtype, memory, 0, null, order);
}

function toByteView({ buffer, byteOffset, byteLength }: ArrayBufferView): Uint8Array {
  return new Uint8Array(buffer, byteOffset, byteLength);
}

/** The Python equivalents of JavaScript error classes. */
const pythonExceptionNames: Readonly<Record<string, string>> = {
  TypeError: "TypeError",
  RangeError: "ValueError",
  SyntaxError: "SyntaxError",
  ReferenceError: "NameError",
  AbortError: "InterruptedError",
};

/** Converts an error to an exception. A built-in Python exception keeps its class and arguments. */
function errorNode(error: Error): PickleNode {
  if (error instanceof PythonException && error.pythonType.startsWith("builtins.")) {
    const name = error.pythonType.slice("builtins.".length);
    return new PyObject("call", pyGlobal("builtins", name), error.args as PickleNode[]);
  }
  const name = pythonExceptionNames[error.name];
  if (name !== undefined) return pyCall("builtins", name, error.message);
  const text = error.name === "Error" ? error.message : `${error.name}: ${error.message}`;
  return pyCall("builtins", "RuntimeError", text);
}

/** Returns a node that deserializes a handle's original payload and indexes down to the object. */
function handleNode(handle: PythonObject): PickleNode {
  const { header, frames, path } = unpackHandle(handle);
  return path.reduce<PickleNode>(
    (whole, step) => pyCall("operator", "getitem", whole, step),
    pyCall("distributed.protocol.serialize", "merge_and_deserialize", header, frames),
  );
}

/**
 * Returns the arguments of Dask's `merge_and_deserialize` for a handle's payload, and the handle's path.
 *
 * @throws PythonValueError if the handle has no path
 */
export function unpackHandle({ payload, path, typeName }: PythonObject): {
  readonly header: Map<PickleNode, PickleNode>;
  readonly frames: PickleNode[];
  readonly path: readonly PickleNode[];
} {
  if (path === null) {
    throw new PythonValueError(
      `this ${typeName} cannot be passed on alone, since it was inside a set, a key or an ` +
        "exception: pass what it came with",
    );
  }
  const frames: PickleNode[] = payload.frames.map((frame) => new PyBuffer(frame));
  if (payload instanceof Pickled) {
    const writeable = new PyTuple(frames.map(() => true));
    const header = new Map<PickleNode, PickleNode>([
      ["serializer", "pickle"],
      ["writeable", writeable],
    ]);
    return { header, frames: [Buffer.from(payload.pickle), ...frames], path };
  }
  const header = headerNode(payload.header) as Map<PickleNode, PickleNode>;
  header.delete("num-sub-frames");
  return { header, frames, path };
}

/** Converts a header. Its lists become tuples, because Python may use them as keys or shapes. */
function headerNode(value: unknown): PickleNode {
  if (value instanceof Map) {
    return new Map([...value].map(([key, each]) => [key as PickleNode, headerNode(each)]));
  }
  if (Array.isArray(value)) return new PyTuple(value.map(headerNode));
  if (value instanceof Uint8Array)
    return Buffer.from(value.buffer as ArrayBuffer, value.byteOffset, value.byteLength);
  return value as PickleNode;
}

function unsupportedError(value: unknown): PythonValueError {
  const description =
    typeof value === "object" ? `a ${value?.constructor?.name}` : `a ${typeof value}`;
  return new PythonValueError(
    `${description} cannot be converted to Python: send numbers, text, bytes, typed arrays, dates, arrays, ` +
      "plain objects, Map and Set, or a handle that came from there",
  );
}
