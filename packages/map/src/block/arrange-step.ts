// A block is a sequence of maps (its steps), such as joblib's `Parallel` calls, and step `k` uses the run folder
// `k`. If the user adds or reorders steps, a step's results may be in another folder. `arrangeStep` moves or copies
// the right run into the step's folder; `core/choose-run.ts` chooses it.
//
// A run is renamed or copied only by its owner, so never while another process works on it. Each rename is
// atomic, and leaves every run where the next block looks for it. The map itself then compares its calls with
// the run, so a poor choice can cost calls, but never gives a wrong result.

import { randomUUID } from "node:crypto";
import { rename } from "node:fs/promises";
import { join } from "node:path";
import type { Arrangement, ArrangeRequest, MovedRun, PickledMap } from "@acme/protocol";
import {
  encodeInputs,
  knownRun,
  type OwnerToken,
  RunState,
  readRunFile,
  runPaths,
  type StoredRun,
} from "@acme/runs";
import { cleanUp, existsNow, namesIn } from "@acme/runtime/files";
import { takeOverRun } from "../control/take-over.js";
import { InputsChangedError } from "../errors/map-errors.js";
import { labelledInputs } from "../inputs/labelled-inputs.js";
import { loadAllCalls } from "../session/planning/plan-run.js";
import { contentToken } from "../status/python-reader.js";
import { callKeys } from "../stored/call-keys.js";
import { getFormerMap } from "../stored/migrations/former-map.js";
import { pickledFunction } from "../stored/pickled-map.js";
import { serializeCode } from "../stored/stored-code.js";
import {
  asidePrefix,
  forgetRuns,
  isSameCode,
  readCandidates,
  runOfFunction,
  stepNumberOf,
} from "./block-runs.js";
import { copyRun } from "./copy-run.js";
import { type Choice, chooseRun } from "./core/choose-run.js";

/** A block keeps as many runs aside as it has steps, and at least this many. */
const asideRunsKept = 10;

/** @internal @throws InputsChangedError, RunInUseError, RunDetachedError */
export async function arrangeStep(request: ArrangeRequest): Promise<Arrangement> {
  const { block, number, map, displaced, update } = request;
  if (number === 0) forgetRuns();
  const folder = join(block, String(number));
  const fn = pickledFunction(map);
  const code = { ...(await serializeCode(fn)), name: map.name };
  const inputs = labelledInputs(map.count, map.arguments);
  const currentRun = await runOfFunction(folder, map.name);
  const inputsHash = (await encodeInputs(inputs)).facts.sha256;
  const unchanged = { displaced, moves: [], takesOtherInputs: false };
  const isUnchanged =
    isSameCode(code, currentRun?.run.code.at(-1)) && currentRun?.run.inputs.sha256 === inputsHash;
  if (isUnchanged && displaced.length === 0) return unchanged;
  const formerInputs = getFormerMap(fn)?.inputs;
  const formerKeys = formerInputs && (await callKeys(formerInputs));
  const keys = (await callKeys(inputs)).map((key, at) => [key, formerKeys?.[at] ?? key]);
  const candidates = await readCandidates(block, number, code);
  const choice = chooseRun({ number, keys, displaced }, candidates);
  if (!update && !choice?.hasAllCalls) {
    // Leave the step's run in place. The map then compares itself with it, and reports the differences.
    if (currentRun !== undefined) return unchanged;
    await refuseOtherStep(request, folder);
  }
  const stays = choice ? choice.run.number === number : currentRun !== undefined;
  const moves = stays ? [] : await replaceRun(request, folder, choice);
  const aside = moves.map(({ to }) => to).filter((name) => name.startsWith(asidePrefix));
  const isKnown = choice?.hasAllCalls === true;
  const others = displaced.filter((name) => choice?.needsCopy || name !== choice?.run.name);
  return {
    displaced: [
      ...others,
      ...aside,
      ...(!isKnown && (choice ?? currentRun) ? [String(number)] : []),
    ],
    moves,
    takesOtherInputs: choice !== undefined && !(stays && isUnchanged),
  };
}

/**
 * @internal The `version` for reading a step's results. It follows from the map as it was sent, since another
 * process may move the run as soon as that has ended.
 */
export async function versionOfMap(map: PickledMap): Promise<string> {
  const { hash } = await serializeCode(pickledFunction(map));
  const { facts } = await encodeInputs(labelledInputs(map.count, map.arguments));
  return contentToken(hash, facts.sha256);
}

/** @internal Moves runs back, as far as their places are free. */
export async function undoMoves(block: string, moves: readonly MovedRun[]): Promise<void> {
  for (const { from, to, name } of moves.toReversed()) {
    if (existsNow(join(block, from)) || !existsNow(join(block, to))) return;
    await asOwner(join(block, to), name, (owner) =>
      owner.moveRun(join(block, to), join(block, from)),
    );
  }
}

/** Throws if a step with new calls would replace a step that has results. It may only extend the block. */
async function refuseOtherStep({ block, displaced, map }: ArrangeRequest, folder: string) {
  const aside = displaced.filter((name) => name.startsWith(asidePrefix));
  for (const other of [folder, ...aside.map((name) => join(block, name))]) {
    const run = await readRunFile(runPaths(other, { name: "" }).run);
    if (run === undefined) continue;
    const state = await RunState.load(await knownRun(run, other, false));
    if (!(await loadAllCalls(state, state.lastWriteMs)).some(({ newest }) => newest)) continue;
    throw new InputsChangedError(
      block,
      `${map.name} has new or changed calls, where the block had calls of ${run.function}`,
      undefined,
      "Give update=True to compute what differs, or another output_dir to start from scratch.",
    );
  }
}

/** Sets the step's present run aside, and moves or copies the chosen run into its folder. */
async function replaceRun(
  request: ArrangeRequest,
  folder: string,
  choice: Choice | undefined,
): Promise<MovedRun[]> {
  const { block, number, map, keepsSeed } = request;
  if (choice === undefined) return setAside(request, folder);
  const source = join(block, choice.run.name);
  return asOwner(source, map.name, async (owner, storedRun) => {
    const move = { from: choice.run.name, to: String(number), name: map.name };
    // Another process has just taken it.
    if (storedRun === undefined) return setAside(request, folder);
    if (!choice.needsCopy) {
      const aside = await setAside(request, folder);
      owner.moveRun(source, folder);
      return [...aside, move];
    }
    const copy = join(block, `.copy-of-${choice.run.name}`);
    const { calls, hasSameCode } = choice.run;
    const usedIds = calls.flatMap(({ id, isListed }) => (hasSameCode && isListed ? id : []));
    try {
      await owner.delete(copy);
      await copyRun(storedRun, copy, { usedIds, keepsSeed });
      const aside = await setAside(request, folder);
      await rename(copy, folder);
      return [...aside, move];
    } finally {
      await owner.delete(copy);
    }
  });
}

/** Renames the run in `folder`, if there is one, to a hidden name under which later steps can still find it. */
async function setAside(request: ArrangeRequest, folder: string): Promise<MovedRun[]> {
  if (!existsNow(folder)) return [];
  await dropOldRuns(request);
  const name = `${asidePrefix}${Date.now()}-${randomUUID().slice(0, 8)}`;
  await asOwner(folder, request.map.name, (owner) =>
    owner.moveRun(folder, join(request.block, name)),
  );
  return [{ from: String(request.number), to: name, name: request.map.name }];
}

async function dropOldRuns({ block, displaced, map }: ArrangeRequest): Promise<void> {
  const names = await namesIn(block);
  const stepCount = names.filter((name) => stepNumberOf(name) !== undefined).length;
  const old = names.filter((name) => name.startsWith(asidePrefix) && !displaced.includes(name));
  // A rename comes first, so that a kill leaves no part of a run.
  const bin = join(block, ".deleted");
  for (const name of old.sort().slice(0, 1 - Math.max(asideRunsKept, stepCount))) {
    const folder = join(block, name);
    await cleanUp(bin);
    // A run that is in use, such as the one that this step has chosen, is not deleted.
    await asOwner(folder, map.name, (owner) => owner.moveRun(folder, bin)).catch(() => {});
  }
  await cleanUp(bin);
}

/** Runs `work` as the owner of the named function's run in the folder, or else of the folder's first run. */
async function asOwner<T>(
  folder: string,
  name: string,
  work: (owner: OwnerToken, storedRun: StoredRun | undefined) => T | Promise<T>,
): Promise<T> {
  const paths = (await runOfFunction(folder, name))?.paths ?? runPaths(folder, { name });
  const owner = await takeOverRun(paths);
  try {
    return await work(owner, await runOfFunction(folder, name));
  } finally {
    await owner.release();
  }
}
