// Reads the metadata of an HDF5 file: the names, shapes and locations of its datasets, and its simple attributes.
// Only files written by this package are supported; other files yield undefined. Start at `inspectFile`, which
// describes the root group. `indexGroups` does so for the groups below it, `readTexts` reads variable-length
// strings, and `isCompleteFile` detects a truncated file.

import { type FileHandle, open } from "node:fs/promises";
import { isGone, statOpened, systemErrorCode } from "@acme/runtime/files";
import { isNumericDtype, itemBytes, type NumericDtype } from "../arrays/dtype.js";
import { decodeDtype } from "../encode/datatype.js";
import { lookup3 } from "../encode/lookup3.js";
import { MessageType } from "../encode/object-header.js";
import { Hdf5Error } from "../errors.js";
import { INSPECT_READ_BYTES, INSPECTED_LINKS_MAX } from "../limits.js";

/** One dataset in the root of a file. */
export interface DatasetSummary {
  readonly name: string;
  readonly shape: readonly number[];
  /** The body of the datatype message: equal bytes are equal types. */
  readonly datatype: Uint8Array;
  /** The numpy dtype, if the elements are numeric. */
  readonly dtype: NumericDtype | undefined;
  /** The string type, if the elements are fixed-width strings. */
  readonly textType: `S${number}` | `A${number}` | undefined;
  /** The location of the elements, if they are contiguous. `at` is undefined for an empty dataset. */
  readonly contiguous?: { readonly at: number | undefined; readonly bytes: number };
  /** The elements' bytes, if the file was small enough to be read whole. */
  readonly elements?: Uint8Array;
  /** Set if the dataset's file is embedded in another file. `contiguous.at` is then relative to the outer file. */
  readonly within?: EmbeddedFile;
}

/** An HDF5 file stored as a byte range of another file. */
export interface EmbeddedFile {
  readonly path: string;
  readonly at: number;
  readonly size: number;
  /** All its bytes, if they have been read already. */
  readonly content?: Buffer | undefined;
}

/** The contents of a file's root group. */
export interface FileSummary {
  readonly bytes: number;
  readonly datasets: readonly DatasetSummary[];
  /** Whether the root has soft or external links. */
  readonly hasLinks: boolean;
  /** The scalar string and 64-bit integer attributes. Other attributes are omitted. */
  readonly attributes: ReadonlyMap<string, string | bigint>;
}

/**
 * Describes a file written by {@link publishFile}. Verifies header checksums, but not the elements: compare
 * the file's crc32 for that.
 *
 * @param source - the file's path, its bytes, or its location within another file
 * @param names - the datasets to inspect; the default is all, which is slow if there are thousands
 * @returns undefined if the file is missing, incomplete, or from another writer
 * @throws Hdf5Error `read-failed` if the file exists but cannot be read
 * @example
 * const found = await inspectFile("f_payload/f_0.h5");
 * console.log(found?.datasets.map(({ name, shape }) => `${name} ${shape}`));
 */
export function inspectFile(
  source: string | Buffer | EmbeddedFile,
  names?: readonly string[],
): Promise<FileSummary | undefined> {
  return withRoot(source, async (file, messages) => {
    const allLinks = await readLinks(file, messages);
    const hardLinks = allLinks.filter((link) => link !== undefined);
    const selectedLinks = hardLinks.filter(({ name }) => names?.includes(name) ?? true);
    const summaries = await readDatasets(file, selectedLinks);
    const datasets = isEmbedded(source)
      ? summaries.map((one) => rebaseToOuterFile(source, one))
      : summaries;
    const hasLinks = hardLinks.length < allLinks.length;
    return {
      bytes: file.size,
      datasets,
      hasLinks,
      attributes: await readAttributes(file, messages),
    };
  });
}

const isEmbedded = (source: string | Buffer | EmbeddedFile): source is EmbeddedFile =>
  typeof source === "object" && "size" in source;

function rebaseToOuterFile(
  { path, at, size }: EmbeddedFile,
  summary: DatasetSummary,
): DatasetSummary {
  const { contiguous } = summary;
  if (contiguous?.at === undefined) return summary;
  const within = { path, at, size };
  return { ...summary, within, contiguous: { ...contiguous, at: at + contiguous.at } };
}

/** Returns the datasets of the named groups, omitting missing groups. Undefined if the file no longer exists. */
export type GroupIndex = (
  names: readonly string[],
) => Promise<ReadonlyMap<string, readonly DatasetSummary[]> | undefined>;

/**
 * Indexes the groups in a file's root, so that they can be inspected a few at a time.
 *
 * @returns undefined in the same cases as {@link inspectFile}
 * @throws Hdf5Error `read-failed` if the file exists but cannot be read
 * @example
 * const inspectGroups = await indexGroups("f.h5");
 * const groups = await inspectGroups?.(["comp_0", "comp_1"]);
 * console.log(groups?.get("comp_1")?.map(({ name }) => name));
 */
export async function indexGroups(path: string): Promise<GroupIndex | undefined> {
  const links = await withRoot(path, readLinks);
  if (links === undefined) return undefined;
  const addressByName = new Map(
    links.filter((link) => link !== undefined).map((l) => [l.name, l.at]),
  );
  return (names) =>
    withRoot(path, async (file) => {
      const groups = new Map<string, readonly DatasetSummary[]>();
      for (const name of names) {
        const at = addressByName.get(name);
        if (at === undefined) continue;
        const members = await readLinks(file, await readHeader(file, at));
        const hardLinks = members.filter((link) => link !== undefined);
        groups.set(name, await readDatasets(file, hardLinks));
      }
      return groups;
    });
}

/** Opens a file and calls `read` with its root group's messages. Undefined if it is missing, incomplete or foreign. */
async function withRoot<T>(
  source: string | Buffer | EmbeddedFile,
  read: (file: FileBytes, messages: readonly Message[]) => Promise<T>,
): Promise<T | undefined> {
  const embedded = isEmbedded(source) ? source : undefined;
  const path = typeof source === "string" ? source : (embedded?.path ?? "a file in memory");
  const content = Buffer.isBuffer(source) ? source : embedded?.content;
  try {
    const handle = content === undefined ? await open(path, "r") : undefined;
    try {
      // Refresh the file system's cached attributes, because another host may have replaced the file.
      const file = handle
        ? await FileBytes.of(handle, statOpened(handle.fd, path).size, embedded)
        : new FileBytes(content as Buffer);
      const { size, start } = file;
      assertOwnFormat(endOfFile(start.subarray(0, 64)) === size && start[8]! >= 2);
      return await read(file, await readHeader(file, readUint64(start, SUPERBLOCK_BYTES - 12)));
    } finally {
      await handle?.close();
    }
  } catch (error) {
    if (isGone(error) || error instanceof ForeignFileError) return undefined;
    throw new Hdf5Error(
      "read-failed",
      `could not read ${path} (${systemErrorCode(error) || error}); check that it is a readable file`,
      { path, systemCode: systemErrorCode(error) ?? "" },
      error,
    );
  }
}

/** An internal signal that the bytes were not written by this package. */
class ForeignFileError extends Error {}

function assertOwnFormat(condition: boolean): asserts condition {
  if (!condition) throw new ForeignFileError();
}

export interface Message {
  readonly type: number;
  readonly body: Buffer;
}

async function readDatasets(
  file: FileBytes,
  links: readonly HardLink[],
): Promise<DatasetSummary[]> {
  const datasets: DatasetSummary[] = [];
  for (const { name, at } of links) {
    const summary = datasetSummary(name, await readHeader(file, at));
    if (summary !== undefined) datasets.push(withElements(summary, file));
  }
  return datasets;
}

/** A file being read. A small file is loaded with a single read call. */
class FileBytes {
  readonly #handle: FileHandle | undefined;
  /** The offset of an embedded file within the outer file. */
  readonly #origin: number;
  readonly size: number;
  readonly start: Buffer;

  constructor(start: Buffer, size = start.length, handle?: FileHandle, origin = 0) {
    this.#origin = origin;
    this.#handle = handle;
    this.size = size;
    this.start = start;
  }

  static async of(
    handle: FileHandle,
    fileBytes: number,
    embedded?: EmbeddedFile,
  ): Promise<FileBytes> {
    const start = Buffer.allocUnsafe(Math.min(INSPECT_READ_BYTES, embedded?.size ?? Infinity));
    const { bytesRead } = await handle.read(start, 0, start.length, embedded?.at ?? 0);
    const reachedEnd = bytesRead < start.length;
    const size = reachedEnd ? bytesRead : (embedded?.size ?? fileBytes);
    return new FileBytes(start.subarray(0, bytesRead), size, handle, embedded?.at);
  }

  get isComplete(): boolean {
    return this.start.length === this.size;
  }

  async read(at: number, length: number): Promise<Buffer> {
    if (at + length <= this.start.length) return this.start.subarray(at, at + length);
    assertOwnFormat(at + length <= this.size && this.#handle !== undefined);
    const bytes = Buffer.alloc(length);
    const { bytesRead } = await this.#handle.read(bytes, 0, length, this.#origin + at);
    assertOwnFormat(bytesRead === length);
    return bytes;
  }
}

/** Attaches a copy of the elements, since a view would keep the whole file in memory. */
function withElements(summary: DatasetSummary, file: FileBytes): DatasetSummary {
  const { contiguous } = summary;
  if (!file.isComplete || contiguous === undefined) return summary;
  const { at = 0, bytes } = contiguous;
  return { ...summary, elements: new Uint8Array(file.start.subarray(at, at + bytes)) };
}

/** Verifies an object header's checksum and returns its messages. */
async function readHeader(file: FileBytes, at: number): Promise<Message[]> {
  const start = await file.read(at, 10);
  assertOwnFormat(start.toString("latin1", 0, 4) === "OHDR" && start[4] === 2 && start[5] === 2);
  const length = start.readUInt32LE(6);
  const headerBytes = await file.read(at, 10 + length + 4);
  assertOwnFormat(
    headerBytes.readUInt32LE(10 + length) === lookup3(headerBytes.subarray(0, 10 + length)),
  );
  return parseMessages(headerBytes.subarray(0, 10 + length));
}

/** @param headerBytes - an object header without its checksum */
export function parseMessages(headerBytes: Buffer): Message[] {
  const messages: Message[] = [];
  for (let from = 10; from < headerBytes.length; ) {
    const bytes = headerBytes.readUInt16LE(from + 1);
    messages.push({
      type: headerBytes[from]!,
      body: headerBytes.subarray(from + 4, from + 4 + bytes),
    });
    from += 4 + bytes;
  }
  return messages;
}

export interface HardLink {
  readonly name: string;
  readonly at: number;
}

/** Returns a group's links, with undefined for each soft or external link. */
async function readLinks(
  file: FileBytes,
  messages: readonly Message[],
): Promise<readonly (HardLink | undefined)[]> {
  const compact = messages.filter(({ type }) => type === MessageType.link);
  const info = messages.find(({ type }) => type === MessageType.linkInfo)?.body;
  assertOwnFormat(info !== undefined);
  const denseLinks =
    info.readBigUInt64LE(10) === UNDEFINED ? [] : await readDenseLinks(file, readUint64(info, 10));
  return [...compact.map(({ body }) => parseLink(body).link), ...denseLinks];
}

/** Reads the links of a large group, which are stored consecutively in one heap block; see dense-links.ts. */
async function readDenseLinks(file: FileBytes, at: number): Promise<(HardLink | undefined)[]> {
  // The offsets are those of the fields that `heapHeader` writes. The links follow a block header of 21 bytes.
  const heap = await file.read(at, 146);
  assertOwnFormat(heap.toString("latin1", 0, 4) === "FRHP");
  const count = readUint64(heap, 70);
  assertOwnFormat(count <= INSPECTED_LINKS_MAX);
  const usedBytes = readUint64(heap, 46) - readUint64(heap, 30);
  const block = await file.read(readUint64(heap, 132), usedBytes);
  const links: (HardLink | undefined)[] = [];
  for (let from = 21; links.length < count; ) {
    const { link, bytes } = parseLink(block.subarray(from));
    links.push(link);
    from += bytes;
  }
  return links;
}

/** Parses a link message. `link` is undefined for a soft or external link. */
export function parseLink(body: Buffer): {
  readonly link: HardLink | undefined;
  readonly bytes: number;
} {
  // Expect the version and flags that `encodeLink` writes, which fix the offsets below.
  assertOwnFormat(body.length > 14 && body[0] === 1 && body[1] === 0x1d);
  const nameBytes = body.readUInt16LE(12);
  const end = 14 + nameBytes;
  const name = body.toString("utf8", 14, end);
  if (body[2] === 0) return { link: { name, at: readUint64(body, end) }, bytes: end + 8 };
  return { link: undefined, bytes: end + 2 + body.readUInt16LE(end) };
}

export function datasetSummary(
  name: string,
  messages: readonly Message[],
): DatasetSummary | undefined {
  const bodyOf = (messageType: number) => messages.find(({ type }) => type === messageType)?.body;
  const space = bodyOf(MessageType.dataspace);
  const datatype = bodyOf(MessageType.datatype);
  const layout = bodyOf(MessageType.layout);
  if (space === undefined || datatype === undefined || layout === undefined) return undefined;
  const shape = Array.from({ length: space[1]! }, (_, i) => readUint64(space, 4 + 8 * i));
  const type = decodeDtype(datatype);
  const types =
    type === undefined || isNumericDtype(type)
      ? { dtype: type, textType: undefined }
      : { dtype: undefined, textType: type };
  // Copy the datatype, since a view would keep the whole start of the file in memory.
  const summary = { name, shape, datatype: Buffer.from(datatype), ...types };
  // Only a contiguous layout (message version 3, class 1) has a single location.
  if (layout[0] !== 3 || layout[1] !== 1) return summary;
  const at = layout.readBigUInt64LE(2) === UNDEFINED ? undefined : readUint64(layout, 2);
  return { ...summary, contiguous: { at, bytes: readUint64(layout, 10) } };
}

async function readAttributes(
  file: FileBytes,
  messages: readonly Message[],
): Promise<Map<string, string | bigint>> {
  const values = new Map<string, string | bigint>();
  for (const { type, body } of messages) {
    if (type !== MessageType.attribute) continue;
    const [nameBytes, typeBytes, spaceBytes] = [2, 4, 6].map((at) => body.readUInt16LE(at));
    const typeAt = 9 + nameBytes!;
    const spaceAt = typeAt + typeBytes!;
    const isScalar = body[spaceAt + 1] === 0;
    const name = body.toString("utf8", 9, typeAt - 1);
    const value = body.subarray(spaceAt + spaceBytes!);
    // The datatype's class: 9 is a variable-length string, and 0 an integer.
    const kind = body[typeAt]! & 0x0f;
    if (isScalar && kind === 9) values.set(name, await readHeapText(file, value));
    if (isScalar && kind === 0 && value.length === 8) values.set(name, value.readBigInt64LE(0));
  }
  return values;
}

/** Reads the variable-length strings whose references are in the given byte range. */
export async function readTexts(
  path: string,
  at: number,
  bytes: number,
  within?: EmbeddedFile,
): Promise<string[]> {
  const texts = await withRoot(within ?? path, async (file) => {
    const references = await file.read(at - (within?.at ?? 0), bytes);
    const strings: string[] = [];
    for (let from = 0; from < bytes; from += itemBytes("str")) {
      strings.push(await readHeapText(file, references.subarray(from)));
    }
    return strings;
  });
  if (texts !== undefined) return texts;
  throw new Hdf5Error("read-failed", `${path} is gone or damaged`, { path });
}

/** Reads a string from its reference, which holds the length, the collection's address and the object's index. */
async function readHeapText(file: FileBytes, reference: Buffer): Promise<string> {
  const length = reference.readUInt32LE(0);
  const objectIndex = reference.readUInt32LE(12);
  if (length === 0) return "";
  const at = readUint64(reference, 4);
  const start = await file.read(at, 16);
  assertOwnFormat(start.toString("latin1", 0, 4) === "GCOL");
  const collection = await file.read(at, readUint64(start, 8));
  for (let from = 16; from + 16 <= collection.length; ) {
    const bytes = readUint64(collection, from + 8);
    const index = collection.readUInt16LE(from);
    if (index === objectIndex) return collection.toString("utf8", from + 16, from + 16 + length);
    assertOwnFormat(index !== 0);
    from += 16 + Math.ceil(bytes / 8) * 8;
  }
  throw new ForeignFileError();
}

const UNDEFINED = 0xffff_ffff_ffff_ffffn;

export function readUint64(bytes: Buffer, at: number): number {
  const value = Number(bytes.readBigUInt64LE(at));
  assertOwnFormat(Number.isSafeInteger(value));
  return value;
}

export const SIGNATURE = Uint8Array.of(0x89, 0x48, 0x44, 0x46, 0x0d, 0x0a, 0x1a, 0x0a);

/** Size of a superblock of version 2 or 3. */
export const SUPERBLOCK_BYTES = 48;

/** Where superblocks of each version keep the end-of-file address. */
const END_OF_FILE_AT: readonly number[] = [40, 44, 28, 28];

/**
 * Whether a file is a whole HDF5 file: its superblock is intact and the end-of-file field in it
 * equals the size of the file. This finds truncation, not damage inside: compare crc32 for that.
 *
 * @param path - the file to look at
 * @returns false also when there is no such file
 * @throws Hdf5Error `read-failed` when the file exists and cannot be read
 * @example
 * if (!(await isCompleteFile("f_payload/f_0.h5"))) console.log("run task 0 again");
 */
export async function isCompleteFile(path: string): Promise<boolean> {
  try {
    const handle = await open(path, "r");
    try {
      const { size } = await handle.stat();
      const start = new Uint8Array(64);
      const { bytesRead } = await handle.read(start, 0, start.length, 0);
      return endOfFile(start.subarray(0, bytesRead)) === size;
    } finally {
      await handle.close();
    }
  } catch (error) {
    if (isGone(error)) return false;
    throw new Hdf5Error(
      "read-failed",
      `could not read ${path} (${systemErrorCode(error)}); check that it is a readable file`,
      { path, systemCode: systemErrorCode(error) ?? "" },
      error,
    );
  }
}

/** Returns the end-of-file field, or undefined if the bytes are not a valid superblock. */
function endOfFile(bytes: Uint8Array): number | undefined {
  if (bytes.length < SUPERBLOCK_BYTES + 4) return undefined;
  if (!SIGNATURE.every((byte, i) => bytes[i] === byte)) return undefined;
  const version = bytes[8]!;
  const at = END_OF_FILE_AT[version];
  if (at === undefined) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset);
  if (version >= 2) {
    const checksumAt = SUPERBLOCK_BYTES - 4;
    const sum = lookup3(bytes.subarray(0, checksumAt));
    if (sum !== view.getUint32(checksumAt, true)) return undefined;
  }
  return Number(view.getBigUint64(at, true));
}
