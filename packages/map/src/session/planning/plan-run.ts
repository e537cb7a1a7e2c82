// Computes a map's plan: which results to keep and which calls to run. Start at `planRun`. This file loads the
// stored run, compares the map with it, and prepares the records that accepting the plan would write. This is
// read-only and does not require owning the run.

import { randomInt, randomUUID } from "node:crypto";
import { join } from "node:path";
import { callLimits } from "@acme/calls";
import { type HashFiles, isSameCode, withStates } from "@acme/changes";
import { getPickled, getPythonInfo, sourceFile } from "@acme/futures";
import { ArgumentError } from "@acme/protocol";
import {
  type CallState,
  currentSchema,
  describedRun,
  type EncodedInputs,
  encodeInputs,
  fileNameOf,
  givenFolder,
  knownRun,
  lastEarlierRevision,
  mainRecords,
  migratedRun,
  OutputExistsError,
  placeOf,
  ResultListing,
  type RunFile,
  type RunPaths,
  RunState,
  readRunFile,
  recordedName,
  rulesAsBegun,
  runPaths,
  type StorageRules,
  type StoredRun,
  storedRules,
} from "@acme/runs";
import { storageLimits } from "@acme/runs/limits";
import { existsNow } from "@acme/runtime/files";
import type { Wording } from "@acme/runtime/text";
import { InputsChangedError } from "../../errors/map-errors.js";
import type { MapInFolder } from "../../options/compute-options.js";
import { type MapDefinition, storageRules } from "../../options/compute-options.js";
import { type Comparison, type ComparisonInput, compareRun } from "../../rerun/compare-run.js";
import { type PlanReport, planReport } from "../../rerun/plan-report.js";
import { serializeCode } from "../../stored/stored-code.js";

/** A map that stores its results in files, with their location. */
export interface MapOnDisk extends MapInFolder {
  readonly rules: StorageRules;
  readonly folder: string;
  /** The function's name as used in file names. */
  readonly name: string;
  readonly hashOnWorkers: HashFiles;
}

/** The serialized function and inputs of a map. This is unrelated to packs of results. */
export interface PackedMap
  extends Pick<ComparisonInput, "code" | "inputs">,
    Pick<MapDefinition["inputs"], "requests"> {
  /** For a pickled Python function, the files that hold the function and its arguments. */
  readonly objectFiles: readonly string[] | undefined;
}

/** A plan, and what it was made from. */
export interface ProposedPlan {
  readonly state: RunState;
  /** The stored state of every call, including removed calls. */
  readonly calls: readonly CallState[];
  readonly compared: Comparison;
  /** The new storage settings, if they changed. This is allowed only for a run without results. */
  readonly storage: Partial<RunFile>;
}

export async function toMapOnDisk(
  definition: MapDefinition,
  hashOnWorkers: HashFiles,
): Promise<Omit<MapOnDisk, "folder">> {
  const { fn, options, cwd = process.cwd() } = definition;
  const { outputDir } = options;
  const name =
    outputDir === undefined ? fileNameOf(fn) : await recordedName(fn, givenFolder(outputDir));
  return { ...definition, rules: storageRules(options), cwd, name, hashOnWorkers };
}

export async function packMap({ fn, inputs }: MapOnDisk): Promise<PackedMap> {
  const code = await serializeCode(fn, inputs.saved);
  const objectFiles = getPickled(fn)?.files;
  return { code, inputs: await encodeInputs(inputs), requests: inputs.requests, objectFiles };
}

/** Reports what an update would do, without changing anything. */
export async function previewPlan(
  definition: MapDefinition,
  hashOnWorkers: HashFiles,
): Promise<PlanReport> {
  // Without `outputDir` there is no run to compare with, so use a folder that does not exist.
  const folder = givenFolder(definition.options.outputDir ?? `ACME_${randomUUID()}`);
  const map = { ...(await toMapOnDisk(definition, hashOnWorkers)), folder };
  const packed = await packMap(map);
  const { paths, isGuest } = await resolveRunPaths(map);
  const run = (await readRunFile(paths.run)) ?? newRun(map, packed.inputs);
  const { compared } = await planRun(map, packed, await knownRun(run, folder, isGuest));
  return planReport(map, compared, { ...run, ignore: ignorePatterns(map, run) });
}

/**
 * Returns the paths of this function's run. If another function used the folder first, this run is a
 * "guest" and keeps its records in a subfolder.
 *
 * @throws OutputExistsError
 */
export async function resolveRunPaths({ rules: { kind }, folder, name }: MapOnDisk) {
  const isGuest = await isSecondaryRunIn(folder, name);
  const paths = runPaths(folder, { name, kind, isGuest });
  if ((await readRunFile(paths.run)) !== undefined) return { paths, isGuest };
  // Refuse to overwrite existing files that belong to no recorded run.
  const outputPaths =
    kind === "serialized" ? await resultFilesIn(paths) : [paths.payload, paths.container];
  for (const path of outputPaths) if (existsNow(path)) throw new OutputExistsError(path);
  return { paths, isGuest };
}

/** Whether another function has used the run folder first. */
export async function isSecondaryRunIn(folder: string, name: string): Promise<boolean> {
  const primaryRun = await readRunFile(runPaths(folder, { name }).run);
  return primaryRun !== undefined && primaryRun.name !== name;
}

async function resultFilesIn({ payload, name }: RunPaths): Promise<string[]> {
  const listing = await ResultListing.read(payload, name, storageLimits.callsOnDisk);
  const lastFile = listing.fileOf(listing.end - 1);
  return lastFile === undefined ? [] : [join(payload, lastFile)];
}

/** Creates the record of a new run. Its code version is added later, in the same way as after a code change. */
export function newRun(map: MapOnDisk, encoded: EncodedInputs): RunFile {
  const { fn, inputs, rules, name, options } = map;
  return {
    schema: currentSchema,
    runId: randomUUID(),
    function: fn.name || "anonymous",
    name,
    count: Number.isFinite(inputs.count) ? inputs.count : null,
    created: new Date().toISOString(),
    ...storedRules(rules),
    fsync: options.fsync ?? true,
    seed: options.seed ?? randomInt(callLimits.seeds),
    code: [],
    inputs: encoded.facts,
  };
}

/** @throws InputsChangedError, DeclaredFileError, ArgumentError where no update could help */
export async function planRun(
  map: MapOnDisk,
  packed: PackedMap,
  storedRun: StoredRun,
): Promise<ProposedPlan> {
  const state = await RunState.load(storedRun);
  const calls = await loadAllCalls(state, state.lastWriteMs);
  const storage = changedStorageOptions(map, storedRun, calls);
  const redoesAll = Object.keys(storage).length > 0;
  const { hashOnWorkers } = map;
  const compared = await compareRun({ ...packed, map, state, calls, redoesAll, hashOnWorkers });
  return { state, calls, compared, storage };
}

export async function loadAllCalls(state: RunState, checksSinceMs: number): Promise<CallState[]> {
  // A new run has no stored calls.
  if (state.storedRun.run.code.length === 0) return [];
  const checks = { checksSinceMs };
  return [...(await state.calls(checks)), ...(await state.removedCalls(checks))];
}

/**
 * Returns the changed storage settings and seed. They cannot change once the run has results, which must
 * all be consistent.
 *
 * @throws InputsChangedError, ArgumentError
 */
function changedStorageOptions(
  { rules, options }: MapOnDisk,
  { run, paths }: StoredRun,
  calls: readonly CallState[],
): Partial<RunFile> {
  const { resultShape, resultDtype, output = "files", seed = 0 } = run;
  const requestedRules = storedRules(rulesAsBegun(rules, run));
  const isSame =
    JSON.stringify(requestedRules) === JSON.stringify({ resultShape, resultDtype, output });
  if (isSame && (options.seed ?? seed) === seed) return {};
  const hasSameFileLayout = (requestedRules.output === "serialized") === (output === "serialized");
  if (hasSameFileLayout && calls.every(({ newest, entry }) => !newest && !entry)) {
    return { ...storedRules(rules), seed: options.seed ?? seed };
  }
  if ((requestedRules.output === "packed") !== (output === "packed")) {
    const [preposition, step] = output === "packed" ? ["with", "add"] : ["without", "leave out"];
    throw new ArgumentError(
      (spell) =>
        `the run in ${paths.folder} was begun ${preposition} ${spell('output: "packed"', "--pack")}: ${step} ` +
        `that option to continue it, or give another folder (${spell("outputDir")})`,
    );
  }
  const reason: Wording = (spell) =>
    isSame
      ? `the seed was ${seed}, not ${options.seed}`
      : `output, ${spell("resultShape")} or ${spell("resultDtype")} has changed`;
  throw new InputsChangedError(paths.folder, reason);
}

const ignorePatterns = ({ options }: MapOnDisk, run: RunFile): readonly string[] | undefined =>
  options.ignore === undefined ? run.ignore : [options.ignore].flat();

/** Whether accepting the plan must increase the run's revision, the number that tells new results from old. */
export function needsRevision({ state, calls, compared }: ProposedPlan): boolean {
  const { run } = state.storedRun;
  if (run.code.length === 0) return false;
  // Migrated results are known by their revisions, so new ones need another.
  const hasCalls = compared.plan.pending.length > 0 || run.count === null;
  const migrates = hasCalls && (run.revision ?? 0) <= lastEarlierRevision(run);
  // Replacing a lost result needs a new revision. Otherwise, after a crash, the old journal entry could be
  // taken for the entry of the new result.
  const replacesLost =
    compared.plan.pending.length > 0 && calls.some(({ entry, newest }) => entry && !newest);
  return compared.calls.isRevised || compared.plan.isRevised || migrates || replacesLost;
}

/** Returns the hashes of earlier code versions that have kept results and differ from this one only harmlessly. */
function equalVersions({ versions, plan, code, files: { evidence } }: Comparison): string[] {
  const { version } = code.ofPlan;
  const isEqual = ([revision, codeHash]: Comparison["versions"][number]) => {
    if (codeHash === version || !plan.keptRevisions.has(revision)) return false;
    const settings = evidence.revisionOf(revision)?.settings ?? [];
    const basis = withStates({ code: codeHash, entries: new Map() }, settings);
    const edits = evidence.editsSince(basis, version, { revision });
    // An entry that some calls look up has not concerned those that are kept, unless the user has accepted that.
    return (
      isSameCode(edits) && edits.entries.every((one) => one.of === "data" || one.conditions?.length)
    );
  };
  return [...new Set(versions.filter(isEqual).map(([, codeHash]) => codeHash))];
}

/**
 * Returns the run as it will be once the plan is accepted.
 *
 * @param keepsContainer - true if the container holds all results and will not be replaced
 */
export function nextRun(
  map: MapOnDisk,
  packed: PackedMap,
  proposal: ProposedPlan,
  keepsContainer: boolean,
): StoredRun {
  const { state, compared, storage } = proposal;
  const { run: storedRunFile, paths, calls: callsBefore } = state.storedRun;
  const { tidied, ...migrated } = migratedRun(storedRunFile);
  const isRevised = needsRevision(proposal);
  const revision = (storedRunFile.revision ?? 0) + Number(isRevised);
  const target = getPythonInfo(map.fn)?.target;
  const count = map.inputs.isLazy ? storedRunFile.count : map.inputs.count;
  const run: RunFile = {
    ...migrated,
    ...storage,
    ...(isRevised && { revision, count, inputs: packed.inputs.facts }),
    ...(keepsContainer && tidied && { tidied }),
    fsync: storedRunFile.fsync && (map.options.fsync ?? true),
    place: placeOf(map.cwd, paths.folder),
    ...(target && { pythonFile: sourceFile(target) }),
    code: compared.code.versions(revision, equalVersions(compared)),
    ignore: ignorePatterns(map, storedRunFile),
  };
  const { ids, keys, removed } = compared.calls;
  const { restored, forced } = compared.plan;
  const pending = [...compared.plan.pending, ...restored.keys()];
  const isNew = storedRunFile.code.length === 0;
  const revisedCalls = { ids, keys, removed, ...(isRevised && { pending, forced }) };
  const isGuest = paths.records !== mainRecords(paths.folder);
  return describedRun(run, paths.folder, isGuest, isNew || isRevised ? revisedCalls : callsBefore);
}
