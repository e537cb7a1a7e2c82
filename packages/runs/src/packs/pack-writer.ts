// Appends records to a pack that this writer has created itself. No byte of a pack is ever overwritten, and
// after any failure the writer begins another. What the records mean is not known here.

import { randomBytes } from "node:crypto";
import { closeSync, fdatasyncSync, fstatSync, mkdirSync, openSync, writeSync } from "node:fs";
import { join } from "node:path";
import { syncFolder, writeError } from "@acme/hdf5";
import { cleanUpSync, statNow, systemCodeOf } from "@acme/runtime/files";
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
  /** Each piece has to stay valid only until the next is asked for. */
  readonly data: Iterable<Uint8Array>;
}

/** Where the data of a record begin. */
export interface PackPlace {
  readonly pack: string;
  readonly at: number;
}

interface OwnPack {
  readonly file: string;
  size: number;
  isNameSynced: boolean;
}

/** Small pieces are collected here, so that many records take one write. Never in use across an `await`. */
let block: Buffer | undefined;

export class PackWriter {
  readonly #place: PackFolder;
  #pack: OwnPack | undefined;
  #fd: number | undefined;
  #closing: NodeJS.Timeout | undefined;

  constructor(place: PackFolder) {
    this.#place = place;
  }

  /** The records are in the file when this returns. @throws Hdf5Error */
  append(records: readonly NewRecord[]): PackPlace[] {
    try {
      const fd = this.#open();
      return this.#write(fd, this.#pack as OwnPack, records);
    } catch (error) {
      throw this.#abandon(error, records);
    }
  }

  /**
   * Appends records, and closes the file, which is when NFS shows them to other hosts.
   *
   * @param options - `syncs`: they survive a loss of power
   * @throws Hdf5Error
   */
  async publish(
    records: readonly NewRecord[],
    { syncs }: { readonly syncs: boolean },
  ): Promise<PackPlace[]> {
    const places = this.append(records);
    const pack = this.#pack as OwnPack;
    try {
      if (syncs) fdatasyncSync(this.#fd as number);
      this.#closeFile();
      if (syncs && !pack.isNameSynced) await syncFolder(this.#place.folder);
      pack.isNameSynced ||= syncs;
      return places;
    } catch (error) {
      throw this.#abandon(error, records);
    }
  }

  /** A later record opens the file again. */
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
    // A call's timers may print when its task has ended, and nobody closes the file after them.
    this.#closing = setTimeout(() => this.close(), packLimits.openMs).unref();
    return this.#fd;
  }

  /** Undefined unless the pack is as this writer has left it: tidying removes packs. */
  #reopen(): number | undefined {
    if (this.#pack === undefined) return undefined;
    const path = join(this.#place.folder, this.#pack.file);
    const fd = orElse(() => openSync(path, "r+"), undefined);
    if (fd === undefined || fstatSync(fd).size === this.#pack.size) return fd;
    closeSync(fd);
    return undefined;
  }

  #create(): number {
    const { folder, name } = this.#place;
    const file = packFile(name, randomBytes(8).toString("hex"));
    this.#pack = { file, size: 0, isNameSynced: false };
    try {
      // Not recursively: a run folder that was deleted is not to come back.
      mkdirSync(folder);
    } catch (error) {
      if (systemCodeOf(error) !== "EEXIST") throw error;
    }
    return openSync(join(folder, file), "wx");
  }

  #write(fd: number, pack: OwnPack, records: readonly NewRecord[]): PackPlace[] {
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
      add(encodeHead(record, record.notes, this.#place.runId, pack.size + used));
      const at = pack.size + used;
      for (const piece of record.data) add(piece);
      return { pack: pack.file, at };
    });
    write(waiting.subarray(0, used));
    return places;
  }

  /** The pack may end with a part of a record now. @returns the error to throw */
  #abandon(error: unknown, records: readonly NewRecord[]): Error {
    const path = join(this.#place.folder, this.#pack?.file ?? "");
    orElse(() => this.#closeFile(), undefined);
    // On a full disk every further attempt would leave an empty file.
    if (this.#pack && orElse(() => statNow(path)?.size, undefined) === 0) cleanUpSync(path);
    this.#pack = undefined;
    const bytes = records.reduce((sum, record) => sum + record.bytes, 0);
    return writeError(path, bytes, error);
  }
}

/** The most recently used last. */
const writers = new Map<string, PackWriter>();

/** The writer of this thread, which all its tasks of a run share. */
export function threadWriter(place: PackFolder): PackWriter {
  const key = `${place.runId} ${place.folder}`;
  const writer = writers.get(key) ?? new PackWriter(place);
  writers.delete(key);
  writers.set(key, writer);
  if (writers.size > packLimits.writersKept) writers.delete(writers.keys().next().value as string);
  return writer;
}
