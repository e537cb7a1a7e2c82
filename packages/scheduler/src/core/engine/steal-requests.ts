// Implements the work-stealing handshake. The task's current worker is asked to release it, and keeps it
// until it replies. policy/steal.ts chooses which tasks to steal.
import { taskKey, type WorkerToScheduler } from "@acme/protocol";
import { recallAfter } from "../policy/chains.js";
import { acceptsTasks } from "../policy/open-workers.js";
import { sendCompute } from "./dispatch.js";
import type { Task, WorkerState } from "./model.js";
import { endProcessing } from "./processing.js";
import { recommend, touch } from "./task-states.js";
import { runTransitions } from "./transitions.js";
import { flushFreed, stimulate, type Turn, toWorker } from "./turn.js";
import { mayRunOn } from "./valid-workers.js";

/** Asks a task's worker to release it for `thief`. The task stays assigned until the reply. */
export function requestSteal(turn: Turn, task: Task, thief: WorkerState): void {
  const processing = task.processing;
  if (processing === null) return;
  const before = turn.stimulus;
  const stimulusId = stimulate(turn, "steal");
  processing.steal = { stimulusId, thief };
  thief.incomingSteals += 1;
  toWorker(turn, processing.worker, {
    op: "steal-request",
    key: task.wire,
    stimulus_id: stimulusId,
  });
  turn.stimulus = before;
  touch(turn, task);
}

type StealResponse = Extract<WorkerToScheduler, { op: "steal-response" }>;

/** Handles a steal response: the victim has either released the task or already started it. */
export function answerSteal(turn: Turn, victim: WorkerState, message: StealResponse): void {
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
      move(turn, task, thief);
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

function move(turn: Turn, task: Task, thief: WorkerState): void {
  if (!acceptsTasks(thief) || !mayRunOn(turn.state, task, thief)) {
    recommend(turn, task, "released");
    runTransitions(turn);
    return;
  }
  endProcessing(turn, task);
  recallAfter(turn, task);
  flushFreed(turn);
  sendCompute(turn, task, thief);
  touch(turn, task);
}
