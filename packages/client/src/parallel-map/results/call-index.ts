// What became of each call of a run, in ten bytes per call: which file it has, and where its last line is
// in the journal. Calls appear under their numbers, not their positions.
import { closeSync, existsSync, openSync, readSync } from "node:fs";
import { opendir } from "node:fs/promises";
import { setImmediate as nextTurn } from "node:timers/promises";
import { mapLimits } from "../../limits.js";
import { payloadFile } from "../calls/result-files.js";
import { indexOf } from "../folder/found-results.js";
import { type DoneEntry, entryIn, type FailedEntry } from "../folder/journal.js";
import type { KnownRun } from "../folder/run-description.js";
import { systemCodeOf } from "../map-errors.js";

/** Of two forms of one result, by two attempts, the later one in this list counts. */
const extensions = ["", "pickle", "msgpack", "h5"];
const newline = 0x0a;
/** Enough for most lines; doubled until a line fits. */
const lineBytes = 512;

/** What is known of one call. */
export interface IndexedCall {
  /** Its file in the payload folder, unless that is outdated. */
  readonly file: string | undefined;
  readonly entry: DoneEntry | FailedEntry | undefined;
}

export class CallIndex {
  /** One more than the highest number that has a file or a line. */
  end = 0;
  readonly #known: KnownRun;
  readonly #extensions: Uint8Array;
  readonly #isOutdated: Uint8Array;
  /** One more than where the line begins; 0: there is none. */
  readonly #lines: Float64Array;

  private constructor(known: KnownRun) {
    const numbers = (known.run.count ?? mapLimits.callsOnDisk) + known.calls.removed.length;
    this.#known = known;
    this.#extensions = new Uint8Array(numbers);
    this.#isOutdated = new Uint8Array(numbers);
    this.#lines = new Float64Array(numbers);
  }

  /** The files come first: a result has its name before it has a line. */
  static async read(known: KnownRun): Promise<CallIndex> {
    const index = new CallIndex(known);
    try {
      await index.#listFiles();
    } catch (error) {
      if (systemCodeOf(error) !== "ENOENT") throw error;
    }
    if (existsSync(known.paths.journal)) await index.#findLines();
    return index;
  }

  async #listFiles(): Promise<void> {
    const { payload, name } = this.#known.paths;
    for await (const { name: file } of await opendir(payload, { bufferSize: 1_024 })) {
      const id = indexOf(file, name);
      if (id === undefined || !this.#note(id)) continue;
      const form = extensions.indexOf(file.slice(file.lastIndexOf(".") + 1));
      this.#extensions[id] = Math.max(form, this.#extensions[id] as number);
    }
  }

  async #findLines(): Promise<void> {
    const fd = openSync(this.#known.paths.journal, "r");
    try {
      for (let start = 0; ; await nextTurn()) {
        const lines = readLines(fd, start, mapLimits.blockBytes);
        if (lines.length === 0) return;
        for (let at = 0, end = 0; at < lines.length; at = end + 1) {
          end = lines.indexOf(newline, at);
          this.#take(lines.toString("utf8", at, end), start + at);
        }
        start += lines.length;
      }
    } finally {
      closeSync(fd);
    }
  }

  #take(line: string, start: number): void {
    const entry = entryIn(line);
    if (entry === undefined || !("i" in entry) || entry.state === "larger") return;
    if (!this.#note(entry.i)) return;
    const { state, i } = entry;
    this.#lines[i] = state === "outdated" ? 0 : start + 1;
    if (state !== "failed") this.#isOutdated[i] = Number(state === "outdated");
  }

  /** @returns false for a number that is none of this run */
  #note(id: number): boolean {
    if (id < 0 || id >= this.#lines.length) return false;
    this.end = Math.max(this.end, id + 1);
    return true;
  }

  callsOf(ids: readonly number[]): IndexedCall[] {
    const { journal, name } = this.#known.paths;
    let fd: number | undefined;
    try {
      return ids.map((id) => {
        const extension = this.#isOutdated[id] ? "" : extensions[this.#extensions[id] ?? 0];
        const file = extension ? payloadFile(name, id, extension) : undefined;
        const start = (this.#lines[id] ?? 0) - 1;
        if (start < 0) return { file, entry: undefined };
        fd ??= openSync(journal, "r");
        const lines = readLines(fd, start, lineBytes);
        const line = lines.toString("utf8", 0, lines.indexOf(newline));
        return { file, entry: entryIn(line) as IndexedCall["entry"] };
      });
    } finally {
      if (fd !== undefined) closeSync(fd);
    }
  }
}

/** Whole lines from a position on, at least one; none if the file ends before a line does. */
function readLines(fd: number, start: number, bytes: number): Buffer {
  const buffer = Buffer.allocUnsafe(bytes);
  const read = buffer.subarray(0, readSync(fd, buffer, 0, bytes, start));
  const end = read.lastIndexOf(newline) + 1;
  return end === 0 && read.length === bytes
    ? readLines(fd, start, 2 * bytes)
    : read.subarray(0, end);
}
