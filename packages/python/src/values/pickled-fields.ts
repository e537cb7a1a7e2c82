// The pickle of a Python record, such as a dataclass, cannot be read without its class. So `fields.py` puts the
// named fields, and notes on how the table shows them, in extra blocks at the start of a result's pickle.
// `readPickledFields` and `readPickledNotes` read those blocks. `pythonFields` also fills in the non-scalar fields.
import { isPlainObject } from "@acme/runtime/values";
import { type PickleNode, PyObject, PyTuple } from "../pickle/nodes.js";
import { opcodes } from "../pickle/opcodes.js";
import { readPickle } from "../pickle/read-pickle.js";
import { PythonObject, payloadOfPickle, readPythonPickle, ValueReader } from "./read-value.js";

const fieldsSignature = Buffer.from("acme fields 1\n");
const notesSignature = Buffer.from("acme notes 1\n");
const partsSignature = Buffer.from("acme parts 1\n");

/** Blocks follow the protocol's two bytes. Each has an opcode, a length, the data, and an opcode that drops it. */
const [firstBlockAt, lengthAt, dataAt] = [2, 1, 5];

/**
 * Returns the unpickled value of the leading block whose data starts with `signature`, or undefined if there is
 * none.
 */
export function readBlock(pickle: Uint8Array, signature: Buffer): unknown {
  let bytes = Buffer.from(pickle.buffer, pickle.byteOffset, pickle.byteLength).subarray(
    firstBlockAt,
  );
  while (bytes[0] === opcodes.BINBYTES && bytes.length >= dataAt) {
    const [start, end] = [dataAt + signature.length, dataAt + bytes.readUInt32LE(lengthAt)];
    if (signature.equals(bytes.subarray(dataAt, start)))
      return readPythonPickle(bytes.subarray(start, end));
    bytes = bytes.subarray(end + 1);
  }
  return undefined;
}

/**
 * @internal How the table shows one field of a result. With `value`, it shows the given number or text;
 * `float` marks a whole float such as 1.0; `unshown` means that the field cannot be displayed.
 */
export type FieldNote = readonly [
  path: readonly string[],
  kind: "value" | "float" | "unshown",
  value: unknown,
];

/** @internal Reads a result's field notes. A stored result may have none. */
export const readPickledNotes = (pickle: Uint8Array): readonly FieldNote[] =>
  (readBlock(pickle, notesSignature) ?? []) as FieldNote[];

/** @internal A part of a result that is no scalar. `access` is the Python code that leads to it, such as `["a"].b`. */
export type PartNote = readonly [
  path: readonly string[],
  access: string,
  type: string,
  shape: readonly number[] | null,
];

/** @internal Reads a result's notes on its parts. A stored result may have none. */
export const readPickledParts = (pickle: Uint8Array): readonly PartNote[] =>
  (readBlock(pickle, partsSignature) ?? []) as PartNote[];

/** @internal Like `readPickledFields`, but with the values of the other fields too. */
export const readFilledFields = (pickle: Uint8Array): Record<string, unknown> | undefined =>
  pythonFields(new PythonObject("object", payloadOfPickle(pickle)));

/**
 * Returns the scalar fields of a dataclass, named tuple, pandas `Series` or tuple, as nested objects. Other
 * fields become `PythonObject` handles.
 *
 * @param pickle - the result's complete pickle
 * @returns undefined if the pickle has no such fields
 * @throws PickleFormatError if the fields are damaged
 */
export function readPickledFields(pickle: Uint8Array): Record<string, unknown> | undefined {
  return readBlock(pickle, fieldsSignature) as Record<string, unknown> | undefined;
}

/**
 * @internal Converts a handle for a record, such as a dataclass, to an object with all its fields,
 * including arrays.
 *
 * @param handle - a result, or any part of one
 * @returns undefined if the handle is not a record
 */
export function pythonFields({ payload, path }: PythonObject): Record<string, unknown> | undefined {
  const [pickle] = payload.frames;
  if (path === null || pickle === undefined) return undefined;
  if (!fieldsCache.has(payload)) {
    const fields = readPickledFields(pickle);
    const reader = new ValueReader(payload, null);
    fieldsCache.set(payload, fields && fillFields(fields, readPickle(pickle), reader));
  }
  let current = fieldsCache.get(payload);
  for (const step of path) {
    const name = typeof step === "number" ? `result_${step}` : String(step);
    current = isPlainObject(current) ? current[name] : undefined;
  }
  return isPlainObject(current) ? current : undefined;
}

/** Caches the fields by payload, since a result may have many handles. */
const fieldsCache = new WeakMap<object, unknown>();

/** Fills in the non-scalar fields from the pickle itself. */
function fillFields(fields: unknown, node: PickleNode | undefined, reader: ValueReader): unknown {
  if (fields instanceof PythonObject) {
    return node === undefined
      ? new PythonObject("object", fields.payload, null)
      : reader.read(node);
  }
  if (!isPlainObject(fields)) return fields;
  const entries = Object.entries(fields);
  const parts = recordFieldNodes(node);
  const partAt = (name: string, at: number) => {
    if (parts instanceof Map) return parts.get(name);
    return parts?.length === entries.length ? parts[at] : undefined;
  };
  return Object.fromEntries(
    entries.map(([name, field], at) => [name, fillFields(field, partAt(name, at), reader)]),
  );
}

/** The fields of a record, by name or in their order. */
function recordFieldNodes(
  node: PickleNode | undefined,
): Map<PickleNode, PickleNode> | readonly PickleNode[] | undefined {
  if (node instanceof Map) return node;
  if (node instanceof PyTuple) return node.items;
  if (!(node instanceof PyObject)) return undefined;
  const { state, entries, made, args } = node;
  if (entries !== null) return entries;
  // A named tuple.
  if (made === "new" && args.length > 0) return args;
  // The state of a frozen dataclass with slots is a list. For other classes with slots it is a pair, each
  // part of which is a dict or None.
  if (state instanceof Map || Array.isArray(state)) return state;
  if (!(state instanceof PyTuple)) return undefined;
  return new Map(state.items.flatMap((one) => (one instanceof Map ? [...one] : [])));
}
