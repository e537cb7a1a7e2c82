// A file may have many groups that differ only in their values. To save time, their common template is encoded only
// once. `encodeFilledGroup` copies its bytes for each group, adjusts the addresses in them, and fills in the
// values.

import { getOrInsert } from "@acme/runtime/values";
import { Hdf5Error } from "../errors.js";
import { COMPACT_LINKS_MAX } from "../limits.js";
import type { FilledGroupNode, FilledValue, GroupNode } from "../tree.js";
import { ByteWriter } from "./bytes.js";
import { encodeFixedText, encodeText } from "./elements.js";
import { FileBody } from "./file-body.js";
import type { FileContext, GroupTemplate, Locations, ValueLocation } from "./file-context.js";
import type { HeapReference } from "./global-heap.js";
import { updateHeaderChecksum } from "./object-header.js";

/** Writes a group; returns the address of its header. */
export type GroupEncoder = (group: GroupNode, context: FileContext) => number;

/** Writes a group from its template, and returns its address. `encode` encodes the template on first use. */
export function encodeFilledGroup(
  node: FilledGroupNode,
  context: FileContext,
  encode: GroupEncoder,
): number {
  const template = getOrInsert(context.templates, node.template, () =>
    makeTemplate(node.template, context, encode),
  );
  // Store the strings first, because they take up file space and so affect the group's address.
  const values = storeTexts(node, template, context);
  const { address: base, copy: bytes } = context.body.appendCopy(template.bytes);
  for (const at of template.addresses) {
    const address = template.bytes.readUInt32LE(at) + base;
    bytes.writeUInt32LE(address % 2 ** 32, at);
    bytes.writeUInt32LE(Math.floor(address / 2 ** 32), at + 4);
  }
  for (let i = 0; i < values.length; i++) {
    const value = values[i];
    if (value !== undefined) writeValue(bytes, template.values[i] as ValueLocation, value);
  }
  for (const header of template.headers) updateHeaderChecksum(bytes, header);
  return base + template.root;
}

/** Returns the values with variable-length strings replaced by heap references. */
function storeTexts(
  { values }: FilledGroupNode,
  { values: locations }: GroupTemplate,
  { heap }: FileContext,
): readonly FilledValue[] {
  if (values.length !== locations.length) {
    throw invalidOptionError(
      `${values.length} values were given, the template has ${locations.length}`,
    );
  }
  if (!values.some((value) => typeof value === "string")) return values;
  return values.map((value) => {
    if (typeof value !== "string") return value;
    const text = encodeText(value);
    const [{ address, index }] = heap.store([text]) as [HeapReference];
    return new ByteWriter(16).u32(text.length).u64(address).u32(index).finish();
  });
}

function writeValue(bytes: Buffer, location: ValueLocation, value: NonNullable<FilledValue>): void {
  const { address } = location;
  if (Array.isArray(value) && typeof value[0] !== "string") {
    if (8 * value.length !== location.bytes) throw sizeError(8 * value.length, location);
    for (let k = 0; k < value.length; k++) bytes.writeDoubleLE(value[k], address + 8 * k);
  } else if (value instanceof Uint32Array && value.byteLength === location.bytes) {
    // Asking a small typed array for its buffer makes V8 allocate one.
    for (let k = 0; k < value.length; k++) bytes.writeUInt32LE(value[k] as number, address + 4 * k);
  } else if (!ArrayBuffer.isView(value)) {
    const texts = value as readonly string[];
    bytes.set(encodeFixedText(texts, `S${location.bytes / Math.max(1, texts.length)}`), address);
  } else {
    const { buffer, byteOffset, byteLength } = value;
    if (byteLength !== location.bytes) throw sizeError(byteLength, location);
    bytes.set(new Uint8Array(buffer, byteOffset, byteLength), address);
  }
}

/** Encodes a template. All copies share the heap objects that it refers to. */
function makeTemplate(
  group: GroupNode,
  { heap, scales }: FileContext,
  encode: GroupEncoder,
): GroupTemplate {
  const { members } = group;
  const count = members instanceof Map ? members.size : Object.keys(members).length;
  if (count > COMPACT_LINKS_MAX) {
    throw invalidOptionError(`a template has ${COMPACT_LINKS_MAX} members at most; use group()`);
  }
  const body = new FileBody(0);
  const places: Locations = { values: [], addresses: [], headers: [] };
  const context = { body, heap, scales, needsHdf5v110: false, places, templates: new Map() };
  const root = encode(group, context);
  const parts = body.finish().map((part) => {
    if (part instanceof Uint8Array) return part;
    throw invalidOptionError("a template holds no streamed dataset; use group()");
  });
  return { ...places, bytes: Buffer.concat(parts), root };
}

const sizeError = (actualBytes: number, { bytes }: ValueLocation): Hdf5Error =>
  invalidOptionError(`a value takes ${actualBytes} bytes, not ${bytes}`);

const invalidOptionError = (message: string): Hdf5Error => new Hdf5Error("invalid-option", message);
