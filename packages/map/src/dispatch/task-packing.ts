// Gives a map's tasks their keys and options, and packs the calls that run on Dask's workers.

import type { PackContext, PackedTemplate, PackedValue, TaskBatch } from "@acme/futures";
import { batchOptions, getPacker, KeyReference, type TaskOptions } from "@acme/futures";
import { type TaskKey, taskKey } from "@acme/protocol";
import { assembleArguments } from "@acme/runs";
import type { CallBatch } from "../core/state.js";
import type { CallArgs } from "../inputs/call-source.js";
import type { MapTask, PythonCallsOfMap } from "./map-cluster.js";

export interface PackedBatches {
  readonly batches: readonly CallBatch[];
  readonly template: PackedTemplate;
  readonly packedArgs: readonly PackedValue[];
  /** The Python tasks whose results these tasks store, if the calls run on Dask's workers. */
  readonly before: TaskBatch | undefined;
  readonly options: TaskOptions;
}

const attemptSuffix = (attempt: number): string => (attempt > 1 ? `-try${attempt}` : "");

/** Returns a task's key, which is unique to its calls and attempt within the run. */
export function batchTaskKey(
  { prefix, batchMark, idOf }: MapTask,
  { indexes, attempt }: CallBatch,
): TaskKey {
  const batchSuffix = indexes.length > 1 ? `+${indexes.length - 1}${batchMark}` : "";
  return taskKey(`${prefix}-${idOf(indexes[0] as number)}${batchSuffix}${attemptSuffix(attempt)}`);
}

/** Returns the options in which this task differs from the other tasks of its map. */
export function perTaskOptions(
  { optionsOf }: MapTask,
  { indexes, memoryBytes }: CallBatch,
): TaskOptions {
  return { ...optionsOf?.(indexes[0] as number), ...(memoryBytes !== null && { memoryBytes }) };
}

interface PythonTasks {
  /** The Python tasks, which must be submitted before the tasks that store their results. */
  readonly tasks: TaskBatch;
  /**
   * Returns a call's arguments for the storing task: a reference to the Python result, and the declared
   * output files.
   */
  readonly callArgsOf: (batch: CallBatch, index: number) => CallArgs;
}

/** Packs the Python calls of some tasks of a map. */
export async function packPythonCalls(
  { fn, layout, shared, prefix, productsOf }: PythonCallsOfMap,
  batches: readonly CallBatch[],
  packing: {
    readonly callArgsOf: (index: number) => CallArgs;
    readonly idOf: (index: number) => number;
    readonly options: TaskOptions;
    readonly context: PackContext;
  },
): Promise<PythonTasks> {
  const { callArgsOf, idOf, context } = packing;
  const argumentsOf = (index: number) =>
    assembleArguments(layout, [...callArgsOf(index), ...shared]);
  const { executor: _, ...options } = packing.options;
  const pythonTaskKey = ({ taskId, attempt }: CallBatch, index: number): TaskKey =>
    taskKey(`${prefix}-python-${taskId}-${idOf(index)}${attemptSuffix(attempt)}`);
  const calls = batches.flatMap((batch) => batch.indexes.map((index) => ({ batch, index })));
  const callArgs = calls.map(({ batch, index }) => [
    idOf(index),
    batch.attempt,
    ...argumentsOf(index),
  ]);
  const { template, packedArgs } = await getPacker(fn).pack({ fn, callArgs, shared: [] }, context);
  return {
    tasks: {
      template,
      keys: calls.map(({ batch, index }) => pythonTaskKey(batch, index)),
      packedArgs,
      desired: false,
      options: batchOptions(options),
    },
    callArgsOf: (batch, index) => [
      new KeyReference(pythonTaskKey(batch, index)),
      productsOf(idOf(index), argumentsOf(index)),
    ],
  };
}
