// Handles dependencies that cannot be transferred, because Python cannot pickle or unpickle them or their
// holders are unreachable. Such a value is pinned: its dependents run on a worker that holds it, or fail.
// On Dask's scheduler they would wait forever.
//
// `onTransferError` (an exception) and `onTransferMissed` (no holder delivered) handle the workers' reports and pin
// the value. Placement and stealing then consult `pinnedWorker` and `hasPinnedInput`.
import { coreLimits } from "../../limits.js";
import { has, itemsOf, sizeOf } from "../collections.js";
import { transferFailed } from "../errors.js";
import type { WorkerState } from "../model.js";
import { ensureExtras, hasFlag, type Processing, type Task } from "../model.js";
import type { EngineState } from "../state.js";
import { flag } from "../task-flags.js";
import { recommend } from "../task-states.js";
import { freeKey, log, type Turn } from "../turn.js";
import { isRunning, mayRunOn } from "../valid-workers.js";

/** Checks whether the transfer of one of the task's dependencies has failed. */
export function hasPinnedInput(task: Task): boolean {
  if (task.dependencies === null) return false;
  for (const input of itemsOf(task.dependencies)) if (hasFlag(input, flag.pinned)) return true;
  return false;
}

/** Returns an eligible worker with all pinned inputs. Null if none exists or no input is pinned. */
export function pinnedWorker(state: EngineState, task: Task): WorkerState | null {
  if (!hasPinnedInput(task)) return null;
  const pinned = [...itemsOf(task.dependencies)].filter((input) => hasFlag(input, flag.pinned));
  for (const worker of itemsOf((pinned[0] as Task).whoHas)) {
    const isAvailable = isRunning(worker) && worker.reservedFor === null;
    const hasAll = pinned.every((input) => has(input.whoHas, worker));
    if (isAvailable && hasAll && mayRunOn(state, task, worker)) return worker;
  }
  return null;
}

/**
 * Handles a Python worker's report that a transfer raised an exception. The worker blames every value in
 * the batch, so a first report never fails a task.
 */
export function onTransferError(
  turn: Turn,
  worker: WorkerState,
  input: Task,
  reason: string,
): void {
  // Ignore a follow-up error. After an unreadable reply, Python reuses the connection while the holder
  // still expects an acknowledgement, so the next request always fails.
  const isRealFailure = !reason.startsWith("AssertionError({'op': 'get_data'");
  const isFinal = isRealFailure && hasFlag(input, flag.pinned);
  for (const task of tasksWaitingFor(input, worker)) {
    if (isRealFailure) input.flags |= flag.pinned;
    if (isFinal && pinnedWorker(turn.state, task) === null) failTask(turn, task, input, reason);
    else reassign(turn, task);
  }
}

/**
 * Handles a worker's failure to fetch an input from any holder; the worker will retry. The cause may be a
 * temporary network fault, or a dead or blocked holder. So only time during which the holders send
 * heartbeats counts, and the task fails only after `worker-ttl`.
 */
export function onTransferMissed(turn: Turn, worker: WorkerState, input: Task): void {
  const { state, nowMs } = turn;
  for (const task of tasksWaitingFor(input, worker)) {
    const processing = task.processing as Processing;
    const { missingInput } = processing;
    const isStillMissing = missingInput !== null && !has(missingInput.input.whoHas, worker);
    if (isStillMissing && missingInput.input !== input) continue;
    const lastSeenMs = Math.min(
      ...Array.from(itemsOf(input.whoHas), (holder) => holder.lastSeenMs),
    );
    if (!isStillMissing || nowMs - lastSeenMs >= coreLimits.probeAfterMs) {
      processing.missingInput = { input, sinceMs: nowMs };
      continue;
    }
    const elapsedMs = lastSeenMs - missingInput.sinceMs;
    if (elapsedMs < coreLimits.probeAfterMs) continue;
    input.flags |= flag.pinned;
    if (pinnedWorker(state, task) !== null) reassign(turn, task);
    else if (elapsedMs >= (state.settings.workerTtlMs ?? Number.POSITIVE_INFINITY)) {
      failTask(turn, task, input, `every attempt in ${Math.round(elapsedMs / 1000)} s has failed`);
    }
  }
}

/** The tasks on a worker that lack this input. */
function tasksWaitingFor(input: Task, worker: WorkerState): Task[] {
  if (input.state !== "memory" || input.whoHas === null || has(input.whoHas, worker)) return [];
  // Iterate over the smaller collection, since either may hold a million tasks.
  const hasFewerDependents = sizeOf(input.dependents) < worker.processing.size;
  return [...(hasFewerDependents ? itemsOf(input.dependents) : worker.processing)].filter(
    (task) => task.processing?.worker === worker && has(task.dependencies, input),
  );
}

function reassign(turn: Turn, task: Task): void {
  // A task that is suspected of killing a worker goes to any empty worker. Clear that flag, so that the
  // task can go to the worker that holds its input.
  task.flags &= ~flag.suspect;
  recommend(turn, task, "released");
}

function failTask(turn: Turn, task: Task, input: Task, reason: string): void {
  const { worker } = task.processing as Processing;
  const extras = ensureExtras(task);
  extras.blame = task;
  extras.exception = transferFailed(task, input, worker, reason);
  extras.exceptionText = String(extras.exception.header.get("message"));
  task.flags &= ~flag.suspect;
  log(turn, { level: "warn", event: "transfer-failed", text: extras.exceptionText, key: task.key });
  freeKey(turn, worker, task.key);
  recommend(turn, task, "erred");
}
