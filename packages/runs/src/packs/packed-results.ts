// Stores results on the worker as records of a pack, a file that holds many results. They are encoded
// exactly like result files, and buffered in memory until they are published.
//
// Start at `PackedResults`, at the end. It lets `ResultFiles` encode into `FilesInMemory`, and converts the files to
// records with `resultRecord`.
import { basename } from "node:path";
import { crc32 } from "node:zlib";
import type { PublishedFile } from "@acme/hdf5";
import { totalBytes } from "@acme/runtime/values";
import {
  type FileBatch,
  ResultFiles,
  type StorePlace,
  type WrittenResult,
} from "../files/result-files.js";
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
  const data = files.flat();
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

/** Keeps the files of results in memory instead of writing them. */
class FilesInMemory implements FileBatch {
  /** No files are open, so only size and age limit how many results share a sync. */
  readonly sizeMax = Number.POSITIVE_INFINITY;
  bytes = 0;
  /** The content of the files in the last published batch, by name. */
  published = new Map<string, Pieces>();
  #pendingFiles: (readonly [path: string, Pieces])[] = [];

  get size(): number {
    return this.#pendingFiles.length;
  }

  addBytes(path: string, pieces: Pieces): void {
    const bytes = totalBytes(pieces);
    // Copy small results, since the next call may reuse their memory. A large result is published before
    // that call.
    this.#pendingFiles.push([
      path,
      bytes < storageLimits.bytesTogether ? [Buffer.concat(pieces)] : pieces,
    ]);
    this.bytes += bytes;
  }

  async publish(): Promise<PromiseSettledResult<PublishedFile>[]> {
    const pendingFiles = this.#pendingFiles;
    void this.discard();
    this.published = new Map(pendingFiles.map(([path, pieces]) => [basename(path), pieces]));
    return pendingFiles.map(([path, pieces]) => ({
      status: "fulfilled",
      value: { path, bytes: totalBytes(pieces), crc32: checksumPieces(pieces), published: true },
    }));
  }

  async discard(): Promise<void> {
    this.#pendingFiles = [];
    this.bytes = 0;
  }

  keepName(): void {
    throw new Error("a file in memory has no name to keep");
  }
}

/**
 * A result store that writes packs. It does not search for results from lost workers, which would mean
 * reading all packs. Such a call runs again, and the journal determines which record is valid.
 */
export class PackedResults {
  readonly #location: StorePlace;
  readonly #memoryBatch = new FilesInMemory();
  readonly #files: ResultFiles;
  #ids: number[] = [];

  constructor(location: StorePlace) {
    this.#location = location;
    this.#files = new ResultFiles(location, this.#memoryBatch);
  }

  /** @throws ResultShapeError, ResultValueError, Hdf5Error */
  put(id: number, value: unknown): Promise<void> | void {
    const encoding = this.#files.put(id, value);
    if (encoding) return encoding.then(() => void this.#ids.push(id));
    this.#ids.push(id);
  }

  get isDue(): boolean {
    return this.#files.isDue;
  }

  discard(): Promise<void> {
    this.#ids = [];
    return this.#files.discard();
  }

  /** @param after - as in `ResultFiles.flush` */
  async flush(after?: Promise<unknown>): Promise<PromiseSettledResult<WrittenResult>[]> {
    const { payload: folder, name, origin, revision = 0 } = this.#location;
    const ids = this.#ids;
    this.#ids = [];
    const encoded = (await this.#files.flush()) as PromiseFulfilledResult<WrittenResult>[];
    if (encoded.length === 0) return [];
    const { published } = this.#memoryBatch;
    const records = encoded.map(({ value }, k) => {
      const files = [value.file, ...(value.apart ?? [])].map(
        (file) => published.get(file) as Pieces,
      );
      return resultRecord({ id: ids[k] as number, revision }, value, files, origin.codeHash);
    });
    published.clear();
    try {
      await after;
      const writer = threadWriter({ folder, name, runId: origin.runId, revision });
      const locations = await writer.publish(records, { syncs: origin.fsync });
      return encoded.map(({ value }, k) => {
        const apartBytes = records[k]?.apartBytes;
        const packed = { ...(locations[k] as PackLocation), ...(apartBytes && { apartBytes }) };
        return { status: "fulfilled", value: { packed, ...value } };
      });
    } catch (reason) {
      return encoded.map(() => ({ status: "rejected", reason }));
    }
  }
}
