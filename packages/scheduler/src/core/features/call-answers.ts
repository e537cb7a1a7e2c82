// Routes a peer's RPC reply to the pending ("parked") request that waits for it, such as a restart.

import type { TurnWith } from "../engine/turn.js";
import type { CallAnswer } from "../outbox.js";
import { onCopyAnswered } from "./data/copies.js";
import type { ParkedState } from "./parked.js";
import type { PythonRequests } from "./python/python-work.js";
import type { Shuffles } from "./python/shuffle-layout.js";
import { onInputsDoneReply } from "./python/shuffle-runs.js";
import { onNannyAnswered } from "./workers/restart.js";

type Turn = TurnWith<ParkedState & { pythonRequests: PythonRequests; shuffles: Shuffles }>;

/** Handles the reply to, or failure of, a call made for a parked request. */
export function onCallAnswered(turn: Turn, callId: number, answer: CallAnswer): void {
  const { calls, parked: parkedRequests } = turn.state;
  const requestId = calls.get(callId);
  calls.delete(callId);
  const parked = requestId === undefined ? undefined : parkedRequests.get(requestId);
  const failure = "failure" in answer ? answer : null;
  if (parked?.kind === "restart") onNannyAnswered(turn, parked, callId, failure?.failure ?? null);
  else if (parked?.kind === "shuffle-barrier") onInputsDoneReply(turn, parked, callId, failure);
  else if (parked?.kind === "copies") onCopyAnswered(turn, parked, callId, answer);
}
