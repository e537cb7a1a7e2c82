// Distinguishes files that a run writes from files that a person edited during the run. Python functions
// and observed programs report their writes. For JavaScript functions and other programs, we know only which
// of the files in a call's arguments changed while the call ran.
import { addTo, getOrInsert } from "@acme/runtime/values";
import type { FileGroup, Fingerprint } from "./file-states.js";
import type { Observations, ObservedCall } from "./observations.js";
import { anyCall, anyEditor } from "./observed-lines.js";

/** Statistics for the nth file or folder argument across the calls of one revision. */
interface ArgumentStats {
  calls: number;
  /** The number of calls whose file was changed or created. */
  touched: number;
}

export class RunOutputs {
  readonly #observations: Observations;
  readonly #results: readonly Fingerprint[];
  /** How many results depend on each file that has changed while calls ran. */
  readonly #useCounts = new Map<string, number>();
  readonly #argumentsByPath = new Map<string, ArgumentStats[]>();
  #writers: Map<string, ObservedCall[]> | undefined;
  #lastEnds: Map<number, number> | undefined;

  constructor(observations: Observations, results: readonly Fingerprint[]) {
    this.#observations = observations;
    this.#results = results;
    if (observations.changed.size > 0) this.#countUses();
  }

  #countUses(): void {
    const { changed, appeared, wrote } = this.#observations;
    const isTouched = (path: string) => changed.has(path) || appeared.has(path) || wrote.has(path);
    const statsByGroup = new Map<FileGroup, { isTouched: boolean; changed: readonly string[] }>();
    const statsByArgument = new Map<string, ArgumentStats>();
    for (const { id, revision, groups } of this.#results) {
      const usedPaths = new Set(this.#observations.of(id, revision)?.reads.map(([path]) => path));
      for (const [at, group] of groups.entries()) {
        const groupStats = getOrInsert(statsByGroup, group, () => ({
          isTouched: group.files.some(isTouched),
          changed: group.files.filter((path) => changed.has(path)),
        }));
        const argument = getOrInsert(statsByArgument, `${revision} ${at}`, () => ({
          calls: 0,
          touched: 0,
        }));
        argument.calls += 1;
        argument.touched += Number(groupStats.isTouched);
        for (const path of groupStats.changed) {
          usedPaths.add(path);
          if (changed.get(path)?.calls.has(id)) addTo(this.#argumentsByPath, path, argument);
        }
      }
      for (const path of usedPaths) {
        if (changed.has(path)) this.#useCounts.set(path, (this.#useCounts.get(path) ?? 0) + 1);
      }
    }
  }

  /** Whether a file that appears in the calls' arguments is written by the run itself. */
  has(path: string): boolean {
    const { wrote, appeared } = this.#observations;
    return wrote.has(path) || appeared.has(path) || this.#isChangedByCalls(path);
  }

  /** Whether a file counts as an output only by a heuristic. */
  isGuessed(path: string): boolean {
    const { wrote, appeared, changed } = this.#observations;
    const isCertain = wrote.has(path) || appeared.has(path) || changed.get(path)?.isRepeated;
    return !isCertain && this.#isChangedByCalls(path);
  }

  /** Whether a file is written in each call by a library or child process, and then read by Python. */
  isScratch(path: string): boolean {
    const changes = this.#observations.changed.get(path);
    if (changes === undefined) return false;
    return changes.isRepeated || (changes.calls.size > 1 && this.#isChangedByCalls(path));
  }

  /**
   * Guesses whether a file was changed by calls rather than by a person. A person's edit is seen only by
   * the few calls running at that moment, whereas an output changes during nearly all calls that receive
   * its path.
   *
   * That test cannot work if each call gets a different path. In that case, an argument counts as an output
   * if most calls saw a change at the path they received in it.
   */
  #isChangedByCalls(path: string): boolean {
    const changes = this.#observations.changed.get(path);
    if (changes === undefined) return false;
    if (changes.isRepeated || changes.calls.has(anyCall)) return true;
    if (changes.calls.has(anyEditor) && changes.calls.size === 1) return false;
    const isOutput = ({ calls, touched }: ArgumentStats) => 2 * touched > calls;
    const isSeenByMost = 2 * changes.calls.size > (this.#useCounts.get(path) ?? 0);
    return isSeenByMost && (this.#argumentsByPath.get(path)?.some(isOutput) ?? true);
  }

  /** The calls that have written a file and still have their results. */
  writersOf(path: string): readonly ObservedCall[] {
    if (this.#writers === undefined) {
      this.#writers = new Map();
      for (const { id, revision } of this.#results) {
        const call = this.#observations.of(id, revision);
        if (call === undefined || this.#observations.hasRestarted(id, revision)) continue;
        for (const output of call.outputs) addTo(this.#writers, output, call);
      }
    }
    return this.#writers.get(path) ?? [];
  }

  /** When the last call of a revision ended. */
  lastEndOf(revision: number): number {
    if (this.#lastEnds === undefined) {
      this.#lastEnds = new Map();
      for (const { revision: resultRevision, endedMs } of this.#results) {
        this.#lastEnds.set(
          resultRevision,
          Math.max(endedMs, this.#lastEnds.get(resultRevision) ?? 0),
        );
      }
    }
    return this.#lastEnds.get(revision) ?? 0;
  }
}
