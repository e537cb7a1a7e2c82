// In a run of `acme sbatch`, users know a call by its index in `--array`, and not by its number. This file reads
// those indices, and the command that started a run, from the run folder. No stored code is executed.

import { taskIdAt } from "@acme/changes";
import { findRun, fullSessions, type StoredRun, type WhichRun } from "@acme/runs";
import { getArrayIndices } from "../report/call-names.js";
import { restoreInputs } from "../stored/restore-run.js";
import { storedCommand } from "../stored/stored-code.js";

/** Returns the array index of each call, by position. Undefined for other runs, and for unreadable records. */
export async function storedArrayIndices(
  storedRun: StoredRun,
): Promise<readonly number[] | undefined> {
  // Runs of batch scripts are always packed, so the stored code of other runs need not be read.
  if (storedRun.run.output !== "packed") return undefined;
  try {
    if ((await storedCommand(storedRun))?.script === undefined) return undefined;
    return getArrayIndices(await restoreInputs(storedRun, { skipsCode: true }));
  } catch {
    return undefined;
  }
}

/** @internal Returns the number and array index of each call, or undefined for other runs. @throws NoRunError */
export async function scriptCalls(folder: string, which: WhichRun = {}) {
  const storedRun = await findRun(folder, which);
  const indices = await storedArrayIndices(storedRun);
  return indices?.map((index, at) => ({ id: taskIdAt(storedRun.calls, at), index }));
}

/** @internal Returns a run's function, and the words of the command that started it. Undefined without a run. */
export async function firstCommand(folder: string) {
  const storedRun = await findRun(folder).catch(() => undefined);
  if (storedRun === undefined) return undefined;
  const [firstSession] = await fullSessions(storedRun.paths);
  return { name: storedRun.run.function, words: (firstSession?.command ?? []).map(String) };
}
