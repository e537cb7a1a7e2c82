// `SharedLists` gives the entries of the lists that calls share, as ordinary dependencies. It also makes the two lists
// that stand in for what was not observed: the files of a revision's snapshot, and the outputs that appeared.
import { getOrInsert } from "@acme/runtime/values";
import type { Coverage, Dependency, SharedList } from "../model/dependency.js";
import { absentFile } from "../model/file-versions.js";
import type { Evidence } from "./plan-types.js";
import type { RunOutputs } from "./run-outputs.js";
import { nearbyEntries } from "./snapshots.js";

/** Many calls may each name a file of their own, so nothing is cached for such a list. */
export const isSingleFile = ({ files, listing, entries }: SharedList): boolean =>
  files.length === 1 && listing === undefined && entries === undefined;

export class SharedLists {
  readonly #evidence: Evidence;
  readonly #outputs: RunOutputs;
  readonly #entries = new Map<SharedList, Map<number, readonly Dependency[]>>();
  readonly #standIns = new Map<string, readonly SharedList[]>();

  constructor(evidence: Evidence, outputs: RunOutputs) {
    this.#evidence = evidence;
    this.#outputs = outputs;
  }

  /** The entries that a list had for the calls of a revision. */
  entriesOf(list: SharedList, revision: number): readonly Dependency[] {
    if (list.entries !== undefined) return list.entries;
    const { files, listing } = list;
    const lookUp = () =>
      [...files, ...(listing === undefined ? [] : [listing])].flatMap((path): Dependency[] => {
        const version = this.#evidence.table.at(path, revision);
        return version ? [[path === listing ? "contents" : "file", path, version]] : [];
      });
    if (isSingleFile(list)) return lookUp();
    const byRevision = getOrInsert(this.#entries, list, () => new Map());
    return getOrInsert(byRevision, revision, lookUp);
  }

  /** The lists for the calls of a revision that were not fully observed. `needs` replaces the snapshot. */
  standIns(revision: number, coverage: Coverage, hasNeeds: boolean): readonly SharedList[] {
    return getOrInsert(this.#standIns, `${revision} ${coverage} ${hasNeeds}`, () => {
      const { revisionOf, isIgnored, isAcmes, isUnrelated } = this.#evidence;
      if (revisionOf(revision)?.snapshot === undefined) return [];
      const counts = (entry: Dependency) =>
        !isIgnored(entry[1]) && !isAcmes(entry[1]) && !isUnrelated?.(entry, revision, coverage);
      const listOf = (source: SharedList["source"], all: readonly Dependency[]): SharedList => {
        const entries = all.filter(counts);
        return { source, files: entries.map(([, path]) => path), entries };
      };
      return [
        listOf("snapshot", hasNeeds ? [] : this.#nearby(revision)),
        listOf("appeared", this.#appeared()),
      ];
    });
  }

  /** Code is left out, since it is compared by its content. */
  #nearby(revision: number): Dependency[] {
    const { observations, revisionOf, listing, cwd, scripts, codeData, batchScript } =
      this.#evidence;
    const { snapshot = { files: undefined } } = revisionOf(revision) ?? {};
    const code = [scripts, codeData, new Map(observations.modulesOf(revision))];
    return nearbyEntries(snapshot, listing(), { outputs: this.#outputs, cwd }).filter(
      ([, path]) => path !== batchScript && !code.some((paths) => paths.has(path)),
    );
  }

  #appeared(): Dependency[] {
    return this.#evidence.observations.unattributed.map((path) => [
      "output",
      path,
      this.#outputs.get(path)?.stamp ?? absentFile,
    ]);
  }
}
