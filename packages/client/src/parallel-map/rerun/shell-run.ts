// What `acme map` needs to know of a stored run of a Python function to call it as it was called before.
// Reads only data, and changes nothing.

import { findRun } from "@acme/runs";
import { namedArgumentsMarker } from "../../python/shell-inputs.js";
import { callArguments } from "../inputs/inputs.js";
import { restoreInputs } from "./restore-run.js";
import { storedKeywords } from "./stored-code.js";

interface StoredShellRun {
  /** As `calledFromShell` was told; undefined if the run is from before that. */
  readonly namedArguments: number | undefined;
  /** The arguments of its calls; undefined if they were too large to be stored. */
  calls(): Promise<readonly unknown[][] | undefined>;
}

/** @internal @returns undefined if there is no run that can be read; computing the map says why */
export async function storedShellRun(
  folder: string,
  name: string | undefined,
): Promise<StoredShellRun | undefined> {
  const storedRun = await findRun(folder, { name }).catch(() => undefined);
  const keywords = storedRun && (await storedKeywords(storedRun).catch(() => undefined));
  if (storedRun === undefined || keywords === undefined) return undefined;
  return {
    namedArguments: keywords[namedArgumentsMarker] as number | undefined,
    async calls() {
      const inputs = await restoreInputs(storedRun, { skipsCode: true }).catch(() => undefined);
      if (inputs === undefined) return undefined;
      return Array.from({ length: inputs.count }, (_, at) => callArguments(inputs, at));
    },
  };
}
