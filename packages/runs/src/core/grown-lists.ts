// An array script often picks its item by index from a list: the lines of a file, or the files of a folder or glob.
// If that list has only gained items at its end, each earlier index most likely still stands for the same item.
// `GrownLists` detects this case, and marks the earlier results as doubtful instead of outdated. They are not
// certainly valid, since a script may also count the items or use them all, which cannot be observed.
import { getOrInsert } from "@acme/runtime/values";
import type { CallFacts, Change, RunFacts } from "./changes.js";
import { type Dependency, isFileDependency, isNamesDependency, isRead } from "./dependency.js";
import type { Difference } from "./difference.js";
import { typeOf } from "./file-names.js";
import type { Observations } from "./observations.js";
import type { ArrayFacts } from "./plan-types.js";

const grownPhrase = "has only grown";

/** Whether a result is doubtful because a list has grown. */
export const isGrownReason = (reason: string): boolean => reason.includes(grownPhrase);

/** The paths in a listing or glob. Undefined for any other entry, and for `needs`. */
function pathsIn(entry: Dependency): readonly string[] | undefined {
  if (isNamesDependency(entry))
    return entry[0] === "glob" ? entry[2] : entry[2].map((name) => `${entry[1]}/${name}`);
  if (!isFileDependency(entry)) return undefined;
  return entry[2].names?.map((name) => entry[1].slice(0, -1) + name);
}

interface Growth {
  readonly reason: string;
  /** The number of items that it had. */
  readonly count: number;
  /** Those items, if they are files. */
  readonly paths?: readonly string[];
}

export class GrownLists {
  readonly #array: ArrayFacts;
  readonly #observations: Observations;
  readonly #run: RunFacts;
  /** Calls share most of their differences. */
  readonly #growths = new WeakMap<Difference, { readonly growth: Growth | undefined }>();
  #readers: Map<string, Set<number>> | undefined;

  constructor(array: ArrayFacts, observations: Observations, run: RunFacts) {
    this.#array = array;
    this.#observations = observations;
    this.#run = run;
  }

  /** Returns the doubt that replaces the usual meaning of a difference, if there is one. */
  doubtFor(difference: Difference, call: CallFacts, revision: number): Change | undefined {
    const known = this.#growths.get(difference) ?? {
      growth: this.#growthOfNames(difference) ?? this.#growthOfLines(difference, call),
    };
    this.#growths.set(difference, known);
    if (known.growth === undefined) return undefined;
    const { reason, count, paths = [] } = known.growth;
    if (paths.length > 1 && paths.every((path) => call.reads().has(path))) return undefined;
    // If the array has no new indices, the old ones may use the new items, unless the list had exactly one item for
    // each index. One spare item is allowed, as a header.
    const spare = count - this.#array.indicesUntil(revision);
    if (!this.#array.hasNewIndices && spare !== 0 && spare !== 1) return undefined;
    return { verdict: "doubtful", reason };
  }

  #growthOfNames({ before, now, added, removed }: Difference): Growth | undefined {
    const [first] = added;
    if (first === undefined || removed.length > 0) return undefined;
    // Without a pattern, the folder may also hold files that the script does not pick from.
    const types = before[0] === "listing" ? new Set(added.map(typeOf)) : undefined;
    const isItem = (path: string) =>
      this.#run.outputs.get(path) === undefined && (types?.has(typeOf(path)) ?? true);
    const paths = pathsIn(before)?.filter(isItem) ?? [];
    const { comesAfter } = this.#array;
    const isAdded = new Set(added);
    const others = pathsIn(now)?.filter((path) => isItem(path) && !isAdded.has(path)) ?? [];
    const isAtEnd = added.every((path) => others.every((other) => comesAfter(path, other)));
    if (paths.length === 0 || !isAtEnd) return undefined;
    const reason = `the list of files ${grownPhrase}, by ${this.#run.shown(first)}`;
    return { reason, count: paths.length, paths };
  }

  #growthOfLines({ before }: Difference, { groups }: CallFacts): Growth | undefined {
    if (before[0] !== "file" && before[0] !== "named") return undefined;
    const [, path, stamp] = before;
    const isNamed = groups.some(({ kind, files }) => kind === "code" && files.includes(path));
    // A file that only one index reads is its data, and not the list.
    if (!isNamed && this.#readerCount(path) < 2) return undefined;
    const count = this.#array.linesBeforeGrowth(path, stamp);
    if (count === undefined) return undefined;
    return { reason: `${this.#run.shown(path)} ${grownPhrase}`, count };
  }

  /** Counts the calls that have read a file, up to 2. */
  #readerCount(path: string): number {
    if (this.#readers === undefined) {
      this.#readers = new Map();
      for (const [id, attempts] of this.#observations.attempts) {
        const entries = attempts.flatMap((one) => this.#observations.listsOf(one)).flat();
        for (const [, name] of entries.filter(isRead)) {
          const readers = getOrInsert(this.#readers, name, () => new Set<number>());
          if (readers.size < 2) readers.add(id);
        }
      }
    }
    return this.#readers.get(path)?.size ?? 0;
  }
}
