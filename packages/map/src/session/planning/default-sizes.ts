// Warns when a map is rerun without the memory, walltime or other sizes of an earlier session. A resume
// keeps these options, but `acme map --update` uses only the options that it is given.

import type { RunState } from "@acme/runs";
import { orElse } from "@acme/runtime/values";
import { commandSpec } from "../../command/command.js";
import { defaultSizesNote, earlierOptions } from "../../options/earlier-options.js";
import { storedRequests } from "../../stored/stored-requests.js";
import type { MapOnDisk, ProposedPlan } from "./plan-run.js";

/** Returns the warning, if any. There is none for a coordinator, which does not plan, or if no calls remain. */
export async function defaultSizeWarnings(
  { fn, inputs, options }: MapOnDisk,
  { storedRun }: RunState,
  planned: Pick<ProposedPlan, "compared"> | undefined,
): Promise<string[]> {
  // A batch script states all its sizes itself.
  if (commandSpec(fn)?.script) return [];
  if (planned === undefined || planned.compared.plan.pending.length === 0) return [];
  const note = defaultSizesNote(
    {
      options: await earlierOptions(storedRun.paths),
      requests: orElse(() => storedRequests(storedRun), undefined),
    },
    { options, requests: inputs.requests },
  );
  return note === undefined ? [] : [note];
}
