// A call often picks its item from a list: its row of a table, or in an array script also a file of a folder or glob.
// If the map has gained calls and that list only items at its end, each earlier call most likely still picks the same.
// `GrownLists` detects this case, and marks the earlier results as doubtful instead of outdated. They are not
// certainly valid, since a call may also count the items or use them all, which cannot be observed.
import { getOrInsert } from "@acme/runtime/values";
import {
  type Dependency,
  isFileDependency,
  isNamesDependency,
  isRead,
} from "../model/dependency.js";
import { typeOf } from "../model/file-names.js";
import type { CallFacts, Change, RunFacts } from "./changes.js";
import type { Difference } from "./difference.js";
import type { Evidence } from "./plan-types.js";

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
  readonly #evidence: Evidence;
  readonly #run: RunFacts;
  readonly #hasGainedCalls: (revision: number) => boolean;
  /** Calls share most of their differences. */
  readonly #growths = new WeakMap<Difference, { readonly growth: Growth | undefined }>();
  #readers: Map<string, Set<number>> | undefined;

  /** @param hasGainedCalls - whether the map has calls to compute that it lacked in a revision */
  constructor(evidence: Evidence, run: RunFacts, hasGainedCalls: (revision: number) => boolean) {
    this.#evidence = evidence;
    this.#run = run;
    this.#hasGainedCalls = hasGainedCalls;
  }

  /** Returns the doubt that replaces the usual meaning of a difference, if there is one. */
  doubtFor(difference: Difference, call: CallFacts, revision: number): Change | undefined {
    const { array } = this.#evidence;
    if (array === undefined && !this.#hasGainedCalls(revision)) return undefined;
    const known = this.#growths.get(difference) ?? {
      growth: this.#growthOfNames(difference) ?? this.#growthOfLines(difference, call),
    };
    this.#growths.set(difference, known);
    if (known.growth === undefined) return undefined;
    const { reason, count, paths = [] } = known.growth;
    if (paths.length > 1 && paths.every((path) => call.reads().has(path))) return undefined;
    // If the array has no new indices, the old ones may use the new items, unless the list had exactly one item for
    // each index. One spare item is allowed, as a header.
    const spare = array && count - array.indicesUntil(revision);
    if (!this.#hasGainedCalls(revision) && spare !== 0 && spare !== 1) return undefined;
    return { verdict: "doubtful", reason, grownList: difference.before[1] };
  }

  #growthOfNames({ before, now, added, removed }: Difference): Growth | undefined {
    const [first] = added;
    const { array } = this.#evidence;
    if (array === undefined || first === undefined || removed.length > 0) return undefined;
    // Without a pattern, the folder may also hold files that the script does not pick from.
    const types = before[0] === "listing" ? new Set(added.map(typeOf)) : undefined;
    const isItem = (path: string) =>
      this.#run.outputs.get(path) === undefined && (types?.has(typeOf(path)) ?? true);
    const paths = pathsIn(before)?.filter(isItem) ?? [];
    const isAdded = new Set(added);
    const others = pathsIn(now)?.filter((path) => isItem(path) && !isAdded.has(path)) ?? [];
    const isAtEnd = added.every((path) => others.every((other) => array.comesAfter(path, other)));
    if (paths.length === 0 || !isAtEnd) return undefined;
    const reason = `the list of files has only grown, by ${this.#run.shown(first)}`;
    return { reason, count: paths.length, paths };
  }

  #growthOfLines({ before }: Difference, { lists }: CallFacts): Growth | undefined {
    if (before[0] !== "file" && before[0] !== "named") return undefined;
    const [, path, stamp] = before;
    const isNamed = lists.some(({ source, files }) => source === "code" && files.includes(path));
    // A file that only one call reads is its data, and not the list.
    if (!isNamed && !this.#isReadBySeveral(path)) return undefined;
    const count = this.#evidence.linesBeforeGrowth(path, stamp);
    if (count === undefined) return undefined;
    return { reason: `${this.#run.shown(path)} has only grown`, count };
  }

  /** Whether several calls have read a file, or none has because an import did so for all. */
  #isReadBySeveral(path: string): boolean {
    const { observations } = this.#evidence;
    if (this.#readers === undefined) {
      this.#readers = new Map();
      for (const [id, attempts] of observations.attempts) {
        const entries = attempts.flatMap((one) => observations.listsOf(one)).flat();
        for (const [, name] of entries.filter(isRead)) {
          const readers = getOrInsert(this.#readers, name, () => new Set<number>());
          if (readers.size < 2) readers.add(id);
        }
      }
    }
    return observations.opened.has(path) && this.#readers.get(path)?.size !== 1;
  }
}
