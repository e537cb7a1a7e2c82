// A scheduler that takes the place of another one is empty. Workers tell it what they hold, and clients send
// their graphs again. Clients wait a moment at first, so that what workers bring is there when the graphs
// come, and nothing is computed again that somebody holds.

import { Serialized, type TaskKey, taskKey, type WireKey } from "@acme/protocol";
import { getOrInsert } from "@acme/runtime/values";
import type { UpdateGraph, WorkerRegistration } from "../events.js";
import { coreLimits } from "../limits.js";
import { bornInMemory } from "./create-task.js";
import { rareOf, type Task, type WorkerState } from "./model.js";
import { addReplica, setBytes } from "./replicas.js";
import type { HeldValue, Recovery } from "./state.js";
import { changeState, touch } from "./task-states.js";
import { freeKey, type Turn, wakeBy } from "./turn.js";

const endMs = ({ state }: Turn): number => state.settings.startedMs + coreLimits.heldValuesMs;

/** Somebody came who has had another scheduler. Clients wait once, and not for one that is at work. */
export function beginSettling(turn: Turn): void {
  const { recovery, counters } = turn.state;
  if (recovery.settledAtMs > 0 || counters.finished > 0 || turn.nowMs >= endMs(turn)) return;
  recovery.settledAtMs = turn.nowMs + coreLimits.settleMs;
}

/** Whether somebody may have something that an earlier scheduler has given. */
export const hasPredecessor = ({ state }: Turn): boolean =>
  state.settings.succeeds || state.recovery.settledAtMs > 0;

/** Whether clients have to wait; asks for a step when they need not any more. */
export function isSettling(turn: Turn): boolean {
  const { recovery, workers } = turn.state;
  const { met, workersBefore } = recovery;
  if (turn.nowMs >= recovery.settledAtMs) return false;
  const areHere = workersBefore > 0 && met.size >= workersBefore;
  // Those who have just come cannot go on with their runs yet.
  if (areHere && ![...workers.values()].some((worker) => worker.broughtRuns.length > 0)) {
    recovery.settledAtMs = turn.nowMs;
    return false;
  }
  wakeBy(turn, recovery.settledAtMs);
  return true;
}

/**
 * Remembers what a worker holds of an earlier scheduler's time.
 *
 * @returns the other keys that it holds
 */
export function rememberHeld(
  turn: Turn,
  worker: WorkerState,
  { held = new Map(), running = new Map(), workers = 0 }: WorkerRegistration,
): WireKey[] {
  const { recovery, tasks } = turn.state;
  if (turn.nowMs >= endMs(turn)) return [...held.keys()];
  const server = worker.serverId ?? worker.address;
  const isNew = !recovery.met.has(server);
  recovery.met.add(server);
  if (isNew && workers > recovery.workersBefore) recovery.workersBefore = workers;
  if (isNew && held.size + running.size + workers > 0) beginSettling(turn);
  const others: WireKey[] = [];
  for (const [wire, nbytes] of held) {
    const key = taskKey(wire);
    const isStray = !isNew && !recovery.held.has(key);
    if (tasks.get(key) !== undefined || isStray) others.push(wire);
    else remember(recovery, key, worker, nbytes);
  }
  return others;
}

function remember({ held }: Recovery, key: TaskKey, worker: WorkerState, nbytes: number): void {
  getOrInsert(held, key, () => ({ workers: new Set<WorkerState>(), nbytes })).workers.add(worker);
}

/** Nobody has asked for them in time. */
export function dropHeld(turn: Turn): void {
  const { recovery, tasks } = turn.state;
  if (recovery.held.size === 0) return;
  if (turn.nowMs < endMs(turn)) {
    wakeBy(turn, endMs(turn));
    return;
  }
  for (const [key, { workers }] of recovery.held) {
    if (tasks.get(key) !== undefined) continue;
    for (const worker of workers) freeKey(turn, worker, key);
  }
  recovery.held.clear();
  recovery.met.clear();
}

/** Whether a worker that is still here holds a value which no task stands for yet. */
export const isHeld = ({ state }: Turn, key: TaskKey): boolean =>
  [...(state.recovery.held.get(key)?.workers ?? [])].some(isHere);

const isHere = ({ link }: WorkerState): boolean => link >= 0;

function take(turn: Turn, key: TaskKey): HeldValue | null {
  const { held } = turn.state.recovery;
  const found = held.get(key);
  held.delete(key);
  const workers = new Set([...(found?.workers ?? [])].filter(isHere));
  return found === undefined || workers.size === 0 ? null : { ...found, workers };
}

/** A new task whose result may be there. That of another graph with the same key does not count. */
export function takeResult(turn: Turn, task: Task, isAgain: boolean): void {
  const found = take(turn, task.key);
  if (found === null) return;
  if (isAgain && task.state === "released" && task.rare?.blame == null) {
    changeState(turn.state, task, "memory");
    touch(turn, task);
    hold(turn, task, found);
  } else for (const worker of found.workers) freeKey(turn, worker, task.key);
}

/** The task of this key, also if it is only a value that a worker has brought. */
export function findTask(turn: Turn, key: TaskKey): Task | undefined {
  const known = turn.state.tasks.get(key);
  if (known !== undefined || turn.state.recovery.held.size === 0) return known;
  const found = take(turn, key);
  if (found === null) return undefined;
  const task = bornInMemory(turn, key);
  hold(turn, task, found);
  return task;
}

function hold(turn: Turn, task: Task, { workers, nbytes }: HeldValue): void {
  setBytes(task, nbytes);
  for (const worker of workers) addReplica(turn, task, worker);
}

type Failure = NonNullable<UpdateGraph["failed"]> extends ReadonlyMap<number, infer F> ? F : never;

/** The client knows how this task has failed: it need not fail again. */
export function noteFailure(task: Task, failure: Failure): void {
  const { exception, traceback, exception_text, traceback_text } = failure;
  const rare = rareOf(task);
  rare.blame = task;
  rare.exception = exception;
  rare.traceback = traceback;
  // Clients up to 0.2.0 send no text, but the scheduler's own errors have it in their header.
  const text = exception instanceof Serialized ? exception.header.get("message") : undefined;
  rare.exceptionText = exception_text ?? (typeof text === "string" ? text : "");
  rare.tracebackText = traceback_text ?? "";
}
