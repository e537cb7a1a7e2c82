// A growing map gets its calls one by one from Python, perhaps in another order than last time. `StoredCalls.place`
// finds each call's position in the run by its key. A call gets a new position if it is new, or if a file that it
// read has changed. `read` returns a stored result for Python.

import { isRead, mayBeCredential, type Observations, statOf } from "@acme/changes";
import type { SubmittedCall, SubmittedVariables } from "@acme/protocol";
import {
  appendSubmitted,
  PythonValues,
  type ResultForPython,
  readSubmitted,
  type SubmittedLine,
  type WrittenResult,
} from "@acme/runs";
import { storageLimits } from "@acme/runs/limits";
import { OtherUsersRunError } from "../errors/map-errors.js";
import { findOtherAuthor } from "../status/run-author.js";
import type { RunSession } from "./run-session.js";

export class StoredCalls {
  readonly #session: RunSession;
  /** The positions that have been given out, by key. */
  readonly #positions = new Map<string, number>();
  readonly #values: PythonValues;
  /** The change times of the paths that have been looked at since the plan. */
  readonly #changeTimes = new Map<string, number | undefined>();
  #changedCalls: ReadonlySet<number> = new Set();
  #nextPosition: number;

  /** @throws OtherUsersRunError */
  constructor(session: RunSession) {
    const { state, storedRun } = session.opened;
    const author = findOtherAuthor(state.storedRun);
    if (author !== undefined) {
      const reason = "reading its results executes their code; give another output_dir";
      throw new OtherUsersRunError(storedRun.paths.folder, author, reason);
    }
    this.#session = session;
    this.#values = new PythonValues(state);
    this.#nextPosition = state.count;
    for (const { i, key } of readSubmitted(session.paths)) {
      this.#positions.set(key, i);
      this.#nextPosition = Math.max(this.#nextPosition, i + 1);
    }
  }

  /** Returns the position of each call. Those in the session's `done` have their result. */
  async place(calls: readonly SubmittedCall[]): Promise<number[]> {
    const { paths, origin, done } = this.#session;
    const known = calls.map(({ key }) => this.#positions.get(key));
    await this.#lookForChanges(
      known.filter((at): at is number => at !== undefined && done.has(at)),
    );
    const lines: SubmittedLine[] = [];
    const positions = calls.map(({ key, labels, variables }, k) => {
      const position = known[k];
      if (position !== undefined && !this.#changedCalls.has(position)) return position;
      lines.push({
        i: this.#nextPosition,
        key,
        labels,
        variables: variables ? withoutSecrets(variables) : undefined,
      });
      // A call that was withdrawn comes again.
      this.#positions.set(key, this.#nextPosition);
      return this.#nextPosition++;
    });
    if (lines.length > 0) appendSubmitted(paths, lines, { syncs: origin.fsync });
    return positions;
  }

  read(position: number): ResultForPython {
    const { done, paths } = this.#session;
    const written = done.get(position) as WrittenResult;
    // Python reads a large result itself, perhaps after the session has ended.
    if (written.packed && written.bytes > storageLimits.smallBytes)
      this.#session.keepPack(written.packed.pack);
    return this.#values.inFolder(paths.payload, position, written);
  }

  /**
   * Updates `#changedCalls` if a file that these calls used has changed. The user's program keeps running after the
   * plan, and may rewrite a file before it submits the call that reads it.
   */
  async #lookForChanges(positions: readonly number[]): Promise<void> {
    const { planned, kept } = this.#session.opened;
    if (planned === undefined) return;
    const { files, lookedMs } = planned.compared;
    const { observations } = files.evidence;
    let hasChanged = false;
    for (const path of new Set(positions.flatMap((id) => pathsUsed(observations, id)))) {
      const changeMs = statOf(path)?.ctimeMs;
      const wasThere = files.evidence.today.value("path", path) !== "absent";
      const isAsPlanned = changeMs === undefined ? !wasThere : changeMs < lookedMs - coarseTimeMs;
      hasChanged ||= this.#changeTimes.has(path)
        ? this.#changeTimes.get(path) !== changeMs
        : !isAsPlanned;
      this.#changeTimes.set(path, changeMs);
    }
    if (hasChanged) this.#changedCalls = await this.#session.files.changedCalls(kept);
  }
}

/** Other users can read the list of calls, whereas the function and its variables are private. */
function withoutSecrets({ values, first = {}, lacking }: SubmittedVariables): SubmittedVariables {
  const isSecret = ([name, label]: [string, unknown]): boolean => {
    if (typeof label === "string") return !name.startsWith("$") && mayBeCredential(name, label);
    return typeof label === "object" && Object.entries(label ?? {}).some(isSecret);
  };
  const shown = (labels: object) =>
    Object.fromEntries(Object.entries(labels).filter((entry) => !isSecret(entry)));
  return { values: shown(values), first: shown(first), lacking };
}

/** File systems round their times, by up to this much. */
const coarseTimeMs = 2_000;

function pathsUsed(observations: Observations, id: number): string[] {
  return (observations.attempts.get(id) ?? [])
    .flatMap((one) => [...observations.listsOf(one), one.persistent])
    .flat()
    .filter((entry) => isRead(entry) || entry[0] === "path" || entry[0] === "listing")
    .map(([, path]) => path)
    .filter((path) => !observations.outputs.has(path));
}
