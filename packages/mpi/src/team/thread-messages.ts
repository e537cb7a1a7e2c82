// A team is a group of MPI processes ("members") that run calls together. This file defines the messages
// and shared memory between a member's main thread and its MPI thread.

import type { ToTeam } from "@acme/protocol";
import type { ClusterAccess } from "@acme/runtime/task";
import { ownedBytes } from "@acme/runtime/values";
import { mpiLimits } from "../limits.js";

/** The context of a call, which is the same on all members. */
export type CallContext = Extract<ToTeam, { op: "call" }>["context"];

/** The `workerData` of the MPI thread. */
export interface ThreadData {
  readonly isOpenMpi: boolean;
  readonly library: string | undefined;
  /** The number of processes according to the launcher. */
  readonly size: number;
  /**
   * The index of this process's team, or null if it belongs to no team. Undefined if all processes of the
   * launcher form a single team.
   */
  readonly team?: number | null | undefined;
  /** The first member's address. Null in the other members, which receive it through MPI. */
  readonly address: string | null;
  /** The address and credentials for tasks that connect to their own cluster. */
  readonly cluster: ClusterAccess;
  /** The memory of a {@link SharedWaitState}. */
  readonly waiting: SharedArrayBuffer;
}

export interface RunRequest {
  readonly type: "run";
  readonly call: number;
  readonly members: readonly number[];
  readonly context: CallContext;
  /** The serialized function and arguments. Null except on the call's first member, which broadcasts them. */
  readonly parts: readonly [template: readonly Uint8Array[], items: readonly Uint8Array[]] | null;
}

export type ToThread =
  RunRequest | { readonly type: "abort"; readonly call: number } | { readonly type: "leave" };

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

/** Shared memory through which the main thread can see which operation the MPI thread is blocked in. */
export class SharedWaitState {
  /** Shared by both threads. */
  readonly memory: SharedArrayBuffer;
  /** The operation's index in `operations` plus 1 (0 if not blocked), its start time, and its size in bytes. */
  readonly #fields: Float64Array;

  constructor(memory = new SharedArrayBuffer(3 * Float64Array.BYTES_PER_ELEMENT)) {
    this.memory = memory;
    this.#fields = new Float64Array(memory);
  }

  begin(operation: string, bytes: number): void {
    this.#fields[1] = Date.now();
    this.#fields[2] = bytes;
    this.#fields[0] = operations.indexOf(operation) + 1;
  }

  end(): void {
    this.#fields[0] = 0;
  }

  /** Returns the current operation, or null if the thread is not blocked in MPI. */
  read(): { operation: string; for_ms: number; bytes: number } | null {
    const [operation = 0, sinceMs = 0, bytes = 0] = this.#fields;
    if (operation === 0) return null;
    const name = operations[operation - 1] ?? "MPI";
    return { operation: name, for_ms: Math.max(0, Date.now() - sinceMs), bytes };
  }
}

export const allowedTransferMs = (bytes: number): number => bytes / mpiLimits.slowBytesPerMs;

/** Prepares frames for transfer to another thread, copying those that are views of a larger buffer. */
export function prepareTransfer(frames: readonly Uint8Array[]): [Uint8Array[], ArrayBuffer[]] {
  const detachedFrames = frames.map(ownedBytes);
  const buffers = new Set(detachedFrames.map(({ buffer }) => buffer));
  return [detachedFrames, [...buffers].filter((buffer) => buffer instanceof ArrayBuffer)];
}

/**
 * Like `prepareTransfer`, but for a user's own arrays, which must remain usable. Very large frames are copied,
 * and the copies are transferred. Smaller frames are left for `postMessage` to clone: a transfer detaches a
 * buffer, and in Node 20 and 22 the first detached buffer slows down all later loops over typed arrays.
 */
export function prepareCopy(frames: readonly Uint8Array[]): [Uint8Array[], ArrayBuffer[]] {
  const isLarge = ({ byteLength }: Uint8Array) => byteLength > mpiLimits.clonedBytes;
  const detachedFrames = frames.map((frame) =>
    isLarge(frame) || frame.byteLength < frame.buffer.byteLength ? new Uint8Array(frame) : frame,
  );
  return [
    detachedFrames,
    detachedFrames.filter(isLarge).map(({ buffer }) => buffer as ArrayBuffer),
  ];
}
