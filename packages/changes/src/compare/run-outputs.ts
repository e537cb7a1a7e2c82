// Calls may write files, which later calls read. `RunOutputs` answers questions about these files, for deciding
// which results are outdated: whether several calls write a file (`isShared`), which attempts made it (`makersOf`),
// and which earlier attempts an attempt depends on because it used their files (`sourcesOf`).

import { getOrInsert } from "@acme/runtime/values";
import { isLog } from "../exemptions/file-names.js";
import { type Dependency, isRead } from "../model/dependency.js";
import { folderOf, typeOf } from "../model/file-names.js";
import type { Attempt, Observations, OutputHistory } from "../model/observations.js";
import { wholeRun } from "../model/observed-lines.js";

/**
 * Whether `one` is a later attempt of the same call and revision. A call may replace the checkpoint that it has read,
 * so an attempt's checkpoint can only come from an earlier attempt.
 */
const isLaterStart = (one: Attempt, other: Attempt): boolean =>
  one.id === other.id && one.revision === other.revision && one.endedMs > other.endedMs;

/** Whether an attempt has read a file and then changed it. */
const hasContinued = ({ used }: Attempt, path: string): boolean =>
  used.some(([kind, name]) => kind === "updated" && name === path);

export class RunOutputs {
  readonly #outputs: Observations["outputs"];
  readonly #isActive: (id: number) => boolean;
  readonly #hasLostAttempts: boolean;
  readonly #hasCheckpoints: boolean;
  readonly #sharedCache = new Map<string, boolean>();
  #typesByFolder: Set<string> | undefined;
  #writersBelow: Map<string, number> | undefined;

  /**
   * @param isActive - whether a call is among the inputs, and has been since its result was computed
   * @param hasLostAttempts - whether a call may have been killed before it could record its files
   * @param hasCheckpoints - whether calls continue from their own files
   */
  constructor(
    { outputs }: Observations,
    isActive: (id: number) => boolean,
    hasLostAttempts: boolean,
    hasCheckpoints = false,
  ) {
    this.#outputs = outputs;
    this.#isActive = isActive;
    this.#hasLostAttempts = hasLostAttempts;
    this.#hasCheckpoints = hasCheckpoints;
  }

  /** @param path - a folder may end in a slash */
  get(path: string): OutputHistory | undefined {
    return this.#outputs.get(path.endsWith("/") ? path.slice(0, -1) : path);
  }

  /**
   * Whether the run itself has written a new entry of a folder. A killed call may have left unrecorded files, so until
   * it has run again, any entry with the folder and type of a known output counts too.
   */
  explainsNew(path: string): boolean {
    if (this.get(path) !== undefined) return true;
    if (!this.#hasLostAttempts) return false;
    const describe = (one: string) => `${folderOf(one)} ${typeOf(one)}`;
    this.#typesByFolder ??= new Set(
      Array.from(this.#outputs, ([one, { writers }]) =>
        describe(writers[0]?.how === "folder" ? `${one}/` : one),
      ),
    );
    return this.#typesByFolder.has(describe(path));
  }

  /**
   * Whether several calls write a file, such as a database or a scratch file. A call that takes a file over from a
   * removed call in a later revision does not make it shared.
   */
  isShared(path: string): boolean {
    const writers = this.get(path)?.writers ?? [];
    if (writers.length < 2) return false;
    return getOrInsert(this.#sharedCache, path, () => {
      const attempts = writers.map(({ attempt }) => attempt).filter(({ id }) => id !== wholeRun);
      const byRevision = new Map(attempts.map(({ revision, id }) => [revision, id]));
      if (attempts.some(({ revision, id }) => byRevision.get(revision) !== id)) return true;
      return new Set(attempts.map(({ id }) => id).filter(this.#isActive)).size > 1;
    });
  }

  /**
   * The attempts whose work is in a file: the last that made it, and those that have updated it since. None
   * for a file that was the user's before, or that several calls update. With checkpoints, a file that a call
   * has read and then written is its own, although a start without records has begun it.
   *
   * @param reader - only attempts up to this one count
   */
  makersOf(path: string, reader?: Attempt): Attempt[] {
    const history = this.get(path);
    if (history === undefined) return [];
    if (history.writers.some(({ how }) => how === "updated") && this.isShared(path)) return [];
    const writers = history.writers
      .filter(({ attempt }) => attempt.id !== wholeRun && attempt !== reader)
      .filter(({ attempt }) => attempt.revision <= (reader?.revision ?? Infinity))
      .filter(({ attempt }) => reader === undefined || !isLaterStart(attempt, reader))
      .sort(
        (a, b) => a.attempt.revision - b.attempt.revision || a.attempt.endedMs - b.attempt.endedMs,
      );
    const start = writers.findLastIndex(({ how }) => how !== "updated");
    if (start < 0 && this.#hasCheckpoints && !isLog(path))
      return writers.map((one) => one.attempt).filter((one) => hasContinued(one, path));
    const { how, attempt } = writers[start] ?? {};
    const isMade =
      how === "made" || (how === "folder" && this.#onlyWriterBelow(path) === attempt?.id);
    return isMade ? writers.slice(start).map((one) => one.attempt) : [];
  }

  /** The attempts whose outputs an attempt has read, or whose work it has skipped on finding it done. */
  sourcesOf(attempt: Attempt, entries: readonly Dependency[]): Attempt[] {
    return entries.flatMap((entry) => {
      const [kind, path, state] = entry;
      if (!this.#outputs.has(path)) return [];
      if (isRead(entry)) return this.makersOf(path, attempt);
      if (kind !== "path" || state === "absent") return [];
      if (attempt.outputs.some(([one]) => one.startsWith(`${path}/`))) return [];
      return this.makersOf(path, attempt).filter(({ id }) => id === attempt.id);
    });
  }

  /** The call that has written all outputs below a folder. Undefined if there are none, NaN if several have. */
  #onlyWriterBelow(folder: string): number | undefined {
    if (this.#writersBelow === undefined) {
      const writersBelow = new Map<string, number>();
      for (const [path, { writers }] of this.#outputs) {
        for (const { id } of writers.map(({ attempt }) => attempt)) {
          for (
            let one = folderOf(path);
            id !== wholeRun && this.#outputs.has(one);
            one = folderOf(one)
          )
            writersBelow.set(one, (writersBelow.get(one) ?? id) === id ? id : Number.NaN);
        }
      }
      this.#writersBelow = writersBelow;
    }
    return this.#writersBelow.get(folder);
  }
}
