// Reads the results of individual calls, from their files or from the container if it has replaced them.

import {
  arrayOfBytes,
  type DatasetSummary,
  type Dtype,
  type NDArray,
  readDataset,
  SmallFiles,
} from "@acme/hdf5";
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

/** The usual name is a constant, which need not be built and hashed for each result. */
const outputName = (k: number): string => (k === 0 ? "result_0" : `result_${k}`);

/** Returns the shapes of a result's array outputs, by name. */
export function arrayShapes({ shapes = [], apart }: WrittenResult): Map<string, readonly number[]> {
  if (shapes.length === 0) return new Map();
  if (apart === undefined) return new Map(shapes.map((shape, k) => [outputName(k), shape]));
  const separateFiles = separateOutputs(apart);
  const outputNames = Array.from({ length: shapes.length + (apart?.length ?? 0) }, (_, k) =>
    outputName(k),
  );
  const names = outputNames.filter((name) => !Object.hasOwn(separateFiles, name));
  return new Map(names.map((name, k) => [name, shapes[k] as readonly number[]]));
}

/** A call, and where its result is. */
export interface ResultPlace extends Pick<CallState, "id" | "at"> {
  readonly result: Pick<StoredResult, "written" | "folder" | "place"> | undefined;
}

const smallFiles = new SmallFiles();

/**
 * Returns the datasets in the verified bytes of a result's file, or undefined unless it has that many, and each
 * has its elements in one range.
 */
export function plainDatasetsIn(
  content: Buffer,
  count: number,
): readonly DatasetSummary[] | undefined {
  const datasets = smallFiles.datasetsIn(content);
  return datasets.length === count && datasets.every(isPlain) ? datasets : undefined;
}

const isPlain = ({ name, contiguous, dtype, textType }: DatasetSummary, k: number): boolean =>
  name === outputName(k) && contiguous !== undefined && (dtype ?? textType) !== undefined;

export function elementsIn(content: Buffer, { contiguous }: DatasetSummary): Buffer {
  const { at = 0, bytes = 0 } = contiguous ?? {};
  return content.subarray(at, at + bytes);
}

/** Like `readCallArrays`, for the verified bytes of a file. Returns undefined as `plainDatasetsIn` does. */
export function arraysIn(
  content: Buffer,
  { shapes = [] }: WrittenResult,
  names: readonly string[],
): Map<string, NDArray> | undefined {
  const arrays = new Map<string, NDArray>();
  for (const one of plainDatasetsIn(content, shapes.length) ?? []) {
    if (!names.includes(one.name)) continue;
    // A copy is aligned, and does not keep the other files in memory.
    const bytes = new Uint8Array(elementsIn(content, one));
    arrays.set(one.name, arrayOfBytes(bytes, (one.dtype ?? one.textType) as Dtype, [...one.shape]));
  }
  return arrays.size === names.length ? arrays : undefined;
}

/**
 * Reads the named arrays of a finished call.
 *
 * @param content - the verified bytes of its file, if they have been read already
 * @throws Error if its file is missing or damaged, or the container has been replaced
 */
export async function readCallArrays(
  state: RunState,
  { id, at, result }: ResultPlace,
  names: readonly string[],
  content?: Buffer,
): Promise<Map<string, NDArray>> {
  const stored = result as StoredResult;
  const inMemory = content && arraysIn(content, stored.written, names);
  if (inMemory) return inMemory;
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
