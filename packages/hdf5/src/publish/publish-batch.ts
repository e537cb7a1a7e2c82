// Publishes many files with the guarantees of publish-file.ts. A batch writes each file at once, flushes them together,
// and then names them. If one file fails, the others are unaffected.
import { dirname } from "node:path";
import { encodeParts } from "../encode/encode-file.js";
import { type Part, totalPartBytes } from "../encode/file-body.js";
import { EAGER_FLUSH_MIN_BYTES, WRITE_CALL_MAX_BYTES } from "../limits.js";
import type { GroupNode } from "../tree.js";
import { claimName, closeQuietly, measureFile, removeTemporary, syncFolder } from "./file-steps.js";
import type { PublishedFile } from "./publish-file.js";
import { openTemporary, type TemporaryFile } from "./temporary-files.js";
import { writeError } from "./write-errors.js";
import {
  type BlockingFile,
  blockingCalls,
  blockingExceptFlushes,
  type MaybePromise,
  type WriteResult,
  writeParts,
} from "./write-parts.js";
import { heldLayout, type PartHolder, writeWithHolder } from "./write-with-holder.js";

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
  async add(path: string, root: GroupNode): Promise<void> {
    await this.addBytes(path, encodeParts(root));
  }

  /**
   * Like `add`, but for arbitrary bytes. A single block is written synchronously.
   *
   * @param holder - another process, which writes the parts that it holds
   * @throws Hdf5Error
   */
  addBytes(path: string, parts: readonly Part[], holder?: PartHolder): MaybePromise<void> {
    const layout = holder && heldLayout(path, parts, holder);
    const ahead = layout && holder?.takeWritten(path);
    let temporary: StagedFile["temporary"] | undefined;
    const fail = async (error: unknown): Promise<never> => {
      if (temporary !== undefined) await closeQuietly(temporary.handle);
      const leftPath = temporary?.path ?? ahead?.temporary;
      if (leftPath !== undefined) await removeTemporary(leftPath, blockingCalls);
      throw writeError(path, totalPartBytes(parts), error);
    };
    try {
      if (layout === undefined)
        temporary = openTemporary(path, this.#attempt, blockingCalls) as StagedFile["temporary"];
      else {
        const name = (ahead ?? layout).temporary;
        const handle = blockingCalls.open(name, ahead ? "r+" : "wx") as BlockingFile;
        temporary = { path: name, handle };
      }
      const opened = temporary;
      const stage = (written: WriteResult) => this.#stage(path, opened, written);
      if (holder && layout)
        return writeWithHolder(opened.handle, parts, { holder, layout, ahead }).then(stage, fail);
      if (isOneBlock(parts)) return stage(opened.handle.writeWhole(parts[0]));
      return writeParts(opened.handle, parts).then(stage, fail);
    } catch (error) {
      return fail(error);
    }
  }

  #stage(path: string, temporary: StagedFile["temporary"], written: WriteResult): void {
    const flushing =
      this.#syncs && written.bytes >= EAGER_FLUSH_MIN_BYTES
        ? new Promise((resolve) => temporary.handle.syncInBackground(resolve))
        : undefined;
    this.#staged.push({ path, temporary, written, flushing });
    this.#bytes += written.bytes;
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
   * @param after - must resolve before any file gets its name. Its rejection fails them all.
   * @returns the file at each path, or the error that prevented publication, in the order of `add`
   */
  async publish(after?: Promise<unknown>): Promise<PromiseSettledResult<PublishedFile>[]> {
    const stagedFiles = this.#staged;
    this.#staged = [];
    this.#bytes = 0;
    const flushing = this.#flush(stagedFiles);
    const [prerequisite] = await Promise.allSettled([after]);
    const flushErrors = await flushing;
    if (prerequisite.status === "rejected") {
      this.#staged = [...stagedFiles];
      await this.discard();
      return stagedFiles.map(() => prerequisite);
    }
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
      for (const folder of folders) await syncFolder(folder, blockingExceptFlushes);
      return undefined;
    } catch (error) {
      return { error };
    }
  }
}
