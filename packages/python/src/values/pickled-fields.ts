// Reads the fields that `fields.py` has put at the start of a result's pickle.
// Must not know what becomes of them.
import { opcodes } from "../pickle/opcodes.js";
import { type PythonObject, readPythonPickle } from "./read-value.js";

const signature = Buffer.from("acme fields 1\n");

/** After the protocol's two bytes come the opcode of the bytes and their length. */
const [opcodeAt, lengthAt, dataAt] = [2, 3, 7];

/**
 * The single values of a dataclass, a named tuple, a pandas `Series` or a tuple, as nested objects. Any
 * other value in them is a `PythonObject`.
 *
 * @param pickle - all of it
 * @returns undefined if it has no such fields
 * @throws PickleFormatError if they are damaged
 */
export function readPickledFields(pickle: Uint8Array): Record<string, unknown> | undefined {
  const bytes = Buffer.from(pickle.buffer, pickle.byteOffset, pickle.byteLength);
  const start = dataAt + signature.length;
  if (bytes[opcodeAt] !== opcodes.BINBYTES || !signature.equals(bytes.subarray(dataAt, start))) {
    return undefined;
  }
  const fields = bytes.subarray(start, dataAt + bytes.readUInt32LE(lengthAt));
  return readPythonPickle(fields) as Record<string, unknown>;
}

/** @internal The same of a whole result that was handed back; undefined for any other object. */
export function pythonFields({ payload, path }: PythonObject): Record<string, unknown> | undefined {
  const [pickle] = payload.frames;
  return path?.length === 0 && pickle !== undefined ? readPickledFields(pickle) : undefined;
}
