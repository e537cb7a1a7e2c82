// The task functions with which a map runs Python on a worker. `callPython` makes one call. The others import the
// function beforehand, end the map's processes, or start a spare process for the next map. They are sent by
// reference: workers import this module.
import { runningTask } from "@acme/runtime/task";
import { exportsOf } from "@acme/serialize";
import { setCallVariables } from "../call-variables.js";
import { startSpare, withProcess } from "./process-pool.js";
import type { PythonReport, PythonResult } from "./python-result.js";
import type { PythonSpec, SpareSpec } from "./python-spec.js";
import type { SlotProcess } from "./slot-process.js";

/**
 * Imports the function, unless it is already imported.
 *
 * @throws PythonException, PythonCrashError
 */
export function startPython(spec: PythonSpec): Promise<void> {
  return withProcess(spec, async () => {});
}

/**
 * Runs one call. For a growing map, the last input carries the round of its submission (see `withProcess`).
 *
 * @throws PythonException, PythonCrashError, PythonValueError; the reason of the call's signal
 */
export function callPython(spec: PythonSpec, ...inputs: unknown[]): Promise<PythonReport> {
  const call = async (process: SlotProcess): Promise<PythonReport> => [
    ...((await process.call(inputs)) as PythonResult),
    "",
  ];
  const references = inputs.at(-1) as { "(carried)"?: { latest: { round: number } } } | undefined;
  return withProcess(spec, call, references?.["(carried)"]?.latest.round);
}

/** Ends the Python processes of this worker after a map. With `mayStay`, those remain that can serve the next. */
export async function endPythonMap(mayStay: boolean): Promise<void> {
  await runningTask()?.endKeptProcesses?.(mayStay);
}

/** Starts a spare, for a next map that needs a new process. */
export function startSparePython(spare: SpareSpec): void {
  const resetVariables = spare.share && setCallVariables(spare.share);
  try {
    startSpare(spare);
  } finally {
    resetVariables?.();
  }
}

exportsOf(import.meta.url, { callPython, endPythonMap, startPython, startSparePython });
