// Checks the state's cross-references in both directions, either for the whole state (in tests) or for the
// tasks that one step changed. A violation is a ProgramError.
import { assert } from "@acme/protocol";
import { resultSizeBytes } from "../policy/estimates.js";
import { loadBucket } from "../policy/open-workers.js";
import { queuedTasks } from "../policy/ready-queue.js";
import { addDemand, isOversubscribed } from "../policy/window.js";
import { has, itemsOf } from "./collections.js";
import { Load } from "./load.js";
import type { WorkerState } from "./model.js";
import { hasFlag, type Task, type TaskPrefix } from "./model.js";
import type { EngineState } from "./state.js";
import { flag, recommendationShift, stateCode, stateNames } from "./task-flags.js";
import { isActive, isNeeded, isUnplaced } from "./task-states.js";
import type { FullState } from "./turn.js";

/** @throws ProgramError describing the inconsistency */
export function validate(state: FullState): void {
  for (const task of state.tasks.values()) validateTask(state, task);
  validateCounts(state);
  validateUnplaced(state);
  for (const worker of state.workers.values()) validateWorker(state, worker);
  validateClients(state);
  validateQueues(state);
  validateTotals(state);
  for (const [actor, host] of state.actors) {
    const isKnown = state.tasks.get(actor.key) === actor && hasFlag(actor, flag.actor);
    assert(isKnown, `${actor.key} counts as an actor`);
    const isOnHost = host === null ? actor.state !== "memory" : has(actor.whoHas, host);
    assert(isOnHost, `${actor.key} does not live where it is said to`);
  }
  for (const check of state.features.validate) check(state);
  for (const [task, worker] of state.sentAhead) validateSentAhead(state, task, worker);
  assert(state.ready.length === 0, "tasks are ready between steps");
}

function validateSentAhead(state: EngineState, task: Task, worker: WorkerState): void {
  const name = `${task.key}, which was sent ahead to ${worker.address}`;
  assert(task.state === "waiting" && state.tasks.get(task.key) === task, `${name}, does not wait`);
  assert(state.workers.get(worker.address) === worker, `${name}, which is gone`);
  for (const input of itemsOf(task.dependencies)) {
    const isComputedThere =
      input.processing?.worker === worker || state.sentAhead.get(input) === worker;
    assert(isComputedThere || input.whoHas !== null, `${name}, will not get ${input.key} there`);
  }
}

/** Validates the tasks that a step changed, including forgotten tasks. */
export function validateTouched(state: EngineState, tasks: readonly Task[]): void {
  for (const task of tasks) {
    if (task.state === "forgotten") validateForgotten(state, task);
    else validateTask(state, task);
  }
  assert(state.ready.length === 0, "tasks are ready between steps");
}

function validateForgotten(state: EngineState, task: Task): void {
  assert(state.tasks.get(task.key) !== task, `${task.key} is forgotten and in the table`);
  const isUnlinked = task.dependencies === null && task.dependents === null && task.whoHas === null;
  assert(isUnlinked && task.whoWants === null, `${task.key} is forgotten and still linked`);
}

function validateTask(state: EngineState, task: Task): void {
  const name = `${task.key} (${task.state})`;
  assert(state.tasks.get(task.key) === task, `${name} is not in the table`);
  assert(task.flags >> recommendationShift === 0, `${name} has an open recommendation`);
  assert(!hasFlag(task, flag.inReady), `${name} is listed as ready between steps`);
  validateRelations(task, name);
  validateState(state, task, name);
  assert(state.groups.get(task.group.name) === task.group, `${name}: its group is unknown`);
  const { constraint } = task;
  assert(state.constraints.get(constraint.id) === constraint, `${name}: unknown constraint`);
}

function validateRelations(task: Task, name: string): void {
  let waitingOn = 0;
  for (const dependency of itemsOf(task.dependencies)) {
    assert(has(dependency.dependents, task), `${name}: ${dependency.key} has no such dependent`);
    assert(dependency.state !== "forgotten", `${name} depends on forgotten ${dependency.key}`);
    if (dependency.whoHas === null) waitingOn += 1;
  }
  let waiters = 0;
  for (const dependent of itemsOf(task.dependents)) {
    assert(has(dependent.dependencies, task), `${name}: ${dependent.key} does not depend on it`);
    if (isActive(dependent.state)) waiters += 1;
  }
  assert(waiters === task.waiters, `${name} has ${waiters} waiters, not ${task.waiters}`);
  if (task.state === "waiting") {
    assert(waitingOn === task.waitingOn, `${name} waits for ${waitingOn}, not ${task.waitingOn}`);
    assert(waitingOn > 0, `${name} waits for nothing`);
  } else {
    assert(task.waitingOn === 0, `${name} counts what it waits for`);
    if (isActive(task.state)) assert(waitingOn === 0, `${name} runs without its inputs`);
  }
  for (const worker of itemsOf(task.whoHas)) {
    assert(worker.hasWhat.has(task) && worker.link >= 0, `${name}: ${worker.address} lacks it`);
  }
  for (const client of itemsOf(task.whoWants)) {
    assert(client.wants.has(task), `${name}: ${client.id} does not want it`);
  }
}

function validateState(state: EngineState, task: Task, name: string): void {
  const { processing, constraint } = task;
  assert((task.state === "processing") === (processing !== null), `${name}: what it is at is off`);
  assert((task.state === "memory") === (task.whoHas !== null), `${name}: replicas are off`);
  if (isActive(task.state)) assert(isNeeded(task), `${name}: nobody needs it`);
  if (processing !== null) {
    assert(processing.worker.processing.has(task), `${name}: its worker does not process it`);
    assert(
      state.workers.get(processing.worker.address) === processing.worker,
      `${name}: worker gone`,
    );
  }
  const unrunnable = constraint.unrunnable.has(task);
  assert((task.state === "no-worker") === unrunnable, `${name}: unrunnable list is off`);
  assert(
    state.isolationQueue.has(task) === hasFlag(task, flag.alone),
    `${name}: waiting for a worker of its own is off`,
  );
  const isInQueue = task.state === "queued" && !hasFlag(task, flag.alone);
  assert(task.queue?.constraint === (isInQueue ? constraint : undefined), `${name}: queue is off`);
  if (task.state === "erred") {
    assert(task.extras?.blame != null, `${name} has nobody to blame`);
    assert(task.extras.blame.extras?.exception != null, `${name} blames a task without an error`);
  }
}

function validateWorker(state: EngineState, worker: WorkerState): void {
  const name = worker.address;
  const load = new Load();
  let longRunningCount = 0;
  let heldBytes = 0;
  for (const task of worker.processing) {
    assert(task.processing?.worker === worker, `${name} processes ${task.key}, which is elsewhere`);
    addDemand(load, task.processing.demand, 1);
    if (task.processing.longRunning) longRunningCount += 1;
  }
  for (const task of worker.hasWhat) {
    assert(has(task.whoHas, worker), `${name} holds ${task.key}, which does not know`);
    heldBytes += resultSizeBytes(task);
  }
  const [recordedLoad, actualLoad] = [worker.load, load].map(({ threads }) =>
    JSON.stringify(threads),
  );
  assert(recordedLoad === actualLoad, `${name}: load is ${recordedLoad}, not ${actualLoad}`);
  const { resources } = worker.load;
  assert(
    load.resources.size === resources.size,
    `${name}: other resources are claimed than needed`,
  );
  for (const [resource, { tasks }] of resources) {
    assert(tasks === load.resources.get(resource)?.tasks, `${name}: claims of ${resource} are off`);
  }
  assert(longRunningCount === worker.longRunning, `${name}: long-running is off`);
  assert(
    heldBytes === worker.heldBytes,
    `${name} holds ${heldBytes} bytes, not ${worker.heldBytes}`,
  );
  assert(worker.bucket === loadBucket(worker), `${name} is in the wrong bucket`);
  assert(state.workerOfLink.get(worker.link) === worker, `${name}: its link is another's`);
  assert(
    state.oversubscribed.has(worker) === isOversubscribed(worker),
    `${name} is listed wrongly`,
  );
  const buckets = state.open.get(worker.lang);
  const isInBucket = worker.bucket < 0 || buckets?.sets[worker.bucket]?.has(worker) === true;
  assert(isInBucket, `${name} is not in its bucket`);
}

function validateClients(state: EngineState): void {
  for (const client of state.clients.values()) {
    for (const task of client.wants) {
      assert(has(task.whoWants, client), `${client.id} wants ${task.key}, which does not know`);
    }
    if (client.link >= 0) {
      assert(state.clientOfLink.get(client.link) === client, `${client.id}: link is another's`);
    }
  }
}

function validateQueues(state: EngineState): void {
  const sizes = new Map<unknown, number>();
  let isolatedCount = 0;
  for (const task of state.tasks.values()) {
    if (task.state !== "queued") continue;
    if (hasFlag(task, flag.alone)) isolatedCount += 1;
    else sizes.set(task.queue, (sizes.get(task.queue) ?? 0) + 1);
  }
  assert(
    isolatedCount === state.isolationQueue.size,
    "the number of tasks that wait for a worker of their own is off",
  );
  const sharedQueues = Array.from(state.constraints.values(), ({ queue }) => queue);
  for (const queue of [...sharedQueues, ...state.localQueues]) {
    const { constraint, worker } = queue;
    const size = sizes.get(queue) ?? 0;
    const name = `queue of ${constraint.id} at ${worker?.address ?? "no worker"}`;
    assert(queue.size === size, `${name} has ${size} tasks, not ${queue.size}`);
    assert(new Set(queuedTasks(queue)).size === size, `${name} lacks entries`);
    if (worker === null) assert(state.queued.has(constraint) === size > 0, `${name}: not listed`);
    else assert(worker.link >= 0 && worker.queues.get(constraint) === queue, `${name} is lost`);
    sizes.delete(queue);
  }
  assert(sizes.size === 0, "tasks wait in a queue that is not listed");
}

function validateCounts(state: EngineState): void {
  const total = stateNames.map(() => 0);
  const countsByPrefix = new Map<TaskPrefix, number[]>();
  for (const task of state.tasks.values()) {
    const { prefix } = task.group;
    assert(state.prefixes.get(prefix.name) === prefix, `${task.key}: its prefix is unknown`);
    const counts = countsByPrefix.get(prefix) ?? stateNames.map(() => 0);
    countsByPrefix.set(prefix, counts);
    const code = stateCode(task.state);
    counts[code] = (counts[code] as number) + 1;
    total[code] = (total[code] as number) + 1;
  }
  for (const [code, name] of stateNames.entries()) {
    assert(total[code] === state.counters.states[name], `counter of ${name} is off`);
    for (const prefix of state.prefixes.values()) {
      const count = countsByPrefix.get(prefix)?.[code] ?? 0;
      assert(count === prefix.states[code], `${prefix.name}: its counter of ${name} is off`);
    }
  }
}

function validateUnplaced(state: EngineState): void {
  const remaining = new Map(
    Array.from(state.prefixes.values(), (one) => [one, new Map(one.unassigned)]),
  );
  for (const { group, constraint, state: name } of state.tasks.values()) {
    if (!isUnplaced(name)) continue;
    const counts = remaining.get(group.prefix);
    counts?.set(constraint.spec.lang, (counts.get(constraint.spec.lang) ?? 0) - 1);
  }
  for (const [{ name }, counts] of remaining) {
    for (const count of counts.values()) assert(count === 0, `${name}: its unplaced tasks are off`);
  }
}

function validateTotals(state: EngineState): void {
  let threads = 0;
  for (const worker of state.workers.values()) threads += worker.nthreads;
  assert(threads === state.totalThreads, `there are ${threads} threads`);
  for (const buckets of state.open.values()) {
    let size = 0;
    for (const set of buckets.sets) size += set.size;
    assert(size === buckets.size, "the number of open workers is off");
  }
  const slabs = new Map<{ live: number }, number>();
  for (const task of state.tasks.values()) {
    const slab = task.spec;
    if (slab !== null) slabs.set(slab, (slabs.get(slab) ?? 0) + 1);
  }
  for (const [slab, live] of slabs) {
    assert(slab.live === live, "a slab counts its tasks wrongly");
  }
}
