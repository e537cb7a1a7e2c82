// The fields of results that are in `.msgpack` and `.pickle` files. No code in them is loaded, and large
// arrays are located instead of read.

import { asArray, type NDArray } from "@acme/hdf5";
import {
  type FieldNote,
  PythonObject,
  readPickledFields,
  readPickledNotes,
  readPythonPickle,
} from "@acme/python";
import { isPlainObject, orElse } from "@acme/runtime/values";
import { decodeValue } from "@acme/serialize";
import { type FileStart, locateFrames, readPart, tupleFrame } from "../files/frame-files.js";
import { outputsApart, type WrittenResult } from "../files/result-files.js";
import { checkedStart, type StoredFile, storedFile } from "../files/stored-files.js";
import { resultLimits } from "../limits.js";
import { type Field, fieldsOf, isArrayView, onlyElement } from "./fields.js";

/** A file with a value that HDF5 does not hold. */
export interface ObjectFile extends StoredFile {
  /** `result_1` if the value is one of several outputs; undefined if it is all that the call returned. */
  readonly output: string | undefined;
}

/** Those of one result. @param content - of the result's own file, which is then not opened */
export function objectFiles(
  payload: string,
  written: WrittenResult,
  content?: Buffer,
): ObjectFile[] {
  const { file, apart } = written;
  if (!file.endsWith(".h5"))
    return [{ output: undefined, content, ...storedFile(payload, written) }];
  const outputs = Object.entries(outputsApart(apart));
  return outputs.map(([output, name]) => ({ ...storedFile(payload, written, name), output }));
}

/** The fields in one file. */
export interface StoredFields {
  readonly fields: readonly Field[];
  readonly notes: readonly FieldNote[];
  /** Memory that stands for a part of the file which was not read, and where that part begins. */
  readonly unread: ReadonlyMap<ArrayBufferLike, number>;
}

/**
 * @param options - `readsAll`: also large arrays
 * @throws errors of the file system; other errors if the file is damaged
 */
export function readFields(
  file: ObjectFile,
  { readsAll = false }: { readonly readsAll?: boolean } = {},
): StoredFields {
  const { name, output } = file;
  const start = checkedStart(file);
  const unread = new Map<ArrayBufferLike, number>();
  const pickle = name.endsWith(".pickle") && readPart(start, { at: 0, length: start.size });
  const value = pickle ? pickledValue(pickle) : decodeOutline(start, readsAll ? undefined : unread);
  const fields = fieldsOf(value, output === undefined ? [] : [output])
    .filter((field) => field.path.length > 0 || !isNothing(field.value))
    .map((field) => ({
      path: field.path.length > 0 ? field.path : ["result_0"],
      value: withoutDimensions(field.value),
    }));
  return { fields, notes: pickle ? readPickledNotes(pickle) : [], unread };
}

/** With the fields that Python has stored beside it in place of what cannot be read here. */
function pickledValue(pickle: Uint8Array): unknown {
  const fields = readPickledFields(pickle);
  const value = readPythonPickle(pickle);
  return fields === undefined ? value : withFields(value, fields);
}

function withFields(value: unknown, fields: unknown): unknown {
  if (!isPlainObject(fields)) return value instanceof PythonObject ? fields : value;
  if (!isPlainObject(value)) return fields;
  const entries = Object.entries(value).map(([name, one]) => [name, withFields(one, fields[name])]);
  return Object.fromEntries(entries);
}

/** @param unread - gets the frames that lie beyond the start of the file; undefined: they are read */
function decodeOutline(start: FileStart, unread: Map<ArrayBufferLike, number> | undefined) {
  const frames = locateFrames(start).map((frame, k) => {
    const isNear = frame.at + frame.length <= start.bytes.length;
    if (frame.length === tupleFrame.length) return readPart(start, frame);
    if (k === 0 || isNear || unread === undefined) return readPart(start, frame);
    // Memory that nobody touches costs nothing.
    const standIn = new Uint8Array(frame.length);
    unread.set(standIn.buffer, start.origin + frame.at);
    return standIn;
  });
  const value = decodeValue(frames, { skipsCode: true, copyBuffers: false });
  const isTuple = Array.isArray(value) && Buffer.compare(frames.at(-1)!, tupleFrame) === 0;
  if (!isTuple || value.length > resultLimits.fields) return value;
  return Object.fromEntries(value.map((output, k) => [`result_${k}`, output]));
}

const isNothing = (value: unknown): boolean => value === undefined || value === null;

/** NumPy's arrays without dimensions are single values. */
function withoutDimensions(value: unknown): unknown {
  if (!isArrayView(value) || value.shape.length > 0) return value;
  const array = arrayIn(value);
  return (array && onlyElement(array)) ?? value;
}

/** @returns undefined for a value that is no array of one shape and type */
export function arrayIn(value: unknown): NDArray | undefined {
  return orElse(() => asArray(value), undefined);
}

/** Whether an array, or one of its rows, has elements that were not read. */
export function hasUnread(value: unknown, { unread }: StoredFields): boolean {
  const look = (one: unknown): boolean => {
    if (ArrayBuffer.isView(one)) return unread.has(one.buffer);
    if (Array.isArray(one)) return typeof one[0] === "object" && one.some(look);
    return isArrayView(one) && look(one.data);
  };
  return unread.size > 0 && look(value);
}
