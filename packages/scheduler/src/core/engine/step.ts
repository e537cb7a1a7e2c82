// The entry point of the scheduler's state machine, which does no I/O. A "step" turns a batch of events
// into outgoing messages and instructions. Handlers record facts in order, and decisions that involve many
// tasks are made once at the end.
//
// Suggested reading order: model.ts, state.ts and turn.ts (data); clients.ts and apply-graph.ts
// (submission); task-states.ts and transitions.ts (task lifecycle); ../policy and dispatch.ts (placement);
// workers.ts and worker-messages.ts.
import { clientId } from "@acme/protocol";
import type { SchedulerEvent } from "../events.js";
import type { Outbox } from "../outbox.js";
import { sendAhead } from "../policy/chains.js";
import { place } from "../policy/place.js";
import { steal } from "../policy/steal.js";
import { dropExpiredFormerRuns } from "./failures/former-runs.js";
import { dropRecovered } from "./failures/recovery.js";
import { releaseReserved } from "./failures/reserved-tasks.js";
import {
  dropClient,
  onClientMessage,
  processBacklog,
  registerClient,
  removeExpiredClients,
} from "./peers/clients.js";
import {
  onMissingData,
  onProbeFailed,
  onWorkerMessage,
  probeUnresponsive,
  removeUnresponsive,
} from "./peers/worker-messages.js";
import { advanceRetirements, registerWorker, removeWorker } from "./peers/workers.js";
import { failUnrunnable, warnOfMissingLanguages } from "./restrictions.js";
import { flag } from "./task-flags.js";
import { type FullState, flushFreed, newStimulusId, Turn } from "./turn.js";
import { validateTouched } from "./validate.js";

/**
 * Applies a batch of events, then places and steals tasks.
 *
 * @param state - modified in place
 * @param events - in order of arrival; empty if only time has passed
 * @param nowMs - milliseconds since the epoch; if the clock goes backwards, the previous time is used
 * @param out - receives the output; call `step` again no later than `out.wakeAtMs`
 */
export function step(
  state: FullState,
  events: readonly SchedulerEvent[],
  nowMs: number,
  out: Outbox,
): void {
  if (nowMs > state.nowMs) state.nowMs = nowMs;
  const turn = new Turn(state, out, state.nowMs);
  if (state.settings.validate) turn.touched = [];
  processBacklog(turn);
  for (const event of events) handleEvent(turn, event);
  processDeadlines(turn);
  flushFreed(turn);
  newStimulusId(turn, "place");
  place(turn);
  warnOfMissingLanguages(turn);
  flushFreed(turn);
  steal(turn);
  sendAhead(turn);
  for (const listener of state.features.stepEnded) listener(turn);
  if (turn.touched !== null) checkTouched(turn);
}

function handleEvent(turn: Turn, event: SchedulerEvent): void {
  const state = turn.state;
  switch (event.type) {
    case "worker-messages": {
      const worker = state.workerOfLink.get(event.link);
      if (worker === undefined) return;
      worker.lastSeenMs = turn.nowMs;
      for (const message of event.messages) onWorkerMessage(turn, worker, message);
      return;
    }
    case "client-messages": {
      for (const message of event.messages) {
        const client = state.clientOfLink.get(event.link);
        if (client !== undefined) onClientMessage(turn, client, message);
        else if (message.op === "register-client")
          registerClient(turn, { ...message, link: event.link, client: clientId(message.client) });
      }
      return;
    }
    case "worker-registered":
      registerWorker(turn, event);
      return;
    case "worker-gone": {
      const worker = state.workerOfLink.get(event.link);
      const removal = { expected: worker?.leaving === true, reason: event.reason };
      if (worker !== undefined) removeWorker(turn, worker, removal);
      return;
    }
    case "worker-unreachable":
      onProbeFailed(turn, event.link, event.reason);
      return;
    case "client-registered":
      registerClient(turn, event);
      return;
    case "client-gone": {
      const client = state.clientOfLink.get(event.link);
      if (client !== undefined) dropClient(turn, client, event.reason);
      return;
    }
    case "link-backlog": {
      const client = state.clientOfLink.get(event.link);
      if (client !== undefined) client.backlogBytes = event.bytes;
      return;
    }
    case "missing-data":
      onMissingData(turn, event.address, event.keys);
      return;
    case "request":
      state.features.request(turn, event.requestId, event.request);
      return;
    default:
      state.features.event(turn, event);
  }
}

function processDeadlines(turn: Turn): void {
  const { features } = turn.state;
  for (const listener of features.timePassed) listener(turn);
  processBacklog(turn);
  removeExpiredClients(turn);
  dropRecovered(turn);
  dropExpiredFormerRuns(turn);
  probeUnresponsive(turn);
  removeUnresponsive(turn);
  releaseReserved(turn);
  advanceRetirements(turn);
  failUnrunnable(turn);
  for (const listener of features.beforePlacing) listener(turn);
}

function checkTouched(turn: Turn): void {
  const touched = turn.touched ?? [];
  for (const task of touched) task.flags &= ~flag.touched;
  validateTouched(turn.state, touched);
}
