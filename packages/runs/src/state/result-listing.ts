// Indexes the file names in a result folder by call number, in one byte per call and without opening the
// files.

import { isTemporaryName } from "@acme/hdf5";
import { namesIn } from "@acme/runtime/files";
import { payloadFile } from "../files/result-files.js";
import { isPackOf } from "../packs/pack-format.js";
import { stagedRevisionIn } from "../records/run-paths.js";

/** The result formats. If two attempts of a call left different formats, the earlier one in this list wins. */
export const resultForms = ["h5", "msgpack", "pickle"] as const;

export class ResultListing {
  readonly folder: string;
  /** One more than the highest call number that has a file. */
  end = 0;
  /** Files that are being written, or whose process has died. */
  readonly temporaries: string[] = [];
  readonly packs: string[] = [];
  /** Files that belong to no call. */
  readonly others: string[] = [];
  /** The revisions that have a staging folder inside this folder. */
  readonly stagedRevisions: number[] = [];
  readonly #name: string;
  /** For each call, one bit per format in `resultForms`. */
  readonly #forms: Uint8Array;
  /** Maps the additional files, for outputs that HDF5 cannot hold, to their call numbers. */
  readonly #parts = new Map<string, number>();

  private constructor(folder: string, name: string, numbers: number) {
    this.folder = folder;
    this.#name = name;
    this.#forms = new Uint8Array(numbers);
  }

  /**
   * Lists a folder. A missing folder counts as empty.
   *
   * @param name - the function's name as used in file names
   * @param numbers - the exclusive upper bound on call numbers
   */
  static async read(folder: string, name: string, numbers: number): Promise<ResultListing> {
    const listing = new ResultListing(folder, name, numbers);
    for (const file of await namesIn(folder)) listing.#add(file);
    return listing;
  }

  #add(file: string): void {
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

  /** Returns the name of a call's result file, preferring `expected`, the name in the journal. */
  fileOf(id: number, expected?: string): string | undefined {
    const forms = this.#forms[id] ?? 0;
    if (forms === 0) return undefined;
    const existing = resultForms.filter((_, bit) => forms & (1 << bit));
    const files = existing.map((form) => payloadFile(this.#name, id, form));
    return files.find((file) => file === expected) ?? files[0];
  }

  /** Returns a call's additional files. */
  partsOf(id: number): string[] {
    return [...this.#parts].flatMap(([file, owner]) => (owner === id ? file : []));
  }

  /** Returns orphaned additional files, whose process died before it wrote the main file. */
  partsWithout(hasResult: (id: number) => boolean): string[] {
    return [...this.#parts].flatMap(([file, id]) => (hasResult(id) ? [] : file));
  }
}
