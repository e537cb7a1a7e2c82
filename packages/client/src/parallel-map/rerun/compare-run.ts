// Compares a map with the run in its folder: gathers what the pure plan needs, and says whether a plain
// resume has to be refused. Reads the folder and changes nothing.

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
import { ArgumentError } from "../../errors.js";
import { pickledOf } from "../../python/python-function.js";
import { CodeChangedError, InputsChangedError } from "../errors/map-errors.js";
import { type CodeFiles, codeFiles, noCodeFiles } from "./code-files.js";
import { type ComparedCode, compareCode } from "./code-version.js";
import { compareInputs, type InputsComparison } from "./compare-inputs.js";
import { runsStoredModules } from "./python-files.js";
import { lookAtFiles, type MapInFolder, observationsOf, type RunFiles } from "./run-files.js";
import { type Code, isRestored, storedPickled } from "./stored-code.js";

/** A map, packed, and what its folder holds. */
export interface ComparisonInput {
  readonly map: MapInFolder;
  readonly code: Code;
  readonly inputs: EncodedInputs;
  readonly state: RunState;
  /** Also the removed ones. */
  readonly calls: readonly CallState[];
  /** Every call is to be made again, because results are to be stored in another way. */
  readonly redoesAll: boolean;
  readonly hashElsewhere: HashFiles;
}

export interface Comparison {
  readonly plan: Plan;
  readonly calls: InputsComparison;
  readonly code: ComparedCode;
  readonly codeFiles: CodeFiles;
  readonly record: FileRecord;
  readonly files: RunFiles;
  /** When the files were looked at. */
  readonly lookedMs: number;
  /** Why the run cannot go on unless it is updated. */
  readonly refusal: Error | undefined;
  /** The same plan for other results, once these have been looked at more closely. */
  planFor(calls: readonly CallState[]): Plan;
}

const newestOf = (calls: readonly CallState[]): Map<number, StoredResult> =>
  new Map(calls.flatMap(({ id, newest }) => (newest === undefined ? [] : [[id, newest] as const])));

/** @throws DeclaredFileError, ArgumentError, InputsChangedError where no update could help */
export async function compareRun(given: ComparisonInput): Promise<Comparison> {
  const { map, state, hashElsewhere } = given;
  const { storedRun, journal } = state;
  const { update, plan: isDryRun, acceptNewCode = false } = map.options.resume ?? {};
  const move = moveBetween(storedRun.run.place?.cwd, map.cwd);
  const now = pickledOf(map.fn);
  const before = now && (await storedPickled(storedRun));
  const pickled = before && { before, now };
  const calls = await compareInputs(map, given.inputs, { storedRun, move, pickled });
  const redo = callsToRedo(given, calls);
  const results = newestOf(given.calls);
  const [record, observations] = await Promise.all([
    FileRecord.read(storedRun, map.cwd),
    observationsOf(storedRun, map.cwd),
  ]);
  const ofCode = runsStoredModules(map)
    ? noCodeFiles
    : codeFiles(map.fn, given.code.frames, given.inputs.frames);
  const lookedMs = Date.now();
  const activeUntilMs = activeUntil(state, results);
  const files = await lookAtFiles({
    map,
    storedRun,
    calls,
    results,
    record,
    observations,
    code: ofCode,
    activeUntilMs,
    hasUnwatchedCalls: journal.isOpen,
    hashElsewhere,
  });
  files.needed.refuseMissing(map.cwd);
  // Without a result there is nothing to mix, so a first attempt that failed does not block its correction.
  const updates = update === true || isDryRun === true || results.size === 0;
  const isDecided = updates || acceptNewCode;
  const { survey } = files;
  const ofRun = { storedRun, pickled, cwd: map.cwd, record, survey, isDecided };
  const code = await compareCode({ code: given.code, files: ofCode, ...ofRun });
  const asked: DesiredState = {
    ...files.ofMap,
    count: map.inputs.isLazy ? 0 : map.inputs.count,
    calls,
    code: code.ofPlan,
    update: updates,
    acceptsNewCode: acceptNewCode,
    // In a notebook the next cell uses the numbers, whatever a warning said.
    isStrict: now !== undefined && !isRestored(map.fn),
    redo,
  };
  const stored = {
    revision: storedRun.run.revision ?? 0,
    accepted: storedRun.calls,
    files: files.facts,
    hasNoFileTable: record.isFirst,
  };
  const planned = plan({ ...stored, results }, asked);
  const planUpdate = () => plan({ ...stored, results }, { ...asked, update: true });
  return {
    plan: planned,
    calls,
    code,
    codeFiles: ofCode,
    record,
    files,
    lookedMs,
    refusal: updates ? undefined : refusalOf(given, { calls, code, plan: planned }, planUpdate),
    planFor: (checked) => plan({ ...stored, results: newestOf(checked) }, asked),
  };
}

/** When a call of the run may last have been running. */
function activeUntil({ journal }: RunState, results: ReadonlyMap<number, StoredResult>): number {
  let untilMs = Math.max(journal.lastCallMs, journal.lastEndMs - rerunLimits.endSlackMs);
  for (const { endedMs } of results.values()) untilMs = Math.max(untilMs, endedMs);
  return untilMs;
}

/** @throws ArgumentError for a number that no call has */
function callsToRedo({ map, redoesAll }: ComparisonInput, calls: InputsComparison): Set<number> {
  const { redo = [] } = map.options.resume ?? {};
  if (map.inputs.isLazy || (redo.length === 0 && !redoesAll)) return new Set();
  const all = new Set(Array.from({ length: map.inputs.count }, (_, at) => taskIdAt(calls, at)));
  const unknown = [...new Set(redo)].filter((id) => !all.has(id));
  if (unknown.length === 0) return redoesAll ? all : new Set(redo);
  throw new ArgumentError(`there is no call ${firstOf(unknown, ", ")} to compute again`);
}

/** Another version of the code is harmless while no result counts. */
function refusalOf(
  { map, state, calls: stored }: ComparisonInput,
  { calls, code, plan: planned }: Pick<Comparison, "calls" | "code" | "plan">,
  planUpdate: () => Plan,
): Error | undefined {
  const { resume, advice } = map.options;
  const { run, paths } = state.storedRun;
  const done = stored.filter(({ at, result }) => at !== undefined && result).length;
  const isHarmless = done === 0 || resume?.acceptNewCode;
  const changes = isHarmless ? [] : [...code.blocking, ...planned.blockingCode];
  const others = [...calls.differences, ...reasonTexts(planned.blocking)];
  const nextStep = (isCode: boolean) =>
    `${updateText(advice, isCode)} With an update: ${planText(planUpdate())}.`;
  if (others.length > 0) {
    const what = firstOf([...changes, ...others], "; ");
    return new InputsChangedError(paths.folder, what, calls.firstChanged, nextStep(false));
  }
  if (changes.length === 0) return undefined;
  const version = { name: run.name, done, changes };
  return new CodeChangedError(paths.folder, version, nextStep(true));
}
