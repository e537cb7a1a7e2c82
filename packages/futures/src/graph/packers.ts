// A registry of packers for functions that need special serialization or checks. `python()` and `command()`
// register the functions that they create.

import { type Pack, packWithSetUp } from "./pack.js";
import type { AnyFunction } from "./task-batch.js";

/** How the calls of one function are sent. */
export interface Packer {
  readonly pack: Pack;
  /** Rejects a map that is certain to fail, before anything is submitted. @throws ArgumentError */
  readonly checkMap?: (calls: MapCalls) => void;
  /** Why a team of MPI processes cannot call the function. */
  readonly mpiUnsupportedReason?: (ranks: number) => string;
}

/** The calls of a map, as seen before submission. */
export interface MapCalls {
  /** Whether each call has its own `{taskId}`. */
  readonly areNumbered: boolean;
  /** The number of calls, or Infinity if it is not known in advance. */
  readonly count: number;
  /** Returns a call's arguments. Undefined if the inputs are read lazily. */
  readonly argumentsOf: ((index: number) => readonly unknown[]) | undefined;
}

const defaultPacker: Packer = { pack: packWithSetUp };
const packers = new WeakMap<object, Packer>();

export function registerPacker(fn: object, packer: Packer): void {
  packers.set(fn, packer);
}

export const getPacker = (fn: AnyFunction): Packer => packers.get(fn) ?? defaultPacker;
