// Handles changes to restrictions and resources, and tasks without an eligible worker. Tasks with equal
// restrictions share a "constraint". Clients are warned if their tasks need a worker of another language,
// or if no worker will ever start. Such tasks fail after Dask's no-workers-timeout, if that is set.
//
// In order: changes (`setResources`, `setRestrictions`), the warning (`warnOfMissingLanguages`), the timeout
// (`failUnrunnable`), and cluster managers' reports of workers that are still to start (`expectWorkers`).
import { taskKey, type WireKey } from "@acme/protocol";
import type { CoreRequest } from "../events.js";
import { coreLimits } from "../limits.js";
import { queuedTasks } from "../policy/ready-queue.js";
import { itemsOf } from "./collections.js";
import { noValidWorker } from "./errors.js";
import { internConstraint } from "./graphs/create-task.js";
import type { ClientState } from "./model.js";
import { type Constraint, ensureExtras, type Task } from "./model.js";
import { invalidateValidWorkers } from "./peers/workers.js";
import type { EngineState, ExpectedWorkers } from "./state.js";
import { flag } from "./task-flags.js";
import { recommend } from "./task-states.js";
import { runTransitions } from "./transitions.js";
import { log, newStimulusId, sendToClient, type Turn, wakeBy } from "./turn.js";
import { resolveWorkers, validWorkers } from "./valid-workers.js";

export function setResources(
  turn: Turn,
  address: string,
  resources: ReadonlyMap<string, number>,
): void {
  for (const worker of resolveWorkers(turn.state, [address])) {
    for (const [name, amount] of resources) worker.resources.set(name, amount);
    invalidateValidWorkers(turn, worker);
  }
}

/** Changes which workers may run tasks; null lifts the restriction. Running tasks are not moved. */
export function setRestrictions(
  turn: Turn,
  restrictions: ReadonlyMap<WireKey, string | readonly string[] | null>,
): void {
  newStimulusId(turn, "set-restrictions");
  for (const [wire, workers] of restrictions) {
    const task = turn.state.tasks.get(taskKey(wire));
    if (task === undefined) continue;
    if (task.state === "queued" || task.state === "no-worker") recommend(turn, task, "released");
    // This applies the release first, so that the task leaves its queue before its constraint changes.
    setAllowedWorkers(turn, task, typeof workers === "string" ? [workers] : workers);
  }
  runTransitions(turn);
}

function setAllowedWorkers(turn: Turn, task: Task, workers: readonly string[] | null): void {
  runTransitions(turn);
  const { workers: _, ...spec } = task.constraint.spec;
  const next = internConstraint(
    turn.state,
    workers === null ? spec : { ...spec, workers: [...workers] },
  );
  // Make the restriction strict, because a shuffle's output task can run only where its partition is.
  task.flags &= ~flag.loose;
  const previous = task.constraint;
  if (next === previous) return;
  task.constraint = next;
  next.size += 1;
  previous.size -= 1;
  if (previous.size === 0) turn.state.constraints.delete(previous.id);
}

/**
 * Warns each client once if its tasks need a language that no connected worker runs. The tasks do not fail,
 * because a suitable worker may still join.
 */
export function warnOfMissingLanguages(turn: Turn): void {
  const { state, nowMs } = turn;
  for (const constraint of state.queued) watchUnsatisfied(turn, constraint);
  if (state.unsatisfied.size === 0) return;
  const reason = noWorkersReason(state);
  for (const [constraint, wait] of state.unsatisfied) {
    const isEmpty = constraint.queue.size === 0 && constraint.unrunnable.size === 0;
    if (isEmpty || validWorkers(state, constraint).size > 0) {
      state.unsatisfied.delete(constraint);
      continue;
    }
    // With no workers at all, skip the warning: they are still starting, or the problem is obvious.
    const mayStartLater = state.workers.size === 0 && reason === null;
    if (mayStartLater) wait.checkMs = nowMs + coreLimits.noWorkerWarningMs;
    else if (nowMs >= wait.checkMs) {
      wait.checkMs = nowMs + coreLimits.noWorkerWarningMs;
      warnClients(turn, constraint, wait.warnedClients, reason);
    }
    if (!mayStartLater) wakeBy(turn, wait.checkMs);
  }
}

/** Starts watching a constraint if it has no eligible worker. */
export function watchUnsatisfied({ state, nowMs }: Turn, constraint: Constraint): void {
  if (constraint.spec.lang === undefined || state.unsatisfied.has(constraint)) return;
  if (validWorkers(state, constraint).size > 0) return;
  state.unsatisfied.set(constraint, {
    checkMs: nowMs + coreLimits.noWorkerWarningMs,
    warnedClients: new Set(),
  });
}

/** @param reason - the reason why no worker will ever start, or null if some exist or may start */
function warnClients(
  turn: Turn,
  constraint: Constraint,
  alreadyWarned: Set<ClientState>,
  reason: string | null,
): void {
  const { workers } = turn.state;
  const { lang } = constraint.spec;
  for (const worker of workers.values()) if (worker.lang === lang) return;
  const [name, hint] = startWorkerHints[lang ?? ""] ?? [String(lang), "start one"];
  let examinedCount = 0;
  for (const tasks of [constraint.unrunnable.keys(), queuedTasks(constraint.queue)]) {
    for (const task of tasks) {
      examinedCount += 1;
      if (examinedCount > coreLimits.noWorkerWarningTasks) return;
      for (const client of interestedClients(task)) {
        if (alreadyWarned.has(client)) continue;
        alreadyWarned.add(client);
        const text =
          reason !== null
            ? `${task.key} waits for a worker, and none will come: ${reason}`
            : `${task.key} waits for a ${name} worker, but none is connected: ${hint}`;
        log(turn, { level: "info", event: "no-worker", text, client: client.id });
        // Both Dask and acme clients print the events of the topic "warn".
        sendToClient(turn, client, {
          op: "event",
          topic: "warn",
          event: [turn.nowMs / 1000, text],
        });
      }
    }
  }
}

/** How to get workers, by language. */
const startWorkerHints: Readonly<Record<string, readonly [name: string, hint: string]>> = {
  js: [
    "JavaScript",
    "start one with `acme-worker` and the scheduler's address, " +
      "or give a LocalCluster nWorkers: 1",
  ],
  py: [
    "Python",
    "start one with `dask worker` and the scheduler's address, or give a LocalCluster python: { workers: 1 }",
  ],
};

/** Returns the clients that desire a task, or else those of its nearest desired dependent. */
function interestedClients(task: Task): Set<ClientState> {
  const clients = new Set<ClientState>();
  const seen = new Set([task]);
  for (const current of seen) {
    for (const client of itemsOf(current.whoWants)) clients.add(client);
    if (clients.size > 0 || seen.size > coreLimits.noWorkerWarningTasks) break;
    for (const dependent of itemsOf(current.dependents)) seen.add(dependent);
  }
  return clients;
}

/** Fails the tasks that have had no eligible worker for longer than the no-workers-timeout. */
export function failUnrunnable(turn: Turn): void {
  const timeoutMs = turn.state.settings.noWorkersTimeoutMs;
  if (timeoutMs === null) return;
  newStimulusId(turn, "no-workers-timeout");
  for (const constraint of turn.state.constraints.values()) {
    for (const [task, sinceMs] of constraint.unrunnable) {
      if (sinceMs + timeoutMs > turn.nowMs) {
        wakeBy(turn, sinceMs + timeoutMs);
        break;
      }
      failNoValidWorker(turn, task, turn.nowMs - sinceMs);
    }
    failStarved(turn, constraint, timeoutMs);
  }
  runTransitions(turn);
}

/** Does the same for `queued` tasks, which are timed per queue instead of per task. */
function failStarved(turn: Turn, constraint: Constraint, timeoutMs: number): void {
  const starved = constraint.queue.size > 0 && validWorkers(turn.state, constraint).size === 0;
  if (!starved) {
    constraint.starvedSinceMs = Number.POSITIVE_INFINITY;
    return;
  }
  if (constraint.starvedSinceMs > turn.nowMs) constraint.starvedSinceMs = turn.nowMs;
  const waitedMs = turn.nowMs - constraint.starvedSinceMs;
  if (waitedMs < timeoutMs) {
    wakeBy(turn, constraint.starvedSinceMs + timeoutMs);
    return;
  }
  for (const task of new Set(queuedTasks(constraint.queue)))
    failNoValidWorker(turn, task, waitedMs);
}

function failNoValidWorker(turn: Turn, task: Task, waitedMs: number): void {
  const extras = ensureExtras(task);
  extras.blame = task;
  extras.exception = noValidWorker(task, waitedMs, describeConstraint(task.constraint));
  extras.exceptionText = String(extras.exception.header.get("message"));
  recommend(turn, task, "erred");
}

/** Describes the kind of worker that a constraint requires, for messages. */
export function describeConstraint({ spec }: Constraint): string {
  const parts: string[] = [];
  if (spec.workers !== undefined) parts.push(`named ${spec.workers.join(" or ")}`);
  if (spec.resources !== undefined) {
    const needs = Array.from(spec.resources, ([name, amount]) => `${amount} ${name}`);
    parts.push(`with ${needs.join(", ")}`);
  }
  if (spec.slots !== undefined && spec.slots > 1) parts.push(`with ${spec.slots} slots`);
  if (spec.memory_bytes !== undefined) parts.push(`with ${spec.memory_bytes} bytes of memory`);
  const lang = spec.lang === undefined ? "a" : `a ${startWorkerHints[spec.lang]?.[0] ?? spec.lang}`;
  return [`${lang} worker`, ...parts].join(" ");
}

type ExpectWorkersRequest = Extract<CoreRequest, { op: "expect_workers" }>;

export function expectWorkers(state: EngineState, request: ExpectWorkersRequest): void {
  const { cluster, coming, why = "", never = false } = request;
  state.expected.delete(cluster);
  if (coming === 0 && !never) return;
  state.expected.set(cluster, { coming, why, never });
  const [oldest] = state.expected.keys();
  if (state.expected.size > coreLimits.expectingClusters) state.expected.delete(oldest as string);
  // Warn clients that are waiting for the first worker immediately.
  if (never) for (const wait of state.unsatisfied.values()) wait.checkMs = state.nowMs;
}

/** Combines the reports of all cluster managers. Returns null if there are none. */
export function expectedWorkers({ expected }: EngineState): ExpectedWorkers | null {
  if (expected.size === 0) return null;
  const reports = [...expected.values()];
  return {
    coming: reports.reduce((sum, { coming }) => sum + coming, 0),
    why: reports.flatMap(({ why }) => (why === "" ? [] : [why])).join("; "),
    never: reports.some(({ never }) => never),
  };
}

/** Returns the reason why no worker will ever start, or null if workers exist or may still start. */
function noWorkersReason(state: EngineState): string | null {
  if (state.workers.size > 0) return null;
  const expected = expectedWorkers(state);
  return expected?.never && expected.coming === 0 ? expected.why : null;
}
