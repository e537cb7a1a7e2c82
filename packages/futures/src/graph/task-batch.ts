// The types from which graphs are built: batches of packed calls that share a template and options.
import type { ConstraintSpec, TaskKey } from "@acme/protocol";
import { totalBytes } from "@acme/runtime/values";
import type { FunctionWarning } from "@acme/serialize";

/** A serialized value: a document frame followed by large buffers, and the keys of the futures in it. */
export interface PackedValue {
  readonly frames: readonly Uint8Array[];
  readonly refs: readonly string[];
}

/** A function with its shared arguments, named by a hash of its content. */
export interface PackedTemplate extends PackedValue {
  readonly id: string;
  readonly name: string;
  /**
   * The language of the workers, set only if the template is a pickle. Its frames are then the pickle's
   * head, tail and out-of-band buffers. `"js"` is for acme workers under Dask's scheduler.
   */
  readonly lang?: "py" | "js" | undefined;
}

/** What all calls of a batch have in common. */
export interface BatchOptions {
  /** Null if any worker may run the calls. */
  readonly constraint: ConstraintSpec | null;
  readonly retries: number;
  readonly userPriority: number;
}

/** Calls of one template; `keys[i]` names the call with `packedArgs[i]`. */
export interface TaskBatch {
  readonly template: PackedTemplate;
  readonly keys: readonly TaskKey[];
  readonly packedArgs: readonly PackedValue[];
  /** Whether the client wants these results. If not, they are kept only while other tasks need them. */
  readonly desired: boolean;
  readonly options: BatchOptions;
  /** Whether the keys are new, so that the template can be omitted if the scheduler still has it. */
  readonly reusesTemplate?: boolean;
}

export const documentBytes = (value: PackedValue): number =>
  (value.frames[0] as Uint8Array).byteLength;

export const packedBytes = (value: PackedValue): number => totalBytes(value.frames);

export interface CallsToPack {
  readonly fn: AnyFunction;
  /** The arguments of each call. All calls have the same number. */
  readonly callArgs: readonly (readonly unknown[])[];
  /** Arguments that all calls share, after their own. */
  readonly shared: readonly unknown[];
}

export interface PackedCalls {
  readonly template: PackedTemplate;
  readonly packedArgs: readonly PackedValue[];
  readonly warnings: readonly FunctionWarning[];
}

/** The result of a packing attempt. If `waitFor` is not empty, await it and pack again. */
export interface PackingAttempt extends PackedCalls {
  readonly waitFor: readonly Promise<void>[];
}

/** Any user function. */
export type AnyFunction = (...args: never[]) => unknown;
