// Implements the work-stealing handshake. The task's current worker is asked to release it, and keeps it
// until it replies. policy/steal.ts chooses which tasks to steal.
import { taskKey, type WorkerToScheduler } from "@acme/protocol";
import { recallDependents } from "../policy/chains.js";
import { acceptsTasks } from "../policy/open-workers.js";
import { assignAndSend } from "./dispatch.js";
import type { Task, WorkerState } from "./model.js";
import { endProcessing } from "./processing.js";
import { markTouched, recommend } from "./task-states.js";
import { runTransitions } from "./transitions.js";
import { flushFreed, newStimulusId, sendToWorker, type Turn } from "./turn.js";
import { mayRunOn } from "./valid-workers.js";

/** Asks a task's worker to release it for `thief`. The task stays assigned until the reply. */
export function requestSteal(turn: Turn, task: Task, thief: WorkerState): void {
  const processing = task.processing;
  if (processing === null) return;
  const previousStimulus = turn.stimulus;
  const stimulusId = newStimulusId(turn, "steal");
  processing.steal = { stimulusId, thief };
  thief.incomingSteals += 1;
  sendToWorker(turn, processing.worker, {
    op: "steal-request",
    key: task.wire,
    stimulus_id: stimulusId,
  });
  turn.stimulus = previousStimulus;
  markTouched(turn, task);
}

type StealResponse = Extract<WorkerToScheduler, { op: "steal-response" }>;

/** Handles a steal response: the victim has either released the task or already started it. */
export function onStealResponse(turn: Turn, victim: WorkerState, message: StealResponse): void {
  const task = turn.state.tasks.get(taskKey(message.key));
  const processing = task?.processing ?? null;
  if (task === undefined || processing === null || processing.worker !== victim) return;
  if (processing.steal === null || processing.steal.stimulusId !== message.stimulus_id) return;
  const { thief } = processing.steal;
  processing.steal = null;
  thief.incomingSteals -= 1;
  turn.state.changedWorkers.add(thief);
  switch (message.state) {
    case "ready":
    case "constrained":
    case "waiting":
      moveToThief(turn, task, thief);
      return;
    case "released":
    case null:
      recommend(turn, task, "released");
      runTransitions(turn);
      return;
    default:
      processing.started = true;
  }
}

function moveToThief(turn: Turn, task: Task, thief: WorkerState): void {
  if (!acceptsTasks(thief) || !mayRunOn(turn.state, task, thief)) {
    recommend(turn, task, "released");
    runTransitions(turn);
    return;
  }
  endProcessing(turn, task);
  recallDependents(turn, task);
  flushFreed(turn);
  assignAndSend(turn, task, thief);
  markTouched(turn, task);
}
