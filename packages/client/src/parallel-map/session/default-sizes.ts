// Warns when a map is started again in its folder without the memory, walltime or other sizes of an earlier
// start. A resumed run keeps them, but `acme map --update` has only the options that it is given.
import type { RunState } from "@acme/runs";
import { orElse } from "@acme/runtime/values";
import { defaultSizesNote, earlierOptions } from "../options/earlier-options.js";
import { storedRequests } from "../rerun/stored-requests.js";
import type { MapOnDisk, ProposedPlan } from "./plan-run.js";

/** None for a coordinator, which has no plan of its own, and none if no call is left. */
export async function defaultSizeNotes(
  { inputs, options }: MapOnDisk,
  { storedRun }: RunState,
  planned: Pick<ProposedPlan, "compared"> | undefined,
): Promise<string[]> {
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
