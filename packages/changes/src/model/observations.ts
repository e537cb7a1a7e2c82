// Indexes what workers have observed: the attempts of each call, the history of each output, and which calls
// have been restarted.
//
// The lines of one process are in order, but those of different workers are not. So attempts are linked only
// when they are looked up, and the last state of an output goes by the lines' times.

import type { CodeUse } from "@acme/protocol";
import { addTo, getOrInsert } from "@acme/runtime/values";
import { isIncidental } from "../exemptions/file-names.js";
import { type Dependency, isRead } from "./dependency.js";
import type { FileStamp } from "./file-versions.js";
import {
  type AttemptLine,
  type ObservationGap,
  type ObservedLine,
  type Output,
  wholeRun,
} from "./observed-lines.js";

/** One attempt of a call, or the import of its function. */
export interface Attempt {
  readonly id: number;
  readonly revision: number;
  readonly hasSucceeded: boolean;
  /** Whether it was stopped before it could tell which code it had run. */
  readonly isUnfinished: boolean;
  readonly endedMs: number;
  readonly used: readonly Dependency[];
  readonly shared: readonly string[];
  /** What its process may have kept. Only the first `persistentCount` entries existed when it ended. */
  readonly persistent: readonly Dependency[];
  readonly persistentCount: number;
  readonly outputs: readonly Output[];
  readonly ranPrograms: boolean;
  readonly gaps: readonly ObservationGap[];
  readonly stale: readonly string[];
  readonly readBack: readonly string[];
}

/** What the calls of a run have done to one path. */
export interface OutputHistory {
  /** The state in which the run has left it. Undefined if no line has it. */
  stamp: FileStamp | undefined;
  /** Who recorded that state. */
  last: Attempt;
  readonly writers: { readonly attempt: Attempt; readonly how: Output[1] }[];
}

/** Why a call for which `isDamaged` holds is computed again. */
export const damageReason = "another call wrote to a file that it read back";

const none: readonly never[] = [];

/** The index of one run. `add` each recorded line, and then query it. */
export class Observations {
  /** By call number. */
  readonly attempts = new Map<number, Attempt[]>();
  /** By revision: the dependencies that all its calls share, and the code that they have used. */
  readonly common = new Map<number, Dependency[]>();
  readonly uses = new Map<number, CodeUse[]>();
  readonly outputs = new Map<string, OutputHistory>();
  /** Files that some attempt has read. */
  readonly opened = new Set<string>();
  /** The names of the images in which some attempt has run. */
  readonly images = new Set<string>();
  readonly versions = new Set<string>();
  /** The versions of large files that workers have hashed. */
  readonly hashes: (readonly [path: string, hashed: FileStamp])[] = [];
  readonly #sharedLists = new Map<string, readonly Dependency[]>();
  readonly #persistentByProcess = new Map<string, Dependency[]>();
  readonly #damagedWrites = new Set<string>();
  readonly #commonKeys = new Set<string>();
  /** The number of attempts that may have written files, by call number and revision. */
  readonly #startCounts = new Map<number, Map<number, number>>();

  add(line: ObservedLine): void {
    if ("cwd" in line) {
      if (line.hashes === undefined) this.#addAttempt(line);
      for (const one of line.hashes ?? none) this.hashes.push(one);
      return;
    }
    const starts = getOrInsert(this.#startCounts, line.i, () => new Map<number, number>());
    const delta = line.state === "started" ? 1 : -1;
    starts.set(line.revision, (starts.get(line.revision) ?? 0) + delta);
  }

  #addAttempt(line: AttemptLine): void {
    const { i: id, revision, process, used = none, outputs = none } = line;
    const persistent: Dependency[] =
      process === undefined ? [] : getOrInsert(this.#persistentByProcess, process, () => []);
    for (const entry of line.persistent ?? none) persistent.push(entry);
    for (const [listId, entries] of line.defines ?? none) {
      this.#sharedLists.set(listId, entries);
      this.#addOpened(entries);
    }
    for (const version of line.versions ?? none) this.versions.add(version);
    this.#addOpened(used);
    this.#addOpened(line.persistent ?? none);
    for (const entry of line.common ?? none) {
      const key = `${revision} ${entry.join(" ")}`;
      if (!this.#commonKeys.has(key)) addTo(this.common, revision, entry);
      this.#commonKeys.add(key);
    }
    for (const use of line.uses ?? none) addTo(this.uses, revision, use);
    const attempt: Attempt = {
      id,
      revision,
      hasSucceeded: line.state === "succeeded",
      isUnfinished: line.isUnfinished === true,
      endedMs: line.t,
      used,
      shared: line.shared ?? none,
      persistent: persistent.length === 0 ? none : persistent,
      persistentCount: persistent.length,
      outputs,
      ranPrograms: line.ranPrograms === true,
      gaps: line.gaps ?? none,
      stale: line.stale ?? none,
      readBack: line.readBack ?? none,
    };
    for (const name of line.damaged ?? none) this.#damagedWrites.add(name);
    for (const output of outputs) this.#addOutput(attempt, output);
    addTo(this.attempts, id, attempt);
  }

  #addOpened(entries: readonly Dependency[]): void {
    for (const entry of entries) {
      if (isRead(entry)) this.opened.add(entry[1]);
      if (entry[0] === "image") this.images.add(entry[1]);
    }
  }

  #addOutput(attempt: Attempt, [path, how, stamp]: Output): void {
    const history = getOrInsert(this.outputs, path, () => ({ stamp, last: attempt, writers: [] }));
    (history as OutputHistory).writers.push({ attempt, how });
    const { revision, endedMs } = history.last;
    const isLater = (attempt.revision - revision || attempt.endedMs - endedMs) >= 0;
    if (isLater && stamp !== undefined) Object.assign(history, { stamp, last: attempt });
  }

  /** The attempts that a result may come from. There are several if a worker was lost. */
  of(id: number, revision: number): readonly Attempt[] {
    const isOfResult = (one: Attempt) => one.hasSucceeded && one.revision === revision;
    return this.attempts.get(id)?.filter(isOfResult) ?? none;
  }

  /** The lists of what an attempt has used itself. */
  listsOf({ used, shared }: Attempt): (readonly Dependency[])[] {
    return [used, ...shared.map((id) => this.#sharedLists.get(id) ?? none)];
  }

  /** Whether the call was started again in a later revision, and so may have overwritten its output files. */
  hasRestarted(id: number, revision: number): boolean {
    if (this.attempts.get(id)?.some((one) => one.hasSucceeded && one.revision > revision))
      return true;
    for (const [later, count] of this.#startCounts.get(id) ?? none) {
      if (later > revision && count > 0) return true;
    }
    return false;
  }

  /** Whether another call has found that it wrote into a file which this one then read back. */
  isDamaged(id: number, revision: number): boolean {
    if (this.#damagedWrites.size === 0) return false;
    return this.of(id, revision).some(({ readBack }) =>
      readBack.some((name) => this.#damagedWrites.has(name)),
    );
  }

  /** Whether any attempt was not fully observed, in this revision or by default in any. */
  hasGaps(revision?: number): boolean {
    for (const attempts of this.attempts.values()) {
      if (
        attempts.some((one) => one.gaps.length > 0 && one.revision === (revision ?? one.revision))
      )
        return true;
    }
    return false;
  }

  /** Yields the entries of all attempts. */
  *entries(): Generator<Dependency> {
    for (const attempts of this.attempts.values()) for (const { used } of attempts) yield* used;
    for (const entries of this.#sharedLists.values()) yield* entries;
    for (const entries of this.#persistentByProcess.values()) yield* entries;
  }

  /** Returns the outputs that were read or found by the attempts for which `counts` is true. */
  outputsUsed(counts: (attempt: Attempt) => boolean): Set<string> {
    const attempts = [...this.attempts.values()].flat().filter(counts);
    const lists = new Set(attempts.flatMap((one) => [...this.listsOf(one), one.persistent]));
    return new Set([...lists].flat().flatMap(([, path]) => (this.outputs.has(path) ? path : [])));
  }

  /** The modules that the calls of a revision have imported, with their hashes. */
  modulesOf(revision: number): (readonly [path: string, sha256: string])[] {
    return (this.common.get(revision) ?? none).flatMap(([kind, path, state]) =>
      kind === "module" ? [[path, state] as const] : [],
    );
  }

  /** The modules that any call has imported. */
  modulePaths(): Set<string> {
    const modules = [...this.common.keys()].flatMap((revision) => this.modulesOf(revision));
    return new Set(modules.map(([path]) => path));
  }

  /** The outputs of calls that were not observed, which the run's owner has found. Anybody may have made a figure. */
  get unattributed(): string[] {
    return [...this.outputs].flatMap(([path, { writers }]) =>
      writers.every(({ attempt }) => attempt.id === wholeRun) && !isIncidental(path) ? path : [],
    );
  }
}
