// Calls that each get a copy of one random generator draw the same numbers. Workers report the state from which each
// call started, and `RepeatedDraws` finds two calls with the same one, so that the map can stop.

import { pythonProcessLimits } from "@acme/calls";
import type { CallUsage } from "@acme/runs";
import { isPlainObject } from "@acme/runtime/values";

export interface Repeat {
  readonly generator: string;
  /** The numbers of two calls that started from the same state. */
  readonly ids: readonly [number, number];
}

export class RepeatedDraws {
  /** The first repeat among the calls so far, including those of earlier sessions. */
  repeat: Repeat | undefined;
  /** The first call with each generator and state. */
  readonly #calls = new Map<string, number>();

  add(id: number, states: CallUsage["copiedStates"]): void {
    // Check the type, since the states may come from an edited journal.
    if (!isPlainObject(states)) return;
    for (const [generator, state] of Object.entries(states)) {
      const key = `${generator} ${state}`;
      const other = this.#calls.get(key);
      if (other === undefined) {
        if (this.#calls.size < pythonProcessLimits.comparedDraws) this.#calls.set(key, id);
      } else if (other !== id) {
        this.repeat ??= { generator, ids: [Math.min(id, other), Math.max(id, other)] };
      }
    }
  }
}
