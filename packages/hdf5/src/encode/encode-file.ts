// `encodeFile` encodes a tree of groups, links and datasets as the bytes of an HDF5 file, which publish-file.ts
// writes to disk. `FileDraft` encodes groups before the whole tree is known. `Stencil` quickly produces many files
// that differ only in their numbers.

import type { TypedArray } from "../arrays/dtype.js";
import { Hdf5Error } from "../errors.js";
import { COMPACT_LINKS_MAX, DENSE_LINKS_MIN } from "../limits.js";
import { joinBlocks } from "../publish/block-copies.js";
import { SIGNATURE, SUPERBLOCK_BYTES } from "../read/inspect-file.js";
import {
  type FilledGroupNode,
  type GroupNode,
  group,
  type Member,
  type StreamedDatasetNode,
  type WrittenNode,
} from "../tree.js";
import { ByteWriter, UNDEFINED } from "./bytes.js";
import { encodeDenseLinks } from "./dense-links.js";
import { DimensionScales } from "./dimension-scales.js";
import { numericBlocks } from "./elements.js";
import { encodeDataset, encodeRepeatedDataset, encodeStreamedDataset } from "./encode-datasets.js";
import { FileBody, type Part } from "./file-body.js";
import type { FileContext, Locations, ValueLocation } from "./file-context.js";
import { encodeFilledGroup } from "./filled-group.js";
import { GlobalHeap } from "./global-heap.js";
import { type EncodedLink, encodeLink, type LinkTarget } from "./links.js";
import { lookup3 } from "./lookup3.js";
import { addAttributes, MessageType, ObjectHeader, updateHeaderChecksum } from "./object-header.js";
import { encodeVirtualDataset } from "./virtual-datasets.js";

const TRACK_CREATION_ORDER = 0x01;
const STORES_PHASE_CHANGE = 0x01;
const ADDRESS_BYTES = 8;
/** The offset of the file's size in the superblock. */
const END_OF_FILE_AT = 28;

/**
 * Encodes a whole file as a list of byte blocks to be written one after another. Elements of
 * large arrays are in the list by reference: do not change them before it is written.
 *
 * Files without compression and virtual datasets are readable from HDF5 1.8 on, others from 1.10.
 *
 * @param root - the root group, see {@link file}
 * @returns the blocks, in order; their lengths add up to the size of the file
 * @throws Hdf5Error with the path of the offending member in `fields.member`
 * @example
 * const bytes = Buffer.concat(encodeFile(file({ members: { x: dataset([1, 2, 3]) } })));
 */
export function encodeFile(root: GroupNode): Uint8Array[] {
  return encodeParts(root).map(requireBytes);
}

/** @throws Hdf5Error if the part is streamed */
function requireBytes(part: Part): Uint8Array {
  if (part instanceof Uint8Array) return part;
  const message = "a streamed dataset has no bytes yet; publish the file";
  throw new Hdf5Error("invalid-option", message);
}

/**
 * Like {@link encodeFile}, but also allows streamed parts.
 *
 * @param locations - collects the location of each array, with a group's members before its attributes
 */
export function encodeParts(root: GroupNode, locations?: Locations): Part[] {
  const scales = new DimensionScales(root);
  const draft = (root.draft as FileDraft | undefined) ?? new FileDraft();
  const context: FileContext = { ...draft.context, places: locations, scales };
  const { body } = context;
  const rootAddress = encodeMember("", root, context);
  scales.finish();
  const superblock = new ByteWriter(SUPERBLOCK_BYTES)
    .bytes(SIGNATURE)
    .u8(context.needsHdf5v110 ? 3 : 2)
    .u8(8)
    .u8(8)
    .u8(0)
    .u64(0)
    .u64(UNDEFINED)
    .u64(body.end)
    .u64(rootAddress);
  superblock.u32(lookup3(superblock.finish()));
  return [superblock.finish(), ...body.finish()];
}

/**
 * A partly encoded file, to which members can be added before the whole tree is known.
 *
 * @example
 * const draft = new FileDraft();
 * const template = group({ members: { x: dataset([0, 0]) } });
 * const first = draft.add(filledGroup(template, [Float64Array.of(1, 2)]));
 * await publishFile("f.h5", file({ members: { first }, draft }));
 */
export class FileDraft {
  /** The encoder state from which the rest of the file is encoded. */
  readonly context: Omit<FileContext, "scales">;
  readonly #memberContext: FileContext;

  constructor() {
    const body = new FileBody(SUPERBLOCK_BYTES);
    const heap = new GlobalHeap(body);
    this.context = { body, heap, needsHdf5v110: false, places: undefined, templates: new Map() };
    this.#memberContext = { ...this.context, scales: noScales };
  }

  /** Encodes a member now, and returns a node to use in its place in the final tree. */
  add(node: FilledGroupNode | StreamedDatasetNode): WrittenNode {
    return { type: "written", address: encodeMember("", node, this.#memberContext) };
  }

  /** The address that the elements of a large array get if it is encoded next. */
  nextArrayAddress(): number {
    return this.context.body.alignLarge();
  }
}

const noScales = new DimensionScales(group());

function encodeMember(
  path: string,
  node: Exclude<Member, { type: "soft-link" | "external-link" }>,
  context: FileContext,
): number {
  try {
    switch (node.type) {
      case "group":
        return encodeGroup(path, node, context);
      case "dataset":
        return node.isScale
          ? context.scales.addressOf(node, context)
          : encodeDataset(node, context);
      case "written":
        return node.address;
      case "repeated-dataset":
        return encodeRepeatedDataset(node, context);
      case "streamed-dataset":
        return encodeStreamedDataset(node, context);
      case "virtual-dataset":
        return encodeVirtualDataset(node, context);
      case "filled-group":
        return encodeFilledGroup(node, context, (one, localContext) =>
          encodeGroup(path, one, localContext),
        );
    }
  } catch (error) {
    throw withMember(error, path || "/");
  }
}

function encodeGroup(path: string, node: GroupNode, context: FileContext): number {
  const links: EncodedLink[] = [];
  const members = node.members instanceof Map ? node.members : Object.entries(node.members);
  for (const [name, member] of members as Iterable<[string, Member]>) {
    const target = encodeLinkTarget(`${path}/${name}`, member, context);
    links.push(encodeLink(name, target, links.length));
  }
  const isDense = links.length > COMPACT_LINKS_MAX;
  const addresses = isDense ? encodeDenseLinks(links, context.body) : undefined;
  const linkInfo = new ByteWriter()
    .u8(0)
    .u8(TRACK_CREATION_ORDER)
    .u64(links.length)
    .u64(addresses?.heapAddress ?? UNDEFINED)
    .u64(addresses?.indexAddress ?? UNDEFINED);
  const groupInfo = new ByteWriter().u8(0).u8(STORES_PHASE_CHANGE);
  groupInfo.u16(COMPACT_LINKS_MAX).u16(DENSE_LINKS_MIN);
  const header = new ObjectHeader()
    .add(MessageType.linkInfo, linkInfo.finish())
    .add(MessageType.groupInfo, groupInfo.finish());
  if (!isDense) for (const link of links) addLink(header, link);
  addAttributes(header, node.attributes, context.heap);
  return header.appendTo(context);
}

function addLink(header: ObjectHeader, { message, isHard }: EncodedLink): void {
  if (isHard) header.addAddress(MessageType.link, message, message.length - ADDRESS_BYTES);
  else header.add(MessageType.link, message);
}

function encodeLinkTarget(path: string, member: Member, context: FileContext): LinkTarget {
  if (member.type === "soft-link" || member.type === "external-link") return member;
  return { type: "hard", address: encodeMember(path, member, context) };
}

/** Adds the path of the innermost member to an error. */
function withMember(error: unknown, member: string): unknown {
  if (!(error instanceof Hdf5Error) || "member" in error.fields) return error;
  const fields = { ...error.fields, member };
  return new Hdf5Error(error.code, `${member}: ${error.message}`, fields, error);
}

/**
 * A template for files that differ only in their numbers. Filling it in takes a tenth of the time of
 * encoding the file. The bytes are the same, except that large arrays come last, and are not copied.
 *
 * @example
 * const stencil = new Stencil(file({
 *   members: { result_0: dataset([0, 0, 0]) },
 *   attributes: { task_id: 0n, host: "node7" },
 * }));
 * const blocks = stencil.fill([Float64Array.of(1, 2, 3), BigInt64Array.of(7n)]);
 */
export class Stencil {
  readonly #pattern: Buffer;
  readonly #locations: readonly ValueLocation[];

  /**
   * @param root - a sample file, whose strings and names all copies share
   * @throws Hdf5Error as `encodeFile` does, and for compressed or streamed datasets
   */
  constructor(root: GroupNode) {
    const places = { values: [], addresses: [], headers: [], omitsLarge: true };
    this.#pattern = Buffer.concat(encodeParts(root, places).map(requireBytes));
    this.#locations = (places.values as ValueLocation[]).filter(({ isNumbers }) => isNumbers);
  }

  /**
   * Returns the blocks of a copy of the file with new numbers, like {@link encodeFile}.
   *
   * @param numbers - one array for each numeric dataset and attribute, in tree order with a group's members
   *   before its attributes
   * @param copiedTo - as in `DatasetOptions`, for the first array
   * @throws Hdf5Error `invalid-option` if the number or sizes of the arrays differ from the template's
   */
  fill(numbers: readonly TypedArray[], copiedTo = 0): Uint8Array[] {
    const locations = this.#locations;
    if (numbers.length !== locations.length)
      throw sizeMismatchError(numbers.length, locations.length, "arrays");
    const file = joinBlocks([this.#pattern]);
    let largeArrays: FileBody | undefined;
    for (let i = 0; i < locations.length; i++) {
      const array = numbers[i] as TypedArray;
      const { buffer, byteOffset, byteLength } = array;
      const { address, bytes, isOmitted } = locations[i] as ValueLocation;
      if (byteLength !== bytes) throw sizeMismatchError(byteLength, bytes, "bytes");
      if (isOmitted) {
        largeArrays ??= new FileBody(file.length);
        const at = largeArrays.appendElements(numericBlocks(array), i === 0 ? copiedTo : 0);
        file.writeBigUInt64LE(BigInt(at), address);
      } else file.set(new Uint8Array(buffer, byteOffset, byteLength), address);
    }
    for (let i = 0; i < locations.length; i++) {
      const header = locations[i]?.header;
      if (header === undefined || header === locations[i + 1]?.header) continue;
      updateHeaderChecksum(file, header);
    }
    if (largeArrays === undefined) return [file];
    file.writeBigUInt64LE(BigInt(largeArrays.end), END_OF_FILE_AT);
    // The superblock ends with the same checksum as a header.
    updateHeaderChecksum(file, { address: 0, bytes: SUPERBLOCK_BYTES });
    return [file, ...largeArrays.finish().map(requireBytes)];
  }
}

function sizeMismatchError(actual: number, expected: number, what: string): Hdf5Error {
  const message = `${actual} ${what} were given where the pattern has ${expected}`;
  return new Hdf5Error("invalid-option", message, { given: actual, wanted: expected });
}
