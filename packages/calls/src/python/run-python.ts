// The task functions with which a map runs Python on a worker. `callPython` makes one call, and `startPython` imports
// the function beforehand. They are sent by reference: workers import this module.
import { exportsOf } from "@acme/serialize";
import { withProcess } from "./process-pool.js";
import type { PythonReport, PythonResult } from "./python-result.js";
import type { PythonSpec } from "./python-spec.js";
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

exportsOf(import.meta.url, { callPython, startPython });
