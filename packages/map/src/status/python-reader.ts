// Serves the results of runs to Python, one request at a time. Caches the last run while it is unchanged,
// and refuses reads that would execute another user's code.

import { statOf } from "@acme/changes";
import { ArgumentError, type ValueData } from "@acme/protocol";
import { findRunToRead, NoRunError, PythonValues, type StoredRun, type WhichRun } from "@acme/runs";
import { pluralize } from "@acme/runtime/text";
import { OtherUsersRunError } from "../errors/map-errors.js";
import { findOtherAuthor, findOtherOwner } from "./run-author.js";

interface OpenedRun {
  readonly storedRun: StoredRun;
  readonly stamp: string;
  readonly values: PythonValues;
  readonly author: string | undefined;
}

interface ResultsSelector extends WhichRun {
  readonly folder: string;
  /** Whether other users' pickles may be read. */
  readonly trust?: boolean | undefined;
  /** From `version()` or `contentToken`. If set, reading fails once the run's function or inputs have changed. */
  readonly version?: string | undefined;
}

interface ReadValue {
  readonly position: number;
  readonly isTrusted: boolean;
  readonly data: ValueData;
}

/** @internal */
export class PythonReader {
  #cachedRun: OpenedRun | undefined;

  /**
   * Returns a token that identifies the run's current function and inputs.
   *
   * @throws NoRunError, also if `which` names another version
   */
  async version(which: ResultsSelector): Promise<string> {
    const storedRun = await findRunToRead(which.folder, { name: which.name });
    requireVersion(storedRun, which);
    return versionToken(storedRun);
  }

  /**
   * The number of calls.
   *
   * @param atMost - a caller that needs no more calls than this does not depend on how many follow
   * @throws NoRunError
   */
  async count(which: ResultsSelector, atMost = Infinity): Promise<number> {
    const { count, parts } = (await this.#open(which)).values;
    return count < atMost ? parts.noted("count", count) : atMost;
  }

  /**
   * Yields results in groups, and ends before the first that cannot be read. The run is opened once for all of
   * them, since the records of a run that is still going change with every call.
   *
   * @throws for the first position only: NoRunError, NoResultError, OtherUsersRunError; ArgumentError if
   *   there is no such position
   */
  async *read(which: ResultsSelector, positions: readonly number[]): AsyncGenerator<ReadValue[]> {
    let openedRun = await this.#open(which);
    for (let count = 0; count < positions.length; ) {
      const rest = positions.slice(count);
      const values = await this.#readSome(which, openedRun, rest).catch(async () => {
        if (count > 0) return [];
        // Drop the cache, since a worker may store the result before the journal changes.
        this.#cachedRun = undefined;
        openedRun = await this.#open(which);
        return this.#readSome(which, openedRun, rest);
      });
      if (values.length === 0) return;
      count += values.length;
      yield values;
    }
  }

  /** Reads the first of the positions, and those after it that are quick to read. */
  async #readSome(which: ResultsSelector, { values, author }: OpenedRun, positions: number[]) {
    const isInRun = (at: number) => Number.isInteger(at) && at >= 0 && at < values.count;
    const [first = -1, ...others] = positions;
    if (!isInRun(first)) {
      throw new ArgumentError(
        `the run has ${pluralize(values.count, "call")}, and none at position ${first}`,
      );
    }
    const owners = new Map<string, string | undefined>();
    const ownerOf = (file: string) => {
      if (!owners.has(file)) owners.set(file, findOtherOwner([file]));
      return owners.get(file);
    };
    const read: ReadValue[] = [];
    try {
      for (const result of await values.leading([first, ...others.filter(isInRun)])) {
        const { executes } = result;
        const owner = which.trust ? undefined : (author ?? (executes && ownerOf(executes)));
        if (owner !== undefined && executes !== undefined) {
          const reason =
            "reading this result executes their code; if you trust them, open it with trust=True";
          throw new OtherUsersRunError(which.folder, owner, reason);
        }
        const data = result.read();
        const position = positions[read.length] as number;
        const isTrusted = owner === undefined;
        read.push({ position, isTrusted, data: "parts" in data ? data : await data });
      }
    } catch (error) {
      if (read.length === 0) throw error;
    }
    return read;
  }

  async #open(which: ResultsSelector): Promise<OpenedRun> {
    const openedRun = await this.#load(which);
    requireVersion(openedRun.storedRun, which);
    return openedRun;
  }

  async #load({ folder, name }: ResultsSelector): Promise<OpenedRun> {
    const cachedRun = this.#cachedRun;
    const isSame =
      cachedRun?.storedRun.paths.folder === folder && cachedRun.storedRun.paths.name === name;
    if (isSame && cachedRun.stamp === cacheKey(cachedRun.storedRun)) return cachedRun;
    const storedRun = await findRunToRead(folder, { name });
    const stamp = cacheKey(storedRun);
    const values = await PythonValues.load(storedRun);
    this.#cachedRun = { storedRun, stamp, values, author: findOtherAuthor(storedRun) };
    return this.#cachedRun;
  }
}

function requireVersion(storedRun: StoredRun, { folder, version }: ResultsSelector): void {
  const { sha256 = "", stored = sha256 } = storedRun.run.code.at(-1) ?? {};
  const tokens = [versionToken(storedRun), contentToken(stored, storedRun.run.inputs.sha256)];
  if (version === undefined || tokens.includes(version)) return;
  throw new NoRunError(
    folder,
    "another map has since updated this folder with its own function or inputs: use that map or " +
      "open_run(), or compute this one again with update=True",
  );
}

const versionToken = ({ run }: StoredRun): string =>
  `${run.runId} ${run.code.at(-1)?.sha256} ${run.inputs.sha256}`;

/** Stands for any run with this function and these inputs. It is known before the run is opened. */
export const contentToken = (codeHash: string, inputsHash: string): string =>
  `${codeHash} ${inputsHash}`;

/** Returns a cache key that changes when calls finish, and when the run is updated or tidied. */
function cacheKey({ paths }: StoredRun): string {
  const files = [paths.run, paths.journal, paths.container, paths.payload].map(statOf);
  return files.map((one) => `${one?.ino} ${one?.size} ${one?.mtimeMs}`).join();
}
