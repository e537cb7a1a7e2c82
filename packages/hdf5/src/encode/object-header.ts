// In HDF5, each group and dataset is defined by an object header: a checksummed list of typed messages.
// `ObjectHeader` builds one. The functions after it encode the messages for fill values and attributes.

import { totalBytes } from "@acme/runtime/values";
import { isNumericDtype, itemBytes, type NDArray, type TypedArray } from "../arrays/dtype.js";
import { asArray } from "../arrays/ndarray.js";
import { Hdf5Error } from "../errors.js";
import { MESSAGE_MAX_BYTES } from "../limits.js";
import type { Attributes } from "../tree.js";
import { ByteWriter } from "./bytes.js";
import { encodeDataspace } from "./dataspace.js";
import { encodeDatatype } from "./datatype.js";
import { elementBlocks, encodeText } from "./elements.js";
import type { FileContext, HeaderLocation, ValueLocation } from "./file-context.js";
import type { GlobalHeap } from "./global-heap.js";
import { lookup3 } from "./lookup3.js";

export const MessageType = {
  dataspace: 0x01,
  linkInfo: 0x02,
  datatype: 0x03,
  fillValue: 0x05,
  link: 0x06,
  layout: 0x08,
  groupInfo: 0x0a,
  filters: 0x0b,
  attribute: 0x0c,
  attributeInfo: 0x15,
} as const;

/** Message flag: libhdf5 must never change this message. */
const CONSTANT = 1;
/** Object header flag: the size of the first chunk takes 4 bytes. */
const CHUNK_SIZE_4_BYTES = 0x02;
/** The size of the fields before the messages. */
const PREFIX_BYTES = 10;
/** The size of the checksum after the messages. */
const CHECKSUM_BYTES = 4;

/** Recomputes the checksum of a modified header. */
export function updateHeaderChecksum(file: Buffer, { address, bytes }: HeaderLocation): void {
  const end = address + bytes - CHECKSUM_BYTES;
  file.writeUInt32LE(lookup3(file, address, end), end);
}

/**
 * Add the messages, then call `appendTo`. `addValues`, `addAddress` and `addOmitted` work like `add`, but also
 * record an offset, so that copies of a template (`Stencil`, `filledGroup`) can be patched there.
 */
export class ObjectHeader {
  static readonly checksumBytes = CHECKSUM_BYTES;
  readonly #messages = new ByteWriter(256);
  /** The offsets of values and addresses within the messages. */
  readonly #values: ({ at: number } & Omit<ValueLocation, "address" | "header">)[] = [];
  readonly #addresses: number[] = [];

  add(type: number, body: Uint8Array): this {
    return this.#add(type, body, 0);
  }

  /** Adds a message that ends with the elements of an array. */
  addValues(type: number, body: Uint8Array, bytes: number, isNumbers: boolean): this {
    this.#add(type, body, 0);
    this.#values.push({ at: this.#messages.length - bytes, bytes, isNumbers });
    return this;
  }

  /** Adds a message that contains a file address at offset `at`. */
  addAddress(type: number, body: Uint8Array, at: number): this {
    this.#add(type, body, 0);
    this.#addresses.push(this.#messages.length - body.length + at);
    return this;
  }

  /** Adds a message whose field at offset `at` will take the address of `bytes` of omitted elements. */
  addOmitted(type: number, body: Uint8Array, at: number, bytes: number): this {
    this.#add(type, body, 0);
    const field = this.#messages.length - body.length + at;
    this.#values.push({ at: field, bytes, isNumbers: true, isOmitted: true });
    return this;
  }

  /** Adds a message that readers must not change. */
  addConstant(type: number, body: Uint8Array): this {
    return this.#add(type, body, CONSTANT);
  }

  /** Appends the header to the file, and returns its address. */
  appendTo({ body, places }: FileContext): number {
    const bytes = this.finish();
    const address = body.append(bytes);
    if (places === undefined) return address;
    const header = { address, bytes: bytes.length };
    const start = address + PREFIX_BYTES;
    places.headers.push(header);
    for (const { at, ...valueInfo } of this.#values) {
      places.values.push({ address: start + at, ...valueInfo, header });
    }
    for (const at of this.#addresses) places.addresses.push(start + at);
    return address;
  }

  /** Returns the encoded header, including its checksum. */
  finish(): Uint8Array {
    const messages = this.#messages.finish();
    const writer = new ByteWriter(messages.length + PREFIX_BYTES + CHECKSUM_BYTES)
      .ascii("OHDR")
      .u8(2)
      .u8(CHUNK_SIZE_4_BYTES)
      .u32(messages.length)
      .bytes(messages);
    return writer.u32(lookup3(writer.finish())).finish();
  }

  #add(type: number, body: Uint8Array, flags: number): this {
    if (body.length > MESSAGE_MAX_BYTES) {
      throw new Hdf5Error(
        "message-too-large",
        `a header message of ${body.length} bytes exceeds HDF5's ${MESSAGE_MAX_BYTES}`,
        { type, bytes: body.length, limitBytes: MESSAGE_MAX_BYTES },
      );
    }
    this.#messages.u8(type).u16(body.length).u8(flags).bytes(body);
    return this;
  }
}

/** When space is allocated: the two low bits of the fill value message's flags. */
export const Allocate = { early: 1, late: 2, incremental: 3 } as const;

/** The body of a fill value message; without `fill` readers use zero. */
export function encodeFill(fill: Uint8Array | undefined, allocate: number): Uint8Array {
  const writeIfSet = 2 << 2;
  const definedFlag = 1 << 5;
  if (fill === undefined)
    return new ByteWriter()
      .u8(3)
      .u8(allocate | writeIfSet)
      .finish();
  const flags = allocate | writeIfSet | definedFlag;
  return new ByteWriter().u8(3).u8(flags).u32(fill.length).bytes(fill).finish();
}

const VERSION = 3;
const UTF8_NAME = 1;

/** Adds one message per attribute to `header`. */
export function addAttributes(
  header: ObjectHeader,
  attributes: Attributes,
  heap: GlobalHeap,
): void {
  for (const [name, value] of Object.entries(attributes)) {
    const array = asArray(value);
    const message = encodeAttribute(name, array, heap);
    const isNumbers = isNumericDtype(array.dtype);
    const bytes = isNumbers
      ? (array.data as TypedArray).byteLength
      : array.data.length * itemBytes(array.dtype);
    header.addValues(MessageType.attribute, message, bytes, isNumbers);
  }
}

/** Version and flags, and no addresses for dense storage. */
const compactAttributeInfo = Uint8Array.of(0, 0, ...new Uint8Array(16).fill(0xff));

/**
 * Like {@link addAttributes}, but also adds an attribute info message. Without it libhdf5 counts no attributes, so
 * R lists none. Groups do not get that message: at a user's first edit, libhdf5 would move many attributes to dense
 * storage, which `inspectFile` cannot read.
 */
export function addDatasetAttributes(
  header: ObjectHeader,
  attributes: Attributes,
  heap: GlobalHeap,
): void {
  if (Object.keys(attributes).length > 0)
    header.add(MessageType.attributeInfo, compactAttributeInfo);
  addAttributes(header, attributes, heap);
}

function encodeAttribute(name: string, array: NDArray, heap: GlobalHeap): Uint8Array {
  return attributeMessage(name, {
    datatype: encodeDatatype(array.dtype),
    shape: array.shape,
    elements: elementBlocks(array, heap),
  });
}

/** An attribute's value in its on-disk encoding. */
interface EncodedArray {
  readonly datatype: Uint8Array;
  readonly shape: readonly number[];
  readonly elements: readonly Uint8Array[];
}

/** The body of an attribute message, which ends with the elements. */
export function attributeMessage(
  name: string,
  { datatype, shape, elements }: EncodedArray,
): Uint8Array {
  const nameBytes = encodeText(name);
  if (name === "") {
    throw new Hdf5Error("invalid-name", "an attribute has an empty name; give it one");
  }
  const dataspace = encodeDataspace(shape);
  const headBytes = 9 + nameBytes.length + 1 + datatype.length + dataspace.length;
  const bytes = headBytes + totalBytes(elements);
  if (bytes > MESSAGE_MAX_BYTES) {
    throw new Hdf5Error(
      "attribute-too-large",
      `attribute "${name}" takes ${bytes} bytes, HDF5 allows ${MESSAGE_MAX_BYTES}; ` +
        "store it as a dataset",
      { name, bytes, limitBytes: MESSAGE_MAX_BYTES },
    );
  }
  const writer = new ByteWriter(bytes)
    .u8(VERSION)
    .u8(0)
    .u16(nameBytes.length + 1)
    .u16(datatype.length)
    .u16(dataspace.length)
    .u8(UTF8_NAME)
    .bytes(nameBytes)
    .u8(0)
    .bytes(datatype)
    .bytes(dataspace);
  for (const block of elements) writer.bytes(block);
  return writer.finish();
}
