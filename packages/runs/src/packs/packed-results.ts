// Stores results on the worker as records of a pack, a file that holds many results. They are encoded
// exactly like result files, and buffered in memory until they are published.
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

export const checksumOf = (pieces: Pieces, before = 0): number =>
  pieces.reduce((sum, piece) => crc32(piece, sum), before);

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
  const { file, bytes, crc32, shapes, dtype, apart, names, types } = written;
  const others = files.slice(1);
  const apartBytes = others.length === 0 ? undefined : others.map(totalBytes);
  const data = files.flat();
  const notes = { file, bytes, crc32, shapes, dtype, apart, names, types, codeHash, apartBytes };
  return {
    id,
    revision,
    timeMs: Date.now(),
    bytes: totalBytes(data),
    crc32: others.reduce((sum, pieces) => checksumOf(pieces, sum), crc32),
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
  #waiting: (readonly [path: string, Pieces])[] = [];

  get size(): number {
    return this.#waiting.length;
  }

  async addBytes(path: string, pieces: Pieces): Promise<void> {
    const bytes = totalBytes(pieces);
    // Copy small results, since the next call may reuse their memory. A large result is published before
    // that call.
    this.#waiting.push([
      path,
      bytes < storageLimits.bytesTogether ? [Buffer.concat(pieces)] : pieces,
    ]);
    this.bytes += bytes;
  }

  async publish(): Promise<PromiseSettledResult<PublishedFile>[]> {
    const waiting = this.#waiting;
    void this.discard();
    this.published = new Map(waiting.map(([path, pieces]) => [basename(path), pieces]));
    return waiting.map(([path, pieces]) => ({
      status: "fulfilled",
      value: { path, bytes: totalBytes(pieces), crc32: checksumOf(pieces), published: true },
    }));
  }

  async discard(): Promise<void> {
    this.#waiting = [];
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
  readonly #memory = new FilesInMemory();
  readonly #files: ResultFiles;
  #ids: number[] = [];

  constructor(location: StorePlace) {
    this.#location = location;
    this.#files = new ResultFiles(location, this.#memory);
  }

  /** @throws ResultShapeError, ResultValueError, Hdf5Error */
  async put(id: number, value: unknown): Promise<void> {
    await this.#files.put(id, value);
    this.#ids.push(id);
  }

  get isDue(): boolean {
    return this.#files.isDue;
  }

  discard(): Promise<void> {
    this.#ids = [];
    return this.#files.discard();
  }

  async flush(): Promise<PromiseSettledResult<WrittenResult>[]> {
    const { payload: folder, name, origin, revision = 0 } = this.#location;
    const ids = this.#ids;
    this.#ids = [];
    const encoded = (await this.#files.flush()) as PromiseFulfilledResult<WrittenResult>[];
    if (encoded.length === 0) return [];
    const { published } = this.#memory;
    const records = encoded.map(({ value }, k) => {
      const files = [value.file, ...(value.apart ?? [])].map(
        (file) => published.get(file) as Pieces,
      );
      return resultRecord({ id: ids[k] as number, revision }, value, files, origin.codeHash);
    });
    published.clear();
    try {
      const writer = threadWriter({ folder, name, runId: origin.runId });
      const places = await writer.publish(records, { syncs: origin.fsync });
      return encoded.map(({ value }, k) => {
        const apartBytes = records[k]?.apartBytes;
        const packed = { ...(places[k] as PackLocation), ...(apartBytes && { apartBytes }) };
        return { status: "fulfilled", value: { packed, ...value } };
      });
    } catch (reason) {
      return encoded.map(() => ({ status: "rejected", reason }));
    }
  }
}
