// A map must not keep or compute results while a run on which they depend is in progress. `stagesInProgress` finds
// such runs, and `awaitStages` waits for them. A map in the foreground waits in its own process, with
// `awaitInForeground`, and a detached one in its background process; see `detached/deferred.ts`.
import { setTimeout as sleep } from "node:timers/promises";
import { inputsIn, listsIn, type Observations, resultReadsIn, writerOf } from "@acme/changes";
import {
  countSubmitted,
  FileRecord,
  findRun,
  givenFolder,
  moveBetween,
  NoRunError,
  type Ownership,
  RunState,
  runNamesIn,
  type StoredRun,
} from "@acme/runs";
import { detachLimits } from "../core/detach-limits.js";
import { parsedFiles } from "../dependencies/configs.js";
import { ignoreMatcher } from "../dependencies/ignore.js";
import { EarlierStageError } from "../errors/stage-errors.js";
import type { MapDefinition } from "../options/compute-options.js";
import type { Foreground } from "../options/stage-options.js";
import { type RunName, readRecord, recordPath, writeRecord } from "../status/records.js";
import { runKey, StageFinder } from "../status/stages/find-stages.js";
import { stageLimits } from "../status/stages/limits.js";
import { deadlockTest, enclosingCall, isOwnOpenRun } from "../status/stages/own-runs.js";
import { type StageState, stageState } from "../status/stages/stage-state.js";
import { stagesText } from "../status/wait-reason.js";
import { runWaitingSubmissions } from "./start-waiting.js";

type WaitingMap = Pick<MapDefinition, "options" | "cwd">;

/**
 * Returns the runs for which a map must wait: those of its option `after`, and those whose files or results the
 * calls of its stored run have used.
 *
 * @param own - the map's run, if it has one
 * @throws EarlierStageError if a run of `after` has failed, or waiting would be a cycle; NoRunError
 */
export async function stagesInProgress(map: WaitingMap, own?: StoredRun): Promise<RunName[]> {
  const stages = new Map<string, RunName>();
  const add = ({ paths: { folder, name } }: StoredRun) =>
    stages.set(runKey({ folder, name }), { folder, name });
  for (const stage of await namedStages(map, own)) {
    const state = await stageState(stage);
    if (state.state === "active") add(stage);
    else assertDone(stage.paths, state);
  }
  if (own !== undefined && own.run.code.length > 0) (await usedStages(map, own)).forEach(add);
  if (own !== undefined) await assertNoCycle(own.paths, [...stages.values()]);
  return [...stages.values()];
}

/** A folder stands for all runs in it but the map's own. */
async function namedStages({ options }: WaitingMap, own?: StoredRun): Promise<StoredRun[]> {
  const runs: StoredRun[] = [];
  for (const one of [options.after ?? []].flat()) {
    const { folder: given, name } =
      typeof one === "string" ? { folder: one, name: undefined } : one;
    const folder = givenFolder(given);
    const isOther = (other: string) =>
      !own || runKey({ folder, name: other }) !== runKey(own.paths);
    const others = name === undefined ? runNamesIn(folder).filter(isOther) : [];
    for (const each of others.length > 0 ? others : [name]) {
      const stage = await findRun(folder, { name: each }).catch((error: unknown) => {
        if (!(error instanceof NoRunError)) throw error;
        throw new EarlierStageError(folder, "missing", error);
      });
      runs.push(stage);
    }
  }
  return runs;
}

async function usedStages({ options, cwd = process.cwd() }: WaitingMap, own: StoredRun) {
  const finder = new StageFinder();
  const observations = await finder.observationsOf(own, cwd);
  if (observations === undefined) return [];
  const lists = [...listsIn(observations)];
  const isIgnored = ignoreMatcher(options.ignore ?? own.run.ignore, cwd);
  const used = [...lists.flatMap(inputsIn), ...(await unobservedInputs(own, observations, cwd))];
  const files = [...new Set(used)].filter(
    (one) => !observations.outputs.has(one) && !isIgnored(one),
  );
  const reads = new Map(
    lists.flatMap(resultReadsIn).map((one) => [`${one.folder}/${one.name}`, one]),
  );
  const ofResults = new Set(
    await Promise.all(Array.from(reads.values(), (one) => finder.open(one))),
  );
  const stages: StoredRun[] = [];
  for (const stage of new Set([
    ...ofResults,
    ...(await finder.candidates(files, own.paths, cwd)),
  ])) {
    if (stage === undefined || runKey(stage.paths) === runKey(own.paths)) continue;
    const state = await stageState(stage).catch(() => undefined);
    if (state?.state !== "active") continue;
    const written = await finder.observationsOf(stage);
    // A call may write a file, and then start a map that reads it.
    const caller = enclosingCall(stage);
    const isFromOtherCall = (path: string) => {
      const writer = written && writerOf(written, path);
      return writer !== undefined && caller !== writer.id;
    };
    if (!ofResults.has(stage) && !files.some(isFromOtherCall)) continue;
    if (!(isOwnOpenRun(stage, state) && (await isIdle(stage)))) stages.push(stage);
  }
  return stages;
}

/** The config files that modules parse, and what arguments and `needs` name if not all reads were seen. */
async function unobservedInputs(own: StoredRun, observations: Observations, cwd: string) {
  const record = await FileRecord.read(own, cwd);
  const { revisions, table } = record;
  const hasGaps = observations.hasGaps() || [...revisions.values()].some(({ gap }) => gap);
  const parsed = parsedFiles(record, moveBetween(own.run.place?.cwd, cwd));
  return [...parsed, ...(hasGaps ? table.entries().map(([path]) => path) : [])];
}

/** Whether all calls that were submitted to a growing map have ended. Its journal is written with a delay. */
async function isIdle(stage: StoredRun, tries = 2): Promise<boolean> {
  const state = await RunState.load(stage);
  const ended = (await state.calls()).filter(({ result, failure }) => result ?? failure);
  if (ended.length >= countSubmitted(stage.paths)) return true;
  return tries > 1 && sleep(detachLimits.pollMs).then(() => isIdle(stage, tries - 1));
}

function assertDone({ folder }: RunName, end: Exclude<StageState, { state: "active" }>): void {
  const { state, cause } = end;
  if (state !== "done") throw new EarlierStageError(folder, { state, cause });
}

/** @throws EarlierStageError if any of the stages is `own`, or waits for it through others */
async function assertNoCycle(own: RunName, stages: readonly RunName[]): Promise<void> {
  const finder = new StageFinder();
  const reached = new Map(stages.map((first) => [runKey(first), { stage: first, first }]));
  for (const [key, { stage, first }] of reached) {
    if (key === runKey(own)) throw new EarlierStageError(first.folder, "cycle");
    const run = await finder.open(stage);
    const awaited = run && readRecord(run.paths, "-after");
    if (!run || !Array.isArray(awaited) || (await stageState(run)).state !== "active") continue;
    for (const next of awaited)
      if (!reached.has(runKey(next))) reached.set(runKey(next), { stage: next, first });
  }
}

interface WaitOptions {
  readonly own: RunName | undefined;
  /** Ends the wait, by throwing. It is called at short intervals. */
  onPoll(): void;
  /** Called for each stage that is still in progress. */
  onActive?(stage: StoredRun, state: StageState & { state: "active" }): void;
}

/** @throws EarlierStageError as soon as a stage has ended without all its results */
export async function awaitStages(stages: readonly RunName[], options: WaitOptions): Promise<void> {
  const open = new Set(stages);
  const startMs = performance.now();
  for (let nextMs = 0; ; await sleep(detachLimits.pollMs)) {
    options.onPoll();
    const nowMs = performance.now();
    if (nowMs < nextMs) continue;
    nextMs = nowMs + Math.min(stageLimits.queryMs, (nowMs - startMs) * stageLimits.queryShare);
    for (const name of open) {
      const found = await lookAt(name);
      if (found === undefined) continue;
      const { stage, state } = found;
      if (state.state === "active") options.onActive?.(stage, state);
      else if (open.delete(name)) assertDone(name, state);
    }
    if (open.size === 0) return;
    if (options.own !== undefined) await assertNoCycle(options.own, [...open]);
  }
}

/** Returns undefined if the file server fails, which must not end a wait of days. */
async function lookAt({ folder, name }: RunName) {
  try {
    const stage = await findRun(folder, { name });
    await runWaitingSubmissions(stage.paths);
    return { stage, state: await stageState(stage) };
  } catch (error) {
    if (error instanceof NoRunError) throw new EarlierStageError(folder, "missing", error);
    return undefined;
  }
}

/**
 * Returns once no earlier stage is in progress.
 *
 * @param owned - the map's run, which this process owns, so that later stages wait for it in turn
 * @throws EarlierStageError; the reason of the signal
 */
export async function awaitInForeground(
  map: WaitingMap,
  { print, stop }: Foreground,
  owned?: { readonly storedRun: StoredRun; readonly owner: Ownership },
): Promise<void> {
  const own = owned?.storedRun;
  const isStored = own !== undefined && own.run.code.length > 0;
  for (let stages = await stagesInProgress(map, own); stages.length > 0; ) {
    if (isStored) await writeRecord(own.paths, "-after", stages);
    print(`waiting for ${stagesText(stages)}`);
    const onActive = deadlockTest();
    await awaitStages(stages, { own: own?.paths, onPoll: () => stop.throwIfAborted(), onActive });
    stages = await stagesInProgress(map, own);
  }
  // After a wait that has failed, the record stays, and tells later stages that this run is not done.
  if (isStored) await owned?.owner.delete(recordPath(own.paths, "-after"));
}
