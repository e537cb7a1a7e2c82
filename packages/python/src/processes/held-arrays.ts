// The large arrays of a result that are still in the Python process; held.py is the other side. In the
// value each has memory that nobody has written to, which costs nothing. Knows no format of files.
import { resolve } from "node:path";

/** The requests that a process takes while it holds arrays. */
export interface HoldingProcess {
  /** Resolves to its answer. */
  ask(request: object): Promise<unknown>;
  /** Its answers are read into this memory. */
  askInto(request: object, memory: readonly Uint8Array[]): Promise<void>;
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
 * Until {@link HeldArrays.fetch} has resolved, the elements of these arrays must not be read. The process
 * makes no other call before that or {@link HeldArrays.release}.
 *
 * @example
 * ```ts
 * const value = await process.call({ args: [], keywords: {}, environment: {}, holdsArrays: true });
 * await process.held?.fetch();
 * ```
 */
export class HeldArrays {
  readonly #process: HoldingProcess;
  /** The number by which Python knows each. */
  readonly #numbers: Map<ArrayBufferLike, number>;

  /** @param memory - stands for the arrays; each is a whole buffer */
  constructor(process: HoldingProcess, memory: readonly Uint8Array[]) {
    this.#process = process;
    this.#numbers = new Map(memory.map(({ buffer }, k) => [buffer, k]));
  }

  /** The memory that stands for what is still held. */
  get buffers(): readonly ArrayBufferLike[] {
    return [...this.#numbers.keys()];
  }

  holds({ buffer }: ArrayBufferView): boolean {
    return this.#numbers.has(buffer);
  }

  /**
   * Has Python give an empty file its size, write into it, and close it.
   *
   * @returns the CRC-32 of each part; undefined if Python cannot open or resize the file
   * @throws PythonCrashError; an error with the `code` of the system if writing fails
   */
  async write(
    path: string,
    size: number,
    parts: readonly PlacedPart[],
  ): Promise<readonly number[] | undefined> {
    const ranges = parts.map(({ part: { buffer, byteOffset, length }, at }) => [
      this.#numbers.get(buffer),
      byteOffset,
      byteOffset + length,
      at,
    ]);
    const request = { op: "write", path: resolve(path), size, ranges };
    const { sums, error } = (await this.#process.ask(request)) as WriteAnswer;
    if (error !== undefined) throw Object.assign(new Error(error.message), { code: error.code });
    return sums;
  }

  /** Brings the elements here, after which nothing is held. @throws PythonCrashError */
  async fetch(): Promise<void> {
    const memory = this.buffers.map((buffer) => new Uint8Array(buffer));
    if (memory.length === 0) return;
    await this.#process.askInto({ op: "send" }, memory);
    this.#numbers.clear();
  }

  /** Lets Python free what it still holds. */
  release(): void {
    if (this.#numbers.size > 0) this.#process.tell({ op: "release" });
    this.#numbers.clear();
  }
}
