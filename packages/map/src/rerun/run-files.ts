// To find outdated results, a plan compares what the calls depended on with the current state. `inspectFiles`
// gathers both sides as the plan's `Evidence`: it loads the run's records, and examines the files that they name.
// It runs both before and after the calls.

import { join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import { linesOfKilledCalls } from "@acme/calls";
import type { MapSettings } from "@acme/changes";
import {
  type DesiredState,
  displayPath,
  type Evidence,
  FileSurvey,
  growthCheck,
  type HashFiles,
  isAbsent,
  isFileDependency,
  isProgramAsPlanned,
  type Listing,
  linesAfterCalls,
  lookAtToday,
  type MatchedCalls,
  ModuleEdits,
  MovedPython,
  type Observations,
  type ObservedLine,
  type ResultInfo,
  rerunLimits,
  statOf,
  taskIdAt,
} from "@acme/changes";
import {
  currentRunParts,
  type FileRecord,
  type Move,
  moveBetween,
  readObservations,
  type StoredResult,
  type StoredRun,
} from "@acme/runs";
import { commandSpec } from "../command/command.js";
import { acmeFileTest } from "../dependencies/acme-files.js";
import type { NeededFiles } from "../dependencies/call-files.js";
import { type CodeFiles, hashedFiles } from "../dependencies/code-files.js";
import type { MapConfigs } from "../dependencies/configs.js";
import { ignoreMatcher } from "../dependencies/ignore.js";
import { NamedFiles } from "../dependencies/named-files.js";
import { listNearMap } from "../dependencies/nearby-files.js";
import { runsStoredModules } from "../dependencies/python-files.js";
import { pythonMapOf } from "../dependencies/python-map.js";
import { mapSettings } from "../dependencies/settings.js";
import type { MapInFolder } from "../options/compute-options.js";
import { contextStates, programState } from "../options/program-state.js";
import { arrayFacts } from "./array-facts.js";
import { argumentsByCall } from "./config-arguments.js";
import { adoptedLines, migratedEvidence } from "./migrations/evidence.js";
import { assertQuickToHash } from "./view-limits.js";

interface FilesRequest {
  readonly map: MapInFolder;
  /** The map with all its arguments, if `map` has freed some. */
  readonly withArguments?: MapInFolder | undefined;
  readonly storedRun: StoredRun;
  readonly calls: MatchedCalls;
  readonly results: ReadonlyMap<number, ResultInfo & Partial<StoredResult>>;
  readonly record: FileRecord;
  readonly code: CodeFiles;
  readonly configs: MapConfigs;
  /** The latest time at which any call of the run may have been running. */
  readonly activeUntilMs: number;
  /** Whether calls have run whose end the owner has not recorded. */
  readonly hasEndedCalls: boolean;
  /** Hashes large files. If undefined, a large file with a new timestamp counts as changed. */
  readonly hashOnWorkers: HashFiles | undefined;
}

export interface RunFiles {
  readonly survey: FileSurvey;
  readonly named: NamedFiles;
  readonly needed: NeededFiles;
  readonly settings: MapSettings;
  /** The config files that the modules parse. */
  readonly parsed: readonly string[];
  readonly evidence: Evidence;
  /** The file-related fields of the plan's `DesiredState`. */
  readonly ofMap: Pick<DesiredState, "listsAt" | "missingProducts" | "shown">;
  /** What no worker has recorded. The process that owns the run must record it. */
  readonly unrecorded: readonly ObservedLine[];
}

export async function inspectFiles(request: FilesRequest): Promise<RunFiles> {
  const { map, storedRun, calls, results, record, code, activeUntilMs } = request;
  const { cwd } = map;
  const { observations, earlierGaps } = await readObservations(
    storedRun.paths,
    makeMover(cwd),
    results.size,
  );
  const killed = killedCalls(request);
  for (const line of killed) observations.add(line);
  for (const [path, hashed] of observations.hashes) record.table.adopt(path, hashed);
  const survey = new FileSurvey(record.table, observations.images);
  const named = new NamedFiles(map, { survey, observations, code });
  const needed = await named.inspectCallFiles(storedRun, calls);
  const settings = mapSettings(map, [...code.scripts, ...(code.helpers ?? [])]);
  const runParts = await currentRunParts(observations.entries());
  const stored = buildEvidence(request, { observations, survey, settings, runParts });
  const evidence = migratedEvidence(request, stored, {
    earlierGaps,
    namedFiles: () => [...named.lists].flatMap(({ files }) => files),
  });
  const revision = storedRun.run.revision ?? 0;
  const ended = {
    revisions: record.revisions,
    startedMs: record.watched?.startedMs,
    observations,
    revision,
    cwd,
    untilMs: activeUntilMs,
    listing: evidence.listing,
  };
  const unrecorded = [
    ...(await adoptedLines(request, evidence)),
    ...(request.hasEndedCalls
      ? linesAfterCalls({ ...ended, isDeclared: named.declaredOutputs(), lists: named.lists })
      : []),
  ];
  for (const line of unrecorded) observations.add(line);
  await lookAtObserved(observations, survey, record);
  if (map.comparison === "view") assertQuickToHash(survey, record);
  await survey.hashDoubtful(request.hashOnWorkers);
  const ofMap = {
    listsAt: named.listsAt,
    missingProducts: named.missingProducts((at) => results.has(taskIdAt(calls, at))),
    shown: (path: string) => displayPath(path, cwd),
  };
  return {
    survey,
    named,
    needed,
    settings,
    parsed: request.configs.entries.flatMap(([, name]) => request.configs.fileOf(name) ?? []),
    evidence,
    ofMap,
    unrecorded: [...killed, ...unrecorded],
  };
}

/** The attempts that were killed before their workers could record them. */
function killedCalls({ map: { cwd }, storedRun: { run, paths }, record }: FilesRequest) {
  const { lookedMs = 0, machine, sources = [] } = record.watched ?? {};
  const modules = new Set(sources.map(([path]) => path));
  const results = [paths.container, join(paths.payload, `${paths.name}_`)];
  return linesOfKilledCalls({
    ...{ overwrites: paths.overwrites, cwd, revision: run.revision ?? 0, lookedMs, machine },
    move: makeMover(cwd)(run.place?.cwd ?? cwd) ?? ((path) => path),
    isExcluded: (path) => modules.has(path) || results.some((one) => path.startsWith(one)),
  });
}

/** Translates the paths of calls that ran in another working directory, unless only the old path exists. */
export function makeMover(cwd: string): (from: string) => Move | undefined {
  const moves = new Map<string, Move | undefined>();
  return (from) => {
    if (!moves.has(from)) {
      const move = moveBetween(from, cwd);
      moves.set(
        from,
        move && ((path) => (statOf(move(path)) || !statOf(path) ? move(path) : path)),
      );
    }
    return moves.get(from);
  };
}

interface Inspection extends Pick<RunFiles, "survey" | "settings"> {
  readonly observations: Observations;
  readonly runParts: ReadonlyMap<string, string>;
}

function buildEvidence(request: FilesRequest, inspection: Inspection): Evidence {
  const { map, storedRun, record, code, configs, activeUntilMs } = request;
  const { observations, survey, settings, runParts } = inspection;
  const { run, paths } = storedRun;
  const { cwd } = map;
  const isIgnored = ignoreMatcher(map.options.ignore ?? run.ignore, cwd);
  const isAcmes = acmeFileTest(map, paths, code);
  const storedModules = runsStoredModules(map) ? new Map(record.watched?.sources) : undefined;
  const { program = programState() } = map;
  const { table, revisions, codes, judgedEdits } = record;
  const python = pythonMapOf(map);
  const movedPython = new MovedPython({
    ...{ cwd, revisions, observations, searchPath: settings.searchPath, scripts: code.scripts },
    executable: python?.executable,
    folders: python?.pickled?.path ?? [],
    hasOtherPython: map.hasOtherPython === true,
    isView: map.comparison === "view",
  });
  const today = lookAtToday({
    ...{ survey, table, settings, configs, storedModules, runParts, movedPython },
    variables: program.variables,
    context: contextStates(program),
  });
  const revisionOf = (revision: number) => revisions.get(revision);
  const edits = new ModuleEdits({
    ...{ python, codes, judgedEdits, configs, observations, today, isIgnored, revisionOf, cwd },
    textFolder: paths.sources,
    mainSource: code.mainSource,
    packed: code.packed,
  });
  let nearby: { readonly listing: Listing | undefined } | undefined;
  return {
    ...{
      table,
      observations,
      activeUntilMs,
      cwd,
      isIgnored,
      isAcmes,
      pointers: settings.pointers,
    },
    get acceptances() {
      return record.acceptances;
    },
    codeAt: (revision) => run.code.findLast((one) => (one.revision ?? 0) <= revision)?.sha256,
    revisionOf,
    coverageOf: ({ revision }) => (revisionOf(revision)?.gap ? "none" : "all"),
    today,
    batchScript: commandSpec(map.fn)?.script?.path,
    array: arrayFacts(request),
    linesBeforeGrowth: growthCheck(today),
    editsSince: edits.since,
    argumentsOf: argumentsByCall(request.withArguments ?? map, request.calls),
    isProgramAsPlanned: (name, revision) =>
      isProgramAsPlanned(name, settings, revisionOf(revision)),
    isOnlyMoved: movedPython.isOnlyMoved,
    settings: [...settings.entries, ...configs.entries],
    listing() {
      nearby ??= { listing: listNearMap(map, code, { paths, isIgnored, isAcmes }) };
      return nearby.listing;
    },
    scripts: new Set(hashedFiles(code)),
    helpers: new Set(code.helpers),
    codeData: new Set(code.data),
  };
}

/** Looks at the files whose earlier versions calls have recorded, so that the doubtful ones get hashed. */
async function lookAtObserved(
  observations: Observations,
  survey: FileSurvey,
  { table, acceptances }: FileRecord,
) {
  let count = 0;
  const accepted = acceptances.flatMap(({ states }) => states);
  for (const [, path, state] of accepted.filter(isFileDependency)) table.adopt(path, state);
  for (const entries of [observations.entries(), accepted]) {
    for (const entry of entries) {
      if (!isFileDependency(entry) || entry[0] === "contents") continue;
      survey.lookAt(entry[1]);
      // Look the hash up so that it is retained, since the table keeps only hashes that were used.
      table.withHash(entry[1], entry[2]);
      if (++count % rerunLimits.filesPerTurn === 0) await nextTurn();
    }
  }
  for (const [path, { stamp }] of observations.outputs) {
    if (stamp === undefined || isAbsent(stamp)) continue;
    survey.lookAt(path);
    table.withHash(path, stamp);
    if (++count % rerunLimits.filesPerTurn === 0) await nextTurn();
  }
  table.knowsUses = true;
}
