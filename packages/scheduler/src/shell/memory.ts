// The memory of a scheduler's process: that of large frames is used again, and that of the heap is given
// back while there is nothing to do, and has a limit. What it is used for is not known here.

import { getHeapStatistics } from "node:v8";
import { machineMemoryBytes } from "@acme/runtime";
import { shellLimits } from "./limits.js";

type Block = SharedArrayBuffer;

/** Outlives schedulers: if a registry is collected before it has reported, V8 serves no other one any more. */
const unused = new FinalizationRegistry<() => void>((take) => take());

/**
 * Memory for large frames, used again as soon as nothing refers to it: what is new to a process costs
 * several times what it takes to fill it.
 */
export class FrameMemory {
  readonly #free: Block[] = [];
  #freeBytes = 0;
  #lentBytes = 0;
  /** So much of what is lent is taken to be in use. */
  #inUseBytes = 0;
  #timer: NodeJS.Timeout | undefined;
  /** What goes with memory that is lent, so that V8 counts it. */
  readonly #counted = new WeakMap<object, ArrayBuffer>();

  /** Memory of so many bytes, with anything in it if it is large. */
  readonly allocate = (byteLength: number): Uint8Array => {
    if (byteLength < shellLimits.reusedFrameBytes) return new Uint8Array(byteLength);
    const block = this.#fitting(byteLength) ?? this.#fresh(byteLength);
    // Another object for the same memory: once it is gone, so is everything that refers to it.
    const lent = structuredClone(block);
    unused.register(lent, () => this.#take(block));
    this.#lentBytes += block.byteLength;
    // V8 does not count shared memory, and looks for garbage only where it counts much: too early
    // makes everybody wait, and never takes all memory there is.
    if (this.#lentBytes > shellLimits.uncountedFrameBytes) {
      this.#counted.set(lent, untouched(byteLength));
    }
    this.#waitForRest();
    return new Uint8Array(lent, 0, byteLength);
  };

  /** Bytes that wait for their next use. */
  get freeBytes(): number {
    return this.#freeBytes;
  }

  /** To fill it takes longer than to look through a heap of that size for what was given back. */
  #fresh(byteLength: number): Block {
    const { used_heap_size: heapBytes } = getHeapStatistics();
    if (this.#lentBytes > Math.max(this.#inUseBytes, heapBytes)) {
      // Where all turns out to be in use, the next look has to wait until it is twice as much.
      this.#inUseBytes = 2 * (this.#lentBytes + byteLength);
      untouched(shellLimits.uncountedFrameBytes);
    }
    return new SharedArrayBuffer(byteLength);
  }

  /** The smallest that is large enough, and not much larger. */
  #fitting(byteLength: number): Block | undefined {
    let best = -1;
    for (const [at, { byteLength: size }] of this.#free.entries()) {
      if (size < byteLength || size > 2 * byteLength) continue;
      if (best < 0 || size < (this.#free[best] as Block).byteLength) best = at;
    }
    if (best < 0) return undefined;
    const [block] = this.#free.splice(best, 1) as [Block];
    this.#freeBytes -= block.byteLength;
    return block;
  }

  #take(block: Block): void {
    this.#lentBytes -= block.byteLength;
    this.#inUseBytes = Math.min(this.#inUseBytes, this.#lentBytes);
    if (this.#freeBytes + block.byteLength > shellLimits.freeFrameBytes) return;
    this.#free.push(block);
    this.#freeBytes += block.byteLength;
    this.#waitForRest();
  }

  #waitForRest(): void {
    this.#timer ??= setTimeout(() => this.#rest(), shellLimits.freeFrameMs).unref();
    this.#timer.refresh();
  }

  /** What is free is garbage from now on, and of what is lent some may be: V8 is to look. */
  #rest(): void {
    const bytes = this.#freeBytes + this.#lentBytes;
    this.#free.length = 0;
    this.#freeBytes = 0;
    untouched(bytes);
  }
}

/** Counted as so many bytes; node would clear memory of fixed length, and so take it. */
function untouched(byteLength: number): ArrayBuffer {
  const Resizable = ArrayBuffer as new (length: number, options: object) => ArrayBuffer;
  return new Resizable(byteLength, { maxByteLength: byteLength });
}

// How large the heap of a scheduler's thread may grow: a share of what this process may use, since
// Node's default is meant for small programs.

const heapShare = 0.5;
const heapMbMin = 512;

/**
 * @param bytes - memory of the machine, or of the job
 * @returns MiB
 */
export function schedulerHeapMb(bytes: number = machineMemoryBytes()): number {
  return Math.max(heapMbMin, Math.floor((bytes * heapShare) / 2 ** 20));
}
