// Hands the answer to a call that the scheduler made to the parked request that waits for it.
// What the answer means is the business of that request's feature.
import type { CallAnswer } from "../outbox.js";
import { copyAnswered } from "./data/copies.js";
import { inputsDone } from "./python/shuffle-runs.js";
import { nannyAnswered } from "./workers/restart.js";

/** A turn with what each of the three features needs. */
type Turn = Parameters<typeof nannyAnswered>[0] &
  Parameters<typeof inputsDone>[0] &
  Parameters<typeof copyAnswered>[0];

/** A peer answered a call that was made for a parked request, or could not be reached. */
export function callAnswered(turn: Turn, callId: number, answer: CallAnswer): void {
  const { calls, parked: waiting } = turn.state;
  const requestId = calls.get(callId);
  calls.delete(callId);
  const parked = requestId === undefined ? undefined : waiting.get(requestId);
  const failure = "failure" in answer ? answer : null;
  if (parked?.kind === "restart") nannyAnswered(turn, parked, callId, failure?.failure ?? null);
  else if (parked?.kind === "shuffle-barrier") inputsDone(turn, parked, callId, failure);
  else if (parked?.kind === "copies") copyAnswered(turn, parked, callId, answer);
}
