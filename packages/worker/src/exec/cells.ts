// The startup data, signals and shared memory between the worker's control thread and an executor thread,
// which runs tasks. Each execution of a task has a "cell": a block of shared memory with its state and, if
// small, its result. Cells ensure that:
//
// - An execution is either started by the executor or taken back by the control thread, but never both.
// - Results can be read while a long task blocks the executor.
// - A crash can be attributed to the running execution.
import { assert } from "@acme/protocol";
import type { ExecLimits } from "../limits.js";
import { type Result, valueForms } from "./messages.js";

export interface ThreadData {
  readonly cells: SharedArrayBuffer;
  readonly limits: ExecLimits;
  readonly slotBytes: number;
  readonly workerAddress: string;
  readonly memoryLimitBytes: number | undefined;
}

/** The message that signals finished results in the cells. */
export const wakeMessage = 0;
/** Asks the thread to collect garbage. The thread sends it back when done. */
export const collectMessage = 1;

/** The states of a cell. Either side must use compare-and-swap to leave `handed`. */
export const cellState = Object.freeze({
  free: 0,
  /** Given to the executor, not started. */
  handed: 1,
  running: 2,
  /** Running, and told to stop. */
  cancelled: 3,
  /** The result lies in the cell. */
  endedHere: 4,
  /** The result was posted as a report. */
  endedPosted: 5,
  /** Retracted. The executor frees the cell when it reaches it in its queue. */
  retracted: 6,
});

/** The header before the first cell. Its first word is the flag that `flagResults` sets and `answer` clears. */
const headBytes = 64;
const wordBytes = 4;
/** Field offsets in a cell. The first three are in 32-bit words, the times in doubles, and `name` in bytes. */
const fieldOffset = Object.freeze({
  frameBytes: 1,
  nameLength: 2,
  call: 3,
  startMs: 2,
  stopMs: 3,
  name: 32,
});
const maxNameLength = 32;
/** Where the encoded result starts in a cell, in bytes. The cell's state is its first word. */
const frameOffset = 64;

/** The cells of one executor thread. Each side has its own instance over the same memory. */
export class Cells {
  readonly memory: SharedArrayBuffer;
  readonly count: number;
  readonly #maxFrameBytes: number;
  readonly #cellBytes: number;
  readonly #words: Int32Array;
  readonly #doubles: Float64Array;
  readonly #bytes: Uint8Array;

  constructor(memory: SharedArrayBuffer, cellBytes: number) {
    assert(cellBytes % 8 === 0 && cellBytes > frameOffset, "a cell is a multiple of 8 bytes");
    this.memory = memory;
    this.count = (memory.byteLength - headBytes) / cellBytes;
    this.#maxFrameBytes = cellBytes - frameOffset;
    this.#cellBytes = cellBytes;
    this.#words = new Int32Array(memory);
    this.#doubles = new Float64Array(memory);
    this.#bytes = new Uint8Array(memory);
  }

  static create(count: number, cellBytes: number): Cells {
    return new Cells(new SharedArrayBuffer(headBytes + count * cellBytes), cellBytes);
  }

  /** Called by the executor to flag new results. Returns true if the control thread must be notified. */
  flagResults(): boolean {
    return Atomics.exchange(this.#words, 0, 1) === 0;
  }

  /** Called by the control thread before reading the cells, so that later results notify it again. */
  answer(): void {
    Atomics.store(this.#words, 0, 0);
  }

  state(cell: number): number {
    return Atomics.load(this.#words, this.#wordOffset(cell));
  }

  setState(cell: number, state: number): void {
    Atomics.store(this.#words, this.#wordOffset(cell), state);
  }

  /** Atomically changes the state. Returns false if the other side changed it first. */
  compareAndSwap(cell: number, expected: number, state: number): boolean {
    return (
      Atomics.compareExchange(this.#words, this.#wordOffset(cell), expected, state) === expected
    );
  }

  /** Returns the index of the running map call, or -1. This works even while the call blocks its thread. */
  call(cell: number): number {
    return Atomics.load(this.#words, this.#wordOffset(cell) + fieldOffset.call);
  }

  setCallIndex(cell: number, index: number): void {
    Atomics.store(this.#words, this.#wordOffset(cell) + fieldOffset.call, index);
  }

  /** Called by the executor to store a result. Returns false if it does not fit and must be posted instead. */
  storeResult(cell: number, { typename, startMs, stopMs, form, frames }: Result): boolean {
    const frame = frames[0];
    if (form !== valueForms.acme || frame === undefined || frames.length > 1) return false;
    if (frame.byteLength > this.#maxFrameBytes || typename.length > maxNameLength) return false;
    const start = this.#byteOffset(cell);
    for (let i = 0; i < typename.length; i++) {
      const code = typename.charCodeAt(i);
      if (code > 0x7f) return false;
      this.#bytes[start + fieldOffset.name + i] = code;
    }
    const word = this.#wordOffset(cell);
    this.#words[word + fieldOffset.frameBytes] = frame.byteLength;
    this.#words[word + fieldOffset.nameLength] = typename.length;
    this.#doubles[start / 8 + fieldOffset.startMs] = startMs;
    this.#doubles[start / 8 + fieldOffset.stopMs] = stopMs;
    this.#bytes.set(frame, start + frameOffset);
    return true;
  }

  /** Called by the control thread to copy the result out of a cell in state `endedHere`. */
  readResult(cell: number): Result {
    const start = this.#byteOffset(cell);
    const word = this.#wordOffset(cell);
    const frameBytes = this.#words[word + fieldOffset.frameBytes] as number;
    const nameEnd =
      start + fieldOffset.name + (this.#words[word + fieldOffset.nameLength] as number);
    return {
      typename: String.fromCharCode(...this.#bytes.subarray(start + fieldOffset.name, nameEnd)),
      startMs: this.#doubles[start / 8 + fieldOffset.startMs] as number,
      stopMs: this.#doubles[start / 8 + fieldOffset.stopMs] as number,
      form: valueForms.acme,
      frames: [this.#bytes.slice(start + frameOffset, start + frameOffset + frameBytes)],
    };
  }

  #byteOffset(cell: number): number {
    return headBytes + cell * this.#cellBytes;
  }

  #wordOffset(cell: number): number {
    return this.#byteOffset(cell) / wordBytes;
  }
}
