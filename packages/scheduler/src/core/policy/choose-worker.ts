// Chooses the worker on which a ready task would start first, like Dask's decide_worker. Root tasks (those
// with no or few inputs) do not come here, because they wait in a shared queue.
import { itemsOf, sampleFrom } from "../engine/collections.js";
import type { WorkerState } from "../engine/model.js";
import { type Constraint, hasFlag, type Task } from "../engine/model.js";
import { type EngineState, randomBelow } from "../engine/state.js";
import { flag } from "../engine/task-flags.js";
import { isRunning, validWorkers } from "../engine/valid-workers.js";
import { startUs, staysWithInputs, workerBacklog } from "./cost.js";
import { sendingUs } from "./estimates.js";
import { policyLimits } from "./limits.js";
import { hasIdleThread, pickOpenWorker } from "./open-workers.js";

/** Returns the best worker, or null if none is eligible or all are reserved for tasks that must run alone. */
export function chooseWorker(state: EngineState, task: Task): WorkerState | null {
  if (hasFlag(task, flag.actor)) return soonestWorker(state, task, withFewestActors(state, task));
  const holders = mainHolders(state, task);
  const openCandidate = pickOpenWorker(state, task.constraint);
  if (holders.size === 0)
    return openCandidate ?? soonestWorker(state, task, sampleWorkers(state, task.constraint));
  // Also consider an idle worker, which would steal the task anyway, unless other work is waiting for it.
  const hasOtherWork = task.constraint.queue.size > 0 || openCandidate?.queues.has(task.constraint);
  const isIdle = openCandidate !== null && hasIdleThread(openCandidate) && !hasOtherWork;
  if (isIdle && !staysWithInputs(task, openCandidate)) holders.add(openCandidate);
  return soonestWorker(state, task, holders) ?? openCandidate;
}

/** Actors never move, so spread them evenly regardless of the current load. */
function withFewestActors(state: EngineState, task: Task): WorkerState[] {
  const counts = new Map<WorkerState, number>();
  for (const worker of validWorkers(state, task.constraint)) counts.set(worker, 0);
  for (const [actor, host] of state.actors) {
    const worker = actor.processing?.worker ?? host;
    const count = worker === null ? undefined : counts.get(worker);
    if (count !== undefined) counts.set(worker as WorkerState, count + 1);
  }
  const fewest = Math.min(...counts.values());
  return [...counts.keys()].filter((worker) => counts.get(worker) === fewest);
}

/**
 * Returns the workers that hold the inputs that are slowest to transfer. Including holders of small inputs
 * would move large blocks back and forth on every small change in load. An input's cost is divided among
 * its waiting dependents, because it is fetched once for all of them.
 */
function mainHolders(state: EngineState, task: Task): Set<WorkerState> {
  const valid = validWorkers(state, task.constraint);
  const shareUs = (input: Task): number => sendingUs(state, input) / input.waiters;
  const candidates = new Set<WorkerState>();
  let longestUs = 0;
  for (const input of itemsOf(task.dependencies)) longestUs = Math.max(longestUs, shareUs(input));
  for (const input of itemsOf(task.dependencies)) {
    if (candidates.size >= policyLimits.sampleSize) break;
    if (2 * shareUs(input) < longestUs) continue;
    for (const worker of sampleFrom(input.whoHas, state.runs, policyLimits.sampleSize)) {
      if (isRunning(worker) && valid.has(worker)) candidates.add(worker);
    }
  }
  return candidates;
}

function sampleWorkers(state: EngineState, constraint: Constraint): Iterable<WorkerState> {
  if (constraint.valid.size <= policyLimits.sampleSize) return constraint.valid;
  constraint.validList ??= [...constraint.valid];
  const validList = constraint.validList;
  const pickRandom = () => validList[randomBelow(state, validList.length)] as WorkerState;
  return Array.from({ length: policyLimits.sampleSize }, pickRandom);
}

/** Returns the worker where the task would start first. Ties go to less work, then less stored data. */
function soonestWorker(state: EngineState, task: Task, workers: Iterable<WorkerState>) {
  let best: WorkerState | null = null;
  let bestUs = Number.POSITIVE_INFINITY;
  for (const worker of workers) {
    if (worker.reservedFor !== null) continue;
    const us = startUs(state, task, workerBacklog(worker, task));
    if (us > bestUs) continue;
    if (us === bestUs && best !== null) {
      if ((worker.occupancyUs - best.occupancyUs || worker.heldBytes - best.heldBytes) >= 0)
        continue;
    }
    best = worker;
    bestUs = us;
  }
  return best;
}
