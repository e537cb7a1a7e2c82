// Between the two threads of a member: one hears the team and never waits, the other has MPI and runs
// what users wrote.

import type { ToTeam } from "@acme/protocol";
import type { ClusterAccess } from "@acme/runtime/task";
import { ownedBytes } from "@acme/runtime/values";
import { mpiLimits } from "../limits.js";

/** What functions may ask about their call; the same on all members. */
export type CallContext = Extract<ToTeam, { op: "call" }>["context"];

/** What the thread starts with. */
export interface ThreadData {
  readonly isOpenMpi: boolean;
  readonly library: string | undefined;
  /** As the launcher said. */
  readonly size: number;
  /** Where the launcher has started several teams: which one this is of, null for who is of none. */
  readonly team?: number | null | undefined;
  /** Where the first member listens; it alone knows. */
  readonly address: string | null;
  /** What tasks get that connect to the cluster that runs them. */
  readonly cluster: ClusterAccess;
  readonly waiting: SharedArrayBuffer;
}

export interface RunOrder {
  readonly type: "run";
  readonly call: number;
  readonly members: readonly number[];
  readonly context: CallContext;
  /** The function and its arguments; only the first member has them yet. */
  readonly parts: readonly [template: readonly Uint8Array[], items: readonly Uint8Array[]] | null;
}

export type ToThread =
  RunOrder | { readonly type: "abort"; readonly call: number } | { readonly type: "leave" };

export type FromThread =
  | { readonly type: "joined"; readonly rank: number; readonly address: string }
  | { readonly type: "failed"; readonly message: string }
  | {
      readonly type: "ended";
      readonly call: number;
      readonly failed: boolean;
      readonly frames: readonly Uint8Array[] | null;
    }
  | { readonly type: "printed"; readonly call: number; readonly text: string }
  | { readonly type: "left" };

const operations = [
  "bcast",
  "gather",
  "scatter",
  "reduce",
  "allreduce",
  "send",
  "recv",
  "barrier",
  "split",
  "gather or scatter",
  "the start of a call",
];

/** What the thread with MPI waits for, seen by the other one while it does. */
export class WaitingCell {
  /** Shared by both threads. */
  readonly memory: SharedArrayBuffer;
  readonly #facts: Float64Array;

  constructor(memory = new SharedArrayBuffer(3 * Float64Array.BYTES_PER_ELEMENT)) {
    this.memory = memory;
    this.#facts = new Float64Array(memory);
  }

  begin(operation: string, bytes: number): void {
    this.#facts[1] = Date.now();
    this.#facts[2] = bytes;
    this.#facts[0] = operations.indexOf(operation) + 1;
  }

  end(): void {
    this.#facts[0] = 0;
  }

  /** Null: the function computes. */
  read(): { operation: string; for_ms: number; bytes: number } | null {
    const [operation = 0, sinceMs = 0, bytes = 0] = this.#facts;
    if (operation === 0) return null;
    const name = operations[operation - 1] ?? "MPI";
    return { operation: name, for_ms: Math.max(0, Date.now() - sinceMs), bytes };
  }
}

export const allowedMs = (bytes: number): number => bytes / mpiLimits.slowBytesPerMs;

/** Frames that can be given away: a small one is often part of something larger. */
export function givenAway(frames: readonly Uint8Array[]): [Uint8Array[], ArrayBuffer[]] {
  const alone = frames.map(ownedBytes);
  const buffers = new Set(alone.map(({ buffer }) => buffer));
  return [alone, [...buffers].filter((buffer) => buffer instanceof ArrayBuffer)];
}

/**
 * The same for frames that are the very arrays of a user, who may go on with them. Only copies of very
 * large ones are given away: from then on, loops over any typed array are slower under node 20 and 22.
 */
export function copiedOut(frames: readonly Uint8Array[]): [Uint8Array[], ArrayBuffer[]] {
  const isLarge = ({ byteLength }: Uint8Array) => byteLength > mpiLimits.clonedBytes;
  const alone = frames.map((frame) =>
    isLarge(frame) || frame.byteLength < frame.buffer.byteLength ? new Uint8Array(frame) : frame,
  );
  return [alone, alone.filter(isLarge).map(({ buffer }) => buffer as ArrayBuffer)];
}
