// What a run keeps of each version of its code, so that a later plan can tell whether an edit matters.

export interface CodeRecord {
  /** A hash of the function without the texts of its modules. */
  readonly frame: string;
  /** The modules that its `code_hash` covers. Their texts are in `.sources`. */
  readonly modules: readonly (readonly [path: string, sha256: string])[];
}

/** Whether edits were harmless, by a hash of all that this depends on. Only answers that are asked for stay. */
export class JudgedEdits {
  readonly #stored: ReadonlyMap<string, boolean>;
  readonly #asked = new Map<string, boolean>();

  constructor(entries: readonly (readonly [key: string, isHarmless: boolean])[] = []) {
    this.#stored = new Map(entries);
  }

  /** @param judge - gives undefined if it cannot tell today, which is not stored */
  answer(key: string, judge: () => boolean | undefined): boolean {
    const isHarmless = this.#asked.get(key) ?? this.#stored.get(key) ?? judge();
    if (isHarmless !== undefined) this.#asked.set(key, isHarmless);
    return isHarmless ?? false;
  }

  entries(): [key: string, isHarmless: boolean][] {
    return [...(this.#asked.size > 0 ? this.#asked : this.#stored)];
  }
}
