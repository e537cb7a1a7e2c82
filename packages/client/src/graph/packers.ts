// Functions that are not sent as plain JavaScript, or whose calls have rules of their own, register a packer
// when they are made: those of `python()` and `command()`. Nothing here knows what they do.

import { type Pack, packCalls } from "./pack.js";
import type { AnyFunction } from "./task-batch.js";

/** How the calls of one function are sent. */
export interface Packer {
  readonly pack: Pack;
  /** Refuses a map that cannot go well, before anything is submitted. @throws ArgumentError */
  readonly checkMap?: (calls: MapCalls) => void;
  /** Why a team of MPI processes cannot call the function. */
  readonly whyNoRanks?: (ranks: number) => string;
}

/** The calls of a map, before they are made. */
export interface MapCalls {
  /** Each has a `{taskId}` of its own, as in a map. */
  readonly areNumbered: boolean;
  /** Infinity: as many as come. */
  readonly count: number;
  /** Undefined where inputs come only when they are read. */
  readonly argumentsOf: ((index: number) => readonly unknown[]) | undefined;
}

const plain: Packer = { pack: packCalls };
const packers = new WeakMap<object, Packer>();

export function registerPacker(fn: object, packer: Packer): void {
  packers.set(fn, packer);
}

export const packerOf = (fn: AnyFunction): Packer => packers.get(fn) ?? plain;
