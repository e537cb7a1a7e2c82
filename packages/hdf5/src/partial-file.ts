// `PartialFile` is a temporary file into which large arrays are copied before the whole tree is known. Publishing
// writes every other byte, so the result is the file that `publishFile` would write. An array that was copied to the
// wrong address is simply overwritten.
import { type FileHandle, open } from "node:fs/promises";
import { dirname } from "node:path";
import { copyInKernel } from "@acme/runtime";
import { encodeParts } from "./encode-file.js";
import { Hdf5Error } from "./errors.js";
import { type CopyFrom, copyRange, type FileRange } from "./file-range.js";
import { closeQuietly, removeTemporary, syncFolder } from "./file-steps.js";
import { STREAM_BUFFER_BYTES } from "./limits.js";
import { openTemporary } from "./temporary-files.js";
import type { GroupNode } from "./tree.js";
import { backgroundCalls, type OpenFile, withBackgroundFlush, writeParts } from "./write-parts.js";

/**
 * Copies and flushes in the thread pool. Await each call before the next, and end with `discard`, also after
 * `publish`. Errors of the file system are passed on.
 *
 * @example
 * await publishFile("f_0.h5", file({ members: { x: dataset(new Float64Array(50_000)) } }));
 * const [summary] = (await inspectFile("f_0.h5")).datasets;
 * const range = { path: "f_0.h5", at: summary.contiguous.at, length: summary.contiguous.bytes };
 * const [draft, partial] = [new FileDraft(), await PartialFile.create("f.h5")];
 * await partial.copy(range, draft.nextArrayAddress());
 * const x = draft.add(await copyDataset("f_0.h5", summary));
 * await partial.publish("f.h5", file({ members: { x }, draft }));
 * await partial.discard();
 */
export class PartialFile {
  readonly #path: string;
  readonly #handle: FileHandle;
  /** Writes at `#position`, and advances it. */
  readonly #output: OpenFile;
  #position = 0;
  /** By their addresses in this file. */
  readonly #copies = new Map<number, FileRange>();
  #buffer: Uint8Array | undefined;

  private constructor(path: string, handle: FileHandle) {
    this.#path = path;
    this.#handle = handle;
    this.#output = withBackgroundFlush({
      writev: async (pieces) => {
        const written = await handle.writev(pieces, this.#position);
        this.#position += written.bytesWritten;
        return written;
      },
      copyFrom: async (range) => {
        const copied = await copyInKernel(range, handle.fd, this.#position);
        this.#position += copied;
        return copied;
      },
      sync: () => handle.datasync(),
      close: () => handle.close(),
    });
  }

  /** @param besides - the file is created in the folder of this path, with a temporary name made from it */
  static async create(besides: string): Promise<PartialFile> {
    const { path, handle } = await openTemporary(besides, "partial", { ...backgroundCalls, open });
    return new PartialFile(path, handle);
  }

  /** Copies a range of another file to an address. Copies must not overlap. */
  async copy(range: FileRange, address: number): Promise<void> {
    this.#position = address;
    const copied = await copyRange(range, this.#output.copyFrom as CopyFrom);
    if (copied < range.length)
      await this.#readAndWrite({ ...range, at: range.at + copied, length: range.length - copied });
    this.#copies.set(address, range);
  }

  async #readAndWrite({ path, at, length }: FileRange): Promise<void> {
    await using source = await open(path, "r");
    this.#buffer ??= new Uint8Array(STREAM_BUFFER_BYTES);
    for (let done = 0; done < length; ) {
      const into = this.#buffer.subarray(0, length - done);
      const { bytesRead } = await source.read(into, 0, into.length, at + done);
      if (bytesRead === 0)
        throw new Hdf5Error("read-failed", `${path} has been truncated`, { path });
      await writeParts(this.#output, [into.subarray(0, bytesRead)], false);
      done += bytesRead;
    }
  }

  /**
   * Completes the file, flushes it, and replaces `path` with it.
   *
   * @param guard - as in `PublishOptions`
   */
  async publish(path: string, root: GroupNode, guard?: () => void): Promise<void> {
    this.#position = 0;
    const output = { ...this.#output, skip: (range: FileRange) => this.#skip(range) };
    const { bytes } = await writeParts(output, encodeParts(root), false);
    await this.#handle.truncate(bytes);
    await output.sync();
    // Network file systems report an exceeded quota on close.
    await output.close();
    guard?.();
    await backgroundCalls.rename(this.#path, path);
    await syncFolder(dirname(path));
  }

  #skip({ path, at, length }: FileRange): boolean {
    const copy = this.#copies.get(this.#position);
    if (copy?.path !== path || copy.at !== at || copy.length !== length) return false;
    this.#position += length;
    return true;
  }

  /** Deletes the file unless it has been published. Never rejects. */
  async discard(): Promise<void> {
    await closeQuietly(this.#output);
    await removeTemporary(this.#path, backgroundCalls);
  }
}
