// `compareRun` compares a map with the run in its folder, without changing anything. It compares the inputs, the
// files and the code, and passes the findings to `plan`, which decides what to keep, what to compute again, and
// whether the command must stop.

import {
  computedUnder,
  type DesiredState,
  displayPath,
  firstOf,
  type HashFiles,
  type Plan,
  type ResultInfo,
  rerunLimits,
  taskIdAt,
} from "@acme/changes";
import { getPickled, getPythonInfo } from "@acme/futures";
import { ArgumentError } from "@acme/protocol";
import {
  type CallState,
  countSubmitted,
  type EncodedInputs,
  FileRecord,
  moveBetween,
  type RunState,
  type StoredResult,
} from "@acme/runs";
import { getOrInsert } from "@acme/runtime/values";
import {
  type CodeFiles,
  codeFiles,
  noCodeFiles,
  withFormerScripts,
} from "../dependencies/code-files.js";
import { MapConfigs } from "../dependencies/configs.js";
import { gapOfAllCalls } from "../dependencies/observation.js";
import { runsStoredModules } from "../dependencies/python-files.js";
import type { MapInFolder } from "../options/compute-options.js";
import { callsWithInputs, makeCallsFormatter, scriptArrayIndices } from "../report/call-names.js";
import { type Code, readPickledFunction } from "../stored/stored-code.js";
import { type ComparedCode, codeRecordOf, compareCode } from "./code-version.js";
import { compareInputs, type InputsComparison } from "./compare-inputs.js";
import { earlierArguments } from "./config-arguments.js";
import { planAs } from "./plan-as.js";
import { findRefusal, type RefusalFacts } from "./refusal.js";
import { inspectFiles, type RunFiles } from "./run-files.js";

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
  readonly configs: MapConfigs;
  readonly record: FileRecord;
  readonly files: RunFiles;
  /** The newest result of each call, by its number. */
  readonly results: ReadonlyMap<number, StoredResult>;
  /** The revisions under which those and their earlier versions were computed, with the hashes of their code. */
  readonly versions: readonly (readonly [revision: number, codeHash: string])[];
  /** When the files were inspected. */
  readonly lookedMs: number;
  /** The tables and lists that have changed since the stored inputs were read from them. */
  readonly changedTables: readonly string[];
  /** What the messages about the plan are made from. */
  readonly facts: RefusalFacts;
  /** The error to throw if the plan must not be carried out. */
  readonly refusal: Error | undefined;
  /** Recomputes the plan after the stored results have been verified. */
  planFor(calls: readonly CallState[]): Promise<Plan>;
}

const newestResults = (calls: readonly CallState[]): Map<number, StoredResult> =>
  new Map(calls.flatMap(({ id, newest }) => (newest === undefined ? [] : [[id, newest] as const])));

/** @throws DeclaredFileError, ArgumentError, InputsChangedError where no update could help */
export async function compareRun(input: ComparisonInput): Promise<Comparison> {
  const { map, state, hashOnWorkers } = input;
  const { storedRun, journal } = state;
  const { update, plan: isDryRun, acceptChanges } = map.options.resume ?? {};
  const results = newestResults(input.calls);
  const { pickled, record, foundCodeFiles, configs, calls } = await compareCalls(input);
  const lookedMs = Date.now();
  const files = await inspectFiles({
    ...{ map, storedRun, calls, results, record, configs, hashOnWorkers },
    code: foundCodeFiles,
    activeUntilMs: activeUntil(state, results),
    hasEndedCalls: journal.isOpen,
  });
  // An earlier stage may have yet to write the files. To a view, a missing one is a change like any other.
  if (map.comparison !== "view" && map.comparison !== "provisional")
    files.needed.assertNoneMissing(map.cwd, makeCallsFormatter(scriptArrayIndices(map), calls));
  const target = getPythonInfo(map.fn)?.target;
  const pythonFile = target?.type === "source" && !pickled ? target.source.filename : undefined;
  const runContext = { storedRun, pickled, pythonFile, cwd: map.cwd, record, survey: files.survey };
  const code = await compareCode({ code: input.code, files: foundCodeFiles, ...runContext });
  const codeRecord =
    foundCodeFiles === noCodeFiles
      ? undefined
      : await codeRecordOf(map, { code: input.code, files: foundCodeFiles, survey: files.survey });
  if (codeRecord !== undefined) record.codes.set(code.ofPlan.version, codeRecord);
  // Always update a run that has no results. There are no old results to mix with new ones, and a failed
  // first try must not stop the user from running corrected code.
  const takesOtherInputs = update === true || isDryRun === true || results.size === 0;
  const desired: DesiredState = {
    ...files.ofMap,
    ...userChoices(map, takesOtherInputs),
    ...desiredCount(map, state),
    calls,
    code: code.ofPlan,
    gap: gapOfAllCalls(map),
    redo: callsToRedo(input, calls),
    givenUp: record.answers.givenUp,
  };
  const stored = {
    revision: storedRun.run.revision ?? 0,
    accepted: storedRun.calls,
    replaced: state.replaced.byCall,
    evidence: files.evidence,
    hasNoFileTable: record.isFirst,
  };
  const planWith = (overrides: Partial<DesiredState>) =>
    planAs(map, { ...stored, results }, { ...desired, ...overrides });
  const planned = await planVerified(() => planWith({}), state);
  const tables = calls.isRevised ? [] : findChangedTables(map, record, files);
  const [changedTables, acceptedTables] = acceptChanges ? [[], tables] : [tables, []];
  const facts = {
    ...{ map, storedRun, plan: planned, changedTables, acceptedTables, results, calls },
    nameCalls: callsWithInputs(map, calls, storedRun.calls),
    inputs: takesOtherInputs || record.answers.inputs.has(calls.identity ?? "") ? undefined : calls,
    planUpdate: () => planWith({ update: true }),
  };
  return {
    ...{ plan: planned, calls, code, configs, record, files, lookedMs, results, changedTables },
    facts,
    refusal: findRefusal(facts),
    codeFiles: foundCodeFiles,
    versions: distinctVersions([results.values(), ...state.replaced.byCall.values()]),
    planFor: (verified) =>
      planVerified(
        () => planAs(map, { ...stored, results: newestResults(verified) }, desired),
        state,
      ),
  };
}

/** Which calls are the same depends on what their code uses of their arguments. */
async function compareCalls(input: ComparisonInput) {
  const { map } = input;
  const { storedRun } = input.state;
  const move = moveBetween(storedRun.run.place?.cwd, map.cwd);
  const now = getPickled(map.fn);
  const before = now && (await readPickledFunction(storedRun));
  const pickled = before && { before, now };
  const record = await FileRecord.read(storedRun, map.cwd);
  const foundCodeFiles = runsStoredModules(map)
    ? noCodeFiles
    : withFormerScripts(codeFiles(map.fn, input.code.frames, input.inputs.frames), record);
  const configs = new MapConfigs(map, storedRun, foundCodeFiles, record);
  const earlier = earlierArguments({ ...input, pickled, configs, record, code: foundCodeFiles });
  const calls = await compareInputs(map, input.inputs, { storedRun, move, pickled, earlier });
  return { pickled, record, foundCodeFiles, configs, calls };
}

/** A growing map is planned for the calls that it has had so far. */
function desiredCount({ inputs }: MapInFolder, { count, storedRun }: RunState) {
  if (inputs.growing)
    return { count: Math.max(count, countSubmitted(storedRun.paths)), grows: true };
  return { count: inputs.isLazy ? undefined : inputs.count };
}

function distinctVersions(lists: readonly Iterable<ResultInfo>[]): Comparison["versions"] {
  const hashes = new Map<number, Set<string>>();
  for (const results of lists) {
    for (const one of results)
      getOrInsert(hashes, computedUnder(one), () => new Set()).add(one.codeHash);
  }
  return [...hashes].flatMap(([revision, all]) =>
    Array.from(all, (one) => [revision, one] as const),
  );
}

/** Plans again without the earlier versions that turn out to be damaged. */
async function planVerified(makePlan: () => Plan, state: RunState): Promise<Plan> {
  const planned = makePlan();
  return (await state.replaced.verify(planned.restored.values()))
    ? planned
    : planVerified(makePlan, state);
}

function userChoices({ options }: MapInFolder, takesOtherInputs: boolean) {
  const {
    isRepeat,
    acceptNewCode = false,
    acceptChanges,
    redo,
    isUnattended,
  } = options.resume ?? {};
  const update = takesOtherInputs && !isRepeat;
  return {
    update,
    hasCheckpoints: options.checkpoints,
    acceptsNewCode: acceptNewCode,
    accepts: !acceptChanges ? "nothing" : update ? "doubts" : "all",
    redoesDoubtful: redo === "doubtful" || (isUnattended === true && !acceptChanges),
  } as const;
}

/** Returns the tables and lists that have changed since the stored inputs were read. Empty if the map reread them. */
function findChangedTables(
  map: MapInFolder,
  { inputFiles }: FileRecord,
  { survey }: RunFiles,
): string[] {
  if (map.options.inputFiles !== undefined || map.comparison === "deferred") return [];
  return inputFiles.flatMap(([path, sha256]) =>
    (survey.hashOf(path) ?? sha256) === sha256 ? [] : displayPath(path, map.cwd),
  );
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
  const asked = map.options.resume?.redo;
  const redo = typeof asked === "object" ? asked : [];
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
