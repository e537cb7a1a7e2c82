// Summarizes a run folder without changing it: its progress, failures and warnings. `describeRun` is the entry
// point. It returns a `RunDescription`, which `describeCalls` assembles.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { continuedCalls, startsFolder } from "@acme/calls";
import { otherTaskId } from "@acme/changes";
import { inspectFile } from "@acme/hdf5";
import {
  type CallState,
  type ContainerFields,
  type FailedEntry,
  fieldsIn,
  findRun,
  findRunToRead,
  folderOf,
  givenArguments,
  holdsNothing,
  holdsSeveral,
  ownerOf,
  parseCategories,
  plainEntries,
  RunParts,
  RunState,
  type RunTarget,
  refersToFiles,
  type StoredResult,
  type StoredRun,
  type WhichRun,
  warningsOf,
} from "@acme/runs";
import type { Frontend } from "@acme/runtime/text";
import { warningsLogHint } from "../report/advice.js";
import { changedResults, makeCallsFormatter } from "../report/call-names.js";
import { CallUsages } from "../report/call-usages.js";
import { WarnedCalls } from "../report/warned-calls.js";
import { storedAdvice } from "../stored/stored-requests.js";
import { findOtherAuthor } from "./run-author.js";
import { storedArrayIndices } from "./script-run.js";
import { ChangeCheck, notChecked, type RunChanges } from "./stages/change-check.js";
import { type DetachedStatus, getDetachedStatus } from "./status.js";
import { findSubmission } from "./submission.js";

/** The state of a run as recorded on disk; returned by {@link describeRun}. */
export interface RunDescription extends RunChanges {
  /** Path of the run folder. */
  readonly folder: string;
  /** Name of the mapped function. */
  readonly function: string;
  /** The function's name, as used in file names. */
  readonly name: string;
  /** Start time of the run, in ISO 8601 format. */
  readonly created: string;
  /** Name of the user who owns the run; null if it is your own. */
  readonly owner: string | null;
  /** How the results are stored. */
  readonly output: "files" | "packed" | "single" | "serialized";
  /** Total number of calls; null until lazy inputs are exhausted. */
  readonly calls: number | null;
  /** Number of successful calls. */
  readonly done: number;
  /** Number of failed calls. */
  readonly failed: number;
  /** Number of calls that are neither done nor failed; null if `calls` is. */
  readonly missing: number | null;
  /** Number of results that were kept from an earlier version of the code, as with `acceptNewCode`. */
  readonly ofEarlierCode: number;
  /** Total duration in seconds of the last attempt of every finished call, with all its starts. */
  readonly totalSeconds: number;
  /** Average of those durations, without the calls whose duration was not recorded; null if none was. */
  readonly meanSeconds: number | null;
  /** The call that took longest, with its `taskId` if that differs from its index; null if none. */
  readonly slowest: {
    readonly index: number;
    readonly taskId?: number;
    /** Index of `--array`, in a run of `acme sbatch`. */
    readonly arrayIndex?: number;
    readonly seconds: number;
  } | null;
  /** The calls that have continued from their checkpoints, finished or not, with the time of all their starts. */
  readonly continued: readonly {
    readonly index: number;
    readonly taskId?: number;
    readonly arrayIndex?: number;
    readonly starts: number;
    readonly seconds: number;
  }[];
  /** Number of results stored as `.msgpack` or `.pickle` files, which {@link readSerialized} reads. */
  readonly notHdf5: number;
  /** Fields of object results that the container holds; null if none, as while the run is in progress. */
  readonly fields: ContainerFields | null;
  /** The process that is computing the run; null if there is none or it is not visible from here. */
  readonly computedBy: { readonly host: string; readonly pid: number } | null;
  /** Status of the detached run; null if it was not detached, or was since resumed in the foreground. */
  readonly detached: DetachedStatus | null;
  /** Resource usage of the calls, and what to request next time; null if there is no advice. */
  readonly advice: string | null;
  /** Warnings about the results, such as an input file that changed while calls ran; usually empty. */
  readonly warnings: readonly string[];
  /** The calls that showed Python warnings, in input order, with the class names of those warnings. */
  readonly warned: readonly {
    readonly index: number;
    readonly taskId?: number;
    readonly categories: readonly string[];
  }[];
  /** Total size of all result files in bytes, including the container. */
  readonly bytes: number;
  /** Number and size of the results that updates have replaced, and that are kept in case an edit is undone. */
  readonly earlierVersions: { readonly results: number; readonly bytes: number };
  /** Path of the HDF5 container; null if there is none. */
  readonly container: string | null;
  /** Whether the container holds the results (true) or links to the per-call files (false); null if there is none. */
  readonly holdsResults: boolean | null;
  /** Number of result files that the container links to but that are missing. */
  readonly lost: number;
  /** Shape of `result_0` in the container; null if the results are not stacked. */
  readonly shape: readonly number[] | null;
  /** The failed calls in input order, each with its `taskId` if an update made that differ from its index. */
  readonly failures: readonly {
    readonly index: number;
    readonly taskId?: number;
    /** Index of `--array`, in a run of `acme sbatch`. */
    readonly arrayIndex?: number;
    readonly error: string;
    /** The errors that led to it, one per line; absent if there are none. */
    readonly cause?: string;
  }[];
  /** Path of the file with the arguments and stack traces of failed calls; null if there is none. */
  readonly failuresFile: string | null;
  /** Inputs by argument name: `inputs.subject[17]` belongs to call 17. Null if not recorded or too large. */
  readonly inputs: Readonly<Record<string, readonly unknown[]>> | null;
  /** @internal Set if the map was created in Python, so that `inputs` are shown in Python syntax. */
  readonly fromPython?: true;
  /** @internal Set for a run of `acme sbatch`. */
  readonly fromScript?: true;
  /** Paths of the result files, in input order. In a packed run, every entry is the container's path. */
  readonly paths: readonly string[];
}

/**
 * Reads the progress, failures and file locations of a run from its folder, and checks its results against the
 * files and modules on disk.
 *
 * @param target - the run folder, or the map
 * @throws NoRunError if there is no run
 * @example
 * ```ts
 * const { done, calls, failures } = await describeRun("results");
 * console.log(`${done} of ${calls}, ${failures.length} failed`);
 * ```
 */
export async function describeRun(
  target: RunTarget,
  which: WhichRun = {},
): Promise<RunDescription> {
  return describeCalls(...(await loadCalls(target, which)));
}

/** @internal Like {@link describeRun}, without the time that it takes to check the results for changes. */
export async function describeProgress(target: RunTarget, which: WhichRun) {
  return describeRecords(...(await loadCalls(target, which)), "shell");
}

async function loadCalls(target: RunTarget, which: WhichRun) {
  const state = await RunState.load(await findRunToRead(folderOf(target), which));
  await new RunParts(state).note("status");
  return [state, await state.calls()] as const;
}

/** @internal Returns the `changes` of {@link describeRun}. */
export async function describeChanges(folder: string, which: WhichRun): Promise<readonly string[]> {
  return (await new ChangeCheck().of(await findRun(folder, which))).changes;
}

/** Like {@link describeRun}, for a caller that has already loaded the state and its calls. */
export async function describeCalls(
  state: RunState,
  callStates: readonly CallState[],
  frontend: Frontend = "shell",
): Promise<RunDescription> {
  const changes = await new ChangeCheck().of(state.storedRun, [state, callStates]);
  const described = await describeRecords(state, callStates, frontend);
  // What the check at the end of the calls has found may have been undone since.
  const isReplaced = (text: string) => changes.outdated !== null && text.startsWith(changedResults);
  return {
    ...described,
    ...changes,
    warnings: described.warnings.filter((one) => !isReplaced(one)),
  };
}

async function describeRecords(
  state: RunState,
  callStates: readonly CallState[],
  frontend: Frontend,
): Promise<RunDescription> {
  const { storedRun } = state;
  const { run, paths } = storedRun;
  const { name, created, output = "files" } = run;
  const calls = run.count ?? (state.journal.hasEndedInputs ? state.count : null);
  const results = callStates.flatMap(({ result }) => result ?? []);
  const fileResults = results.filter(({ place }) => place !== "container");
  const indices = await storedArrayIndices(storedRun);
  const identifyCall = makeCallIdentifier(storedRun, indices);
  const failures = callStates.flatMap(({ failure }, at) =>
    failure ? { ...identifyCall(at), ...errorFields(failure) } : [],
  );
  const endedCount = results.length + failures.length;
  const warned = warnedCalls(callStates, storedRun);
  const counts = { warned, calls, done: results.length, failed: failures.length };
  const submission = findSubmission(paths);
  const owner = submission ? submission.otherOwner : findOtherAuthor(storedRun);
  const contents = await inspectFile(paths.container, ["result_0"]);
  const { count } = state;
  const argumentColumns = await givenArguments(storedRun, count);
  const lostCalls = callStates.filter(
    ({ entry, newest }) => entry !== undefined && newest === undefined,
  );
  const isEmpty = await holdsNothing();
  const nonHdf5Results = fileResults.filter(
    ({ written }) => !written.file.endsWith(".h5") && !isEmpty(written),
  );
  const fromPython = argumentColumns?.[0]?.isLabel;
  return {
    folder: paths.folder,
    function: run.function,
    name,
    created,
    owner: owner ?? null,
    output,
    ...counts,
    ...notChecked(),
    missing: calls === null ? null : calls - endedCount,
    ofEarlierCode: countOfEarlierCode(results, storedRun),
    ...summarizeDurations(callStates, identifyCall),
    continued: describeContinued(storedRun, identifyCall),
    notHdf5: output === "files" || output === "packed" ? nonHdf5Results.length : 0,
    fields: fieldsIn(contents) ?? null,
    // Checking an owner on another machine needs write access, so this may fail in a read-only folder.
    computedBy: (await ownerOf(paths.records, { mayWrite: !owner }).catch(() => undefined)) ?? null,
    detached: submission
      ? await getDetachedStatus(submission, {
          ended: endedCount,
          missing: (calls ?? 0) - endedCount,
        })
      : null,
    advice: await resourceAdvice(state, callStates, indices, frontend),
    bytes: fileResults.reduce((sum, { written }) => sum + written.bytes, contents?.bytes ?? 0),
    earlierVersions: state.replaced.size,
    container: contents === undefined ? null : paths.container,
    holdsResults: contents === undefined ? null : !refersToFiles(contents),
    lost: contents && refersToFiles(contents) ? lostCalls.length : 0,
    shape: contents?.datasets.find((one) => one.name === "result_0")?.shape ?? null,
    failures,
    failuresFile: existsSync(paths.failures) ? paths.failures : null,
    inputs: argumentColumns
      ? Object.fromEntries(
          argumentColumns.map((column) => [column.name, plainEntries(column, count)]),
        )
      : null,
    ...(fromPython && { fromPython }),
    ...(indices && { fromScript: true }),
    paths: fileResults.map(({ folder, written }) =>
      written.packed ? paths.container : join(folder, written.file),
    ),
    warnings: [...warningsOf(run), ...warnedLines({ ...counts, fromPython }, storedRun, frontend)],
  };
}

const errorFields = ({ error, cause }: FailedEntry) => ({ error, ...(cause && { cause }) });

/** Returns a function that gives the fields which identify the call at a position. */
const makeCallIdentifier =
  ({ calls }: StoredRun, indices: readonly number[] | undefined) =>
  (index: number) => ({
    index,
    ...otherTaskId(calls, index),
    ...(indices && { arrayIndex: indices[index] as number }),
  });

function describeContinued(
  { paths, calls }: StoredRun,
  identifyCall: ReturnType<typeof makeCallIdentifier>,
): RunDescription["continued"] {
  return continuedCalls(startsFolder(paths.records)).flatMap(({ taskId, starts, ms }) => {
    const index = calls.ids?.indexOf(taskId) ?? taskId;
    return index < 0 ? [] : { ...identifyCall(index), starts, seconds: ms / 1_000 };
  });
}

async function resourceAdvice(
  { journal, storedRun }: RunState,
  callStates: readonly CallState[],
  indices: readonly number[] | undefined,
  frontend: Frontend,
): Promise<string | null> {
  const usages = new CallUsages();
  usages.kills = journal.kills;
  for (const { id, result } of callStates) if (result) usages.set(id, result.entry);
  const formatCalls = makeCallsFormatter(indices, storedRun.calls, frontend);
  return (
    (await storedAdvice(usages, storedRun, indices ? "sbatch" : frontend, formatCalls)) ?? null
  );
}

function warnedCalls(
  callStates: readonly CallState[],
  { calls }: StoredRun,
): RunDescription["warned"] {
  return callStates.flatMap(({ result, failure }, index) => {
    const categories = parseCategories((result?.entry ?? failure)?.warned);
    return categories.length === 0 ? [] : { index, ...otherTaskId(calls, index), categories };
  });
}

type WarnedRun = Pick<RunDescription, "warned" | "calls" | "done" | "failed"> & {
  readonly fromPython?: boolean | undefined;
};

/** Returns the line about the calls that warned, if any did. `readHint` says where to read a call's warnings. */
export function warnedLine(
  { warned, calls, done, failed, fromPython }: WarnedRun,
  readHint: (id: number) => string,
): string | undefined {
  const warnedSummary = new WarnedCalls();
  for (const call of warned) warnedSummary.add(call);
  return warnedSummary.text(calls ?? done + failed, readHint, fromPython);
}

function warnedLines(run: WarnedRun, { paths }: StoredRun, frontend: Frontend): string[] {
  const readHint = (id: number) =>
    warningsLogHint(
      id,
      paths.folder,
      frontend,
      holdsSeveral(paths.folder) ? paths.name : undefined,
    );
  return [warnedLine(run, readHint) ?? []].flat();
}

function countOfEarlierCode(results: readonly StoredResult[], { run }: StoredRun): number {
  const earlierHashes = new Set(run.code.map(({ sha256 }) => sha256));
  const { sha256 = "", equals = [] } = run.code.at(-1) ?? {};
  for (const one of [sha256, ...equals]) earlierHashes.delete(one);
  return results.filter(({ codeHash }) => earlierHashes.has(codeHash)).length;
}

function summarizeDurations(
  calls: readonly CallState[],
  identifyCall: ReturnType<typeof makeCallIdentifier>,
): Pick<RunDescription, "totalSeconds" | "meanSeconds" | "slowest"> {
  const times = calls.map(({ result, failure }) => (result?.entry ?? failure)?.ms);
  const known = times.filter((ms) => typeof ms === "number");
  const totalMs = known.reduce((a, b) => a + b, 0);
  const longestMs = known.reduce((a, b) => Math.max(a, b), 0);
  const index = times.indexOf(longestMs);
  const seconds = (ms: number) => Math.round(ms * 1e3) / 1e6;
  return {
    totalSeconds: seconds(totalMs),
    meanSeconds: known.length > 0 ? seconds(totalMs / known.length) : null,
    slowest: longestMs > 0 ? { ...identifyCall(index), seconds: seconds(longestMs) } : null,
  };
}

/**
 * How many calls of a run have ended.
 *
 * @returns undefined if there is no run, or it cannot be read
 */
export async function countEnded(
  folder: string,
  name: string,
): Promise<Pick<RunDescription, "done" | "failed" | "calls"> | undefined> {
  try {
    const storedRun = await findRun(folder, { name });
    const calls = await (await RunState.load(storedRun)).calls();
    const done = calls.filter((one) => one.result);
    const failed = calls.filter((one) => one.failure);
    return { done: done.length, failed: failed.length, calls: storedRun.run.count };
  } catch {
    return undefined;
  }
}
