// Gives access to a result's large arrays while they stay in the Python process (held.py). In the
// JavaScript value, each is represented by an untouched placeholder buffer, which uses no physical memory.
import { resolve } from "node:path";

/** The requests that a process takes while it holds arrays. */
export interface HoldingProcess {
  /** Sends a request and returns the answer. */
  ask(request: object): Promise<unknown>;
  /** Sends a request and reads the answers into the given buffers. */
  askInto(request: object, placeholders: readonly Uint8Array[]): Promise<void>;
  tell(request: object): void;
}

/** A part of a held array, and its position in a file. */
interface PlacedPart {
  readonly part: Uint8Array;
  readonly at: number;
}

interface WriteAnswer {
  readonly sums?: readonly number[];
  readonly error?: { readonly code: string; readonly message: string };
}

/**
 * The arrays of one result that Python still holds. Do not read their elements until
 * {@link HeldArrays.fetch} has resolved. The process runs no other call until they are fetched or released.
 *
 * @example
 * ```ts
 * const value = await process.call({ args: [], keywords: {}, environment: {}, holdsArrays: true });
 * await process.held?.fetch();
 * ```
 */
export class HeldArrays {
  readonly #process: HoldingProcess;
  /** Maps each placeholder to the array's index in Python. */
  readonly #indexByBuffer: Map<ArrayBufferLike, number>;

  /** @param placeholders - the placeholders, each of which spans a whole buffer */
  constructor(process: HoldingProcess, placeholders: readonly Uint8Array[]) {
    this.#process = process;
    this.#indexByBuffer = new Map(placeholders.map(({ buffer }, k) => [buffer, k]));
  }

  /** The placeholders of the arrays that are still held. */
  get buffers(): readonly ArrayBufferLike[] {
    return [...this.#indexByBuffer.keys()];
  }

  holds({ buffer }: ArrayBufferView): boolean {
    return this.#indexByBuffer.has(buffer);
  }

  /**
   * Asks Python to resize an empty file and write parts of the arrays into it.
   *
   * @returns the CRC-32 of each part, or undefined if Python cannot open or resize the file
   * @throws PythonCrashError; an error with the system's `code` if writing fails
   */
  async write(
    path: string,
    size: number,
    parts: readonly PlacedPart[],
  ): Promise<readonly number[] | undefined> {
    const ranges = parts.map(({ part: { buffer, byteOffset, length }, at }) => [
      this.#indexByBuffer.get(buffer),
      byteOffset,
      byteOffset + length,
      at,
    ]);
    const request = { op: "write", path: resolve(path), size, ranges };
    const { sums, error } = (await this.#process.ask(request)) as WriteAnswer;
    if (error !== undefined) throw Object.assign(new Error(error.message), { code: error.code });
    return sums;
  }

  /** Copies the arrays into their placeholders, and frees them in Python. @throws PythonCrashError */
  async fetch(): Promise<void> {
    const placeholders = this.buffers.map((buffer) => new Uint8Array(buffer));
    if (placeholders.length === 0) return;
    await this.#process.askInto({ op: "send" }, placeholders);
    this.#indexByBuffer.clear();
  }

  /** Lets Python free what it still holds. */
  release(): void {
    if (this.#indexByBuffer.size > 0) this.#process.tell({ op: "release" });
    this.#indexByBuffer.clear();
  }
}
