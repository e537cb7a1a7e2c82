// A block is a sequence of maps, such as joblib's `Parallel` calls, with a numbered run folder for each step.
// `readCandidates` reads the calls and code versions of those runs, so that `core/choose-run.ts` can choose the run
// that a step continues.

import { join } from "node:path";
import { statOf, taskIdAt } from "@acme/changes";
import { findRun, NoRunError, RunState, recordedName, runPaths, type StoredRun } from "@acme/runs";
import { namesIn } from "@acme/runtime/files";
import { loadAllCalls } from "../session/planning/plan-run.js";
import { callKeys } from "../stored/call-keys.js";
import { inputsToCompare } from "../stored/restore-run.js";
import type { Code } from "../stored/stored-code.js";
import type { Candidate, KnownCall } from "./core/choose-run.js";

/**
 * Starts the folder name of a run that was set aside. Such a folder stays beside the numbered ones, since a run finds
 * its project by a relative path.
 */
export const asidePrefix = ".set-aside-";

export const stepNumberOf = (name: string): number | undefined =>
  /^(?:0|[1-9]\d*)$/.test(name) ? Number(name) : undefined;

/** The function of a step. */
export interface StepCode extends Pick<Code, "hash" | "formerHash"> {
  readonly name: string;
}

/** Returns the run of a function in a folder. A damaged one is left to the map to report. */
export async function runOfFunction(folder: string, name: string): Promise<StoredRun | undefined> {
  try {
    return await findRun(folder, { name: await recordedName({ name }, folder) });
  } catch (error) {
    if (error instanceof NoRunError) return undefined;
    throw error;
  }
}

export const isSameCode = (code: StepCode, version: StoredRun["run"]["code"][number] | undefined) =>
  version !== undefined && [code.hash, code.formerHash].includes(version.stored ?? version.sha256);

/** Lists the runs of the step's function that the step with this number could continue or copy. */
export async function readCandidates(
  block: string,
  step: number,
  code: StepCode,
): Promise<Candidate[]> {
  const candidates: Candidate[] = [];
  for (const name of await namesIn(block)) {
    const number = stepNumberOf(name);
    if (number === undefined && !name.startsWith(asidePrefix)) continue;
    const known = await readKnownCalls(join(block, name), code.name);
    if (known === undefined) continue;
    const { storedRun, calls } = known;
    const { runId, revision, code: versions } = storedRun.run;
    // Nothing was removed from a run that has never been updated.
    if (number !== undefined && number < step && !revision) continue;
    const hasSameCode = isSameCode(code, versions.at(-1));
    const idsWithSameCode = hasSameCode ? new Set<number>() : await idsWithCode(storedRun, code);
    candidates.push({ name, number, runId, calls, hasSameCode, idsWithSameCode });
  }
  return candidates;
}

interface KnownCalls {
  readonly storedRun: StoredRun;
  readonly calls: readonly KnownCall[];
}

/** The calls of each run, kept until its run file changes. Each of a block's many steps reads all runs. */
const cache = new Map<string, { stamp: string; known: KnownCalls | undefined }>();

/** Frees the memory of an earlier block. */
export const forgetRuns = (): void => cache.clear();

async function readKnownCalls(folder: string, name: string): Promise<KnownCalls | undefined> {
  const stats = statOf(runPaths(folder, { name }).run);
  const stamp = `${stats?.ino} ${stats?.size} ${stats?.mtimeMs}`;
  const key = join(folder, name);
  if (cache.get(key)?.stamp !== stamp) {
    const storedRun = await runOfFunction(folder, name);
    cache.set(key, { stamp, known: storedRun && { storedRun, calls: await callsOf(storedRun) } });
  }
  return cache.get(key)?.known;
}

async function callsOf(storedRun: StoredRun): Promise<KnownCall[]> {
  const { run, calls } = storedRun;
  const inputs = run.inputs.stored && (await inputsToCompare(storedRun).catch(() => undefined));
  const keys = inputs ? await callKeys(inputs) : (calls.keys ?? []);
  return [
    ...keys.map((key, at) => ({ id: taskIdAt(calls, at), key, isListed: true })),
    ...calls.removed.map(({ id, key }) => ({ id, key, isListed: false })),
  ];
}

/** The calls that have a result, or an earlier version of one, from code that the run has had before. */
async function idsWithCode(storedRun: StoredRun, code: StepCode): Promise<Set<number>> {
  const versions = storedRun.run.code.filter((one) => isSameCode(code, one));
  if (versions.length === 0) return new Set();
  const state = await RunState.load(storedRun);
  const calls = (await loadAllCalls(state, state.lastWriteMs)).filter(({ id, newest }) =>
    [newest, ...(state.replaced.byCall.get(id) ?? [])].some((result) =>
      versions.some(({ sha256 }) => sha256 === result?.codeHash),
    ),
  );
  return new Set(calls.map(({ id }) => id));
}
