// Answers read-only queries about a run folder, which Python sends before it computes or debugs a map.

import { callEnvironment } from "@acme/calls";
import { taskIdAt } from "@acme/changes";
import type { PickledFunction, StoredRequest, VariablesRequest } from "@acme/protocol";
import {
  encodeInputs,
  findRun,
  givenFolder,
  NoRunError,
  readSubmitted,
  recordedName,
  type StoredRun,
} from "@acme/runs";
import { seed31Of, seedOf } from "@acme/runtime/values";
import { labelledInputs } from "../../inputs/labelled-inputs.js";
import { compareInputs } from "../../rerun/compare-inputs.js";
import { pickledFunction } from "../../stored/pickled-map.js";
import { readPickledFunction } from "../../stored/stored-code.js";

async function findRequestedRun(request: StoredRequest): Promise<StoredRun | undefined> {
  if (!request.outputDir) return undefined;
  const folder = givenFolder(request.outputDir);
  try {
    return await findRun(folder, { name: await recordedName({ name: request.function }, folder) });
  } catch (error) {
    if (error instanceof NoRunError) return undefined;
    throw error;
  }
}

/** @internal The pickled function of the run in a folder; undefined if there is none. */
export async function storedFunctionIn(
  request: StoredRequest,
): Promise<PickledFunction | undefined> {
  const storedRun = await findRequestedRun(request);
  return storedRun && readPickledFunction(storedRun);
}

/** @internal The distinct values of the column `acme_function` in the run of a growing map. */
export async function functionTagsIn(request: StoredRequest): Promise<unknown[]> {
  const storedRun = await findRequestedRun(request);
  const lines = storedRun ? readSubmitted(storedRun.paths) : [];
  return [...new Set(Array.from(lines, ({ labels }) => labels.acme_function))];
}

/** @internal The environment variables that workers give the calls of a map, by position. */
export async function variablesOfCalls(
  request: VariablesRequest,
): Promise<Record<string, string>[]> {
  const { map, count, outputDir } = request;
  const storedRun = await findRequestedRun(request);
  let calls = storedRun?.calls;
  if (storedRun !== undefined && map !== undefined) {
    const inputs = labelledInputs(count, map.arguments);
    const definition = { fn: pickledFunction(map), inputs, options: {} };
    calls = await compareInputs(definition, await encodeInputs(inputs), {
      storedRun,
      move: undefined,
    });
  }
  const runSeed = storedRun?.run.seed ?? request.seed;
  return Array.from({ length: count }, (_, position) => {
    const taskId = calls === undefined ? position : taskIdAt(calls, position);
    return callEnvironment({
      taskId,
      seed: seedOf(runSeed, taskId),
      seed31: seed31Of(runSeed, taskId),
      attempt: 1,
      outputDir: outputDir && givenFolder(outputDir),
    });
  });
}
