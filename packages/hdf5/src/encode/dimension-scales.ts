// Writes dimension scales: vectors that label a dimension of other datasets. A scale and its datasets store each
// other's addresses in attributes, so the scale's header is completed last. Dataset encoders call
// `appendWithDimensions`, which uses the file's `DimensionScales`.

import { getOrInsert, totalBytes } from "@acme/runtime/values";
import { Hdf5Error } from "../errors.js";
import type { DatasetNode, GroupNode, Member } from "../tree.js";
import { ByteWriter, UNDEFINED } from "./bytes.js";
import { encodeDataspace } from "./dataspace.js";
import { encodeDatatype } from "./datatype.js";
import { elementBlocks } from "./elements.js";
import type { FileContext, HeaderLocation, ScaleAddresses } from "./file-context.js";
import {
  Allocate,
  addAttributes,
  attributeMessage,
  encodeFill,
  MessageType,
  ObjectHeader,
  updateHeaderChecksum,
} from "./object-header.js";

const LAYOUT_CONTIGUOUS = 1;
const ADDRESS_BYTES = 8;
/** The size of a back reference: an address, the dimension's index, and C struct padding. */
const REFERENCE_BYTES = 16;

/** A scale whose header has been placed in the file, but whose back references are incomplete. */
interface PendingScale {
  readonly header: Buffer;
  readonly location: HeaderLocation;
  /** Where the references begin in the header. */
  readonly referencesAt: number;
  references: number;
}

/**
 * The scales of one file. The constructor counts the uses of each, so that its header can reserve room for the back
 * references. `refer` fills those in as datasets are written, and `finish` then updates the checksums.
 */
export class DimensionScales implements ScaleAddresses {
  readonly #scales = new Map<string, DatasetNode>();
  /** The number of dimensions that use each scale. */
  readonly #useCounts = new Map<string, number>();
  readonly #pendingScales = new Map<DatasetNode, PendingScale>();

  constructor(root: GroupNode) {
    for (const [name, member] of memberEntries(root)) {
      if (member.type === "dataset" && member.isScale) this.#scales.set(name, member);
    }
    if (this.#scales.size > 0) this.#countUses(root);
  }

  /** Returns the address of a scale's header, writing the scale on first use. */
  addressOf(node: DatasetNode, context: FileContext): number {
    const pending = getOrInsert(this.#pendingScales, node, () => this.#writeScale(node, context));
    return pending.location.address;
  }

  /** @throws Hdf5Error if no scale has this name */
  named(name: string): DatasetNode {
    const scale = this.#scales.get(name);
    if (scale !== undefined) return scale;
    const message = `there is no dimension "${name}"; put a dataset with isScale into the root`;
    throw new Hdf5Error("invalid-option", message, { name });
  }

  /** Records that the dataset at `address` uses the scale for the given dimension. */
  refer(scale: DatasetNode, address: number, dimension: number): void {
    const pending = this.#pendingScales.get(scale) as PendingScale;
    const at = pending.referencesAt + REFERENCE_BYTES * pending.references++;
    pending.header.set(new ByteWriter().u64(address).u32(dimension).u32(0).finish(), at);
  }

  finish(): void {
    for (const { header, location } of this.#pendingScales.values()) {
      updateHeaderChecksum(header, { address: 0, bytes: location.bytes });
    }
  }

  #countUses(group: GroupNode): void {
    for (const [, member] of memberEntries(group)) {
      if (member.type === "group") this.#countUses(member);
      const names = "dimensions" in member ? (member.dimensions ?? []) : [];
      for (const name of names) this.#useCounts.set(name, (this.#useCounts.get(name) ?? 0) + 1);
    }
  }

  #writeScale(node: DatasetNode, context: FileContext): PendingScale {
    const { array, attributes } = node;
    const [name = ""] = [...this.#scales].find(([, scale]) => scale === node) ?? [];
    const elements = elementBlocks(array, context.heap);
    const bytes = totalBytes(elements);
    const address = bytes === 0 ? UNDEFINED : context.body.appendElements(elements);
    const layout = new ByteWriter().u8(3).u8(LAYOUT_CONTIGUOUS).u64(address).u64(bytes);
    const useCount = this.#useCounts.get(name) ?? 0;
    const header = new ObjectHeader()
      .add(MessageType.dataspace, encodeDataspace(array.shape))
      .addConstant(MessageType.datatype, encodeDatatype(array.dtype))
      .addConstant(MessageType.fillValue, encodeFill(undefined, Allocate.late))
      .add(MessageType.layout, layout.finish());
    addAttributes(header, attributes, context.heap);
    header.add(MessageType.attribute, textAttribute("CLASS", "DIMENSION_SCALE"));
    header.add(MessageType.attribute, textAttribute("NAME", name));
    if (useCount > 0) header.add(MessageType.attribute, referenceListAttribute(useCount));
    const headerBytes = Buffer.from(header.finish());
    const location = { address: context.body.appendShared(headerBytes), bytes: headerBytes.length };
    const end = headerBytes.length - ObjectHeader.checksumBytes;
    return {
      header: headerBytes,
      location,
      referencesAt: end - useCount * REFERENCE_BYTES,
      references: 0,
    };
  }
}

/** Appends a dataset's header, attaches the scales named in `dimensions`, and returns the header's address. */
export function appendWithDimensions(
  header: ObjectHeader,
  dimensions: readonly string[] | undefined,
  context: FileContext,
): number {
  if (dimensions === undefined || dimensions.length === 0) return header.appendTo(context);
  const { scales, heap } = context;
  const nodes = dimensions.map((name) => scales.named(name));
  const addresses = nodes.map((node) =>
    new ByteWriter().u64(scales.addressOf(node, context)).finish(),
  );
  const lists = new ByteWriter();
  // The format allows several scales per dimension, so write a list of one.
  for (const { address, index } of heap.store(addresses)) lists.u32(1).u64(address).u32(index);
  const list = {
    datatype: referenceListType(),
    shape: [nodes.length],
    elements: [lists.finish()],
  };
  header.add(MessageType.attribute, attributeMessage("DIMENSION_LIST", list));
  const address = header.appendTo(context);
  for (const [dimension, node] of nodes.entries()) scales.refer(node, address, dimension);
  return address;
}

const memberEntries = ({ members }: GroupNode): Iterable<[string, Member]> =>
  members instanceof Map ? members : Object.entries(members);

/** Encodes a text attribute as NUL-terminated ASCII, the exact type that HDF5's own functions expect. */
function textAttribute(name: string, text: string): Uint8Array {
  const bytes = new ByteWriter().cString(text).finish();
  const datatype = new ByteWriter().u8(0x13).u8(0).u8(0).u8(0).u32(bytes.length).finish();
  return attributeMessage(name, { datatype, shape: [], elements: [bytes] });
}

/** The datatype of an address in the file. */
const referenceType = (): Uint8Array =>
  new ByteWriter().u8(0x17).u8(0).u8(0).u8(0).u32(ADDRESS_BYTES).finish();

const referenceListType = (): Uint8Array =>
  new ByteWriter().u8(0x19).u8(0).u8(0).u8(0).u32(16).bytes(referenceType()).finish();

function referenceListAttribute(count: number): Uint8Array {
  const datatype = new ByteWriter()
    .u8(0x36)
    .u8(2)
    .u8(0)
    .u8(0)
    .u32(REFERENCE_BYTES)
    .cString("dataset")
    .u8(0)
    .bytes(referenceType())
    .cString("dimension")
    .u8(ADDRESS_BYTES)
    .bytes(encodeDatatype("int32"))
    .finish();
  const elements = [new Uint8Array(count * REFERENCE_BYTES)];
  return attributeMessage("REFERENCE_LIST", { datatype, shape: [count], elements });
}
