// Lists this user's recent runs with their state and progress. Reads their records, but not their result
// files, and checks the newest for changes.

import { countsUnder, taskIdAt } from "@acme/changes";
import { ArgumentError, checkOptions } from "@acme/protocol";
import {
  knownRun,
  ownerOf,
  RunState,
  readRunFile,
  revisionOfOlderLines,
  runPaths,
  type StoredRun,
  sessionsIn,
} from "@acme/runs";
import { withSharedQueries } from "@acme/runtime";
import { checkLimits } from "../rerun/view-limits.js";
import { runListLimits } from "./limits.js";
import { readRecord } from "./records.js";
import { type IndexedRun, indexedRuns } from "./run-index.js";
import { ChangeCheck, notChecked, type RunChanges } from "./stages/change-check.js";
import { type DetachedStatus, getDetachedStatus } from "./status.js";
import { findSubmission } from "./submission.js";

/** One run in the list of {@link listRuns}. */
export interface ListedRun extends RunChanges {
  /** Path of the run folder. */
  readonly folder: string;
  /** Name of the mapped function. */
  readonly function: string;
  /** The function's name as used in file names, which selects the run in a folder that holds several. */
  readonly name: string;
  /**
   * For a detached run, the `state` of {@link DetachedStatus}. Others are `waiting` for their first worker, `running`,
   * `done`, `failed` (all calls ended and some failed) or `interrupted` (it stopped with calls left). `unknown` also
   * stands for a folder that cannot be read.
   */
  readonly state: DetachedStatus["state"] | "interrupted";
  /** Why the run died, or why its state is unknown; else null. */
  readonly cause: string | null;
  /** Whether the run's latest session was detached. */
  readonly isDetached: boolean;
  /** Total number of calls; null if it is not known. */
  readonly calls: number | null;
  /** Number of successful calls; null if the folder cannot be read. */
  readonly done: number | null;
  /** Number of failed calls; null if the folder cannot be read. */
  readonly failed: number | null;
  /** When the run was last started or resumed, in ISO 8601 format. */
  readonly started: string;
}

/** Options of {@link listRuns}. */
export interface ListRunsOptions {
  /** Largest number of runs to return; default 20. `Infinity` returns all that are remembered, at least 500. */
  readonly limit?: number | undefined;
}

/**
 * Lists your recent runs, newest first, including finished ones. Runs whose folder was deleted or moved are left out.
 * The counts are those that each run recorded; {@link describeRun} also checks that the result files exist, and
 * checks runs for changes that are too large or too many here.
 *
 * @throws ArgumentError for an invalid `limit`
 * @example
 * ```ts
 * for (const { folder, state, done, calls } of await listRuns({ limit: 5 })) {
 *   console.log(`${folder}: ${state}, ${done} of ${calls}`);
 * }
 * ```
 */
export async function listRuns(options: ListRunsOptions = {}): Promise<ListedRun[]> {
  checkOptions(["limit"], options);
  const { limit = runListLimits.defaultListedRuns } = options;
  if (!(limit >= 1) || !(Number.isInteger(limit) || limit === Infinity)) {
    throw new ArgumentError(
      `limit cannot be ${limit}: give a whole number of at least 1, or Infinity`,
    );
  }
  const entries = await indexedRuns();
  return withSharedQueries(() => loadNewestRuns(entries, limit));
}

async function loadNewestRuns(entries: IndexedRun[], limit: number): Promise<ListedRun[]> {
  const found: FoundRun[] = [];
  while (entries.length > 0 && found.length < limit) {
    const batch = entries.splice(0, Math.min(runListLimits.readAtOnce, limit - found.length));
    found.push(...(await Promise.all(batch.map(toListedRun))).filter((run) => run !== undefined));
  }
  const check = new ChangeCheck(checkLimits.listedCalls);
  const untilMs = performance.now() + checkLimits.listMs;
  const runs: ListedRun[] = [];
  for (const { storedRun, ...run } of found) {
    const changes =
      storedRun === undefined || run.state === "running" || run.state === "waiting"
        ? notChecked()
        : performance.now() > untilMs
          ? notChecked("the list has too many runs")
          : await check.of(storedRun);
    runs.push({ ...run, ...changes });
  }
  return runs;
}

type FoundRun = Omit<ListedRun, keyof RunChanges> & { readonly storedRun?: StoredRun };

async function toListedRun(entry: IndexedRun): Promise<FoundRun | undefined> {
  const { folder, name, started } = entry;
  const location = { folder, function: entry.function, name };
  try {
    const storedRun = await loadIndexedRun(entry);
    return storedRun && { ...location, ...(await inspectRun(storedRun)), started, storedRun };
  } catch (error) {
    const counts = { calls: null, done: null, failed: null };
    const cause = (error as Error).message;
    return { ...location, state: "unknown", cause, isDetached: false, ...counts, started };
  }
}

/**
 * Loads an indexed run. Returns undefined if it is no longer in its folder, and throws if the folder is
 * unreadable.
 */
export async function loadIndexedRun({
  folder,
  name,
  runId,
}: IndexedRun): Promise<StoredRun | undefined> {
  for (const isGuest of [true, false]) {
    const run = await readRunFile(runPaths(folder, { name, isGuest }).run);
    if (run?.runId === runId) return knownRun(run, folder, isGuest);
  }
  return undefined;
}

/** The record of one session in `provenance.json`. */
export interface SessionRecord {
  /** Undefined if the session is still running or was killed. */
  readonly outcome?: string;
  readonly scheduler?: string;
  readonly found?: number;
  readonly calls?: { readonly computed?: number; readonly failed?: number };
}

export const readSessions = ({ paths }: StoredRun): Promise<SessionRecord[]> =>
  sessionsIn(paths.provenance) as Promise<SessionRecord[]>;

async function inspectRun(storedRun: StoredRun) {
  const { paths, run } = storedRun;
  // Check the owner before reading the sessions, since an owner records its outcome before it releases the
  // run.
  const isOwned = (await ownerOf(paths.records)) !== undefined;
  const sessions = await readSessions(storedRun);
  const session = sessions.at(-1);
  const counts =
    (isOwned ? undefined : countsFromSessions(sessions, run.count)) ??
    (await countsFromJournal(storedRun));
  const submission = findSubmission(paths);
  const details = { cause: null, isDetached: submission !== undefined, ...counts };
  if (submission === undefined)
    return { state: attachedState(isOwned, session, counts), ...details };
  // A live coordinator means that the run is running, so the batch system need not be queried.
  if (isOwned && readRecord(submission, "-end") === undefined)
    return { state: "running", ...details } as const;
  const ended = counts.done + counts.failed;
  const { state, cause = null } = await getDetachedStatus(submission, {
    ended,
    missing: (counts.calls ?? ended) - ended,
  });
  return { state, ...details, cause };
}

interface Counts {
  readonly calls: number | null;
  readonly done: number;
  readonly failed: number;
}

function attachedState(
  isOwned: boolean,
  session: SessionRecord | undefined,
  { calls, done, failed }: Counts,
): ListedRun["state"] {
  const isSessionOpen = session !== undefined && session.outcome === undefined;
  if (isOwned) return isSessionOpen ? "running" : "waiting";
  if (done === calls) return "done";
  return done + failed === calls ? "failed" : "interrupted";
}

/**
 * Returns the counts recorded by the last session, which avoids reading the journal. Undefined if they are
 * incomplete.
 */
function countsFromSessions(
  sessions: readonly SessionRecord[],
  calls: number | null,
): Counts | undefined {
  const { outcome, found = 0, calls: { computed = 0, failed = 0 } = {} } = sessions.at(-1) ?? {};
  const done = found + computed;
  if (outcome === "done" || outcome === "failed") {
    const ended = done + failed;
    return ended === (calls ?? ended) ? { calls: ended, done, failed } : undefined;
  }
  // A session's counts omit earlier sessions' failures, which remain until those calls are run again.
  const mayHaveFailed = (one: SessionRecord) =>
    one.outcome === undefined || Boolean(one.calls?.failed);
  if (outcome !== "cancelled" || sessions.slice(0, -1).some(mayHaveFailed)) return undefined;
  return { calls, done, failed };
}

/** Counts calls from the journal alone. Checking every result file would take minutes for a large run on NFS. */
async function countsFromJournal(storedRun: StoredRun): Promise<Counts> {
  const { journal, count } = await RunState.load(storedRun);
  const { revision = 0, count: calls } = storedRun.run;
  const acceptedPlan = { revision, pending: new Set(storedRun.calls.pending) };
  const legacyRevision = revisionOfOlderLines(storedRun.run);
  const ids = Array.from({ length: count }, (_, at) => taskIdAt(storedRun.calls, at));
  const counts = { calls, done: 0, failed: 0 };
  for (const [at, { done, failed }] of journal.entriesOf(ids).entries()) {
    if (done && countsUnder(acceptedPlan, ids[at] as number, done.revision ?? legacyRevision))
      counts.done += 1;
    else if (failed) counts.failed += 1;
  }
  return counts;
}
