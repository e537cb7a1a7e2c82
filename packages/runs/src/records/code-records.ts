// When a run is started again with edited code, acme must decide whether the edit outdates its results. `CodeRecord` is
// what the run stores about each version of its code for that comparison. `JudgedEdits` caches the decisions.

export interface CodeRecord {
  /** A hash of the function without the texts of its modules. */
  readonly frame: string;
  /** The modules that its `code_hash` covers. Their texts are in `.sources`. */
  readonly modules: readonly (readonly [path: string, sha256: string])[];
}

/** Caches whether edits were harmless, by a hash of all that decides it. Unused answers are dropped. */
export class JudgedEdits {
  readonly #stored: ReadonlyMap<string, boolean>;
  readonly #asked = new Map<string, boolean>();

  constructor(entries: readonly (readonly [key: string, isHarmless: boolean])[] = []) {
    this.#stored = new Map(entries);
  }

  /** @param judge - returns undefined if it cannot decide now. The edit then counts as harmful, and is not cached. */
  answer(key: string, judge: () => boolean | undefined): boolean {
    const isHarmless = this.#asked.get(key) ?? this.#stored.get(key) ?? judge();
    if (isHarmless !== undefined) this.#asked.set(key, isHarmless);
    return isHarmless ?? false;
  }

  entries(): [key: string, isHarmless: boolean][] {
    return [...(this.#asked.size > 0 ? this.#asked : this.#stored)];
  }
}
