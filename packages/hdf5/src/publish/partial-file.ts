// `PartialFile` is a temporary file into which large arrays are copied before the whole tree is known. Publishing
// writes every other byte, so the result is the file that `publishFile` would write. An array that was copied to the
// wrong address is simply overwritten.
import { type FileHandle, open } from "node:fs/promises";
import { dirname } from "node:path";
import { copyInKernel } from "@acme/runtime";
import { encodeParts } from "../encode/encode-file.js";
import { Hdf5Error } from "../errors.js";
import { STREAM_BUFFER_BYTES } from "../limits.js";
import type { GroupNode } from "../tree.js";
import { type CopyFrom, copyRange, type FileRange } from "./file-range.js";
import { closeQuietly, removeTemporary, syncFolder } from "./file-steps.js";
import { openTemporary } from "./temporary-files.js";
import { BackgroundFlush, backgroundCalls, type OpenFile, writeParts } from "./write-parts.js";

/**
 * Copies and flushes in the thread pool. Await all copies before `publish`, and end with `discard` in any
 * case. Errors of the file system are passed on.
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
  readonly #flush: BackgroundFlush;
  /** By their addresses in this file. */
  readonly #copies = new Map<number, FileRange>();

  private constructor(path: string, handle: FileHandle) {
    this.#path = path;
    this.#handle = handle;
    this.#flush = new BackgroundFlush(() => handle.datasync());
  }

  /** @param besides - the file is created in the folder of this path, with a temporary name made from it */
  static async create(besides: string): Promise<PartialFile> {
    const { path, handle } = await openTemporary(besides, "partial", { ...backgroundCalls, open });
    return new PartialFile(path, handle);
  }

  /** Returns a writer with a position of its own. */
  #outputFrom(start: number): OpenFile {
    let position = start;
    const output = this.#flush.watch({
      writev: async (pieces) => {
        const written = await this.#handle.writev(pieces, position);
        position += written.bytesWritten;
        return written;
      },
      copyFrom: async (range) => {
        const copied = await copyInKernel(range, this.#handle.fd, position);
        position += copied;
        return copied;
      },
      close: () => this.#handle.close(),
    });
    const skip = ({ path, at, length }: FileRange) => {
      const copy = this.#copies.get(position);
      if (copy?.path !== path || copy.at !== at || copy.length !== length) return false;
      position += length;
      return true;
    };
    return { ...output, skip };
  }

  /** Copies a range of another file to an address. Copies may run at the same time, but must not overlap. */
  async copy(range: FileRange, address: number): Promise<void> {
    const output = this.#outputFrom(address);
    const copied = await copyRange(range, output.copyFrom as CopyFrom);
    if (copied < range.length)
      await readAndWrite(
        { ...range, at: range.at + copied, length: range.length - copied },
        output,
      );
    this.#copies.set(address, range);
  }

  /**
   * Completes the file, flushes it, and replaces `path` with it.
   *
   * @param guard - as in `PublishOptions`
   */
  async publish(path: string, root: GroupNode, guard?: () => void): Promise<void> {
    const output = this.#outputFrom(0);
    const { bytes } = await writeParts(output, encodeParts(root), false);
    await this.#handle.truncate(bytes);
    await output.sync();
    // Network file systems report an exceeded quota on close.
    await output.close();
    guard?.();
    await backgroundCalls.rename(this.#path, path);
    await syncFolder(dirname(path));
  }

  /** Deletes the file unless it has been published. Never rejects. */
  async discard(): Promise<void> {
    await closeQuietly(this.#outputFrom(0));
    await removeTemporary(this.#path, backgroundCalls);
  }
}

/** Copies without the kernel's help, and without blocking. */
async function readAndWrite({ path, at, length }: FileRange, output: OpenFile): Promise<void> {
  await using source = await open(path, "r");
  const buffer = Buffer.allocUnsafe(Math.min(length, STREAM_BUFFER_BYTES));
  for (let done = 0; done < length; ) {
    const into = buffer.subarray(0, length - done);
    const { bytesRead } = await source.read(into, 0, into.length, at + done);
    if (bytesRead === 0) throw new Hdf5Error("read-failed", `${path} has been truncated`, { path });
    await writeParts(output, [into.subarray(0, bytesRead)], false);
    done += bytesRead;
  }
}
