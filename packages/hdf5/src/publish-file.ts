// Durable publication: a file appears under its name whole and on the disk, or not at all.
// It decides who wins when two publish the same name. What is inside the file is not its business.

import { randomBytes } from "node:crypto";
import { createReadStream } from "node:fs";
import { dirname } from "node:path";
import { crc32 } from "node:zlib";
import { systemCodeOf } from "@acme/runtime/files";
import { encodeParts } from "./encode-file.js";
import { bytesOf, type Part } from "./file-body.js";
import { WRITE_CALL_MAX_BYTES } from "./limits.js";
import { openTemporary, type TemporaryFile } from "./temporary-files.js";
import type { GroupNode } from "./tree.js";
import { writeError } from "./write-errors.js";
import {
  afterCall,
  backgroundCalls,
  blockingCalls,
  type FileCalls,
  type FlushedFile,
  flushingAhead,
  type Maybe,
  type OpenFile,
  type Written,
  writeParts,
} from "./write-parts.js";
import { type PartHolder, writeWithHolder } from "./write-with-holder.js";

export interface PublishOptions {
  /** Distinguishes the temporary files of attempts at one result, e.g. a run counter. Default 0. */
  readonly attempt?: number | string;
  /** Replace a file of that name. Default false: the file that is there first stays. */
  readonly replace?: boolean;
  /**
   * Wait for the disk in this thread: several times cheaper for small files, where a thread has
   * nothing else to do. Default false.
   */
  readonly blocking?: boolean;
  /**
   * Default true. False: the file is on the disk, its name perhaps not yet, so that a loss of power
   * may take it. For many files in one folder, with {@link syncFolder} after the last.
   */
  readonly syncsFolder?: boolean;
  /**
   * Default true. False: a loss of power may leave a file with its name and without its content;
   * the death of a process still leaves it whole or not at all.
   */
  readonly syncsFile?: boolean;
  /** Default true. False: no checksum is made of what is written, and `crc32` is 0. */
  readonly checksums?: boolean;
  /**
   * What must succeed before the file gets its name. The file is written and flushed meanwhile, so that
   * files with an order wait for the disk together. If this rejects, its error is thrown unchanged.
   */
  readonly after?: Promise<unknown> | undefined;
}

/** What is now at `path`. */
export interface PublishedFile {
  readonly path: string;
  readonly bytes: number;
  /** CRC-32 of the whole file. */
  readonly crc32: number;
  /** False when another file had the name already and was kept; the facts above are its. */
  readonly published: boolean;
}

/**
 * Writes a file so that its name never shows anything partial, even under kill -9: temporary file
 * in the same folder, fsync, hard link to the name (first finisher wins), fsync of the folder.
 * Where hard links are not permitted the file is renamed instead.
 *
 * @param path - the final name; its folder must exist
 * @param root - the tree to write, see {@link file}
 * @param options - who wins, and what is flushed when
 * @returns size and checksum of the file now at `path`, and whether it is ours
 * @throws Hdf5Error `disk-full`, `write-failed` (nothing is left behind), or what encoding throws
 * @example
 * const tree = file({ members: { result_0: dataset([1, 2, 3]) } });
 * const { bytes, published } = await publishFile("out/f_0.h5", tree, { attempt: 1 });
 */
export async function publishFile(
  path: string,
  root: GroupNode,
  options: PublishOptions = {},
): Promise<PublishedFile> {
  return publishBytes(path, encodeParts(root), options);
}

/**
 * Publishes bytes of any kind with the care of {@link publishFile}.
 *
 * @param path - the final name; its folder must exist
 * @param parts - the content, piece after piece
 * @param options - as those of {@link publishFile}
 * @throws Hdf5Error `disk-full`, `write-failed`
 * @example
 * await publishBytes("out/run.json", [Buffer.from("{}")], { replace: true });
 */
export async function publishBytes(
  path: string,
  parts: readonly Part[],
  options: PublishOptions = {},
): Promise<PublishedFile> {
  const [before, own] = await Promise.allSettled([
    options.after,
    publishParts(path, parts, options),
  ]);
  if (before.status === "rejected") throw before.reason;
  if (own.status === "rejected") throw writeError(path, bytesOf(parts), own.reason);
  return own.value;
}

/**
 * Writes a file, replacing one of that name: {@link publishFile} with `replace: true`.
 *
 * @param path - the final name; its folder must exist
 * @param root - the tree to write
 * @throws Hdf5Error as {@link publishFile} does
 * @example
 * await writeFile("f.h5", file({ members: { comp_0: externalLink("f_payload/f_0.h5") } }));
 */
export async function writeFile(path: string, root: GroupNode): Promise<PublishedFile> {
  return publishFile(path, root, { replace: true });
}

async function publishParts(
  path: string,
  parts: readonly Part[],
  options: PublishOptions,
): Promise<PublishedFile> {
  const { attempt = 0, replace = false, blocking = false } = options;
  const { syncsFile = true, syncsFolder = syncsFile } = options;
  const calls = blocking ? blockingCalls : backgroundCalls;
  const temporary = await openTemporary(path, attempt, calls);
  try {
    const written = await writeAndClose(temporary.handle, parts, options);
    await options.after;
    const published = await claimName({ temporary: temporary.path, path, replace }, calls);
    if (syncsFolder) await syncFolder(dirname(path), calls);
    return { path, published, ...(published ? written : await describe(path)) };
  } finally {
    await removeTemporary(temporary.path, calls);
  }
}

async function writeAndClose(
  opened: OpenFile,
  parts: readonly Part[],
  { syncsFile = true, checksums }: PublishOptions,
): Promise<Written> {
  const handle = syncsFile ? flushingAhead(opened) : opened;
  let written: Written;
  try {
    written = await writeParts(handle, parts, checksums);
    if (syncsFile) await handle.sync();
  } catch (error) {
    await closeAnyhow(handle);
    throw error;
  }
  // Network file systems report a full quota at close: this one must not be swallowed.
  await handle.close();
  return written;
}

// Durable publication of several files together: all are written, then flushed at once, then named.
// A file that fails harms no other. Which files belong together is for others to say.

export interface PublishBatchOptions {
  /** Distinguishes the temporary files of attempts at one result. Default 0. */
  readonly attempt?: number | string;
  /**
   * Default true: what {@link PublishBatch.publish} tells of survives a loss of power, with its
   * name. False: only the death of processes.
   */
  readonly syncs?: boolean;
  /** Default: as `syncs`. False: names are not flushed, for {@link syncFolder} after the last batch. */
  readonly syncsFolders?: boolean;
}

/** Written under a temporary name. */
interface Waiting {
  readonly path: string;
  readonly temporary: TemporaryFile<FlushedFile>;
  readonly written: Written;
}

const isOneBlock = (parts: readonly Part[]): parts is readonly [Uint8Array] =>
  parts.length === 1 && parts[0] instanceof Uint8Array && parts[0].length <= WRITE_CALL_MAX_BYTES;

/**
 * Files that get their names together. Small files cost a fraction of what {@link publishFile}
 * takes for each, since a file system that is told to flush many at once does it in one go. A name
 * never shows anything partial, as there; until `publish` there is none.
 *
 * @example
 * const batch = new PublishBatch();
 * for (const i of [0, 1, 2]) {
 *   await batch.add(`out/f_${i}.h5`, file({ members: { result_0: dataset([i]) } }));
 * }
 * for (const outcome of await batch.publish()) {
 *   if (outcome.status === "rejected") console.log(outcome.reason);
 * }
 */
export class PublishBatch {
  readonly #attempt: number | string;
  readonly #syncs: boolean;
  readonly #syncsFolders: boolean;
  #waiting: Waiting[] = [];
  #bytes = 0;
  readonly #folders = new Set<string>();

  constructor(options: PublishBatchOptions = {}) {
    const { attempt = 0, syncs = true, syncsFolders = syncs } = options;
    this.#attempt = attempt;
    this.#syncs = syncs;
    this.#syncsFolders = syncsFolders;
  }

  /** Files that wait for their names. */
  get size(): number {
    return this.#waiting.length;
  }

  /** What they hold together. */
  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Writes one more HDF5 file, under a temporary name.
   *
   * @param path - the name it is to get; its folder must exist
   * @throws Hdf5Error as {@link publishFile} does: then it is not part of the batch
   */
  add(path: string, root: GroupNode): Promise<void> {
    return this.addBytes(path, encodeParts(root));
  }

  /**
   * The same for bytes of any kind.
   *
   * @param holder - another process, which writes the parts that it has
   * @throws Hdf5Error
   */
  async addBytes(path: string, parts: readonly Part[], holder?: PartHolder): Promise<void> {
    // The holder of a failed attempt may still live, and must not find a later file by its name.
    const attempt = holder ? `${this.#attempt}-${randomBytes(4).toString("hex")}` : this.#attempt;
    try {
      const temporary = openTemporary(path, attempt, blockingCalls) as Waiting["temporary"];
      try {
        const { handle } = temporary;
        let written: Written;
        if (holder !== undefined) written = await writeWithHolder(temporary, parts, holder);
        else if (isOneBlock(parts)) written = handle.writeWhole(parts[0]);
        else written = await writeParts(handle, parts);
        this.#waiting.push({ path, temporary, written });
        this.#bytes += written.bytes;
      } catch (error) {
        await closeAnyhow(temporary.handle);
        await removeTemporary(temporary.path, blockingCalls);
        throw error;
      }
    } catch (error) {
      throw writeError(path, bytesOf(parts), error);
    }
  }

  /**
   * Has `publish` flush the name of a file that somebody else published, who may not have got so
   * far before dying.
   */
  keepName(path: string): void {
    this.#folders.add(dirname(path));
  }

  /** Removes the files that wait, so that they never get their names. */
  async discard(): Promise<void> {
    this.#bytes = 0;
    for (const { temporary } of this.#waiting.splice(0)) {
      await closeAnyhow(temporary.handle);
      await removeTemporary(temporary.path, blockingCalls);
    }
  }

  /**
   * Gives all files their names.
   *
   * @returns what is at each path now, in the order of `add`; or why it could not be published
   */
  async publish(): Promise<PromiseSettledResult<PublishedFile>[]> {
    const waiting = this.#waiting;
    this.#waiting = [];
    this.#bytes = 0;
    const unflushed = await this.#flush(waiting);
    const outcomes: PromiseSettledResult<PublishedFile>[] = [];
    for (const one of waiting) {
      const { path, written } = one;
      try {
        let published: boolean;
        try {
          const claim = this.#name(one, unflushed.get(one));
          published = claim === true || (await claim);
        } finally {
          removeTemporary(one.temporary.path, blockingCalls);
        }
        this.keepName(path);
        const value = { path, published, ...(published ? written : await describe(path)) };
        outcomes.push({ status: "fulfilled", value });
      } catch (error) {
        outcomes.push({ status: "rejected", reason: writeError(path, written.bytes, error) });
      }
    }
    const unsure = await this.#syncFolders();
    return outcomes.map((outcome, at) => {
      if (outcome.status === "rejected" || unsure === undefined) return outcome;
      const { path, written } = waiting[at] as Waiting;
      return { status: "rejected", reason: writeError(path, written.bytes, unsure.error) };
    });
  }

  /** @returns why some are not on the disk */
  #flush(waiting: readonly Waiting[]): Promise<ReadonlyMap<Waiting, unknown>> {
    const failures = new Map<Waiting, unknown>();
    return new Promise((resolve) => {
      if (!this.#syncs || waiting.length === 0) return resolve(failures);
      let left = waiting.length;
      for (const one of waiting) {
        const done = (error: unknown) => {
          if (error != null) failures.set(one, error);
          if (--left === 0) resolve(failures);
        };
        const { handle } = one.temporary;
        // In this thread for one alone: handing it over would take longer.
        if (waiting.length === 1) afterCall(handle.sync, done, done);
        else handle.syncBeside(done);
      }
    });
  }

  /** @returns false when the name was taken */
  #name({ path, temporary }: Waiting, notFlushed: unknown): Maybe<boolean> {
    if (notFlushed !== undefined) {
      return closeAnyhow(temporary.handle).then(() => Promise.reject(notFlushed));
    }
    // Network file systems report a full quota at close: this one must not be swallowed.
    temporary.handle.close();
    return claimName({ temporary: temporary.path, path, replace: false }, blockingCalls);
  }

  async #syncFolders(): Promise<{ readonly error: unknown } | undefined> {
    const folders = [...this.#folders];
    this.#folders.clear();
    if (!this.#syncsFolders) return undefined;
    try {
      for (const folder of folders) await syncFolder(folder, blockingCalls);
      return undefined;
    } catch (error) {
      return { error };
    }
  }
}

/** A file system or a kernel setting that does not let us make hard links. */
const NO_HARD_LINKS = new Set(["EPERM", "EACCES", "ENOTSUP", "EOPNOTSUPP", "ENOSYS", "EMLINK"]);
/** A file system that does not know how to sync a folder, or a folder that is gone. */
const NO_FOLDER_SYNC = new Set(["ENOENT", "EINVAL", "EISDIR", "EPERM", "EBADF", "ENOTSUP"]);

interface Claim {
  readonly temporary: string;
  readonly path: string;
  readonly replace: boolean;
}

/** Gives the temporary file its name; false when the name was taken and must be kept. */
function claimName(claim: Claim, calls: FileCalls): Maybe<boolean> {
  const { temporary, path, replace } = claim;
  return afterCall(
    () => (replace ? calls.rename(temporary, path) : calls.link(temporary, path)),
    () => true,
    (error) => (replace ? Promise.reject(error) : claimWithoutLink(claim, error, calls)),
  );
}

/** @param error - why there is no hard link */
async function claimWithoutLink({ temporary, path }: Claim, error: unknown, calls: FileCalls) {
  // A network file system may answer a repeated request with an error though the first one
  // succeeded: whoever has our file under the name has published it.
  const ours = await calls.stat(temporary);
  const there = await statIfThere(path, calls);
  if (there !== undefined && ours.ino === there.ino && ours.dev === there.dev) return true;
  if (systemCodeOf(error) === "EEXIST") return false;
  if (!NO_HARD_LINKS.has(systemCodeOf(error) ?? "")) throw error;
  if (there !== undefined) return false;
  await calls.rename(temporary, path);
  return true;
}

async function statIfThere(path: string, calls: FileCalls) {
  try {
    return await calls.stat(path);
  } catch {
    return undefined;
  }
}

/**
 * Makes sure that the names of the files in a folder are on the disk. Does nothing where the file
 * system does not know how.
 *
 * @param folder - its path
 * @example
 * const tree = file({ members: { result_0: dataset([1]) } });
 * await publishFile("out/f_0.h5", tree, { syncsFolder: false });
 * await syncFolder("out");
 */
export async function syncFolder(
  folder: string,
  calls: FileCalls = backgroundCalls,
): Promise<void> {
  try {
    const handle = await calls.open(folder, "r");
    try {
      await handle.sync();
    } finally {
      await handle.close();
    }
  } catch (error) {
    if (!NO_FOLDER_SYNC.has(systemCodeOf(error) ?? "")) throw error;
  }
}

/** Of a file that is there already. */
async function describe(path: string): Promise<Written> {
  let bytes = 0;
  let sum = 0;
  for await (const chunk of createReadStream(path, { highWaterMark: 1 << 20 })) {
    bytes += (chunk as Buffer).length;
    sum = crc32(chunk as Buffer, sum);
  }
  return { bytes, crc32: sum };
}

/** A temporary file that cannot be deleted must not fail what has been published, nor hide another error. */
function removeTemporary(path: string, calls: FileCalls): Maybe<void> {
  const ignore = () => {};
  return afterCall(() => calls.unlink(path), ignore, ignore);
}

/** What failed before is what matters. */
async function closeAnyhow(handle: OpenFile): Promise<void> {
  try {
    await handle.close();
  } catch {
    // It is gone either way.
  }
}
