// Encodes virtual datasets, which store a table of (source file, dataset, selections) instead of elements.
// The source files are not checked, because they may be written later or elsewhere.

import { type Dtype, isNumericDtype, parseDtype } from "../arrays/dtype.js";
import { Hdf5Error } from "../errors.js";
import type { VirtualDatasetNode, VirtualSource } from "../tree.js";
import { ByteWriter, UNDEFINED } from "./bytes.js";
import { encodeDataspace, selectAll, selectBlock } from "./dataspace.js";
import { encodeDatatype } from "./datatype.js";
import { appendWithDimensions } from "./dimension-scales.js";
import { encodeText, fillBytes } from "./elements.js";
import { missingElement } from "./encode-datasets.js";
import type { FileContext } from "./file-context.js";
import { requireRelativePath } from "./links.js";
import { lookup3 } from "./lookup3.js";
import { Allocate, addAttributes, encodeFill, MessageType, ObjectHeader } from "./object-header.js";

const LAYOUT_VIRTUAL = 3;

/** Writes the mapping and the header; returns the address of the header. */
export function encodeVirtualDataset(node: VirtualDatasetNode, context: FileContext): number {
  const dtype = parseDtype(node.dtype);
  checkShapes(node);
  for (const source of node.sources) checkSource(source, node);
  // Drop empty sources, because HDF5 has no block selection of size zero.
  const sources = node.sources.filter(({ count }) => !count.includes(0));
  // HDF5 1.10 cannot open an empty mapping, so omit it, as libhdf5 does.
  const [mapping] = sources.length === 0 ? [] : context.heap.store([encodeMapping(sources)]);
  const layout = new ByteWriter().u8(4).u8(LAYOUT_VIRTUAL);
  layout.u64(mapping?.address ?? UNDEFINED).u32(mapping?.index ?? 0);
  const header = new ObjectHeader()
    .add(MessageType.dataspace, encodeDataspace(node.shape, node.maxShape))
    .addConstant(MessageType.datatype, encodeDatatype(dtype))
    .addConstant(
      MessageType.fillValue,
      encodeFill(resolveFillBytes(node, dtype), Allocate.incremental),
    )
    .add(MessageType.layout, layout.finish());
  addAttributes(header, node.attributes ?? {}, context.heap);
  context.needsHdf5v110 = true;
  return appendWithDimensions(header, node.dimensions, context);
}

function resolveFillBytes(node: VirtualDatasetNode, dtype: Dtype): Uint8Array | undefined {
  if (!isNumericDtype(dtype)) {
    throw new Hdf5Error("invalid-option", `a virtual dataset cannot hold ${dtype}; use numbers`, {
      dtype,
    });
  }
  return node.fill === undefined ? missingElement(dtype) : fillBytes(node.fill, dtype);
}

function encodeMapping(sources: readonly VirtualSource[]): Uint8Array {
  const writer = new ByteWriter(128 * (sources.length + 1)).u8(0).u64(sources.length);
  for (const source of sources) {
    // Escape "%", which starts a printf-style block number in source names.
    writer.bytes(encodeText(requireRelativePath(source.file).replaceAll("%", "%%"))).u8(0);
    writer.bytes(encodeText(source.dataset.replaceAll("%", "%%"))).u8(0);
    const part = source.selection;
    writer.bytes(part === undefined ? selectAll() : selectBlock(part.start, part.count));
    writer.bytes(selectBlock(source.start, source.count));
  }
  return writer.u32(lookup3(writer.finish())).finish();
}

function checkShapes(node: VirtualDatasetNode): void {
  const { shape, maxShape } = node;
  const isValid = shape.every((n) => Number.isSafeInteger(n) && n >= 0);
  const fitsMaxShape = maxShape?.every((n, i) => n >= shape[i]!) ?? true;
  if (
    isValid &&
    fitsMaxShape &&
    shape.length > 0 &&
    (maxShape?.length ?? shape.length) === shape.length
  ) {
    return;
  }
  throw new Hdf5Error(
    "invalid-selection",
    `a virtual dataset cannot have shape [${shape}] and maxShape [${maxShape ?? shape}]; ` +
      "give one whole number per dimension, none above its maximum",
    { shape: shape.join(), maxShape: (maxShape ?? shape).join() },
  );
}

function checkSource(source: VirtualSource, node: VirtualDatasetNode): void {
  const { start, count, selection } = source;
  const limits = node.maxShape ?? node.shape;
  const unlimitedCount = count.filter((n) => n === Infinity).length;
  const sourceUnlimitedCount = selection?.count.filter((n) => n === Infinity).length ?? 0;
  const fits =
    start.length === limits.length &&
    count.length === limits.length &&
    limits.every((limit, i) => isRange(start[i]!, count[i]!) && start[i]! + count[i]! <= limit);
  const isSelectionValid =
    selection === undefined ||
    (selection.start.length === selection.count.length &&
      selection.start.every((from, i) => isRange(from, selection.count[i]!)));
  if (fits && isSelectionValid && unlimitedCount <= 1 && unlimitedCount === sourceUnlimitedCount)
    return;
  throw new Hdf5Error(
    "invalid-selection",
    `source "${source.file}" cannot fill [${count}] at [${start}] of a view of [${limits}]` +
      (unlimitedCount === sourceUnlimitedCount
        ? "; start and count must lie inside it"
        : "; count and selection.count must both have one unlimited dimension, or neither"),
    { file: source.file, start: start.join(), count: count.join() },
  );
}

function isRange(start: number, count: number): boolean {
  const isValid = Number.isSafeInteger(count) || count === Infinity;
  return Number.isSafeInteger(start) && start >= 0 && isValid && count >= 0;
}
