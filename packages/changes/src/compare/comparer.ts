// `Comparer` finds the entries of a call's dependency list that have changed. An entry is unchanged if today's
// state is the one that the call saw, or one that the user has accepted for it. difference.ts compares a single
// entry. A list that several calls share is compared only once.
import { getOrInsert } from "@acme/runtime/values";
import { type Acceptance, type Dependency, keyOf } from "../model/dependency.js";
import { type Difference, difference, type Recorder, type Surroundings } from "./difference.js";

/** An acceptance, indexed by call number and by dependency. `ids` is undefined if it applies to all calls. */
export type Accepted = Acceptance & {
  readonly ids: ReadonlySet<number> | undefined;
  readonly byKey: ReadonlyMap<string, Dependency>;
};

/** A result or attempt, for which the user may have accepted changes. */
export interface Holder {
  readonly id: number;
  readonly revision: number;
  /** The revisions during which another result replaced this one. Changes accepted then do not apply to it. */
  readonly setAside?: readonly [from: number, until: number] | undefined;
}

/** The attempt whose dependencies are compared, and the changes that the user has accepted for it. */
export interface Viewpoint {
  readonly recorder: Recorder;
  readonly accepted: readonly Accepted[];
}

const none: readonly never[] = [];

export class Comparer {
  readonly #surroundings: Surroundings;
  readonly #accepted: readonly Accepted[];
  /** The differences of each shared list, by revision and by the acceptances that apply. */
  readonly #differences = new Map<object, Map<string, readonly Difference[]>>();

  constructor(surroundings: Surroundings, acceptances: readonly Acceptance[]) {
    this.#surroundings = surroundings;
    this.#accepted = acceptances.map((one) => ({
      ...one,
      ids: one.calls && new Set(one.calls),
      byKey: new Map(one.states.map((entry) => [keyOf(entry), entry])),
    }));
  }

  /** The acceptances for a call's results from this revision on. */
  acceptedFor({ id, revision, setAside }: Holder): readonly Accepted[] {
    const wasSetAside = (at: number) =>
      setAside !== undefined && setAside[0] <= at && at < setAside[1];
    return this.#accepted.filter(
      (one) => revision <= one.revision && !wasSetAside(one.revision) && (one.ids?.has(id) ?? true),
    );
  }

  compare(entries: readonly Dependency[], { recorder, accepted }: Viewpoint): Difference[] {
    const differences: Difference[] = [];
    for (const entry of entries) {
      const found = difference(entry, recorder, this.#surroundings);
      if (found === undefined) continue;
      const others = acceptedStates(entry, accepted).map((one) =>
        difference(one, recorder, this.#surroundings),
      );
      if (others.includes(undefined)) continue;
      // Name only what is new since the user was last asked.
      const { added, removed } = others.at(-1) ?? found;
      differences.push({ ...found, added, removed });
    }
    return differences;
  }

  /** Like `compare`, but caches the answer for a list that many calls share. */
  compareOnce(
    entries: readonly Dependency[],
    { recorder: { revision }, accepted }: Viewpoint,
  ): readonly Difference[] {
    if (entries.length === 0) return none;
    const variant = `${revision} ${accepted.map((one) => this.#accepted.indexOf(one))}`;
    const byVariant = getOrInsert(this.#differences, entries, () => new Map());
    return getOrInsert(byVariant, variant, () =>
      this.compare(entries, { recorder: { revision }, accepted }),
    );
  }
}

/** Returns the other states of this dependency that the user has accepted. */
const acceptedStates = (entry: Dependency, accepted: readonly Accepted[]): Dependency[] =>
  accepted.map(({ byKey }) => byKey.get(keyOf(entry))).filter((one) => one !== undefined);
