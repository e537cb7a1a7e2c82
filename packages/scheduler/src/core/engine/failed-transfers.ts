// Inputs that do not reach a worker: values that Python cannot pickle or unpickle, and holders that a
// worker cannot connect to. The tasks that need them run where the inputs are, or fail; on Dask's
// scheduler they wait for ever.
import { coreLimits } from "../limits.js";
import { each, has, sizeOf } from "./collections.js";
import { transferFailed } from "./errors.js";
import { flag, isSet, type Processing, rareOf, type Task, type WorkerState } from "./model.js";
import type { EngineState } from "./state.js";
import { recommend } from "./task-states.js";
import { freeKey, log, type Turn } from "./turn.js";
import { isRunning, mayRunOn } from "./valid-workers.js";

/** Whether a transfer of one of its inputs has failed. */
export function hasPinnedInput(task: Task): boolean {
  if (task.dependencies === null) return false;
  for (const input of each(task.dependencies)) if (isSet(input, flag.pinned)) return true;
  return false;
}

/** A worker that may run the task and holds all of its pinned inputs; null: none, or there are none. */
export function pinnedWorker(state: EngineState, task: Task): WorkerState | null {
  if (!hasPinnedInput(task)) return null;
  const pinned = [...each(task.dependencies)].filter((input) => isSet(input, flag.pinned));
  for (const worker of each((pinned[0] as Task).whoHas)) {
    const isOpen = isRunning(worker) && worker.reservedFor === null;
    const hasAll = pinned.every((input) => has(input.whoHas, worker));
    if (isOpen && hasAll && mayRunOn(state, task, worker)) return worker;
  }
  return null;
}

/**
 * A Python worker says that a transfer raised an exception. It says so of all values that were sent
 * together, so the first time is no reason to fail a task.
 */
export function transferRaised(turn: Turn, worker: WorkerState, input: Task, why: string): void {
  // After a reply that it could not read, Python uses the connection again, on which the holder still
  // waits for a confirmation: the next request fails whatever it is for.
  const counts = !why.startsWith("AssertionError({'op': 'get_data'");
  const isFinal = counts && isSet(input, flag.pinned);
  for (const task of waitingFor(input, worker)) {
    if (counts) input.flags |= flag.pinned;
    if (isFinal && pinnedWorker(turn.state, task) === null) fail(turn, task, input, why);
    else placeAgain(turn, task);
  }
}

/**
 * A worker has tried all holders of an input in vain, and will try again. That may be a passing fault of
 * the network, or a holder that has died or is blocked: only time in which the holders send heartbeats
 * counts, and a task fails only after as long as a silent worker is waited for.
 */
export function transferMissed(turn: Turn, worker: WorkerState, input: Task): void {
  const { state, nowMs } = turn;
  for (const task of waitingFor(input, worker)) {
    const processing = task.processing as Processing;
    const { missed } = processing;
    const isOpen = missed !== null && !has(missed.input.whoHas, worker);
    if (isOpen && missed.input !== input) continue;
    const heardMs = Math.min(...Array.from(each(input.whoHas), (holder) => holder.lastSeenMs));
    if (!isOpen || nowMs - heardMs >= coreLimits.silentMs) {
      processing.missed = { input, sinceMs: nowMs };
      continue;
    }
    const lastedMs = heardMs - missed.sinceMs;
    if (lastedMs < coreLimits.silentMs) continue;
    input.flags |= flag.pinned;
    if (pinnedWorker(state, task) !== null) placeAgain(turn, task);
    else if (lastedMs >= (state.settings.workerTtlMs ?? Number.POSITIVE_INFINITY)) {
      fail(turn, task, input, `every attempt in ${Math.round(lastedMs / 1000)} s has failed`);
    }
  }
}

/** The tasks on a worker that lack this input. */
function waitingFor(input: Task, worker: WorkerState): Task[] {
  if (input.state !== "memory" || input.whoHas === null || has(input.whoHas, worker)) return [];
  // Either may have a million.
  const hasFewer = sizeOf(input.dependents) < worker.processing.size;
  return [...(hasFewer ? each(input.dependents) : worker.processing)].filter(
    (task) => task.processing?.worker === worker && has(task.dependencies, input),
  );
}

function placeAgain(turn: Turn, task: Task): void {
  // A suspect would go to any empty worker again.
  task.flags &= ~flag.suspect;
  recommend(turn, task, "released");
}

function fail(turn: Turn, task: Task, input: Task, why: string): void {
  const { worker } = task.processing as Processing;
  const rare = rareOf(task);
  rare.blame = task;
  rare.exception = transferFailed(task, input, worker, why);
  rare.exceptionText = String(rare.exception.header.get("message"));
  task.flags &= ~flag.suspect;
  log(turn, { level: "warn", event: "transfer-failed", text: rare.exceptionText, key: task.key });
  freeKey(turn, worker, task.key);
  recommend(turn, task, "erred");
}
