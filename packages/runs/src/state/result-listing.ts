// The names in a folder of results, in one byte per call. Calls appear under their numbers.
// Opens no result, and does not know which of them count.

import { isTemporaryName } from "@acme/hdf5";
import { namesIn } from "@acme/runtime/files";
import { payloadFile } from "../files/result-files.js";
import { isPackOf } from "../packs/pack-format.js";
import { stagedRevisionIn } from "../records/run-paths.js";

/** Of two forms of one result, by two attempts, the first in this list counts. */
export const resultForms = ["h5", "msgpack", "pickle"] as const;

export class ResultListing {
  readonly folder: string;
  /** One more than the highest number that has a file. */
  end = 0;
  /** Files that are being written, or whose process has died. */
  readonly temporaries: string[] = [];
  readonly packs: string[] = [];
  /** What belongs to no call. */
  readonly others: string[] = [];
  /** The revisions whose staging folders are in this one. */
  readonly stagedRevisions: number[] = [];
  readonly #name: string;
  /** A bit for each form. */
  readonly #forms: Uint8Array;
  /** Outputs that HDF5 cannot hold, with the numbers of their calls. */
  readonly #parts = new Map<string, number>();

  private constructor(folder: string, name: string, numbers: number) {
    this.folder = folder;
    this.#name = name;
    this.#forms = new Uint8Array(numbers);
  }

  /**
   * A folder that is not there is empty.
   *
   * @param name - of the function in file names
   * @param numbers - calls have numbers below this
   */
  static async read(folder: string, name: string, numbers: number): Promise<ResultListing> {
    const listing = new ResultListing(folder, name, numbers);
    for (const file of await namesIn(folder)) listing.#take(file);
    return listing;
  }

  #take(file: string): void {
    const rest = file.startsWith(`${this.#name}_`) ? file.slice(this.#name.length + 1) : "";
    const [, digits, part, form] =
      /^(0|[1-9]\d*)(\.result_\d+)?\.(h5|msgpack|pickle)$/.exec(rest) ?? [];
    if (digits === undefined) {
      const revision = stagedRevisionIn(file, this.#name);
      if (revision !== undefined) this.stagedRevisions.push(revision);
      else if (isPackOf(this.#name, file)) this.packs.push(file);
      else (isTemporaryName(file) ? this.temporaries : this.others).push(file);
      return;
    }
    const id = Number(digits);
    if (part !== undefined) this.#parts.set(file, id);
    else if (id < this.#forms.length) {
      this.#forms[id] = (this.#forms[id] as number) | (1 << resultForms.indexOf(form as "h5"));
      this.end = Math.max(this.end, id + 1);
    }
  }

  /** @param expected - the one that the journal names, if it is there */
  fileOf(id: number, expected?: string): string | undefined {
    const forms = this.#forms[id] ?? 0;
    if (forms === 0) return undefined;
    const there = resultForms.filter((_, bit) => forms & (1 << bit));
    const files = there.map((form) => payloadFile(this.#name, id, form));
    return files.find((file) => file === expected) ?? files[0];
  }

  /** The further files of a call. */
  partsOf(id: number): string[] {
    return [...this.#parts].flatMap(([file, owner]) => (owner === id ? file : []));
  }

  /** The further files of calls that have no result: their processes died in between. */
  partsWithout(hasResult: (id: number) => boolean): string[] {
    return [...this.#parts].flatMap(([file, id]) => (hasResult(id) ? [] : file));
  }
}
