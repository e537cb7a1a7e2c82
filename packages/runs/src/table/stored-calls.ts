// Reads the results of individual calls, from their files or from the container if it has replaced them.

import { type NDArray, readDataset } from "@acme/hdf5";
import { callName } from "@acme/runtime/text";
import { NoResultError } from "../errors.js";
import type { WrittenResult } from "../files/result-files.js";
import { separateOutputs } from "../files/result-names.js";
import { inspectStored, storedFile } from "../files/stored-files.js";
import type { CallState, RunState, StoredResult } from "../state/run-state.js";

/**
 * Returns the call at a position after verifying its result's checksum.
 *
 * @throws NoResultError unless the call is done
 */
export async function finishedCall(
  state: RunState,
  at: number,
  isPython = false,
): Promise<CallState> {
  // Every file was modified after the time -1, so its checksum is always verified.
  const [call] = (await state.callsAt([at], { checksSinceMs: -1 })) as [CallState];
  if (call.result !== undefined) return call;
  const { id, failure, broken } = call;
  const problem = broken
    ? "its file is damaged: resume the run"
    : "resume the run, or wait for it if it is still running";
  const reason = failure === undefined ? problem : `it failed with ${failure.error}`;
  throw new NoResultError(id, reason, undefined, callName({ index: at, taskId: id }, isPython));
}

/** Returns undefined if no call has that number. */
export function positionOf({ storedRun, count }: RunState, id: number): number | undefined {
  const { ids } = storedRun.calls;
  // Most calls keep their position in an update, and searching for each would take quadratic time.
  const at = ids === undefined || ids[id] === id ? id : ids.indexOf(id);
  return Number.isInteger(at) && at >= 0 && at < count ? at : undefined;
}

/** Returns the shapes of a result's array outputs, by name. */
export function arrayShapes({ shapes = [], apart }: WrittenResult): Map<string, readonly number[]> {
  if (shapes.length === 0) return new Map();
  const separateFiles = separateOutputs(apart);
  const outputNames = Array.from(
    { length: shapes.length + (apart?.length ?? 0) },
    (_, k) => `result_${k}`,
  );
  const names = outputNames.filter((name) => !Object.hasOwn(separateFiles, name));
  return new Map(names.map((name, k) => [name, shapes[k] as readonly number[]]));
}

/** A call, and where its result is. */
export interface ResultPlace extends Pick<CallState, "id" | "at"> {
  readonly result: Pick<StoredResult, "written" | "folder" | "place"> | undefined;
}

/**
 * Reads the named arrays of a finished call.
 *
 * @param content - the bytes of its file, if they have been read already
 * @throws Error if its file is missing or damaged, or the container has been replaced
 */
export async function readCallArrays(
  state: RunState,
  { id, at, result }: ResultPlace,
  names: readonly string[],
  content?: Buffer,
): Promise<Map<string, NDArray>> {
  const stored = result as StoredResult;
  const containerResults = stored.place === "container" ? await state.held() : undefined;
  const arrays = await (containerResults
    ? containerResults.arraysAt(at as number, names)
    : readArraysFromFile(stored, names, content));
  if (arrays.size === names.length) return arrays;
  throw new Error(`the result of call ${id} is damaged`);
}

async function readArraysFromFile(
  { folder, written }: StoredResult,
  names: readonly string[],
  content?: Buffer,
) {
  const file = { ...storedFile(folder, written), content };
  const { path } = file;
  const summary = await inspectStored(file, names);
  const arrays = new Map<string, NDArray>();
  for (const datasetInfo of summary?.datasets ?? []) {
    if (names.includes(datasetInfo.name))
      arrays.set(datasetInfo.name, (await readDataset(path, datasetInfo)) as NDArray);
  }
  return arrays;
}
