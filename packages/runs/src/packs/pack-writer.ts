// Appends records to a pack, a file that holds many results or logs and has a single writer. Existing bytes
// are never overwritten, and after any failure the writer starts a new pack.

import { randomBytes } from "node:crypto";
import { closeSync, fdatasync, fstatSync, openSync, renameSync, writeSync } from "node:fs";
import { basename, join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import { promisify } from "node:util";
import { syncFolder, temporaryStem, writeError } from "@acme/hdf5";
import { cleanUpSync, makeSubfolder, statNow } from "@acme/runtime/files";
import { perSlot } from "@acme/runtime/task";
import { orElse } from "@acme/runtime/values";
import { packLimits, storageLimits } from "../limits.js";
import { encodeHead, packFile, type RecordHead } from "./pack-format.js";

/** Where the packs of a run are. */
export interface PackFolder {
  readonly folder: string;
  /** The function's name in file names. */
  readonly name: string;
  readonly runId: string;
}

export interface NewRecord extends RecordHead {
  readonly notes: string;
  /** Each piece needs to stay valid only until the next is requested. */
  readonly data: Iterable<Uint8Array>;
}

/** The location of a record's data. */
export interface PackLocation {
  readonly pack: string;
  readonly at: number;
}

interface OpenPack {
  readonly file: string;
  size: number;
  isNameSynced: boolean;
}

const newPackFile = ({ name }: PackFolder): string =>
  packFile(name, randomBytes(8).toString("hex"));

/** A shared buffer that combines small pieces into one write. It must never be in use across an `await`. */
let sharedWriteBuffer: Buffer | undefined;

/**
 * Creates its pack on the first write, and closes and reopens it as needed. `append` only writes, while `publish` also
 * makes the records visible to other hosts. Workers get their writer from `threadWriter`.
 */
export class PackWriter {
  readonly #location: PackFolder;
  #pack: OpenPack | undefined;
  #fd: number | undefined;
  #closeTimer: NodeJS.Timeout | undefined;
  readonly #newName: () => string;

  /** @param newName - returns the file name for a new pack */
  constructor(location: PackFolder, newName = () => newPackFile(location)) {
    this.#location = location;
    this.#newName = newName;
  }

  /**
   * Writes records synchronously, without syncing them to disk.
   *
   * @throws Hdf5Error
   */
  append(records: readonly NewRecord[]): PackLocation[] {
    try {
      const fd = this.#open();
      return this.#write(fd, this.#pack as OpenPack, records);
    } catch (error) {
      throw this.#abandon(error, records);
    }
  }

  /**
   * Appends records and closes the file, because NFS shows new content to other hosts only after a close.
   *
   * @param options - with `syncs`, the records survive a power failure
   * @throws Hdf5Error
   */
  async publish(
    records: readonly NewRecord[],
    { syncs }: { readonly syncs: boolean },
  ): Promise<PackLocation[]> {
    const locations = this.append(records);
    const pack = this.#pack as OpenPack;
    try {
      // The timer must not close the file meanwhile.
      clearTimeout(this.#closeTimer);
      if (syncs) await promisify(fdatasync)(this.#fd as number);
      this.#closeFile();
      if (syncs && !pack.isNameSynced) await syncFolder(this.#location.folder);
      pack.isNameSynced ||= syncs;
      return locations;
    } catch (error) {
      throw this.#abandon(error, records);
    }
  }

  /** Closes the file. The next append reopens it. */
  close(): void {
    try {
      this.#closeFile();
    } catch (error) {
      this.#abandon(error, []);
    }
  }

  #closeFile(): void {
    const fd = this.#fd;
    this.#fd = undefined;
    clearTimeout(this.#closeTimer);
    if (fd !== undefined) closeSync(fd);
  }

  #open(): number {
    if (this.#fd !== undefined) return this.#fd;
    this.#fd = this.#reopen() ?? this.#create();
    // Close on a timer, because a call's own timers may still print after its task has ended.
    this.#closeTimer = setTimeout(() => this.close(), packLimits.openMs).unref();
    return this.#fd;
  }

  /** Reopens the pack. Returns undefined if it has changed or is missing, as after `tidy`. */
  #reopen(): number | undefined {
    if (this.#pack === undefined) return undefined;
    const path = join(this.#location.folder, this.#pack.file);
    const fd = orElse(() => openSync(path, "r+"), undefined);
    if (fd === undefined || fstatSync(fd).size === this.#pack.size) return fd;
    closeSync(fd);
    return undefined;
  }

  #create(): number {
    const { folder } = this.#location;
    const file = this.#newName();
    this.#pack = { file, size: 0, isNameSynced: false };
    makeSubfolder(folder);
    return openSync(join(folder, file), "wx");
  }

  #write(fd: number, pack: OpenPack, records: readonly NewRecord[]): PackLocation[] {
    sharedWriteBuffer ??= Buffer.allocUnsafe(storageLimits.blockBytes);
    const buffer = sharedWriteBuffer;
    let usedBytes = 0;
    const write = (bytes: Uint8Array) => {
      for (let offset = 0; offset < bytes.length; ) {
        const length = Math.min(bytes.length - offset, packLimits.writeBytes);
        const written = writeSync(fd, bytes, offset, length, pack.size);
        offset += written;
        pack.size += written;
      }
    };
    const add = (bytes: Uint8Array) => {
      if (usedBytes + bytes.length > buffer.length) {
        write(buffer.subarray(0, usedBytes));
        usedBytes = 0;
      }
      if (bytes.length >= buffer.length) return write(bytes);
      buffer.set(bytes, usedBytes);
      usedBytes += bytes.length;
    };
    const locations = records.map((record) => {
      add(encodeHead(record, record.notes, this.#location.runId, pack.size + usedBytes));
      const at = pack.size + usedBytes;
      for (const piece of record.data) add(piece);
      return { pack: pack.file, at };
    });
    write(buffer.subarray(0, usedBytes));
    return locations;
  }

  /** Stops using the pack, which may now end with a partial record. Returns the error to throw. */
  #abandon(error: unknown, records: readonly NewRecord[]): Error {
    const path = join(this.#location.folder, this.#pack?.file ?? "");
    orElse(() => this.#closeFile(), undefined);
    // Remove an empty pack, or every attempt on a full disk would leave one behind.
    if (this.#pack && orElse(() => statNow(path)?.size, undefined) === 0) cleanUpSync(path);
    this.#pack = undefined;
    const bytes = records.reduce((sum, record) => sum + record.bytes, 0);
    return writeError(path, bytes, error);
  }
}

/**
 * Writes a pack that takes the place of others. It gets its name only once it is whole and on disk, so that no
 * reader prefers a partial copy of a record to the original. Without records, it writes nothing.
 *
 * @throws Hdf5Error; errors of the file system
 */
export async function writeWholePack<T>(
  location: PackFolder,
  items: readonly T[],
  recordOf: (item: T) => NewRecord | undefined,
): Promise<void> {
  const path = join(location.folder, newPackFile(location));
  const temporary = `${temporaryStem(path, 0)}.tmp`;
  let count = 0;
  const writer = new PackWriter(location, () => {
    // A writer begins anew after a failed close, and the first records would then be missing.
    if (count > 0) throw new Error("the file was cut short or deleted");
    return basename(temporary);
  });
  try {
    for (const item of items) {
      const record = recordOf(item);
      if (record === undefined) continue;
      writer.append([record]);
      // Writing is synchronous, so yield regularly to let heartbeats go out.
      const isLarge = record.bytes > storageLimits.smallBytes;
      if (++count % packLimits.recordsPerTurn === 0 || isLarge) await nextTurn();
    }
    if (count === 0) return;
    await writer.publish([], { syncs: true });
    renameSync(temporary, path);
    await syncFolder(location.folder);
  } catch (error) {
    writer.close();
    cleanUpSync(temporary);
    throw error;
  }
}

/** This slot's writers, with the most recently used last. */
const slotWriters = perSlot(() => new Map<string, PackWriter>());

/** Returns the writer that all tasks of a revision share in this slot, so that no older pack grows any more. */
export function threadWriter(
  location: PackFolder & { readonly revision?: number | undefined },
): PackWriter {
  const key = `${location.runId} ${location.revision} ${location.folder}`;
  const writers = slotWriters();
  const writer = writers.get(key) ?? new PackWriter(location);
  writers.delete(key);
  writers.set(key, writer);
  if (writers.size > packLimits.writersKept) writers.delete(writers.keys().next().value as string);
  return writer;
}
