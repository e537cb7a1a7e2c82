// Reads results that HDF5 cannot hold, which are stored in `.msgpack` and `.pickle` files. `objectFiles` lists
// those files of a result, and `readFields` flattens one into named fields. Code in them is never loaded, and
// large arrays are only located, not read.

import { asArray, type NDArray } from "@acme/hdf5";
import { LimitError } from "@acme/protocol";
import {
  type FieldNote,
  type Frame,
  type FramePart,
  type PartNote,
  PythonObject,
  pickleLimits,
  readFilledFields,
  readPickledFields,
  readPickledFrames,
  readPickledNotes,
  readPickledParts,
  readPythonPickle,
} from "@acme/python";
import { isPlainObject, orElse } from "@acme/runtime/values";
import { decodeValue } from "@acme/serialize";
import { isArrayView, onlyElement } from "../files/array-values.js";
import { type FileStart, locateFrames, readPart, tupleFrame } from "../files/frame-files.js";
import type { WrittenResult } from "../files/result-files.js";
import { separateOutputs } from "../files/result-names.js";
import { readCheckedStart, type StoredFile, storedFile } from "../files/stored-files.js";
import { resultLimits } from "../limits.js";
import { type Field, fieldKey, flattenFields } from "./fields.js";

/** A file with a value that HDF5 does not hold. */
export interface ObjectFile extends StoredFile {
  /** The output's name, such as `result_1`. Undefined if the value is the call's whole result. */
  readonly output: string | undefined;
}

/**
 * Returns the object files of one result.
 *
 * @param content - the bytes of the result's main file, which then need not be opened
 */
export function objectFiles(
  payload: string,
  result: WrittenResult,
  content: Buffer | undefined = contentOf(result),
): ObjectFile[] {
  const { file, apart } = result;
  if (!file.endsWith(".h5"))
    return [{ output: undefined, content, ...storedFile(payload, result) }];
  const outputs = Object.entries(separateOutputs(apart));
  return outputs.map(([output, name]) => ({ ...storedFile(payload, result, name), output }));
}

const contentOf = ({ content }: WrittenResult): Buffer | undefined =>
  content === undefined ? undefined : Buffer.from(content, "base64");

interface StoredDataFrame {
  readonly path: readonly string[];
  readonly frame: Frame;
  /** Whether it is the call's whole result. */
  readonly isWhole: boolean;
}

/** The fields in one file. */
export interface StoredFields {
  /** The decoded value, in which Python's records are opaque. */
  readonly value: unknown;
  readonly fields: readonly Field[];
  /** Only with the option `withParts`. */
  readonly parts: readonly PartNote[];
  readonly notes: readonly FieldNote[];
  /** Only with the option `withFrames`. */
  readonly frames: readonly StoredDataFrame[];
  /** Returns the offset of these bytes in the file, or undefined unless they are part of its pickle. */
  offsetOf(data: Uint8Array): number | undefined;
  /** Maps the placeholder buffers of unread arrays to their offsets in the file. */
  readonly unread: ReadonlyMap<ArrayBufferLike, number>;
}

interface ReadOptions {
  readonly readsAll?: boolean;
  readonly withFrames?: boolean;
  readonly withParts?: boolean;
}

/**
 * @param options - set `readsAll` to read large arrays too, `withFrames` for data frames, and `withParts`
 *   for the other values in Python's records and their types
 * @throws errors of the file system; other errors if the file is damaged
 */
export function readFields(
  file: ObjectFile,
  { readsAll = false, withFrames = false, withParts = false }: ReadOptions = {},
): StoredFields {
  const { name, output } = file;
  const start = readCheckedStart(file);
  const unread = new Map<ArrayBufferLike, number>();
  const isWhole = start.size <= pickleLimits.pickleBytes;
  const length = isWhole ? start.size : resultLimits.pickleStartBytes;
  const pickle = name.endsWith(".pickle") && readPart(start, { at: 0, length });
  const { value, record } = pickle
    ? decodePickle(pickle, isWhole, withParts)
    : decodeLazily(start, readsAll ? undefined : unread);
  const fields = flattenFields(record, output === undefined ? [] : [output])
    .filter((field) => field.path.length > 0 || !isNullish(field.value))
    .map((field) => ({
      path: field.path.length > 0 ? field.path : ["result_0"],
      value: unwrapZeroDimArray(field.value),
    }));
  const parts = pickle && isWhole && withFrames ? readPickledFrames(pickle) : [];
  return {
    value,
    parts: pickle && withParts ? readPickledParts(pickle) : [],
    fields: parts.length === 0 ? fields : fieldsBesideFrames(fields, parts),
    frames: parts.flatMap(([path, kind, frame]) =>
      kind === "frame"
        ? { path, frame, isWhole: parts.length === 1 && path[0] === "result_0" }
        : [],
    ),
    notes: pickle ? readPickledNotes(pickle) : [],
    offsetOf: ({ buffer, byteOffset }) =>
      pickle && buffer === pickle.buffer
        ? start.origin + byteOffset - pickle.byteOffset
        : undefined,
    unread,
  };
}

/** Returns the fields other than data frames. A list or dict that holds a frame is replaced by its entries. */
function fieldsBesideFrames(fields: readonly Field[], parts: readonly FramePart[]): Field[] {
  const byKey = new Map(fields.map((field) => [fieldKey(field.path), field]));
  for (const [path, kind, value] of parts) {
    if (kind === "value") byKey.set(fieldKey(path), { path, value: unwrapZeroDimArray(value) });
    else byKey.delete(fieldKey(path));
  }
  return [...byKey.values()];
}

/**
 * Decodes a pickle. In `record`, objects that only Python can read are replaced by the plain fields that Python
 * stored with them. So is a value that is too large to decode.
 */
function decodePickle(pickle: Uint8Array, isWhole: boolean, fillsFields: boolean) {
  const value = isWhole ? decodeWithinLimits(pickle) : opaqueObject();
  const filled =
    fillsFields && isWhole ? orElse(() => readFilledFields(pickle), undefined) : undefined;
  const fields = filled ?? readPickledFields(pickle);
  return { value, record: fields === undefined ? value : withFields(value, fields) };
}

const opaqueObject = () => readPythonPickle(Buffer.from("cbuiltins\nobject\n)R."));

function decodeWithinLimits(pickle: Uint8Array): unknown {
  try {
    return readPythonPickle(pickle);
  } catch (error) {
    if (error instanceof LimitError) return opaqueObject();
    throw error;
  }
}

function withFields(value: unknown, fields: unknown): unknown {
  if (!isPlainObject(fields)) return value instanceof PythonObject ? fields : value;
  if (!isPlainObject(value)) return fields;
  const entries = Object.entries(value).map(([name, one]) => [name, withFields(one, fields[name])]);
  return Object.fromEntries(entries);
}

/** @param unread - if given, frames beyond the first block of the file are recorded here instead of read */
function decodeLazily(start: FileStart, unread: Map<ArrayBufferLike, number> | undefined) {
  const frames = locateFrames(start).map((frame, k) => {
    const isInFirstBlock = frame.at + frame.length <= start.bytes.length;
    if (frame.length === tupleFrame.length) return readPart(start, frame);
    if (k === 0 || isInFirstBlock || unread === undefined) return readPart(start, frame);
    // This placeholder is never written to, so it uses no physical memory.
    const placeholder = new Uint8Array(frame.length);
    unread.set(placeholder.buffer, start.origin + frame.at);
    return placeholder;
  });
  const value = decodeValue(frames, { skipsCode: true, copyBuffers: false });
  const isTuple = Array.isArray(value) && Buffer.compare(frames.at(-1)!, tupleFrame) === 0;
  if (!isTuple || value.length > resultLimits.fields) return { value, record: value };
  return { value, record: Object.fromEntries(value.map((output, k) => [`result_${k}`, output])) };
}

const isNullish = (value: unknown): boolean => value === undefined || value === null;

/** Converts a zero-dimensional NumPy array to a scalar. */
function unwrapZeroDimArray(value: unknown): unknown {
  if (!isArrayView(value) || value.shape.length > 0) return value;
  const array = tryAsArray(value);
  return (array && onlyElement(array)) ?? value;
}

/** Converts a value to an array. Returns undefined unless it has a regular shape and a single type. */
export function tryAsArray(value: unknown): NDArray | undefined {
  return orElse(() => asArray(value), undefined);
}

/** Whether an array, or one of its rows, has elements that were not read. */
export function hasUnread(value: unknown, { unread }: StoredFields): boolean {
  const visit = (item: unknown): boolean => {
    if (ArrayBuffer.isView(item)) return unread.has(item.buffer);
    if (Array.isArray(item)) return typeof item[0] === "object" && item.some(visit);
    return isArrayView(item) && visit(item.data);
  };
  return unread.size > 0 && visit(value);
}
