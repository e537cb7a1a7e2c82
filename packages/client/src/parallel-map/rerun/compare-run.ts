// Compares a map with the run in its folder, without changing anything. Gathers the input for `plan`, which
// decides what to keep and recompute. Also decides whether to reject a plain resume (one without `update`
// or `acceptNewCode`).

import {
  type CallState,
  type DesiredState,
  type EncodedInputs,
  FileRecord,
  firstOf,
  type HashFiles,
  moveBetween,
  type Plan,
  plan,
  planText,
  type RunState,
  reasonTexts,
  rerunLimits,
  type StoredResult,
  taskIdAt,
  updateText,
} from "@acme/runs";
import { commandSpec } from "../../command/command.js";
import { ArgumentError } from "../../errors.js";
import { getPickled } from "../../python/python-function.js";
import { CodeChangedError, InputsChangedError } from "../errors/map-errors.js";
import { makeCallsFormatter, scriptArrayIndices } from "../report/call-names.js";
import { type CodeFiles, codeFiles, noCodeFiles } from "./code-files.js";
import { type ComparedCode, compareCode } from "./code-version.js";
import { compareInputs, type InputsComparison } from "./compare-inputs.js";
import { withoutLists } from "./grown-lists.js";
import { runsStoredModules } from "./python-files.js";
import { inspectFiles, loadObservations, type MapInFolder, type RunFiles } from "./run-files.js";
import { type Code, isRestored, readPickledFunction } from "./stored-code.js";

/** A serialized map and the state of its run. */
export interface ComparisonInput {
  readonly map: MapInFolder;
  readonly code: Code;
  readonly inputs: EncodedInputs;
  readonly state: RunState;
  /** The state of every call, including removed calls. */
  readonly calls: readonly CallState[];
  /** True if every call must be recomputed because the storage format changes. */
  readonly redoesAll: boolean;
  readonly hashOnWorkers: HashFiles;
}

export interface Comparison {
  readonly plan: Plan;
  readonly calls: InputsComparison;
  readonly code: ComparedCode;
  readonly codeFiles: CodeFiles;
  readonly record: FileRecord;
  readonly files: RunFiles;
  /** The newest result of each call, by its number. */
  readonly results: ReadonlyMap<number, StoredResult>;
  /** When the files were inspected. */
  readonly lookedMs: number;
  /** The error to throw if the run cannot continue without an update. */
  readonly refusal: Error | undefined;
  /** Returns the plan as it would be if these files of the code had not changed. */
  planWithout(lists: readonly string[]): Plan;
  /** Recomputes the plan after the stored results have been verified. */
  planFor(calls: readonly CallState[]): Plan;
}

const newestResults = (calls: readonly CallState[]): Map<number, StoredResult> =>
  new Map(calls.flatMap(({ id, newest }) => (newest === undefined ? [] : [[id, newest] as const])));

/** @throws DeclaredFileError, ArgumentError, InputsChangedError where no update could help */
export async function compareRun(input: ComparisonInput): Promise<Comparison> {
  const { map, state, hashOnWorkers } = input;
  const { storedRun, journal } = state;
  const { update, plan: isDryRun, acceptNewCode = false, isRepeat } = map.options.resume ?? {};
  const move = moveBetween(storedRun.run.place?.cwd, map.cwd);
  const now = getPickled(map.fn);
  const before = now && (await readPickledFunction(storedRun));
  const pickled = before && { before, now };
  const calls = await compareInputs(map, input.inputs, { storedRun, move, pickled });
  const redo = callsToRedo(input, calls);
  const results = newestResults(input.calls);
  const [record, observations] = await Promise.all([
    FileRecord.read(storedRun, map.cwd),
    loadObservations(storedRun, map.cwd),
  ]);
  const foundCodeFiles = runsStoredModules(map)
    ? noCodeFiles
    : codeFiles(map.fn, input.code.frames, input.inputs.frames);
  const inspectedAtMs = Date.now();
  const activeUntilMs = activeUntil(state, results);
  const files = await inspectFiles({
    map,
    storedRun,
    calls,
    results,
    record,
    observations,
    code: foundCodeFiles,
    activeUntilMs,
    hasUnwatchedCalls: journal.isOpen,
    hashOnWorkers,
  });
  files.needed.assertNoneMissing(map.cwd, files.ofMap.named);
  // Always update a run that has no results. There are no old results to mix with new ones, and a failed
  // first try must not stop the user from running corrected code.
  const updates = update === true || isDryRun === true || results.size === 0;
  const isDecided = updates || acceptNewCode;
  const runContext = { storedRun, pickled, cwd: map.cwd, record, survey: files.survey, isDecided };
  const code = await compareCode({ code: input.code, files: foundCodeFiles, ...runContext });
  const desired: DesiredState = {
    ...files.ofMap,
    count: map.inputs.isLazy ? 0 : map.inputs.count,
    calls,
    code: code.ofPlan,
    update: updates,
    isRepeat,
    acceptsNewCode: acceptNewCode,
    // Treat changes strictly in two cases. With a Python map, a notebook's next cell would use the results
    // despite a warning. With a batch script, a changed file may change what every array index means.
    isStrict:
      (now !== undefined && !isRestored(map.fn)) || commandSpec(map.fn)?.script !== undefined,
    redo,
  };
  const stored = {
    revision: storedRun.run.revision ?? 0,
    accepted: storedRun.calls,
    files: files.fileState,
    hasNoFileTable: record.isFirst,
  };
  const planWith = (overrides: Partial<DesiredState>) =>
    plan({ ...stored, results }, { ...desired, ...overrides });
  const planned = planWith({});
  return {
    plan: planned,
    calls,
    code,
    codeFiles: foundCodeFiles,
    record,
    files,
    lookedMs: inspectedAtMs,
    results,
    refusal: updates ? undefined : findRefusal(input, { calls, code, plan: planned }, planWith),
    planWithout: (lists) => planWith({ groupsAt: withoutLists(desired.groupsAt, lists) }),
    planFor: (verified) => plan({ ...stored, results: newestResults(verified) }, desired),
  };
}

/** Returns the latest time at which any call of the run may have been running. */
function activeUntil({ journal }: RunState, results: ReadonlyMap<number, StoredResult>): number {
  let untilMs = Math.max(journal.lastCallMs, journal.lastEndMs - rerunLimits.endSlackMs);
  for (const { endedMs } of results.values()) untilMs = Math.max(untilMs, endedMs);
  return untilMs;
}

/**
 * Returns the numbers of the calls that must be recomputed on request.
 *
 * @throws ArgumentError for an unknown call number
 */
function callsToRedo({ map, redoesAll }: ComparisonInput, calls: InputsComparison): Set<number> {
  const { redo = [] } = map.options.resume ?? {};
  if (map.inputs.isLazy || (redo.length === 0 && !redoesAll)) return new Set();
  const allIds = new Set(Array.from({ length: map.inputs.count }, (_, at) => taskIdAt(calls, at)));
  const unknownIds = [...new Set(redo)].filter((id) => !allIds.has(id));
  if (unknownIds.length === 0) return redoesAll ? allIds : new Set(redo);
  const at = scriptArrayIndices(map)?.indexOf(unknownIds[0] as number) ?? -1;
  const hint =
    at < 0
      ? ""
      : `: --redo takes call numbers, and index ${unknownIds[0]} is call ${taskIdAt(calls, at)}`;
  throw new ArgumentError(`there is no call ${firstOf(unknownIds, ", ")} to compute again${hint}`);
}

/** Returns the error that blocks a plain resume, if any. Changed code is allowed if there are no valid results. */
function findRefusal(
  { map, state, calls: stored }: ComparisonInput,
  { calls, code, plan: planned }: Pick<Comparison, "calls" | "code" | "plan">,
  planWith: (overrides: Partial<DesiredState>) => Plan,
): Error | undefined {
  const { resume, advice } = map.options;
  const { run, paths } = state.storedRun;
  const doneCount = stored.filter(({ at, result }) => at !== undefined && result).length;
  const allowsCodeChange = doneCount === 0 || resume?.acceptNewCode;
  const changes = allowsCodeChange ? [] : [...code.blocking, ...planned.blockingCode];
  const formatCalls = makeCallsFormatter(scriptArrayIndices(map), calls);
  const inputChanges = [...calls.differences, ...reasonTexts(planned.blocking, formatCalls)];
  const nextStep = (isCode: boolean) =>
    `${updateText(advice, isCode)} With an update: ${planText(planWith({ update: true }))}.`;
  if (inputChanges.length > 0) {
    const changesText = firstOf([...changes, ...inputChanges], "; ");
    return new InputsChangedError(paths.folder, changesText, calls.firstChanged, nextStep(false));
  }
  if (changes.length === 0) return undefined;
  const version = { name: run.name, done: doneCount, changes };
  return new CodeChangedError(paths.folder, version, nextStep(true));
}
