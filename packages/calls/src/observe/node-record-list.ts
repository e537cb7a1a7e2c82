// `RecordList` collects the file accesses of JavaScript code as text, in the format that `native/observe.c` writes
// for programs, so that one parser reads both. It drops repeats, but keeps the first read of a path after each
// change to it. record-file.ts lists the letters of `kind`.
import type { Stats } from "node:fs";

export type Version = Pick<Stats, "size" | "mtimeMs" | "ino" | "ctimeMs" | "dev">;

export interface NodeRecord {
  /** The record's letter, followed by the reason for a gap. */
  readonly kind: string;
  readonly path: string;
  readonly version?: Version | undefined;
  readonly second?: string | undefined;
  /** Whether a folder was renamed, which changes every path below it. */
  readonly movesFolder?: boolean | undefined;
}

/** The kinds of record that change a path. */
const changeKinds = "WAUDMF";

export class RecordList {
  text = "";
  readonly #maxChars: number;
  /** For each path, its latest change and the kinds of record since. */
  readonly #kinds = new Map<string, string[]>();
  readonly #lastMarks = new Map<string, string>();

  constructor(maxChars: number) {
    this.#maxChars = maxChars;
  }

  has(kind: string, path: string): boolean {
    return this.#kinds.get(path)?.includes(kind) === true;
  }

  add({ kind, path, version, second = "", movesFolder }: NodeRecord): void {
    if (this.text.length > this.#maxChars) return;
    if (movesFolder) this.#kinds.clear();
    if (kind === "H") {
      this.#addMark({ kind, path, version, second });
      return;
    }
    const kinds = this.#kinds.get(path);
    if (kind === "M") this.#kinds.delete(second);
    else if (kinds?.includes(kind)) return;
    if (kinds === undefined || changeKinds.includes(kind)) this.#kinds.set(path, [kind]);
    else kinds.push(kind);
    this.#append({ kind, path, version, second });
  }

  #addMark(mark: NodeRecord): void {
    const text = `${mark.second} ${mark.version?.ino}`;
    if (this.#lastMarks.get(mark.path) !== text) this.#append(mark);
    this.#lastMarks.set(mark.path, text);
  }

  #append(record: NodeRecord): void {
    this.text += recordText(record);
    if (this.text.length > this.#maxChars) this.text += "G records\0node\0\0";
  }
}

export const recordText = ({ kind, path, version, second = "" }: NodeRecord): string =>
  `${kind}${version ? versionText(version) : ""}\0${path}\0${second}\0`;

const versionText = ({ size, mtimeMs, ino, ctimeMs, dev }: Version): string =>
  ` ${size} ${timeText(mtimeMs)} ${ino} ${timeText(ctimeMs)} ${dev}`;

/** Splits a time so that `seconds * 1000 + nanoseconds / 1e6` gives it back exactly. */
function timeText(ms: number): string {
  const restMs = ((ms % 1000) + (ms < 0 ? 1000 : 0)) % 1000;
  const seconds = Math.round((ms - restMs) / 1000);
  // Like the C library, write a time before 1970 as an unsigned number.
  return `${seconds < 0 ? BigInt.asUintN(64, BigInt(seconds)) : seconds} ${Math.round(restMs * 1e6)}`;
}
