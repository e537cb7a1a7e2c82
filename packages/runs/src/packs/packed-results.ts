// Stores results on the worker as records of a pack, a file that holds many results. They are encoded
// exactly like result files, and buffered in memory until they are published.
//
// Start at `PackedResults`. It converts the files of each result to a record with `resultRecord`.
import { crc32 } from "node:zlib";
import { joinBlocks } from "@acme/hdf5";
import { runningTask } from "@acme/runtime/task";
import { totalBytes } from "@acme/runtime/values";
import {
  type EncodedFile,
  encodeResult,
  type StorePlace,
  type WrittenResult,
} from "../files/encode-result.js";
import { storageLimits } from "../limits.js";
import type { ResultNotes } from "./pack-format.js";
import { type NewRecord, type PackLocation, threadWriter } from "./pack-writer.js";

type Pieces = readonly Uint8Array[];

export const checksumPieces = (pieces: Pieces, initialCrc = 0): number =>
  pieces.reduce((sum, piece) => crc32(piece, sum), initialCrc);

/**
 * Builds the record for one result.
 *
 * @param files - the content of the main file, followed by that of each file in `apart`
 */
export function resultRecord(
  { id, revision }: { readonly id: number; readonly revision: number },
  written: WrittenResult,
  files: readonly Pieces[],
  codeHash = written.codeHash,
): NewRecord & Pick<ResultNotes, "apartBytes"> {
  const { file, bytes, crc32, shapes, dtype, apart, names, types, form } = written;
  const extraFiles = files.slice(1);
  const apartBytes = extraFiles.length === 0 ? undefined : extraFiles.map(totalBytes);
  const data = files.length === 1 ? (files[0] as Pieces) : files.flat();
  const notes = {
    file,
    bytes,
    crc32,
    shapes,
    dtype,
    apart,
    names,
    types,
    form,
    codeHash,
    apartBytes,
  };
  return {
    id,
    revision,
    timeMs: Date.now(),
    bytes: totalBytes(data),
    crc32: extraFiles.reduce((sum, pieces) => checksumPieces(pieces, sum), crc32),
    notes: JSON.stringify(notes satisfies Record<keyof ResultNotes, unknown>),
    data,
    apartBytes,
  };
}

/** A result whose record has not been written. */
interface PendingResult {
  readonly record: NewRecord & Pick<ResultNotes, "apartBytes">;
  readonly written: WrittenResult;
}

/**
 * A result store that writes packs. It does not search for results from lost workers, which would mean
 * reading all packs. Such a call runs again, and the journal determines which record is valid.
 */
export class PackedResults {
  readonly #location: StorePlace;
  #pending: PendingResult[] = [];
  #bytes = 0;
  #startMs = 0;

  constructor(location: StorePlace) {
    this.#location = location;
  }

  /** Returns a promise only if it has to wait. @throws ResultShapeError, ResultValueError, Hdf5Error */
  put(id: number, value: unknown): Promise<void> | void {
    const files = encodeResult(this.#location, id, value);
    return Array.isArray(files) ? this.#add(id, files) : files.then((all) => this.#add(id, all));
  }

  #add(id: number, files: readonly EncodedFile[]): void {
    const { origin, revision = 0 } = this.#location;
    const main = files.at(-1) as EncodedFile;
    // Copy small results, since the next call may reuse their memory. A large result is published before that call.
    const kept = ({ parts }: EncodedFile) =>
      totalBytes(parts) < storageLimits.bytesTogether ? [joinBlocks(parts)] : parts;
    const pieces = kept(main);
    const written = {
      file: main.name,
      bytes: totalBytes(pieces),
      crc32: checksumPieces(pieces),
      ...main.contents,
    };
    const all = [pieces, ...files.slice(0, -1).map(kept)];
    const record = resultRecord({ id, revision }, written, all, origin.codeHash);
    if (this.#pending.push({ record, written }) === 1) this.#startMs = performance.now();
    this.#bytes += record.bytes;
  }

  /** No files are open, so only size and age limit how many results share a sync. */
  get isDue(): boolean {
    const { bytesTogether, togetherMs } = storageLimits;
    if (this.#pending.length === 0) return false;
    return this.#bytes >= bytesTogether || performance.now() - this.#startMs >= togetherMs;
  }

  async discard(): Promise<void> {
    this.#pending = [];
    this.#bytes = 0;
  }

  /** @param after - as in `ResultFiles.flush` */
  async flush(after?: Promise<unknown>): Promise<PromiseSettledResult<WrittenResult>[]> {
    const { payload: folder, name, origin, revision = 0 } = this.#location;
    const pending = this.#pending;
    if (pending.length === 0) return [];
    runningTask()?.dropped?.(this.#bytes);
    void this.discard();
    try {
      await after;
      const writer = threadWriter({ folder, name, runId: origin.runId, revision });
      const records = pending.map(({ record }) => record);
      const locations = await writer.publish(records, { syncs: origin.fsync });
      return pending.map(({ record: { apartBytes }, written }, k) => {
        const location = locations[k] as PackLocation;
        const packed = apartBytes ? { ...location, apartBytes } : location;
        return { status: "fulfilled", value: Object.assign(written, { packed }) };
      });
    } catch (reason) {
      return pending.map(() => ({ status: "rejected", reason }));
    }
  }
}
