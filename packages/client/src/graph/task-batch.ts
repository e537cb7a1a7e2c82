// What a graph is made from: calls of one template that share their options. Values are packed
// already; nothing here knows how.
import type { ConstraintSpec, TaskKey } from "@acme/protocol";
import { totalBytes } from "@acme/runtime/values";
import type { FunctionWarning } from "@acme/serialize";

/** A value as packed: a document, then large buffers; and the keys of futures met inside. */
export interface PackedValue {
  readonly frames: readonly Uint8Array[];
  readonly refs: readonly string[];
}

/** A function with its shared arguments, named by a hash of its content. */
export interface PackedTemplate extends PackedValue {
  readonly id: string;
  readonly name: string;
  /**
   * The frames are head and tail of a pickle, and memory beside it: for workers of Python, or on a
   * scheduler of dask's own for workers of ours.
   */
  readonly lang?: "py" | "js" | undefined;
}

/** What all calls of a batch have in common. */
export interface BatchOptions {
  /** null: any worker will do. */
  readonly constraint: ConstraintSpec | null;
  readonly retries: number;
  readonly userPriority: number;
}

/** Calls of one template; `keys[i]` names the call with `packedArgs[i]`. */
export interface TaskBatch {
  readonly template: PackedTemplate;
  readonly keys: readonly TaskKey[];
  readonly packedArgs: readonly PackedValue[];
  /** Whether the client wants these results; others live as long as somebody needs them. */
  readonly desired: boolean;
  readonly options: BatchOptions;
  /** Its keys are new, and its template need not be sent while the scheduler has an earlier task of it. */
  readonly reusesTemplate?: boolean;
}

export const documentBytes = (value: PackedValue): number =>
  (value.frames[0] as Uint8Array).byteLength;

export const packedBytes = (value: PackedValue): number => totalBytes(value.frames);

export interface CallsToPack {
  readonly fn: AnyFunction;
  /** For each call its own arguments, equally many. */
  readonly ownArgs: readonly (readonly unknown[])[];
  /** Arguments that all calls share, after their own. */
  readonly shared: readonly unknown[];
}

export interface PackedCalls {
  readonly template: PackedTemplate;
  readonly packedArgs: readonly PackedValue[];
  readonly warnings: readonly FunctionWarning[];
}

/** Calls packed once; void, and to be packed again, when what `waitFor` holds has ended. */
export interface PackingAttempt extends PackedCalls {
  readonly waitFor: readonly Promise<void>[];
}

/** A function as users give it. */
export type AnyFunction = (...args: never[]) => unknown;
