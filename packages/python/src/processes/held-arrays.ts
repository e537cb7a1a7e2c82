// Gives access to a result's large arrays while they stay in the Python process (held.py). In the JavaScript value,
// each is represented by an untouched placeholder buffer, which uses no physical memory.
//
// Python waits for the layout of a result's files, and writes the arrays into them. If the result looks like the one
// before, it also gets the layouts of the batch's next calls. It then writes their files before it answers, for as
// long as their results look the same.

import { resolve } from "node:path";
import { cleanUpSync } from "@acme/runtime/files";
import { pythonLimits } from "../limits.js";
import { type Answer, parseJson } from "./call-answers.js";
import { splitPieces } from "./python-child.js";

/** Where the held parts of one file belong. */
interface FileLayout {
  /** The file's final name, and the name under which it is written. */
  readonly path: string;
  readonly temporary: string;
  readonly size: number;
  readonly parts: readonly { readonly part: Uint8Array; readonly at: number }[];
}

/** A file whose held parts are written, with the CRC-32 of each. */
interface WrittenFile extends FileLayout {
  readonly checksums: readonly number[];
}

interface WriteAnswer {
  readonly sums?: readonly number[];
  readonly error?: { readonly code: string; readonly message: string };
}

/** The exchange with one process about the arrays that it holds. */
export class HoldingProcess {
  readonly tell: (request: object) => void;
  /** Whether Python has waited for the layout of the last result. */
  wasAsked = false;
  /** The files of the next calls, as Python knows them. */
  layouts: (readonly FileLayout[])[] = [];
  /** The untouched placeholders of the previous result, kept because allocations trigger garbage collection. */
  placeholders: ArrayBufferLike[] = [];
  readonly #waitUntil: (isDone: () => boolean) => Promise<void>;
  /** The memory for the replies that have not begun to arrive. */
  #memory: (Uint8Array | undefined)[] = [];
  #missingReplies = 0;
  #reply: Uint8Array | undefined;

  constructor(
    tell: (request: object) => void,
    waitUntil: (isDone: () => boolean) => Promise<void>,
  ) {
    this.tell = tell;
    this.#waitUntil = waitUntil;
  }

  /** Sends a request that has one reply for each entry of `memory`, and returns the last. */
  async ask(request: object, memory: readonly (Uint8Array | undefined)[]): Promise<Uint8Array> {
    this.#memory = [...memory];
    this.#missingReplies = memory.length;
    this.tell(request);
    await this.#waitUntil(() => this.#missingReplies === 0);
    const reply = this.#reply as Uint8Array;
    this.#reply = undefined;
    return reply;
  }

  /** Returns the buffer for the next message, or undefined if any will do. */
  nextMemory(): Uint8Array | undefined {
    return this.#memory.shift();
  }

  /** Returns false if the message is no reply to `ask`. */
  receive(message: Uint8Array): boolean {
    if (this.#missingReplies === 0) return false;
    this.#missingReplies -= 1;
    this.#reply = message;
    return true;
  }

  /**
   * Puts placeholders in the place of an answer's held buffers. Returns undefined if it has none.
   *
   * @param laterCalls - how many calls of the batch follow this one
   */
  arraysOf({ details, buffers, isRepeat }: Answer, laterCalls: number): HeldArrays | undefined {
    const held = details.large?.flatMap(([at, bytes, isHeld]) => {
      if (!isHeld) return [];
      buffers[at] = this.#placeholder(bytes);
      return [buffers[at]];
    });
    const { written: sums } = details;
    this.wasAsked = !!held?.length && sums === undefined;
    if (!held?.length) return undefined;
    if (sums === undefined) {
      const layoutCount = isRepeat ? Math.min(laterCalls, pythonLimits.layoutsAhead) : 0;
      return new HeldArrays(this, held, layoutCount);
    }
    const files = this.layouts.shift() ?? [];
    const written = files.map((file, k) => ({ ...file, checksums: sums[k] ?? [] }));
    return new HeldArrays(this, held, 0, written);
  }

  dropPlaceholders(): void {
    this.placeholders = [];
  }

  #placeholder(bytes: number): Uint8Array {
    const at = this.placeholders.findIndex(({ byteLength }) => byteLength === bytes);
    // Do not zero the buffer, which could make the OS commit its pages.
    if (at < 0) return Buffer.allocUnsafeSlow(bytes);
    return Buffer.from(this.placeholders.splice(at, 1)[0] as ArrayBufferLike);
  }
}

/**
 * The arrays of one result that Python still holds, or has written ahead. Do not read their elements until
 * {@link HeldArrays.fetch} has resolved. Call {@link HeldArrays.release} before the next answer is taken.
 *
 * @example
 * ```ts
 * const call = { args: [], keywords: {}, environment: {} };
 * const value = await process.call(call, [], { holdsArrays: true });
 * await process.held?.fetch();
 * ```
 */
export class HeldArrays {
  readonly #process: HoldingProcess;
  /** Maps each placeholder to the array's index in Python. */
  readonly #indexByBuffer: Map<ArrayBufferLike, number>;
  /** The files that Python has written ahead, and nobody has taken. Undefined if Python waits instead. */
  readonly #written: WrittenFile[] | undefined;
  readonly #layoutCount: number;
  #hasWrittenAll: boolean | undefined;
  #laterLayouts: readonly (readonly FileLayout[])[] = [];

  /** @param placeholders - each spans a whole buffer */
  constructor(
    process: HoldingProcess,
    placeholders: readonly Uint8Array[],
    layoutCount: number,
    written?: WrittenFile[],
  ) {
    this.#process = process;
    this.#indexByBuffer = new Map(placeholders.map(({ buffer }, k) => [buffer, k]));
    this.#layoutCount = layoutCount;
    this.#written = written;
  }

  /** The placeholders of the arrays that are still held. */
  get buffers(): readonly ArrayBufferLike[] {
    return [...this.#indexByBuffer.keys()];
  }

  holds({ buffer }: ArrayBufferView): boolean {
    return this.#indexByBuffer.has(buffer);
  }

  /** Hands over the file with this final name, if Python has written it ahead. */
  takeWritten(path: string): WrittenFile | undefined {
    const at = this.#written?.findIndex((file) => file.path === path) ?? -1;
    return at < 0 ? undefined : this.#written?.splice(at, 1)[0];
  }

  /**
   * Asks Python to resize an empty file and write parts of the arrays into it.
   *
   * @returns the CRC-32 of each part, or undefined if Python cannot open or resize the file
   * @throws PythonCrashError; an error with the system's `code` if writing fails
   */
  async write(file: FileLayout): Promise<readonly number[] | undefined> {
    const reply = await this.#ask({ op: "write", ...this.#describe(file) }, [undefined]);
    const { sums, error } = parseJson(splitPieces(reply)[0]) as WriteAnswer;
    this.#hasWrittenAll = sums !== undefined && this.#hasWrittenAll !== false;
    if (error !== undefined) throw Object.assign(new Error(error.message), { code: error.code });
    return sums;
  }

  /** Copies the arrays into their placeholders, and frees them in Python. @throws PythonCrashError */
  async fetch(): Promise<void> {
    const placeholders = this.buffers.map((buffer) => new Uint8Array(buffer));
    if (placeholders.length === 0) return;
    await this.#ask({ op: "send" }, placeholders);
    this.#indexByBuffer.clear();
  }

  /** For how many of the following calls Python takes layouts. It must have shown that it sees the folder. */
  get wantedLayouts(): number {
    return this.#hasWrittenAll && this.#indexByBuffer.size > 0 ? this.#layoutCount : 0;
  }

  /** @param layouts - the files of each following call, if its result has the same form as this one */
  layOutAhead(layouts: readonly (readonly FileLayout[])[]): void {
    this.#laterLayouts = layouts;
  }

  /** Lets Python free what it still holds, and go on. */
  release(): void {
    if (this.#written !== undefined) {
      for (const { temporary } of this.#written.splice(0)) cleanUpSync(temporary);
    } else if (this.#indexByBuffer.size > 0) {
      this.#process.layouts = [...this.#laterLayouts];
      const layouts = this.#laterLayouts.map((files) => files.map((file) => this.#describe(file)));
      this.#process.tell({ op: "release", layouts });
    }
    this.#process.placeholders = [...this.buffers];
    this.#indexByBuffer.clear();
  }

  #ask(request: object, memory: readonly (Uint8Array | undefined)[]): Promise<Uint8Array> {
    if (this.#written === undefined) return this.#process.ask(request, memory);
    throw new Error("a result does not fit the layout that Python was sent; please report this");
  }

  #describe({ temporary, size, parts }: FileLayout) {
    const ranges = parts.map(({ part: { buffer, byteOffset, length }, at }) => [
      this.#indexByBuffer.get(buffer),
      byteOffset,
      byteOffset + length,
      at,
    ]);
    return { path: resolve(temporary), size, ranges };
  }
}
