// → processing: a task goes to a worker, with a new run id and whatever the worker lacks to run it. Our
// workers are also sent what comes after a task that they still compute, if they will have all of its
// inputs; here it stays `waiting` until then. Which worker it is was decided before (place.ts).
import {
  assert,
  Pickled,
  runId,
  type SchedulerToWorker,
  type Serialized,
  type WireKey,
} from "@acme/protocol";
import { coreLimits } from "../limits.js";
import { each, firstOf, has, sizeOf, someFrom } from "./collections.js";
import { adoptRun } from "./former-runs.js";
import { flag, isNative, isSet, type Task, templateOf, type WorkerState } from "./model.js";
import { isRunning, loadChanged, validWorkers } from "./open-workers.js";
import { beginProcessing, specBytes, specBytesMax, unreserve } from "./processing.js";
import { dropQueued } from "./ready-queue.js";
import { Slab, type Template } from "./run-specs.js";
import type { EngineState } from "./state.js";
import { enter } from "./task-states.js";
import { abort, freeKey, type Turn, toWorker } from "./turn.js";

type ComputeTask = Extract<SchedulerToWorker, { op: "compute-task" }>;

// Shared by all tasks without dependencies; nobody changes a message.
const nothing = new Map<WireKey, never>();

/** Sends a ready task to a worker. */
export function dispatch(turn: Turn, task: Task, worker: WorkerState): void {
  if (task.state === "no-worker") task.constraint.unrunnable.delete(task);
  else if (task.state === "queued") leaveQueue(turn, task);
  enter(turn, task, "processing");
  sendCompute(turn, task, worker);
}

/** Books a processing task on a worker and tells it, as at dispatch or after a steal. */
export function sendCompute(turn: Turn, task: Task, worker: WorkerState): void {
  const alone = isSet(task, flag.suspect);
  const isolated = alone && canIsolate(task, worker);
  if (alone && !isolated) worker.reservedFor = task;
  beginProcessing(turn, task, worker, isolated);
  tellToCompute(turn, task, worker);
  if (mayLead(task, worker)) turn.leaders.push(task);
}

/** Sends a task to a worker, under a run id of its own. */
function tellToCompute(turn: Turn, task: Task, worker: WorkerState): void {
  const { state } = turn;
  state.runs += 1;
  task.runId = adoptRun(turn, task.key, worker) ?? runId(state.settings.incarnation, state.runs);
  toWorker(turn, worker, computeMessage(turn, task, worker));
}

/** Only our workers can run one task in a process of its own. */
const canIsolate = (task: Task, worker: WorkerState): boolean => worker.acme > 0 && isNative(task);

function computeMessage(turn: Turn, task: Task, worker: WorkerState): ComputeTask {
  const some = task.dependencies !== null;
  const message: ComputeTask = {
    op: "compute-task",
    key: task.wire,
    run_id: task.runId,
    priority: [-task.userPriority, task.order],
    stimulus_id: turn.stimulus,
    who_has: some ? holders(turn, task, worker) : nothing,
    nbytes: some ? sizes(task) : nothing,
    run_spec: runSpec(turn, task, worker),
    resource_restrictions: task.constraint.spec.resources ?? null,
    actor: isSet(task, flag.actor),
    annotations: task.rare?.annotations ?? task.constraint.annotations,
    span_id: null,
  };
  return message;
}

function holders(turn: Turn, task: Task, worker: WorkerState): Map<WireKey, string[]> {
  const found = new Map<WireKey, string[]>();
  for (const dependency of each(task.dependencies)) {
    found.set(dependency.wire, addresses(dependency, worker, turn.state.runs));
  }
  return found;
}

// A worker needs a few places to fetch from, not a thousand, and no other one for what it has; it
// asks again when all fail. Others are told of others, so that no holder serves everybody.
function addresses(input: Task, reader: WorkerState, from: number): string[] {
  if (has(input.whoHas, reader)) return [reader.address];
  return someFrom(input.whoHas, from, coreLimits.fetchPlaces).map(({ address }) => address);
}

function sizes(task: Task): Map<WireKey, number> {
  const found = new Map<WireKey, number>();
  for (const dependency of each(task.dependencies)) {
    found.set(dependency.wire, Math.max(0, dependency.nbytes));
  }
  return found;
}

function runSpec(turn: Turn, task: Task, worker: WorkerState): ComputeTask["run_spec"] {
  const spec = task.spec;
  assert(spec !== null, "a task without a run spec is never ready");
  if (!(spec instanceof Slab)) return spec.payload(task.item);
  const template = templateOf(task) as Template;
  const items = spec.bytesAt(task.item);
  const buffers = spec.buffersPayload(task.item);
  if (template.isPickle) return joinedPickle(template, items, buffers);
  teach(turn, worker, template);
  const isolate = task.processing?.isolated === true;
  if (buffers === null && !isolate) return { template: template.id, items };
  return {
    template: template.id,
    items,
    ...(buffers === null ? {} : { buffers }),
    ...(isolate ? { isolate } : {}),
  };
}

/** Sends a template before its first use, after making room for it. */
function teach(turn: Turn, worker: WorkerState, template: Template): void {
  const { id, name, body, bytes } = template;
  template.sent += 1;
  const templates = worker.templates;
  const known = templates.get(id);
  if (known !== undefined) {
    known.inFlight += 1;
    if (templates.size > 1) {
      templates.delete(id);
      templates.set(id, known);
    }
    return;
  }
  if (templates.size >= coreLimits.templatesPerWorker) forgetOldest(turn, worker);
  forgetLarge(turn, worker, bytes);
  templates.set(id, { inFlight: 1, bytes });
  toWorker(turn, worker, { op: "task-template", id, name, body });
}

function forgetOldest(turn: Turn, worker: WorkerState): void {
  for (const [id, known] of worker.templates) {
    if (known.inFlight > 0) continue;
    forget(turn, worker, id);
    return;
  }
}

/**
 * A template holds the data that its function closes over and the arguments that its calls share: a loop
 * may bring new ones in each round. Those stay that more tasks will need, lest they travel with each.
 */
function forgetLarge(turn: Turn, worker: WorkerState, comingBytes: number): void {
  // The worker keeps the bytes, and each of its threads what they stand for.
  const mostBytes = specBytesMax(worker) / (worker.nthreads + 1);
  // For smaller ones their number is limit enough.
  const largeBytes = mostBytes / coreLimits.templatesPerWorker;
  if (comingBytes < largeBytes) return;
  let allBytes = comingBytes;
  for (const { bytes } of worker.templates.values()) allBytes += bytes;
  for (const [id, { inFlight, bytes }] of worker.templates) {
    if (allBytes <= mostBytes) return;
    const live = turn.state.templates.get(id);
    const isNeeded = inFlight > 0 || (live !== undefined && live.sent < live.tasks);
    if (isNeeded || bytes < largeBytes) continue;
    forget(turn, worker, id);
    allBytes -= bytes;
  }
}

function forget(turn: Turn, worker: WorkerState, id: string): void {
  worker.templates.delete(id);
  toWorker(turn, worker, { op: "forget-template", id });
}

/** The pickle of one task. Knows no opcode: the client has cut it so that its parts fit together. */
function joinedPickle({ body }: Template, item: Uint8Array, buffers: Serialized | null): Pickled {
  const [head, tail, ...common] = body.frames as readonly [Uint8Array, Uint8Array];
  const pickle = new Uint8Array(head.length + item.length + tail.length);
  pickle.set(head, 0);
  pickle.set(item, head.length);
  pickle.set(tail, head.length + item.length);
  return Pickled.of(pickle, buffers === null ? common : [...common, ...buffers.frames]);
}

const neverAhead = flag.actor | flag.suspect | flag.lostDependencies;

/** Sends what comes after the tasks that went to workers in this step. */
export function sendAhead(turn: Turn): void {
  for (const task of turn.leaders) {
    const worker = task.processing?.worker;
    if (worker !== undefined && !isSet(task, flag.suspect)) follow(turn, task, worker);
  }
  turn.leaders.length = 0;
}

/** Whether something comes after a task that may be sent ahead; cheap, since it is asked of each. */
const mayLead = (task: Task, worker: WorkerState): boolean => task.waiters === 1 && worker.acme > 0;

/** Somebody new needs a task: if that is being computed, or is sent ahead, so may the new one be. */
export function noteFollower(turn: Turn, input: Task): void {
  const { ahead } = turn.state;
  let task: Task | undefined = input;
  while (task !== undefined && ahead.has(task)) task = madeInput(task);
  const worker = task?.processing?.worker;
  if (task !== undefined && worker !== undefined && mayLead(task, worker)) turn.leaders.push(task);
}

/** An input that is not there yet. */
function madeInput(task: Task): Task | undefined {
  for (const input of each(task.dependencies)) if (input.whoHas === null) return input;
  return undefined;
}

function follow(turn: Turn, leader: Task, worker: WorkerState): void {
  const { ahead } = turn.state;
  let sent = 0;
  let task = nextOf(leader);
  while (task !== null && ahead.get(task) === worker) {
    sent += 1;
    task = nextOf(task);
  }
  // Several in one message cost less than one each time.
  if (sent > coreLimits.tasksAhead / 2) return;
  for (; task !== null && sent < coreLimits.tasksAhead; sent++) {
    if (!canGoAhead(turn.state, task, worker)) return;
    ahead.set(task, worker);
    tellToCompute(turn, task, worker);
    task = nextOf(task);
  }
}

/** The only task that needs this one. */
const nextOf = (task: Task): Task | null =>
  sizeOf(task.dependents) === 1 ? firstOf(task.dependents) : null;

function canGoAhead(state: EngineState, task: Task, worker: WorkerState): boolean {
  if (task.state !== "waiting" || isSet(task, neverAhead) || !isNative(task)) return false;
  if (specBytes(task) > coreLimits.specBytesAhead) return false;
  if (state.ahead.has(task) || sizeOf(task.dependencies) > coreLimits.inputsAhead) return false;
  for (const input of each(task.dependencies)) {
    const comes = input.processing?.worker === worker || state.ahead.get(input) === worker;
    if (!comes && !has(input.whoHas, worker)) return false;
  }
  return isRunning(worker) && validWorkers(state, task.constraint).has(worker);
}

/**
 * Books a task on the worker that has it already, now that its last input is there.
 *
 * @returns false if it was not sent ahead, or has to run elsewhere
 */
export function beginAhead(turn: Turn, task: Task): boolean {
  const worker = turn.state.ahead.get(task);
  if (worker === undefined) return false;
  if (!validWorkers(turn.state, task.constraint).has(worker) || worker.reservedFor !== null) {
    recall(turn, task);
    return false;
  }
  turn.state.ahead.delete(task);
  enter(turn, task, "processing");
  beginProcessing(turn, task, worker, false);
  if (mayLead(task, worker)) turn.leaders.push(task);
  return true;
}

/** A task that was sent ahead is not to run there, nor is what comes after it. */
export function recall(turn: Turn, task: Task): void {
  const { ahead } = turn.state;
  const worker = ahead.get(task);
  if (worker === undefined) return;
  ahead.delete(task);
  const template = templateOf(task);
  const known = template === null ? undefined : worker.templates.get(template.id);
  if (known !== undefined) known.inFlight -= 1;
  if (turn.aborts) abort(turn, worker, task);
  freeKey(turn, worker, task.key);
  recallAfter(turn, task);
}

/** A task left its worker undone: what was sent there to come after it is called back. */
export function recallAfter(turn: Turn, task: Task): void {
  if (turn.state.ahead.size === 0) return;
  for (const dependent of each(task.dependents)) recall(turn, dependent);
}

/** Takes a task out of whatever queue it is in; its state changes right after. */
export function leaveQueue(turn: Turn, task: Task): void {
  if (isSet(task, flag.alone)) {
    task.flags &= ~flag.alone;
    turn.state.alone.delete(task);
    for (const worker of turn.state.workers.values()) {
      if (worker.reservedFor !== task) continue;
      unreserve(turn, worker);
      loadChanged(worker);
    }
    return;
  }
  task.flags &= ~flag.earmarked;
  const queue = task.constraint.queue;
  dropQueued(queue);
  if (queue.size === 0) turn.state.queued.delete(task.constraint);
}
