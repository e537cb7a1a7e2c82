// Encodes the elements and header of a dataset. `encodeDataset` writes an array from memory, either contiguous or
// compressed in a single chunk. `encodeRepeatedDataset` stores one value for all elements. `encodeStreamedDataset`
// leaves room for elements that are produced while the file is written.
import { deflateSync } from "node:zlib";
import { totalBytes } from "@acme/runtime/values";
import { type Dtype, isNumericDtype, itemBytes, numericInfo, parseDtype } from "../arrays/dtype.js";
import { Hdf5Error } from "../errors.js";
import { COALESCE_BELOW_BYTES, GZIP_MAX_BYTES } from "../limits.js";
import type { DatasetNode, RepeatedDatasetNode, StreamedDatasetNode } from "../tree.js";
import { ByteWriter, minimalWidth, UNDEFINED } from "./bytes.js";
import { encodeDataspace } from "./dataspace.js";
import { encodeDatatype } from "./datatype.js";
import { appendWithDimensions } from "./dimension-scales.js";
import { elementBlocks, fillBytes } from "./elements.js";
import type { FileContext } from "./file-context.js";
import {
  Allocate,
  addDatasetAttributes,
  encodeFill,
  MessageType,
  ObjectHeader,
} from "./object-header.js";

const LAYOUT_CONTIGUOUS = 1;
const LAYOUT_CHUNKED = 2;
const CHUNK_IS_FILTERED = 0x02;
const INDEX_SINGLE_CHUNK = 1;
const FILTER_DEFLATE = 1;
const FILTER_SHUFFLE = 2;

/** Writes elements and header; returns the address of the header. */
export function encodeDataset(node: DatasetNode, context: FileContext): number {
  const { array } = node;
  const elements = elementBlocks(array, context.heap);
  const bytes = totalBytes(elements);
  const header = new ObjectHeader()
    .add(MessageType.dataspace, encodeDataspace(array.shape))
    .addConstant(MessageType.datatype, encodeDatatype(array.dtype));
  const fill = node.fill === undefined ? undefined : fillBytes(node.fill, array.dtype);
  if (isCompressed(node, bytes)) {
    if (context.places !== undefined) {
      throw new Hdf5Error(
        "invalid-option",
        "a pattern cannot contain a compressed dataset; leave out gzip",
      );
    }
    header.addConstant(MessageType.fillValue, encodeFill(fill, Allocate.incremental));
    addChunk(header, node, elements[0]!, context);
  } else {
    header.addConstant(MessageType.fillValue, encodeFill(fill, Allocate.late));
    addContiguous(header, node, elements, context);
  }
  addDatasetAttributes(header, node.attributes, context.heap);
  return appendWithDimensions(header, node.dimensions, context);
}

/** The offset of the elements' address in a layout message. */
const LAYOUT_ADDRESS_AT = 2;

const contiguousLayout = (address: number | bigint, bytes: number): Uint8Array =>
  new ByteWriter().u8(3).u8(LAYOUT_CONTIGUOUS).u64(address).u64(bytes).finish();

function addContiguous(
  header: ObjectHeader,
  { array, copiedTo }: DatasetNode,
  elements: readonly Uint8Array[],
  { body, places }: FileContext,
): void {
  const bytes = totalBytes(elements);
  const isNumbers = isNumericDtype(array.dtype);
  if (places?.omitsLarge && isNumbers && bytes >= COALESCE_BELOW_BYTES) {
    const layout = contiguousLayout(UNDEFINED, bytes);
    header.addOmitted(MessageType.layout, layout, LAYOUT_ADDRESS_AT, bytes);
    return;
  }
  const address = bytes === 0 ? undefined : body.appendElements(elements, copiedTo);
  places?.values.push({ address: address ?? 0, bytes, isNumbers, header: undefined });
  const layout = contiguousLayout(address ?? UNDEFINED, bytes);
  if (address === undefined) header.add(MessageType.layout, layout);
  else header.addAddress(MessageType.layout, layout, LAYOUT_ADDRESS_AT);
}

/** Writes the header of a dataset whose elements are all equal. */
export function encodeRepeatedDataset(node: RepeatedDatasetNode, context: FileContext): number {
  const { array, shape, dimensions } = node;
  const [element] = elementBlocks(array, context.heap);
  // The netCDF reader fails on string fill values.
  if (!isNumericDtype(array.dtype) || element === undefined) {
    throw new Hdf5Error("invalid-option", "only a number can be repeated; store texts one by one");
  }
  const bytes = shape.reduce((product, size) => product * size, element.length);
  // No storage is allocated, so readers see the fill value everywhere.
  const layout = contiguousLayout(UNDEFINED, bytes);
  const header = new ObjectHeader()
    .add(MessageType.dataspace, encodeDataspace(shape))
    .addConstant(MessageType.datatype, encodeDatatype(array.dtype))
    .addConstant(MessageType.fillValue, encodeFill(element, Allocate.late))
    .add(MessageType.layout, layout);
  return appendWithDimensions(header, dimensions, context);
}

function isCompressed(node: DatasetNode, bytes: number): boolean {
  const { gzip, array } = node;
  if (!Number.isInteger(gzip) || gzip < 0 || gzip > 9) {
    throw new Hdf5Error("invalid-option", `gzip level ${gzip} is not a whole number from 0 to 9`, {
      gzip,
    });
  }
  if (gzip === 0 || array.shape.length === 0 || array.dtype === "str") return false;
  return bytes > 0 && bytes <= GZIP_MAX_BYTES;
}

function addChunk(
  header: ObjectHeader,
  node: DatasetNode,
  elements: Uint8Array,
  context: FileContext,
): void {
  const size = itemBytes(node.array.dtype);
  const usesShuffle = node.shuffle && size > 1;
  const deflated = deflateSync(usesShuffle ? shuffle(elements, size) : elements, {
    level: node.gzip,
  });
  const address = context.body.append(deflated);
  const dimensions = [...node.array.shape, size];
  // HDF5 2.0 rejects dimensions encoded in more bytes than the largest dimension needs.
  const width = minimalWidth(Math.max(...dimensions));
  const layout = new ByteWriter().u8(4).u8(LAYOUT_CHUNKED).u8(CHUNK_IS_FILTERED);
  layout.u8(dimensions.length).u8(width);
  for (const n of dimensions) layout.uint(n, width);
  layout.u8(INDEX_SINGLE_CHUNK).u64(deflated.length).u32(0).u64(address);
  header.add(MessageType.layout, layout.finish());
  header.addConstant(MessageType.filters, encodeFilters(usesShuffle ? size : 0, node.gzip));
  context.needsHdf5v110 = true;
}

function encodeFilters(shuffleBytes: number, level: number): Uint8Array {
  const writer = new ByteWriter().u8(2).u8(shuffleBytes > 0 ? 2 : 1);
  if (shuffleBytes > 0) writer.u16(FILTER_SHUFFLE).u16(0).u16(1).u32(shuffleBytes);
  return writer.u16(FILTER_DEFLATE).u16(0).u16(1).u32(level).finish();
}

/** Groups the elements' first bytes, then their second bytes, and so on, which compresses better. */
function shuffle(bytes: Uint8Array, size: number): Uint8Array {
  const count = bytes.length / size;
  const out = new Uint8Array(bytes.length);
  for (let b = 0; b < size; b++) {
    const base = b * count;
    for (let i = 0, at = b; i < count; i++, at += size) out[base + i] = bytes[at]!;
  }
  return out;
}

// A streamed dataset produces its elements while the file is written, so it need not fit in memory. The
// number of bytes produced is checked.

/** Leaves room for the elements and writes the header; returns the address of the header. */
export function encodeStreamedDataset(node: StreamedDatasetNode, context: FileContext): number {
  const { datatype, size: elementBytes, fill } = describeElement(node.dtype);
  const bytes = node.shape.reduce((product, size) => product * size, elementBytes);
  const header = new ObjectHeader()
    .add(MessageType.dataspace, encodeDataspace(node.shape))
    .addConstant(MessageType.datatype, datatype)
    .addConstant(MessageType.fillValue, encodeFill(fill, Allocate.late));
  const part = { length: bytes, blocks: node.blocks };
  const address = bytes === 0 ? UNDEFINED : context.body.appendElements([part]);
  header.add(MessageType.layout, contiguousLayout(address, bytes));
  addDatasetAttributes(header, node.attributes, context.heap);
  return appendWithDimensions(header, node.dimensions, context);
}

/** The offset of the element size in a datatype message. */
const ITEM_BYTES_AT = 4;

function describeElement(dtype: string | Uint8Array) {
  if (typeof dtype !== "string") {
    const view = new DataView(dtype.buffer, dtype.byteOffset, dtype.byteLength);
    return { datatype: dtype, size: view.getUint32(ITEM_BYTES_AT, true), fill: undefined };
  }
  const parsedDtype = parseDtype(dtype);
  return {
    datatype: encodeDatatype(parsedDtype),
    size: itemBytes(parsedDtype),
    fill: missingElement(parsedDtype),
  };
}

/**
 * Returns the bytes of the placeholder for a missing element: NaN for floats, 0 for integers, or an empty
 * string.
 *
 * @param name - the numpy name of a numeric or fixed-width string type
 * @throws Hdf5Error `invalid-option` for variable-length strings
 * @example
 * missingElement("float32"); // the four bytes of NaN
 */
export function missingElement(name: string): Uint8Array {
  const dtype: Dtype = parseDtype(name);
  if (dtype === "str") {
    const fields = { dtype };
    throw new Hdf5Error("invalid-option", `${dtype} has no missing element; use S<n>`, fields);
  }
  if (!isNumericDtype(dtype)) return new Uint8Array(itemBytes(dtype));
  const { kind } = numericInfo(dtype);
  const isFloat = kind === "float" || kind === "complex";
  return fillBytes(isFloat ? Number.NaN : kind === "bool" ? false : 0, dtype);
}
