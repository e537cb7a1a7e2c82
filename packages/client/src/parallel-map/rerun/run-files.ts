// Gathers the recorded and current state of the files that calls use, to decide which results are outdated.
// This is done both before and after the calls run. A file is "unwatched" if workers do not record what
// calls do with it.
import { isAbsolute } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import { filesOf } from "@acme/calls";
import {
  anyCall,
  anyEditor,
  type DesiredState,
  type FileRecord,
  type FileStates,
  FileSurvey,
  type FilesLine,
  type HashFiles,
  type MatchedCalls,
  type Move,
  moveBetween,
  type Observations,
  type ResultInfo,
  readObservations,
  rerunLimits,
  type StoredRun,
  statOf,
  taskIdAt,
} from "@acme/runs";
import { existsNow } from "@acme/runtime/files";
import { spellingFor } from "@acme/runtime/text";
import picomatch from "picomatch";
import { commandSpec } from "../../command/command.js";
import { getPythonInfo } from "../../python/python-function.js";
import type { MapDefinition } from "../options/compute-options.js";
import { makeCallsFormatter, scriptArrayIndices } from "../report/call-names.js";
import { displayPath, type NeededFiles } from "./call-files.js";
import type { CodeFiles } from "./code-files.js";
import { Dependencies } from "./dependencies.js";
import { makeFullyObservedTest } from "./observation.js";

export type MapInFolder = MapDefinition & { readonly cwd: string };

/**
 * Reads the file accesses that calls recorded. Paths from another working directory are translated if the
 * file exists at the new location.
 */
export function loadObservations({ paths }: StoredRun, cwd: string): Promise<Observations> {
  const moves = new Map<string, Move | undefined>();
  return readObservations(paths, (from) => {
    if (!moves.has(from)) {
      const move = moveBetween(from, cwd);
      moves.set(from, move && ((path) => (statOf(move(path)) ? move(path) : path)));
    }
    return moves.get(from);
  });
}

interface FilesRequest {
  readonly map: MapInFolder;
  readonly storedRun: StoredRun;
  readonly calls: MatchedCalls;
  readonly results: ReadonlyMap<number, ResultInfo>;
  readonly record: FileRecord;
  readonly observations: Observations;
  readonly code: Pick<CodeFiles, "scripts" | "data" | "folders" | "globs" | "mentioned">;
  /** The latest time at which any call of the run may have been running. */
  readonly activeUntilMs: number;
  /** Whether any call has run since the unwatched files were last checked. */
  readonly hasUnwatchedCalls: boolean;
  /** Hashes large files. If undefined, a large file with a new timestamp counts as changed. */
  readonly hashOnWorkers: HashFiles | undefined;
}

export interface RunFiles {
  readonly survey: FileSurvey;
  readonly dependencies: Dependencies;
  readonly needed: NeededFiles;
  readonly fileState: FileStates;
  /** The file-related fields of the plan's `DesiredState`. */
  readonly ofMap: Pick<
    DesiredState,
    "groupsAt" | "missingProducts" | "products" | "shown" | "spell" | "named"
  >;
  /** File changes that no worker recorded. The process that owns the run must record them. */
  readonly unrecorded: readonly FilesLine[];
}

export async function inspectFiles(request: FilesRequest): Promise<RunFiles> {
  const { map, storedRun, calls, results, record, observations, code, activeUntilMs } = request;
  const formatCalls = makeCallsFormatter(scriptArrayIndices(map), calls);
  const survey = new FileSurvey(record.table);
  const inspection = { record, survey, observations, code };
  const dependencies = new Dependencies(map, inspection);
  const neededFiles = await dependencies.inspectCallFiles(storedRun, calls);
  const unrecorded = request.hasUnwatchedCalls ? classifyUnwatched(request, dependencies) : [];
  for (const line of unrecorded) observations.add(line);
  let count = 0;
  for (const [path, version] of observations.reads()) {
    survey.lookAt(path);
    // Look the hash up so that it is retained, since the table keeps only hashes that were used.
    record.table.withHash(path, version);
    if (++count % rerunLimits.filesPerTurn === 0) await nextTurn();
  }
  for (const [path, version] of observations.namedReads()) record.table.withHash(path, version);
  for (const path of observations.modulePaths()) survey.hashOf(path);
  const products = inspectReaddedOutputs(request, dependencies, survey);
  await survey.hashDoubtful(request.hashOnWorkers);
  const hasResult = (at: number) => results.has(taskIdAt(calls, at));
  const isIgnored = ignoreMatcher(map.options.ignore ?? storedRun.run.ignore, map.cwd);
  const spell = spellingFor(map.options.advice);
  const optionSpellings = {
    needs: spell("needs", "--needs"),
    ignore: spell("ignore", "--ignore"),
    update: spell("resume: { update: true }", "--update"),
  };
  return {
    survey,
    dependencies,
    needed: neededFiles,
    unrecorded,
    fileState: {
      ...{ table: record.table, observations, present: survey.present, activeUntilMs, isIgnored },
      code: new Set([...code.scripts, ...code.data]),
      ...(commandSpec(map.fn) && {
        isFullyObserved: makeFullyObservedTest(observations, record.watched),
      }),
    },
    ofMap: {
      groupsAt: dependencies.groupsAt,
      missingProducts: new Map([
        ...lostOutputs(request, isIgnored),
        ...dependencies.missingProducts(hasResult),
      ]),
      products,
      shown: (path) => displayPath(path, map.cwd),
      spell: (option) => optionSpellings[option],
      named: formatCalls,
    },
  };
}

/**
 * Returns a message, by position, for each call that has lost all files that it was seen to write. People delete
 * some outputs on purpose, such as large intermediate files.
 */
function lostOutputs(
  { map, calls, results, observations }: FilesRequest,
  isIgnored: FileStates["isIgnored"],
): Map<number, string> {
  const messages = new Map<number, string>();
  for (let at = 0; map.options.resume?.needsOutputs && at < map.inputs.count; at++) {
    const id = taskIdAt(calls, at);
    const { files = [] } = observations.of(id, results.get(id)?.revision ?? -1) ?? {};
    const callFiles = files.filter((path) => !observations.commonOutputs.has(path));
    const firstOutput = callFiles.find((path) => !isIgnored(path));
    if (firstOutput === undefined || callFiles.some(existsNow)) continue;
    messages.set(at, `${displayPath(firstOutput, map.cwd)} is missing`);
  }
  return messages;
}

/**
 * Guesses whether changed, unwatched files are outputs or edited inputs. They count as outputs if so many
 * changed that most calls could have written one, or if they also changed during an earlier revision of the
 * run.
 */
function classifyUnwatched(request: FilesRequest, dependencies: Dependencies): FilesLine[] {
  const { map, storedRun, activeUntilMs, results, observations } = request;
  const revision = storedRun.run.revision ?? 0;
  const callCount = [...results.values()].filter((result) => result.revision === revision).length;
  const { watched } = request.record;
  const isObservable = commandSpec(map.fn) !== undefined || getPythonInfo(map.fn) !== undefined;
  const isObserved =
    isObservable && watched?.observedSinceMs !== undefined && !observations.gaps.has(revision);
  const hasAllAttempts = watched?.countsAttempts && !observations.hasLostAttempts(revision);
  const writes = !isObserved ? "unknown" : hasAllAttempts ? "known" : "known unless killed";
  const { appeared = [], changed = [] } = dependencies.unwatchedChanges({
    untilMs: activeUntilMs,
    calls: callCount,
    writes,
  });
  const isFirstChange = (path: string) => {
    const seen = observations.changed.get(path)?.calls;
    if (seen === undefined) return !observations.appeared.has(path);
    return seen.size === 1 && seen.get(anyEditor) === revision;
  };
  const firstTimeChanges = changed.filter(isFirstChange);
  // Earlier versions did not record which files their calls wrote.
  const areEdits = 2 * firstTimeChanges.length <= callCount && watched !== undefined;
  const edited = new Set(areEdits ? firstTimeChanges : []);
  const line = { state: "failed", revision, cwd: map.cwd } as const;
  return [
    { ...line, i: anyCall, appeared, changed: changed.filter((path) => !edited.has(path)) },
    { ...line, i: anyEditor, appeared: [], changed: [...edited] },
  ].filter((one) => one.appeared.length + one.changed.length > 0);
}

/**
 * Inspects the outputs of calls that were removed and then added again, since other calls may have
 * overwritten them.
 */
function inspectReaddedOutputs(
  { map, calls, results, observations }: FilesRequest,
  dependencies: Dependencies,
  survey: FileSurvey,
): Map<number, string[]> {
  const products = new Map<number, string[]>();
  for (let at = 0; calls.returned.size > 0 && at < map.inputs.count; at++) {
    const id = taskIdAt(calls, at);
    const result = calls.returned.has(id) ? results.get(id) : undefined;
    if (result === undefined) continue;
    const outputs = (dependencies.products.get(at) ?? []).flatMap(
      (pattern) => filesOf(pattern) ?? [],
    );
    products.set(at, outputs);
    const written = observations.of(id, result.revision)?.outputs ?? [];
    for (const path of [...outputs, ...written]) survey.lookAt(path);
  }
  return products;
}

/** As in `.gitignore`, a pattern without a slash matches at any depth, and a folder matches all below it. */
function ignoreMatcher(
  ignore: string | readonly string[] | undefined,
  cwd: string,
): FileStates["isIgnored"] {
  const patterns = [ignore ?? []].flat().map((pattern) => pattern.replace(/\/+$/, ""));
  if (patterns.length === 0) return () => false;
  const globs = patterns
    .map((pattern) => (pattern.includes("/") ? pattern.replace(/^\.\//, "") : `**/${pattern}`))
    .flatMap((glob) => [glob, `${glob}/**`]);
  const matches = picomatch(globs, { dot: true });
  return (path) => matches(displayPath(path, cwd)) || (globs.some(isAbsolute) && matches(path));
}
