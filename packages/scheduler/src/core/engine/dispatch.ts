// Moves a task to `processing` and sends it to the worker chosen by policy/place.ts. The task's "template"
// (its function and shared arguments) is sent first, unless the worker has it cached.
//
// The entry point is `dispatch`. The rest of the file builds the `compute-task` message, and then manages each
// worker's cache of templates.
import {
  assert,
  Pickled,
  runId,
  type SchedulerToWorker,
  type Serialized,
  type WireKey,
} from "@acme/protocol";
import { coreLimits } from "../limits.js";
import { onLoadChanged } from "../policy/open-workers.js";
import { dequeue } from "../policy/ready-queue.js";
import { has, itemsOf, sampleFrom } from "./collections.js";
import { adoptRun } from "./failures/former-runs.js";
import { Slab, type Template } from "./graphs/run-specs.js";
import type { WorkerState } from "./model.js";
import { hasFlag, isNative, type Task, templateOf } from "./model.js";
import { beginProcessing, unreserve } from "./processing.js";
import { flag } from "./task-flags.js";
import { enterState } from "./task-states.js";
import { sendToWorker, type Turn } from "./turn.js";

type ComputeTask = Extract<SchedulerToWorker, { op: "compute-task" }>;

// Shared by all tasks without dependencies, which is safe because messages are never mutated.
const noDependencies = new Map<WireKey, never>();

/** Sends a ready task to a worker. */
export function dispatch(turn: Turn, task: Task, worker: WorkerState): void {
  if (task.state === "no-worker") task.constraint.unrunnable.delete(task);
  else if (task.state === "queued") leaveQueue(turn, task);
  enterState(turn, task, "processing");
  assignAndSend(turn, task, worker);
}

/** Adds a task to a worker's load and sends it there, at dispatch or after a steal. */
export function assignAndSend(turn: Turn, task: Task, worker: WorkerState): void {
  // A suspect was on a worker that died. It now gets a process to itself, or else the whole worker.
  const isSuspect = hasFlag(task, flag.suspect);
  const isolated = isSuspect && canIsolate(task, worker);
  if (isSuspect && !isolated) worker.reservedFor = task;
  beginProcessing(turn, task, worker, isolated);
  sendComputeTask(turn, task, worker);
}

/** Sends `compute-task`, with a new run id unless the worker is already running the task. */
export function sendComputeTask(turn: Turn, task: Task, worker: WorkerState): void {
  const { state } = turn;
  state.runs += 1;
  task.runId = adoptRun(turn, task.key, worker) ?? runId(state.settings.incarnation, state.runs);
  sendToWorker(turn, worker, computeMessage(turn, task, worker));
}

/** Only acme workers can run a task in a separate process. */
const canIsolate = (task: Task, worker: WorkerState): boolean => worker.acme > 0 && isNative(task);

function computeMessage(turn: Turn, task: Task, worker: WorkerState): ComputeTask {
  const hasDependencies = task.dependencies !== null;
  const message: ComputeTask = {
    op: "compute-task",
    key: task.wire,
    run_id: task.runId,
    priority: [-task.userPriority, task.order],
    stimulus_id: turn.stimulus,
    who_has: hasDependencies ? dependencyHolders(turn, task, worker) : noDependencies,
    nbytes: hasDependencies ? dependencySizes(task) : noDependencies,
    run_spec: runSpec(turn, task, worker),
    resource_restrictions: task.constraint.spec.resources ?? null,
    actor: hasFlag(task, flag.actor),
    annotations: task.extras?.annotations ?? task.constraint.annotations,
    span_id: null,
  };
  return message;
}

function dependencyHolders(turn: Turn, task: Task, worker: WorkerState): Map<WireKey, string[]> {
  const whoHas = new Map<WireKey, string[]>();
  for (const dependency of itemsOf(task.dependencies)) {
    whoHas.set(dependency.wire, holderAddresses(dependency, worker, turn.state.runs));
  }
  return whoHas;
}

// Returns the addresses from which a worker can get an input: its own if it has the value, and otherwise
// those of a few holders. The worker asks again if they all fail. The selection rotates, so that no single
// holder serves every request.
function holderAddresses(input: Task, reader: WorkerState, from: number): string[] {
  if (has(input.whoHas, reader)) return [reader.address];
  return sampleFrom(input.whoHas, from, coreLimits.listedReplicas).map(({ address }) => address);
}

function dependencySizes(task: Task): Map<WireKey, number> {
  const bytesByKey = new Map<WireKey, number>();
  for (const dependency of itemsOf(task.dependencies)) {
    bytesByKey.set(dependency.wire, Math.max(0, dependency.nbytes));
  }
  return bytesByKey;
}

function runSpec(turn: Turn, task: Task, worker: WorkerState): ComputeTask["run_spec"] {
  const spec = task.spec;
  assert(spec !== null, "a task without a run spec is never ready");
  if (!(spec instanceof Slab)) return spec.payload(task.item);
  const template = templateOf(task) as Template;
  const items = spec.bytesAt(task.item);
  const buffers = spec.buffersPayload(task.item);
  if (template.isPickle) return joinedPickle(template, items, buffers);
  sendTemplate(turn, worker, template);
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
function sendTemplate(turn: Turn, worker: WorkerState, template: Template): void {
  const { id, name, body, bytes } = template;
  template.sent += 1;
  const templates = worker.templates;
  const cached = templates.get(id);
  if (cached !== undefined) {
    cached.inFlight += 1;
    if (templates.size > 1) {
      templates.delete(id);
      templates.set(id, cached);
    }
    return;
  }
  if (templates.size >= coreLimits.templatesPerWorker) evictOldestTemplate(turn, worker);
  evictLargeTemplates(turn, worker, bytes);
  templates.set(id, { inFlight: 1, bytes });
  sendToWorker(turn, worker, { op: "task-template", id, name, body });
}

function evictOldestTemplate(turn: Turn, worker: WorkerState): void {
  for (const [id, cached] of worker.templates) {
    if (cached.inFlight > 0) continue;
    evictTemplate(turn, worker, id);
    return;
  }
}

/**
 * Evicts large templates to make room for a new one. Templates hold captured data and shared arguments, so
 * a loop can produce a large one per iteration. Those still needed by other tasks are kept, to avoid
 * resending them.
 */
function evictLargeTemplates(turn: Turn, worker: WorkerState, incomingBytes: number): void {
  // The worker stores the bytes once, and each thread stores a decoded copy.
  const limitBytes = worker.memoryLimitBytes || coreLimits.unlimitedWorkerBytes;
  const maxBytes = (coreLimits.templatesShare * limitBytes) / (worker.nthreads + 1);
  // Smaller templates are sufficiently bounded by the limit on their number.
  const largeBytes = maxBytes / coreLimits.templatesPerWorker;
  if (incomingBytes < largeBytes) return;
  let totalBytes = incomingBytes;
  for (const { bytes } of worker.templates.values()) totalBytes += bytes;
  for (const [id, { inFlight, bytes }] of worker.templates) {
    if (totalBytes <= maxBytes) return;
    const liveTemplate = turn.state.templates.get(id);
    const isNeeded =
      inFlight > 0 || (liveTemplate !== undefined && liveTemplate.sent < liveTemplate.tasks);
    if (isNeeded || bytes < largeBytes) continue;
    evictTemplate(turn, worker, id);
    totalBytes -= bytes;
  }
}

function evictTemplate(turn: Turn, worker: WorkerState, id: string): void {
  worker.templates.delete(id);
  sendToWorker(turn, worker, { op: "forget-template", id });
}

/** Assembles a task's pickle. The client has split it so that plain concatenation works. */
function joinedPickle({ body }: Template, item: Uint8Array, buffers: Serialized | null): Pickled {
  const [head, tail, ...sharedFrames] = body.frames as readonly [Uint8Array, Uint8Array];
  const pickle = new Uint8Array(head.length + item.length + tail.length);
  pickle.set(head, 0);
  pickle.set(item, head.length);
  pickle.set(tail, head.length + item.length);
  return Pickled.of(pickle, buffers === null ? sharedFrames : [...sharedFrames, ...buffers.frames]);
}

/** Removes a task from its queue. The caller must change its state immediately afterwards. */
export function leaveQueue(turn: Turn, task: Task): void {
  if (hasFlag(task, flag.alone)) {
    task.flags &= ~flag.alone;
    turn.state.isolationQueue.delete(task);
    for (const worker of turn.state.workers.values()) {
      if (worker.reservedFor !== task) continue;
      unreserve(turn, worker);
      onLoadChanged(turn.state, worker);
    }
    return;
  }
  dequeue(turn.state, task);
}
