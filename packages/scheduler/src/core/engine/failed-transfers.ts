// Handles dependencies that cannot be transferred, because Python cannot pickle or unpickle them or their
// holders are unreachable. Such a value is pinned: its dependents run on a worker that holds it, or fail.
// On Dask's scheduler they would wait forever.
import { coreLimits } from "../limits.js";
import { has, itemsOf, sizeOf } from "./collections.js";
import { transferFailed } from "./errors.js";
import { extrasOf, flag, isSet, type Processing, type Task, type WorkerState } from "./model.js";
import type { EngineState } from "./state.js";
import { recommend } from "./task-states.js";
import { freeKey, log, type Turn } from "./turn.js";
import { isRunning, mayRunOn } from "./valid-workers.js";

/** Checks whether the transfer of one of the task's dependencies has failed. */
export function hasPinnedInput(task: Task): boolean {
  if (task.dependencies === null) return false;
  for (const input of itemsOf(task.dependencies)) if (isSet(input, flag.pinned)) return true;
  return false;
}

/** Returns an eligible worker with all pinned inputs. Null if none exists or no input is pinned. */
export function pinnedWorker(state: EngineState, task: Task): WorkerState | null {
  if (!hasPinnedInput(task)) return null;
  const pinned = [...itemsOf(task.dependencies)].filter((input) => isSet(input, flag.pinned));
  for (const worker of itemsOf((pinned[0] as Task).whoHas)) {
    const isOpen = isRunning(worker) && worker.reservedFor === null;
    const hasAll = pinned.every((input) => has(input.whoHas, worker));
    if (isOpen && hasAll && mayRunOn(state, task, worker)) return worker;
  }
  return null;
}

/**
 * Handles a Python worker's report that a transfer raised an exception. The worker blames every value in
 * the batch, so a first report never fails a task.
 */
export function transferRaised(turn: Turn, worker: WorkerState, input: Task, reason: string): void {
  // Ignore a follow-up error. After an unreadable reply, Python reuses the connection while the holder
  // still expects an acknowledgement, so the next request always fails.
  const counts = !reason.startsWith("AssertionError({'op': 'get_data'");
  const isFinal = counts && isSet(input, flag.pinned);
  for (const task of waitingFor(input, worker)) {
    if (counts) input.flags |= flag.pinned;
    if (isFinal && pinnedWorker(turn.state, task) === null) fail(turn, task, input, reason);
    else reassign(turn, task);
  }
}

/**
 * Handles a worker's failure to fetch an input from any holder; the worker will retry. The cause may be a
 * temporary network fault, or a dead or blocked holder. So only time during which the holders send
 * heartbeats counts, and the task fails only after `worker-ttl`.
 */
export function transferMissed(turn: Turn, worker: WorkerState, input: Task): void {
  const { state, nowMs } = turn;
  for (const task of waitingFor(input, worker)) {
    const processing = task.processing as Processing;
    const { missingInput } = processing;
    const isOpen = missingInput !== null && !has(missingInput.input.whoHas, worker);
    if (isOpen && missingInput.input !== input) continue;
    const heardMs = Math.min(...Array.from(itemsOf(input.whoHas), (holder) => holder.lastSeenMs));
    if (!isOpen || nowMs - heardMs >= coreLimits.probeAfterMs) {
      processing.missingInput = { input, sinceMs: nowMs };
      continue;
    }
    const lastedMs = heardMs - missingInput.sinceMs;
    if (lastedMs < coreLimits.probeAfterMs) continue;
    input.flags |= flag.pinned;
    if (pinnedWorker(state, task) !== null) reassign(turn, task);
    else if (lastedMs >= (state.settings.workerTtlMs ?? Number.POSITIVE_INFINITY)) {
      fail(turn, task, input, `every attempt in ${Math.round(lastedMs / 1000)} s has failed`);
    }
  }
}

/** The tasks on a worker that lack this input. */
function waitingFor(input: Task, worker: WorkerState): Task[] {
  if (input.state !== "memory" || input.whoHas === null || has(input.whoHas, worker)) return [];
  // Iterate over the smaller collection, since either may hold a million tasks.
  const hasFewer = sizeOf(input.dependents) < worker.processing.size;
  return [...(hasFewer ? itemsOf(input.dependents) : worker.processing)].filter(
    (task) => task.processing?.worker === worker && has(task.dependencies, input),
  );
}

function reassign(turn: Turn, task: Task): void {
  // A task that is suspected of killing a worker goes to any empty worker. Clear that flag, so that the
  // task can go to the worker that holds its input.
  task.flags &= ~flag.suspect;
  recommend(turn, task, "released");
}

function fail(turn: Turn, task: Task, input: Task, reason: string): void {
  const { worker } = task.processing as Processing;
  const rare = extrasOf(task);
  rare.blame = task;
  rare.exception = transferFailed(task, input, worker, reason);
  rare.exceptionText = String(rare.exception.header.get("message"));
  task.flags &= ~flag.suspect;
  log(turn, { level: "warn", event: "transfer-failed", text: rare.exceptionText, key: task.key });
  freeKey(turn, worker, task.key);
  recommend(turn, task, "erred");
}
