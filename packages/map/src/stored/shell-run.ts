// `storedShellRun` gives the command line what it needs to know about an existing run: its batch script, its calls
// and their outcomes, and how it passed arguments to its Python function, so that `acme map` can call that the same
// way. No stored code is executed.

import type { BatchScript } from "@acme/calls";
import { findRun, RunState } from "@acme/runs";
import { callArguments } from "../inputs/inputs.js";
import { namedArgumentsMarker } from "../python/shell-inputs.js";
import { restoreInputs } from "./restore-run.js";
import { storedCommand, storedKeywords } from "./stored-code.js";

interface StoredShellRun {
  /** The batch script of a run of `acme sbatch`, as it was last submitted. */
  readonly script: BatchScript | undefined;
  /** The value that was passed to `calledFromShell`, or undefined if the run has not recorded it. */
  readonly namedArguments: number | undefined;
  /** The arguments of its calls; undefined if they were too large to be stored. */
  calls(): Promise<readonly unknown[][] | undefined>;
  hasResults(): Promise<boolean>;
  /** The numbers of the calls whose results are valid under the accepted plan. */
  doneCalls(): Promise<Set<number>>;
  /** The name and message of the last error of each call that has failed, by the call's number. */
  errors(): Promise<Map<number, string>>;
}

/** @internal Returns undefined if there is no readable run. Any error is reported later, when the map is computed. */
export async function storedShellRun(
  folder: string,
  name: string | undefined,
): Promise<StoredShellRun | undefined> {
  const storedRun = await findRun(folder, { name }).catch(() => undefined);
  const keywords = storedRun && (await storedKeywords(storedRun).catch(() => undefined));
  if (storedRun === undefined || keywords === undefined) return undefined;
  return {
    namedArguments: keywords[namedArgumentsMarker] as number | undefined,
    script: (await storedCommand(storedRun))?.script,
    async hasResults() {
      const calls = await (await RunState.load(storedRun)).calls();
      return calls.some(({ newest }) => newest !== undefined);
    },
    async doneCalls() {
      const calls = await (await RunState.load(storedRun)).calls();
      return new Set(calls.flatMap(({ id, result }) => (result === undefined ? [] : id)));
    },
    async errors() {
      const calls = await (await RunState.load(storedRun)).calls();
      return new Map(calls.flatMap(({ id, failure }) => (failure ? [[id, failure.error]] : [])));
    },
    async calls() {
      const inputs = await restoreInputs(storedRun, { skipsCode: true }).catch(() => undefined);
      if (inputs === undefined) return undefined;
      return Array.from({ length: inputs.count }, (_, at) => callArguments(inputs, at));
    },
  };
}
