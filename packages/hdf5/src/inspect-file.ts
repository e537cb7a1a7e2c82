// Reads back what a file of ours holds: names, shapes and places of its datasets, and its plain
// attributes. It understands only what this package writes, and says so of everything else by
// giving nothing; elements are left where they are.
import { createReadStream } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { dtypeOf } from "./datatype.js";
import { isNumericDtype, type NumericDtype } from "./dtype.js";
import { Hdf5Error, systemCode } from "./errors.js";
import { INSPECTED_AT_ONCE_BYTES, INSPECTED_LINKS_MAX } from "./limits.js";
import { lookup3 } from "./lookup3.js";
import { MessageType } from "./object-header.js";
import { dataset, type Member, streamedDataset } from "./tree.js";

/** One dataset in the root of a file. */
export interface DatasetSummary {
  readonly name: string;
  readonly shape: readonly number[];
  /** The body of the datatype message: equal bytes are equal types. */
  readonly datatype: Uint8Array;
  /** numpy's name for it, if its elements are numbers. */
  readonly dtype: NumericDtype | undefined;
  /** Bytes of the fields that texts are in, if they are in such. */
  readonly textType: `S${number}` | `A${number}` | undefined;
  /** Where its elements lie, when they lie in one piece; `at` is undefined for an empty one. */
  readonly contiguous?: { readonly at: number | undefined; readonly bytes: number };
  /** The elements themselves, of a small file. */
  readonly elements?: Uint8Array;
}

/** What is in the root of a file. */
export interface FileSummary {
  readonly bytes: number;
  readonly datasets: readonly DatasetSummary[];
  /** Whether links lead from there to paths or to other files. */
  readonly hasLinks: boolean;
  /** Attributes of one text or one 64-bit whole number; others are left out. */
  readonly attributes: ReadonlyMap<string, string | bigint>;
}

/**
 * Says what a file written by {@link publishFile} holds. The checksums of all headers are
 * compared, those of elements are not: compare crc32 for that.
 *
 * @param path - the file to look at
 * @param names - the datasets to look at; default: all, which takes long where there are thousands
 * @returns undefined when there is no such file, it is not whole, or of another writer's making
 * @throws Hdf5Error `read-failed` when the file exists and cannot be read
 * @example
 * const found = await inspectFile("f_payload/f_0.h5");
 * console.log(found?.datasets.map(({ name, shape }) => `${name} ${shape}`));
 */
export function inspectFile(
  path: string,
  names?: readonly string[],
): Promise<FileSummary | undefined> {
  return withRoot(path, async (file, messages) => {
    const all = await linksIn(file, messages);
    const hard = all.filter((link) => link !== undefined);
    const wanted = hard.filter(({ name }) => names?.includes(name) ?? true);
    const datasets = await datasetsAt(file, wanted);
    const hasLinks = hard.length < all.length;
    return { bytes: file.size, datasets, hasLinks, attributes: await attributes(file, messages) };
  });
}

/**
 * The datasets of groups in the root of a file, as {@link inspectFile} describes those of the root.
 *
 * @returns by name, those groups that are there; undefined as `inspectFile` does
 * @throws Hdf5Error `read-failed` when the file exists and cannot be read
 * @example
 * const groups = await inspectGroups("f.h5", ["comp_0", "comp_1"]);
 * console.log(groups?.get("comp_1")?.map(({ name }) => name));
 */
export function inspectGroups(
  path: string,
  names: readonly string[],
): Promise<ReadonlyMap<string, readonly DatasetSummary[]> | undefined> {
  return withRoot(path, async (file, messages) => {
    const wanted = new Set(names);
    const groups = new Map<string, readonly DatasetSummary[]>();
    for (const link of await linksIn(file, messages)) {
      if (link === undefined || !wanted.has(link.name)) continue;
      const members = await linksIn(file, await header(file, link.at));
      groups.set(
        link.name,
        await datasetsAt(
          file,
          members.filter((one) => one !== undefined),
        ),
      );
    }
    return groups;
  });
}

async function withRoot<T>(
  path: string,
  read: (file: FileBytes, messages: readonly Message[]) => Promise<T>,
): Promise<T | undefined> {
  try {
    const handle = await open(path, "r");
    try {
      const file = await FileBytes.of(handle);
      const { size, start } = file;
      expectOurs(endOfFile(start.subarray(0, 64)) === size && start[8]! >= 2);
      return await read(file, await header(file, address(start, SUPERBLOCK_BYTES - 12)));
    } finally {
      await handle.close();
    }
  } catch (error) {
    if (systemCode(error) === "ENOENT" || error instanceof NotOurs) return undefined;
    throw new Hdf5Error(
      "read-failed",
      `could not read ${path} (${systemCode(error) || error}); check that it is a readable file`,
      { path, systemCode: systemCode(error) },
      error,
    );
  }
}

/** Thrown inside this file only: these bytes are not what this package writes. */
class NotOurs extends Error {}

function expectOurs(holds: boolean): asserts holds {
  if (!holds) throw new NotOurs();
}

interface Message {
  readonly type: number;
  readonly body: Buffer;
}

async function datasetsAt(file: FileBytes, links: readonly HardLink[]): Promise<DatasetSummary[]> {
  const datasets: DatasetSummary[] = [];
  for (const { name, at } of links) {
    const summary = datasetSummary(name, await header(file, at));
    if (summary !== undefined) datasets.push(withElements(summary, file));
  }
  return datasets;
}

/** A file that is being read; a small one is in memory after a single question to its disk. */
class FileBytes {
  readonly #handle: FileHandle;
  readonly size: number;
  readonly start: Buffer;

  private constructor(handle: FileHandle, size: number, start: Buffer) {
    this.#handle = handle;
    this.size = size;
    this.start = start;
  }

  static async of(handle: FileHandle): Promise<FileBytes> {
    const start = Buffer.allocUnsafe(INSPECTED_AT_ONCE_BYTES);
    const { bytesRead } = await handle.read(start, 0, start.length, 0);
    const isAll = bytesRead < start.length;
    const size = isAll ? bytesRead : (await handle.stat()).size;
    return new FileBytes(handle, size, start.subarray(0, bytesRead));
  }

  get isAllThere(): boolean {
    return this.start.length === this.size;
  }

  async read(at: number, length: number): Promise<Buffer> {
    if (at + length <= this.start.length) return this.start.subarray(at, at + length);
    expectOurs(at + length <= this.size);
    const bytes = Buffer.alloc(length);
    const { bytesRead } = await this.#handle.read(bytes, 0, length, at);
    expectOurs(bytesRead === length);
    return bytes;
  }
}

/** Copies them, so that nobody keeps a whole file for a few numbers. */
function withElements(summary: DatasetSummary, file: FileBytes): DatasetSummary {
  const { contiguous } = summary;
  if (!file.isAllThere || contiguous === undefined) return summary;
  const { at = 0, bytes } = contiguous;
  return { ...summary, elements: new Uint8Array(file.start.subarray(at, at + bytes)) };
}

/** The messages of an object header, once its checksum is found right. */
async function header(file: FileBytes, at: number): Promise<Message[]> {
  const start = await file.read(at, 10);
  expectOurs(start.toString("latin1", 0, 4) === "OHDR" && start[4] === 2 && start[5] === 2);
  const length = start.readUInt32LE(6);
  const whole = await file.read(at, 10 + length + 4);
  expectOurs(whole.readUInt32LE(10 + length) === lookup3(whole.subarray(0, 10 + length)));
  const messages: Message[] = [];
  for (let from = 10; from < 10 + length; ) {
    const bytes = whole.readUInt16LE(from + 1);
    messages.push({ type: whole[from]!, body: whole.subarray(from + 4, from + 4 + bytes) });
    from += 4 + bytes;
  }
  return messages;
}

interface HardLink {
  readonly name: string;
  readonly at: number;
}

/** Undefined for those that lead elsewhere. */
async function linksIn(
  file: FileBytes,
  messages: readonly Message[],
): Promise<readonly (HardLink | undefined)[]> {
  const compact = messages.filter(({ type }) => type === MessageType.link);
  const info = messages.find(({ type }) => type === MessageType.linkInfo)?.body;
  expectOurs(info !== undefined);
  const found = info.readBigUInt64LE(10) === UNDEFINED ? [] : await dense(file, address(info, 10));
  return [...compact.map(({ body }) => linkOf(body).link), ...found];
}

/** Links of a large group: one after another in the block of a heap, see links.ts. */
async function dense(file: FileBytes, at: number): Promise<(HardLink | undefined)[]> {
  const heap = await file.read(at, 146);
  expectOurs(heap.toString("latin1", 0, 4) === "FRHP");
  const count = address(heap, 70);
  expectOurs(count <= INSPECTED_LINKS_MAX);
  const used = address(heap, 46) - address(heap, 30);
  const block = await file.read(address(heap, 132), used);
  const links: (HardLink | undefined)[] = [];
  for (let from = 21; links.length < count; ) {
    const { link, bytes } = linkOf(block.subarray(from));
    links.push(link);
    from += bytes;
  }
  return links;
}

/** @returns no link for one that leads to another file or path */
function linkOf(body: Buffer): { readonly link: HardLink | undefined; readonly bytes: number } {
  expectOurs(body.length > 14 && body[0] === 1 && body[1] === 0x1d);
  const nameBytes = body.readUInt16LE(12);
  const end = 14 + nameBytes;
  const name = body.toString("utf8", 14, end);
  if (body[2] === 0) return { link: { name, at: address(body, end) }, bytes: end + 8 };
  return { link: undefined, bytes: end + 2 + body.readUInt16LE(end) };
}

function datasetSummary(name: string, messages: readonly Message[]): DatasetSummary | undefined {
  const bodyOf = (wanted: number) => messages.find(({ type }) => type === wanted)?.body;
  const space = bodyOf(MessageType.dataspace);
  const datatype = bodyOf(MessageType.datatype);
  const layout = bodyOf(MessageType.layout);
  if (space === undefined || datatype === undefined || layout === undefined) return undefined;
  const shape = Array.from({ length: space[1]! }, (_, i) => address(space, 4 + 8 * i));
  const type = dtypeOf(datatype);
  const types =
    type === undefined || isNumericDtype(type)
      ? { dtype: type, textType: undefined }
      : { dtype: undefined, textType: type };
  const summary = { name, shape, datatype, ...types };
  if (layout[0] !== 3 || layout[1] !== 1) return summary;
  const at = layout.readBigUInt64LE(2) === UNDEFINED ? undefined : address(layout, 2);
  return { ...summary, contiguous: { at, bytes: address(layout, 10) } };
}

async function attributes(
  file: FileBytes,
  messages: readonly Message[],
): Promise<Map<string, string | bigint>> {
  const found = new Map<string, string | bigint>();
  for (const { type, body } of messages) {
    if (type !== MessageType.attribute) continue;
    const [nameBytes, typeBytes, spaceBytes] = [2, 4, 6].map((at) => body.readUInt16LE(at));
    const typeAt = 9 + nameBytes!;
    const spaceAt = typeAt + typeBytes!;
    const isScalar = body[spaceAt + 1] === 0;
    const name = body.toString("utf8", 9, typeAt - 1);
    const value = body.subarray(spaceAt + spaceBytes!);
    const kind = body[typeAt]! & 0x0f;
    if (isScalar && kind === 9) found.set(name, await heapText(file, value));
    if (isScalar && kind === 0 && value.length === 8) found.set(name, value.readBigInt64LE(0));
  }
  return found;
}

/** A text of variable length: length, address of its heap collection, number in there. */
async function heapText(file: FileBytes, reference: Buffer): Promise<string> {
  const length = reference.readUInt32LE(0);
  const wanted = reference.readUInt32LE(12);
  if (length === 0) return "";
  const at = address(reference, 4);
  const start = await file.read(at, 16);
  expectOurs(start.toString("latin1", 0, 4) === "GCOL");
  const collection = await file.read(at, address(start, 8));
  for (let from = 16; from + 16 <= collection.length; ) {
    const bytes = address(collection, from + 8);
    const index = collection.readUInt16LE(from);
    if (index === wanted) return collection.toString("utf8", from + 16, from + 16 + length);
    expectOurs(index !== 0);
    from += 16 + Math.ceil(bytes / 8) * 8;
  }
  throw new NotOurs();
}

const UNDEFINED = 0xffff_ffff_ffff_ffffn;

function address(bytes: Buffer, at: number): number {
  const value = Number(bytes.readBigUInt64LE(at));
  expectOurs(Number.isSafeInteger(value));
  return value;
}

// The first bytes of a file: its signature, and the end-of-file field that tells whole from cut.
// Reads as little as that takes; the superblock of a new file is written by encode-file.ts.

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
    if (systemCode(error) === "ENOENT") return false;
    throw new Hdf5Error(
      "read-failed",
      `could not read ${path} (${systemCode(error)}); check that it is a readable file`,
      { path, systemCode: systemCode(error) },
      error,
    );
  }
}

/** The end-of-file field, or undefined when these bytes are no intact superblock. */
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

// A dataset of a file of ours as a member of another file. Numbers are copied while the other file
// is written, text is read at once; nothing is understood of what they mean.

/** Class of text of variable length, whose elements only refer to a heap. */
const VARIABLE_LENGTH = 9;
const REFERENCE_BYTES = 16;
const CHUNK_BYTES = 1 << 20;

/**
 * A copy of one dataset, for another file.
 *
 * @param path - the file that it is in; it has to stay until the copy is written
 * @param summary - which one, as {@link inspectFile} describes it
 * @returns undefined for one that was compressed or is virtual
 * @example
 * await publishFile("f_0.h5", file({ members: { result_0: dataset([1, 2]) } }));
 * const found = await inspectFile("f_0.h5");
 * const copy = await copyDataset("f_0.h5", found.datasets[0]);
 * await publishFile("f.h5", file({ members: { result_0: copy } }));
 */
export async function copyDataset(
  path: string,
  { shape, datatype, contiguous }: DatasetSummary,
): Promise<Member | undefined> {
  if (contiguous === undefined) return undefined;
  const { at, bytes } = contiguous;
  if ((datatype[0]! & 0x0f) === VARIABLE_LENGTH) {
    const data = at === undefined ? [] : await readTexts(path, at, bytes);
    return dataset({ data, shape, dtype: "str" });
  }
  const blocks = (): AsyncIterable<Uint8Array> =>
    createReadStream(path, {
      start: at ?? 0,
      end: (at ?? 0) + bytes - 1,
      highWaterMark: CHUNK_BYTES,
    });
  return streamedDataset({ shape, dtype: datatype, blocks });
}

async function readTexts(path: string, at: number, bytes: number): Promise<string[]> {
  const handle = await open(path, "r");
  try {
    const file = await FileBytes.of(handle);
    const references = await file.read(at, bytes);
    const texts: string[] = [];
    for (let from = 0; from < bytes; from += REFERENCE_BYTES) {
      texts.push(await heapText(file, references.subarray(from, from + REFERENCE_BYTES)));
    }
    return texts;
  } finally {
    await handle.close();
  }
}
