// `planAs` makes the plan that a map's `comparison` asks for: an ordinary one, one that only lists changes, or a
// provisional one, which leaves all decisions about results until the earlier stages have ended.
import { type DesiredState, type Plan, plan } from "@acme/changes";
import type { MapDefinition } from "../options/compute-options.js";

export function planAs(
  { comparison }: Pick<MapDefinition, "comparison">,
  current: Parameters<typeof plan>[0],
  desired: DesiredState,
): Plan {
  if (comparison !== "provisional")
    return plan(current, comparison === "view" ? { ...desired, isReview: true } : desired);
  const undecided = { update: false, accepts: "nothing", redoesDoubtful: false } as const;
  const planned = plan(current, { ...desired, ...undecided });
  const isAnswered = desired.update || desired.accepts === "all";
  // No stage changes the code, so that refusal need not wait. It names all that an answer would accept.
  if (!isAnswered && planned.blockingCode.size > 0) return planned;
  return {
    ...planned,
    ...{ blocking: new Map(), blockingCode: new Map(), doubtful: new Map() },
    ...{ stuck: [], unchecked: [], questioned: [] },
    // The outputs of a revision are taken for those of its last code.
    isRevised: planned.isRevised || desired.code.change !== undefined,
  };
}
