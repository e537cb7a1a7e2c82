// When a run is started again with edited code, acme must decide whether the edit outdates its results. `CodeRecord` is
// what the run stores about each version of its code for that comparison. `JudgedEdits` caches the decisions.

import type { Edits } from "./edits.js";

export interface CodeRecord {
  /** A hash of the function without the texts of its modules. */
  readonly frame: string;
  /** The modules that its `code_hash` covers. Their texts are in `.sources`. */
  readonly modules: readonly (readonly [path: string, sha256: string])[];
}

export const moveCode = (
  { frame, modules }: CodeRecord,
  move: (path: string) => string,
): CodeRecord => ({
  frame,
  modules: modules.map(([path, sha256]) => [move(path), sha256]),
});

/** Caches what edits have changed, by a hash of all that decides it. Unused answers are dropped. */
export class JudgedEdits {
  readonly #stored: ReadonlyMap<string, Edits>;
  readonly #asked = new Map<string, Edits>();

  constructor(entries: readonly (readonly [key: string, edits: Edits])[] = []) {
    this.#stored = new Map(entries);
  }

  /** @param judge - returns undefined if it cannot decide now, which is not cached */
  answer(key: string, judge: () => Edits | undefined): Edits | undefined {
    const edits = this.#asked.get(key) ?? this.#stored.get(key) ?? judge();
    if (edits !== undefined) this.#asked.set(key, edits);
    return edits;
  }

  entries(): [key: string, edits: Edits][] {
    return [...(this.#asked.size > 0 ? this.#asked : this.#stored)];
  }
}
