// `encodeDenseLinks` writes the links of a group that has many members, in HDF5's "dense" form: a fractal heap with
// the link messages, and a B-tree over the hashes of their names. Readers can then find one name among thousands
// without reading all of them. The heap is a single block just large enough, and the tree is at most two levels
// deep. Fields are written in the order of the HDF5 file format specification.

import { Hdf5Error } from "../errors.js";
import { LINK_BLOCK_MAX_BYTES, MESSAGE_MAX_BYTES } from "../limits.js";
import { ByteWriter, UNDEFINED } from "./bytes.js";
import type { FileBody } from "./file-body.js";
import type { EncodedLink } from "./links.js";
import { lookup3 } from "./lookup3.js";

const HEAP_ID_BYTES = 7;
const HEAP_OFFSET_BYTES = 4;
const HEAP_HEADER_BYTES = 146;
const BLOCK_OVERHEAD_BYTES = 21;
/**
 * The smallest heap block. With a smaller block, the length field of a heap id would shrink to one byte,
 * but HDF5 expects two bytes in the ids of links.
 */
const BLOCK_MIN_BYTES = 65_536;
const CHECKSUM_BLOCKS = 0x02;

/** The type of B-tree that indexes the names of links. */
const NAME_INDEX = 5;
const RECORD_BYTES = 4 + HEAP_ID_BYTES;
const LEAF_OVERHEAD_BYTES = 10;
const SMALL_NODE_BYTES = 4096;
const LARGE_NODE_BYTES = 65_536;

interface DenseLinks {
  readonly heapAddress: number;
  readonly indexAddress: number;
}

/** Writes the heap and the index of a group's links. */
export function encodeDenseLinks(links: readonly EncodedLink[], body: FileBody): DenseLinks {
  const { heapAddress, offsets } = encodeHeap(links, body);
  const records = links.map(({ name, message }, i) => {
    return { hash: lookup3(name), name, offset: offsets[i]!, bytes: message.length };
  });
  records.sort((a, b) => a.hash - b.hash || Buffer.compare(a.name, b.name));
  const packed = new ByteWriter(records.length * RECORD_BYTES);
  // Each record is the name's hash followed by the message's heap id.
  for (const { hash, offset, bytes } of records) packed.u32(hash).u8(0).u32(offset).u16(bytes);
  return { heapAddress, indexAddress: encodeIndex(packed.finish(), body) };
}

function encodeHeap(
  links: readonly EncodedLink[],
  body: FileBody,
): { heapAddress: number; offsets: number[] } {
  let usedBytes = BLOCK_OVERHEAD_BYTES;
  const offsets = links.map(({ message }) => {
    usedBytes += message.length;
    return usedBytes - message.length;
  });
  const blockBytes = Math.max(BLOCK_MIN_BYTES, 2 ** Math.ceil(Math.log2(usedBytes)));
  if (blockBytes > LINK_BLOCK_MAX_BYTES) {
    throw new Hdf5Error(
      "message-too-large",
      `the ${links.length} links of a group take ${usedBytes} bytes, more than HDF5's ` +
        `${LINK_BLOCK_MAX_BYTES}; spread them over several groups`,
      { links: links.length, bytes: usedBytes, limitBytes: LINK_BLOCK_MAX_BYTES },
    );
  }
  const blockAddress = alignTo8(body.end);
  const heapAddress = alignTo8(blockAddress + blockBytes);
  const block = new ByteWriter(blockBytes).ascii("FHDB").u8(0).u64(heapAddress);
  block.uint(0, HEAP_OFFSET_BYTES);
  const checksumAt = block.length;
  block.u32(0);
  for (const { message } of links) block.bytes(message);
  const bytes = block.zeros(blockBytes - usedBytes).finish();
  // The checksum covers the whole block, with the checksum field set to zero.
  bytes.set(new ByteWriter().u32(lookup3(bytes)).finish(), checksumAt);
  body.append(bytes);
  body.append(heapHeader({ blockBytes, used: usedBytes, count: links.length, blockAddress }));
  return { heapAddress, offsets };
}

interface HeapLayout {
  readonly blockBytes: number;
  readonly used: number;
  readonly count: number;
  readonly blockAddress: number;
}

function heapHeader({ blockBytes, used, count, blockAddress }: HeapLayout): Uint8Array {
  const tableWidth = 4;
  const maxHeapBits = 8 * HEAP_OFFSET_BYTES;
  const writer = new ByteWriter(HEAP_HEADER_BYTES).ascii("FRHP").u8(0).u16(HEAP_ID_BYTES).u16(0);
  writer.u8(CHECKSUM_BLOCKS).u32(MESSAGE_MAX_BYTES);
  writer.u64(0).u64(UNDEFINED); // huge objects: none
  writer.u64(blockBytes - used).u64(UNDEFINED); // free space, not indexed
  writer.u64(blockBytes).u64(blockBytes).u64(0).u64(count); // managed objects
  writer.u64(0).u64(0).u64(0).u64(0); // huge and tiny objects: none
  writer.u16(tableWidth).u64(blockBytes).u64(blockBytes).u16(maxHeapBits).u16(1);
  writer.u64(blockAddress).u16(0); // the root is a block of objects, not of pointers
  return writer.u32(lookup3(writer.finish())).finish();
}

function encodeIndex(records: Uint8Array, body: FileBody): number {
  const count = records.length / RECORD_BYTES;
  const smallTreeCapacity = innerCapacity(SMALL_NODE_BYTES) * leafCapacity(SMALL_NODE_BYTES);
  const nodeBytes = count <= smallTreeCapacity ? SMALL_NODE_BYTES : LARGE_NODE_BYTES;
  const capacity = leafCapacity(nodeBytes);
  const isLeaf = count <= capacity;
  const root = isLeaf
    ? { address: encodeLeaf(records, nodeBytes, body), count }
    : encodeInner(records, nodeBytes, body);
  const header = new ByteWriter().ascii("BTHD").u8(0).u8(NAME_INDEX).u32(nodeBytes);
  header
    .u16(RECORD_BYTES)
    .u16(isLeaf ? 0 : 1)
    .u8(100) // how full a node is, in percent, when libhdf5 splits it
    .u8(40); // and when it merges it
  header.u64(root.address).u16(root.count).u64(count);
  return body.append(header.u32(lookup3(header.finish())).finish());
}

/** Writes the leaves and the root of a two-level tree. The root holds the records that separate the leaves. */
function encodeInner(
  records: Uint8Array,
  nodeBytes: number,
  body: FileBody,
): { address: number; count: number } {
  const count = records.length / RECORD_BYTES;
  const leafCount = Math.ceil((count + 1) / (leafCapacity(nodeBytes) + 1));
  const node = new ByteWriter(nodeBytes).ascii("BTIN").u8(0).u8(NAME_INDEX);
  const pointers = new ByteWriter();
  let from = 0;
  for (let i = 0; i < leafCount; i++) {
    const end = Math.floor(((i + 1) * (count + 1)) / leafCount) - 1;
    const leaf = records.subarray(from * RECORD_BYTES, end * RECORD_BYTES);
    pointers.u64(encodeLeaf(leaf, nodeBytes, body)).u16(end - from);
    if (i < leafCount - 1)
      node.bytes(records.subarray(end * RECORD_BYTES, (end + 1) * RECORD_BYTES));
    from = end + 1;
  }
  node.bytes(pointers.finish());
  node.u32(lookup3(node.finish()));
  return {
    address: body.append(node.zeros(nodeBytes - node.length).finish()),
    count: leafCount - 1,
  };
}

function encodeLeaf(records: Uint8Array, nodeBytes: number, body: FileBody): number {
  const node = new ByteWriter(nodeBytes).ascii("BTLF").u8(0).u8(NAME_INDEX).bytes(records);
  node.u32(lookup3(node.finish()));
  return body.append(node.zeros(nodeBytes - node.length).finish());
}

function leafCapacity(nodeBytes: number): number {
  return Math.floor((nodeBytes - LEAF_OVERHEAD_BYTES) / RECORD_BYTES);
}

/** Returns how many children fit in an inner node. Each pointer is an address and a 2-byte count. */
function innerCapacity(nodeBytes: number): number {
  const pointerBytes = 10;
  const records = (nodeBytes - LEAF_OVERHEAD_BYTES - pointerBytes) / (RECORD_BYTES + pointerBytes);
  return Math.floor(records) + 1;
}

function alignTo8(address: number): number {
  return Math.ceil(address / 8) * 8;
}
