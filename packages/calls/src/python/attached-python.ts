// Runs one call of a Python function attached to the user's terminal, for `acme debug`. The function is
// loaded and called as on a worker, but without time or memory limits.
import { CallProcess } from "@acme/python";
import { onAbort } from "@acme/runtime";
import { programLimits } from "../command/command-errors.js";
import { programContext } from "../task-context.js";
import type { PythonResult } from "./python-result.js";
import { buildCallRequest, type PythonSpec } from "./python-spec.js";

/**
 * @param stop - ends the process
 * @returns the `repr` of the value
 * @throws PythonException once the user has left the debugger; PythonCrashError, PythonValueError
 */
export async function callAttachedPython(
  spec: PythonSpec,
  inputs: readonly unknown[],
  stop: AbortSignal,
): Promise<string> {
  const { executable, cwd, served } = spec;
  const env = { ...process.env, PYTHONUNBUFFERED: "1" };
  const python = new CallProcess({ executable, cwd, env, isAttached: true });
  const stopListening = onAbort(stop, () => {
    python.kill("SIGTERM");
    setTimeout(() => python.kill(), programLimits.gracePeriodMs).unref();
  });
  try {
    await python.load(served);
    const [, text] = (await python.call(
      buildCallRequest(spec, inputs, programContext()),
    )) as PythonResult;
    return text as string;
  } finally {
    // Wait for a clean exit, because exit handlers and open files may have more to write.
    await python.exit();
    stopListening();
  }
}
