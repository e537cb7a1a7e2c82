// Publishes files atomically and durably: a file appears under its final name complete and flushed, or not at all.
// If two writers publish the same name, the first wins unless `replace` is set. `publishFile` writes an HDF5 tree,
// and `publishBytes` any content. `PublishBatch`, in the second half, is cheaper for many small files.
import { randomBytes } from "node:crypto";
import { dirname } from "node:path";
import { encodeParts } from "./encode-file.js";
import { type Part, totalPartBytes } from "./file-body.js";
import { claimName, closeQuietly, measureFile, removeTemporary, syncFolder } from "./file-steps.js";
import { EAGER_FLUSH_MIN_BYTES, WRITE_CALL_MAX_BYTES } from "./limits.js";
import { openTemporary, type TemporaryFile } from "./temporary-files.js";
import type { GroupNode } from "./tree.js";
import { writeError } from "./write-errors.js";
import {
  afterCall,
  type BlockingFile,
  backgroundCalls,
  blockingCalls,
  blockingExceptFlushes,
  type MaybePromise,
  type OpenFile,
  type WriteResult,
  withBackgroundFlush,
  writeParts,
} from "./write-parts.js";
import { type PartHolder, writeWithHolder } from "./write-with-holder.js";

export interface PublishOptions {
  /** Distinguishes the temporary files of attempts at one result, e.g. a run counter. Default 0. */
  readonly attempt?: number | string;
  /** Whether to replace an existing file. Default false: the existing file is kept. */
  readonly replace?: boolean;
  /**
   * Whether to use synchronous I/O except for flushes, which is several times cheaper for small files.
   * Default false.
   */
  readonly blocking?: boolean;
  /**
   * Whether to fsync the folder. Defaults to `syncsFile`. If false, a power failure may lose the file's
   * name. To publish many files in one folder, set this to false and call {@link syncFolder} after the
   * last.
   */
  readonly syncsFolder?: boolean;
  /**
   * Whether to fsync the file. Default true. If false, a power failure may leave the name without its
   * content, but a process crash still cannot leave a partial file.
   */
  readonly syncsFile?: boolean;
  /** Whether to compute a checksum. Default true. If false, `crc32` is 0. */
  readonly checksums?: boolean;
  /**
   * A promise that must resolve before the file gets its name. The file is written and flushed meanwhile,
   * so files that must appear in order can be flushed in parallel. A rejection is rethrown unchanged.
   */
  readonly after?: Promise<unknown> | undefined;
  /**
   * Called immediately before the file gets its name, and prevents that by throwing. It is called again
   * after any failure, and an error that it throws then is passed on unchanged.
   */
  readonly guard?: (() => void) | undefined;
}

/** Describes the file that is now at `path`. */
export interface PublishedFile {
  readonly path: string;
  readonly bytes: number;
  /** CRC-32 of the whole file. */
  readonly crc32: number;
  /** False if an existing file was kept. The other fields then describe that file. */
  readonly published: boolean;
}

/**
 * Writes a file atomically, even under kill -9. It writes a temporary file in the same folder, fsyncs it,
 * hard-links it to the final name (the first writer wins), and fsyncs the folder. If hard links are not
 * permitted, the file is renamed instead.
 *
 * @param path - the final name; its folder must exist
 * @param root - the tree to write, see {@link file}
 * @param options - whether to replace an existing file, and what to flush
 * @returns the size and checksum of the file now at `path`, and whether this call wrote it
 * @throws Hdf5Error `disk-full`, `write-failed` (nothing is left behind), or an encoding error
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
 * Publishes arbitrary bytes with the same guarantees as {@link publishFile}.
 *
 * @param path - the final name; its folder must exist
 * @param parts - the blocks of the content, in order
 * @param options - as for {@link publishFile}
 * @throws Hdf5Error `disk-full`, `write-failed`
 * @example
 * await publishBytes("out/run.json", [Buffer.from("{}")], { replace: true });
 */
export async function publishBytes(
  path: string,
  parts: readonly Part[],
  options: PublishOptions = {},
): Promise<PublishedFile> {
  const [prerequisite, publication] = await Promise.allSettled([
    options.after,
    publishParts(path, parts, options),
  ]);
  if (prerequisite.status === "rejected") throw prerequisite.reason;
  if (publication.status === "fulfilled") return publication.value;
  // If the guard throws now, its error is the likely cause of the failure, so report that one.
  options.guard?.();
  throw writeError(path, totalPartBytes(parts), publication.reason);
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
  const calls = blocking ? blockingExceptFlushes : backgroundCalls;
  const temporary = await openTemporary(path, attempt, calls);
  try {
    const written = await writeAndClose(temporary.handle, parts, options);
    await options.after;
    options.guard?.();
    const published = await claimName({ temporary: temporary.path, path, replace }, calls);
    if (syncsFolder) await syncFolder(dirname(path), calls);
    return { path, published, ...(published ? written : await measureFile(path)) };
  } finally {
    await removeTemporary(temporary.path, calls);
  }
}

async function writeAndClose(
  openFile: OpenFile,
  parts: readonly Part[],
  { syncsFile = true, checksums }: PublishOptions,
): Promise<WriteResult> {
  const handle = syncsFile ? withBackgroundFlush(openFile) : openFile;
  let written: WriteResult;
  try {
    written = await writeParts(handle, parts, checksums);
    if (syncsFile) await handle.sync();
  } catch (error) {
    await closeQuietly(handle);
    throw error;
  }
  // Network file systems report an exceeded quota on close, so errors here must propagate.
  await handle.close();
  return written;
}

// A batch writes several files, flushes them together, and then names them. If one file fails, the others
// are unaffected.

export interface PublishBatchOptions {
  /** Distinguishes the temporary files of attempts at one result. Default 0. */
  readonly attempt?: number | string;
  /**
   * Whether to fsync, so that published files and their names survive a power failure. Default true. If
   * false, they survive only process crashes.
   */
  readonly syncs?: boolean;
  /** Whether to fsync the folders. Defaults to `syncs`. If false, call {@link syncFolder} after the last batch. */
  readonly syncsFolders?: boolean;
}

/** A file that has been written under a temporary name. */
interface StagedFile {
  readonly path: string;
  readonly temporary: TemporaryFile<BlockingFile>;
  readonly written: WriteResult;
  /** Set once the file's flush has started. Resolves to its error, if any. */
  readonly flushing: Promise<unknown> | undefined;
}

const isOneBlock = (parts: readonly Part[]): parts is readonly [Uint8Array] =>
  parts.length === 1 && parts[0] instanceof Uint8Array && parts[0].length <= WRITE_CALL_MAX_BYTES;

/**
 * Publishes several files together. For small files this is much cheaper than {@link publishFile}, because
 * the file system combines concurrent flushes. Each file appears atomically, and none appears before
 * `publish`.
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
  #staged: StagedFile[] = [];
  #bytes = 0;
  readonly #folders = new Set<string>();

  constructor(options: PublishBatchOptions = {}) {
    const { attempt = 0, syncs = true, syncsFolders = syncs } = options;
    this.#attempt = attempt;
    this.#syncs = syncs;
    this.#syncsFolders = syncsFolders;
  }

  /** The number of unpublished files. */
  get size(): number {
    return this.#staged.length;
  }

  /** The total size of the unpublished files. */
  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Writes an HDF5 file under a temporary name.
   *
   * @param path - the final name; its folder must exist
   * @throws Hdf5Error as {@link publishFile} does, in which case the file is not added
   */
  add(path: string, root: GroupNode): Promise<void> {
    return this.addBytes(path, encodeParts(root));
  }

  /**
   * Like `add`, but for arbitrary bytes.
   *
   * @param holder - another process, which writes the parts that it holds
   * @throws Hdf5Error
   */
  async addBytes(path: string, parts: readonly Part[], holder?: PartHolder): Promise<void> {
    // Randomize the name, so that the `holder` process of an earlier, failed attempt cannot write here.
    const attempt = holder ? `${this.#attempt}-${randomBytes(4).toString("hex")}` : this.#attempt;
    try {
      const temporary = openTemporary(path, attempt, blockingCalls) as StagedFile["temporary"];
      try {
        const { handle } = temporary;
        let written: WriteResult;
        if (holder !== undefined) written = await writeWithHolder(temporary, parts, holder);
        else if (isOneBlock(parts)) written = handle.writeWhole(parts[0]);
        else written = await writeParts(handle, parts);
        const flushing =
          this.#syncs && written.bytes >= EAGER_FLUSH_MIN_BYTES
            ? new Promise((resolve) => handle.syncInBackground(resolve))
            : undefined;
        this.#staged.push({ path, temporary, written, flushing });
        this.#bytes += written.bytes;
      } catch (error) {
        await closeQuietly(temporary.handle);
        await removeTemporary(temporary.path, blockingCalls);
        throw error;
      }
    } catch (error) {
      throw writeError(path, totalPartBytes(parts), error);
    }
  }

  /**
   * Makes `publish` also fsync the folder of `path`, in case the process that wrote the file died before
   * doing so.
   */
  keepName(path: string): void {
    this.#folders.add(dirname(path));
  }

  /** Deletes the unpublished files. */
  async discard(): Promise<void> {
    this.#bytes = 0;
    for (const { temporary, flushing } of this.#staged.splice(0)) {
      await flushing;
      await closeQuietly(temporary.handle);
      await removeTemporary(temporary.path, blockingCalls);
    }
  }

  /**
   * Flushes all files and gives them their final names.
   *
   * @returns the file at each path, or the error that prevented publication, in the order of `add`
   */
  async publish(): Promise<PromiseSettledResult<PublishedFile>[]> {
    const stagedFiles = this.#staged;
    this.#staged = [];
    this.#bytes = 0;
    const flushErrors = await this.#flush(stagedFiles);
    const outcomes: PromiseSettledResult<PublishedFile>[] = [];
    for (const staged of stagedFiles) {
      const { path, written } = staged;
      try {
        let published: boolean;
        try {
          const claim = this.#claimName(staged, flushErrors.get(staged));
          published = claim === true || (await claim);
        } finally {
          removeTemporary(staged.temporary.path, blockingCalls);
        }
        this.keepName(path);
        const value = { path, published, ...(published ? written : await measureFile(path)) };
        outcomes.push({ status: "fulfilled", value });
      } catch (error) {
        outcomes.push({ status: "rejected", reason: writeError(path, written.bytes, error) });
      }
    }
    const folderSyncFailure = await this.#syncFolders();
    return outcomes.map((outcome, at) => {
      if (outcome.status === "rejected" || folderSyncFailure === undefined) return outcome;
      const { path, written } = stagedFiles[at] as StagedFile;
      return {
        status: "rejected",
        reason: writeError(path, written.bytes, folderSyncFailure.error),
      };
    });
  }

  /** Flushes the files concurrently, and returns the error for each file that failed. */
  #flush(stagedFiles: readonly StagedFile[]): Promise<ReadonlyMap<StagedFile, unknown>> {
    const failures = new Map<StagedFile, unknown>();
    return new Promise((resolve) => {
      if (!this.#syncs || stagedFiles.length === 0) return resolve(failures);
      let remainingCount = stagedFiles.length;
      for (const staged of stagedFiles) {
        const done = (error: unknown) => {
          if (error != null) failures.set(staged, error);
          if (--remainingCount === 0) resolve(failures);
        };
        const { handle } = staged.temporary;
        if (staged.flushing !== undefined) void staged.flushing.then(done);
        // Flush a single file synchronously, which is faster than using the thread pool.
        else if (stagedFiles.length === 1) afterCall(handle.sync, done, done);
        else handle.syncInBackground(done);
      }
    });
  }

  /** @returns false when the name was taken */
  #claimName({ path, temporary }: StagedFile, flushError: unknown): MaybePromise<boolean> {
    if (flushError !== undefined) {
      return closeQuietly(temporary.handle).then(() => Promise.reject(flushError));
    }
    // Network file systems report an exceeded quota on close, so errors here must propagate.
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
