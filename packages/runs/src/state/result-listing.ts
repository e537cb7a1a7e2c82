// Indexes the file names in a result folder by call number, in one byte per call and without opening the
// files.

import { isTemporaryName } from "@acme/hdf5";
import { namesIn } from "@acme/runtime/files";
import { payloadFile } from "../files/result-names.js";
import { isPackOf } from "../packs/pack-format.js";
import { parseStagedRevision } from "../records/run-paths.js";

/** The result formats. If two attempts of a call left different formats, the earlier one in this list wins. */
export const resultFormats = ["h5", "msgpack", "pickle"] as const;

export class ResultListing {
  readonly folder: string;
  /** One more than the highest call number that has a file. */
  end = 0;
  /** Files that are being written, or whose process has died. */
  readonly temporaries: string[] = [];
  /** Files that belong to no call. */
  readonly others: string[] = [];
  /** The revisions that have a staging folder inside this folder. */
  readonly stagedRevisions: number[] = [];
  readonly #name: string;
  /** For each call, one bit per format in `resultFormats`. */
  readonly #formatBits: Uint8Array;
  /** Maps the additional files, for outputs that HDF5 cannot hold, to their call numbers. */
  readonly #extraFiles = new Map<string, number>();

  private constructor(folder: string, name: string, idLimit: number) {
    this.folder = folder;
    this.#name = name;
    this.#formatBits = new Uint8Array(idLimit);
  }

  /**
   * Lists a folder. A missing folder counts as empty.
   *
   * @param name - the function's name as used in file names
   * @param idLimit - the exclusive upper bound on call numbers
   */
  static async read(folder: string, name: string, idLimit: number): Promise<ResultListing> {
    const listing = new ResultListing(folder, name, idLimit);
    for (const file of await namesIn(folder)) listing.#add(file);
    return listing;
  }

  #add(file: string): void {
    const rest = file.startsWith(`${this.#name}_`) ? file.slice(this.#name.length + 1) : "";
    const [, digits, part, format] =
      /^(0|[1-9]\d*)(\.result_\d+)?\.(h5|msgpack|pickle)$/.exec(rest) ?? [];
    if (digits === undefined) {
      const revision = parseStagedRevision(file, this.#name);
      if (revision !== undefined) this.stagedRevisions.push(revision);
      else if (isTemporaryName(file)) this.temporaries.push(file);
      else if (!isPackOf(this.#name, file)) this.others.push(file);
      return;
    }
    const id = Number(digits);
    if (part !== undefined) this.#extraFiles.set(file, id);
    else if (id < this.#formatBits.length) {
      this.#formatBits[id] =
        (this.#formatBits[id] as number) | (1 << resultFormats.indexOf(format as "h5"));
      this.end = Math.max(this.end, id + 1);
    }
  }

  /** Returns the name of a call's result file, preferring `expected`, the name in the journal. */
  fileOf(id: number, expected?: string): string | undefined {
    const formatBits = this.#formatBits[id] ?? 0;
    if (formatBits === 0) return undefined;
    const existing = resultFormats.filter((_, bit) => formatBits & (1 << bit));
    const files = existing.map((format) => payloadFile(this.#name, id, format));
    return files.find((file) => file === expected) ?? files[0];
  }

  /** Returns a call's additional files. */
  partsOf(id: number): string[] {
    return [...this.#extraFiles].flatMap(([file, callId]) => (callId === id ? file : []));
  }

  /** Returns orphaned additional files, whose process died before it wrote the main file. */
  partsWithout(hasResult: (id: number) => boolean): string[] {
    return [...this.#extraFiles].flatMap(([file, id]) => (hasResult(id) ? [] : file));
  }
}
