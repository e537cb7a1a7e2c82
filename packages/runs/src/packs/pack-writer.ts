// Appends records to a pack, a file that holds many results or logs and has a single writer. Existing bytes
// are never overwritten, and after any failure the writer starts a new pack.

import { randomBytes } from "node:crypto";
import { closeSync, fdatasyncSync, fstatSync, openSync, writeSync } from "node:fs";
import { join } from "node:path";
import { syncFolder, writeError } from "@acme/hdf5";
import { cleanUpSync, makeSubfolder, statNow } from "@acme/runtime/files";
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

/** A shared buffer that combines small pieces into one write. It must never be in use across an `await`. */
let block: Buffer | undefined;

export class PackWriter {
  readonly #location: PackFolder;
  #pack: OpenPack | undefined;
  #fd: number | undefined;
  #closing: NodeJS.Timeout | undefined;

  constructor(location: PackFolder) {
    this.#location = location;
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
    const places = this.append(records);
    const pack = this.#pack as OpenPack;
    try {
      if (syncs) fdatasyncSync(this.#fd as number);
      this.#closeFile();
      if (syncs && !pack.isNameSynced) await syncFolder(this.#location.folder);
      pack.isNameSynced ||= syncs;
      return places;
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
    clearTimeout(this.#closing);
    if (fd !== undefined) closeSync(fd);
  }

  #open(): number {
    if (this.#fd !== undefined) return this.#fd;
    this.#fd = this.#reopen() ?? this.#create();
    // Close on a timer, because a call's own timers may still print after its task has ended.
    this.#closing = setTimeout(() => this.close(), packLimits.openMs).unref();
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
    const { folder, name } = this.#location;
    const file = packFile(name, randomBytes(8).toString("hex"));
    this.#pack = { file, size: 0, isNameSynced: false };
    makeSubfolder(folder);
    return openSync(join(folder, file), "wx");
  }

  #write(fd: number, pack: OpenPack, records: readonly NewRecord[]): PackLocation[] {
    block ??= Buffer.allocUnsafe(storageLimits.blockBytes);
    const waiting = block;
    let used = 0;
    const write = (bytes: Uint8Array) => {
      for (let done = 0; done < bytes.length; ) {
        const length = Math.min(bytes.length - done, packLimits.writeBytes);
        const written = writeSync(fd, bytes, done, length, pack.size);
        done += written;
        pack.size += written;
      }
    };
    const add = (bytes: Uint8Array) => {
      if (used + bytes.length > waiting.length) {
        write(waiting.subarray(0, used));
        used = 0;
      }
      if (bytes.length >= waiting.length) return write(bytes);
      waiting.set(bytes, used);
      used += bytes.length;
    };
    const places = records.map((record) => {
      add(encodeHead(record, record.notes, this.#location.runId, pack.size + used));
      const at = pack.size + used;
      for (const piece of record.data) add(piece);
      return { pack: pack.file, at };
    });
    write(waiting.subarray(0, used));
    return places;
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

/** This thread's writers, with the most recently used last. */
const writers = new Map<string, PackWriter>();

/** Returns the writer that all tasks of a run share on this thread. */
export function threadWriter(location: PackFolder): PackWriter {
  const key = `${location.runId} ${location.folder}`;
  const writer = writers.get(key) ?? new PackWriter(location);
  writers.delete(key);
  writers.set(key, writer);
  if (writers.size > packLimits.writersKept) writers.delete(writers.keys().next().value as string);
  return writer;
}
