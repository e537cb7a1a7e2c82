// Handles the scheduler's messages to compute, free, cancel and replicate tasks, in each task state.
// Corresponds to the stimulus handlers of Dask's worker state machine.
//
// Each export handles one message. The main one is `computeTask`. The task states are defined in task.ts.
import { type SchedulerToWorker, taskKey, type WireKey } from "@acme/protocol";
import { addHolders, replaceHolders } from "./fetching.js";
import { sendFinished, sendSeceded } from "./finish.js";
import { answerSteals } from "./slots.js";
import {
  type Core,
  findTask,
  getOrCreateTask,
  isRefusingWork,
  isUnstarted,
  send,
} from "./state.js";
import { type Computation, comparePriority, type Task } from "./task.js";
import {
  abandonTask,
  dropComputation,
  dropUnwanted,
  dropValue,
  freeTask,
  move,
  reconsider,
  requireInput,
  useTemplate,
} from "./task-machine.js";

export function computeTask(core: Core, message: ComputeTask): void {
  const task = getOrCreateTask(core, message.key);
  if (isRefusingWork(core) && task.state !== "memory" && task.execution === null) {
    send(core, { op: "reschedule", key: message.key, stimulus_id: core.stimulusId });
    reconsider(core, task);
    return;
  }
  if (task.execution !== null) answerSteals(core, task.execution, task.state);
  task.runId = message.run_id;
  switch (task.state) {
    case "memory":
      sendFinished(core, task, undefined);
      return;
    case "long-running":
      // Report again that the task has seceded, since a replacement scheduler would not know.
      sendSeceded(core, task, null);
      return;
    case "flight":
      task.previous = "flight";
      move(core, task, "cancelled");
      resume(core, task, message);
      return;
    case "cancelled":
    case "resumed":
      if (task.next !== "waiting") resume(core, task, message);
      return;
    case "released":
    case "fetch":
    case "missing":
    case "error":
      if (task.state !== "released") move(core, task, "released");
      setComputation(core, task, message);
      reconsider(core, task);
      return;
    default:
    // The task is already scheduled or running here.
  }
}

// Continues a cancelled run if it is still usable. An aborted run or a fetch must finish before the task
// restarts.
function resume(core: Core, task: Task, message: ComputeTask): void {
  const { previous } = task;
  if (previous !== null && previous !== "flight" && task.execution?.aborted === false) {
    move(core, task, previous);
    // Report the secession under the new run id, because the task's subtasks may need its slot.
    if (previous === "long-running") sendSeceded(core, task, null);
    return;
  }
  setComputation(core, task, message);
  if (task.state === "cancelled") move(core, task, "resumed");
  task.next = "waiting";
}

/** Frees keys that the scheduler no longer wants. A running task continues, but its result is not reported. */
export function freeKeys(core: Core, keys: readonly WireKey[]): void {
  for (const wire of keys) {
    const task = findTask(core, wire);
    if (task !== undefined) freeTask(core, task);
  }
}

/**
 * Cancels a task that has not started. With `abort`, which only acme's scheduler sends, also stops a
 * running task.
 */
export function cancelCompute(core: Core, wire: WireKey, abort: boolean): void {
  const task = findTask(core, wire);
  if (task === undefined) return;
  if (isUnstarted(task)) abandonTask(core, task);
  const { state, execution } = task;
  if (!abort || execution === null) return;
  if (state !== "cancelled") freeTask(core, task);
  if (execution.aborted) return;
  execution.aborted = true;
  core.out.exec.push({ type: "cancel", executionId: execution.executionId });
}

type ComputeTask = Extract<SchedulerToWorker, { op: "compute-task" }>;

/** Sets a task's computation, priority and dependencies, replacing any previous values. */
function setComputation(core: Core, task: Task, message: ComputeTask): void {
  dropComputation(core, task);
  const runSpec = message.run_spec;
  const nativeSpec = "template" in runSpec ? runSpec : null;
  const template = nativeSpec === null ? null : useTemplate(core, nativeSpec.template);
  const resources = message.resource_restrictions;
  const requestedSlots = getAnnotation(message.annotations, "slots");
  const isMultiSlot = typeof requestedSlots === "number" && requestedSlots > 1;
  const slots = isMultiSlot ? Math.min(Math.ceil(requestedSlots), core.state.options.nthreads) : 1;
  const constraint = constraintText(resources, slots);
  const isolate = nativeSpec?.isolate === true;
  const requestedExecutor = getAnnotation(message.annotations, "executor");
  task.computation = {
    runSpec,
    template,
    executor: isolate || requestedExecutor === "process" ? "process" : "thread",
    isolate,
    slots,
    resources: constraint === null || resources?.size === 0 ? null : resources,
    constraint,
  } satisfies Computation;
  task.priority = message.priority;
  task.sequence = core.state.nextSequence++;
  if (message.who_has.size > 0) linkInputs(core, task, message);
}

/** Links a task to its inputs, and requests the missing ones. An input to fetch inherits the most urgent priority. */
function linkInputs(core: Core, task: Task, message: ComputeTask): void {
  const inputs: Task[] = [];
  for (const [wire, holders] of message.who_has) {
    const input = getOrCreateTask(core, wire);
    // Ignore a task that depends on itself. The executor will report the missing input.
    if (input === task) continue;
    input.dependents ??= new Set();
    if (input.dependents.has(task)) continue;
    input.dependents.add(task);
    inputs.push(input);
    if (input.state !== "memory") addHolders(core, input, holders);
    if (input.computation === null && (input.sequence === 0 || comparePriority(task, input) < 0)) {
      input.priority = task.priority;
      input.sequence = task.sequence;
    }
  }
  for (const [wire, nbytes] of message.nbytes) {
    const input = core.state.tasks.get(taskKey(wire));
    if (input !== undefined && input.location === null) input.nbytes = nbytes;
  }
  task.dependencies = inputs;
  for (const input of inputs) requireInput(core, input);
}

function getAnnotation(annotations: unknown, name: string): unknown {
  return annotations instanceof Map ? annotations.get(name) : undefined;
}

/** Returns the key that groups tasks with equal needs in `state.constrained`, or null if one slot is all they need. */
function constraintText(resources: ReadonlyMap<string, number> | null, slots: number) {
  if (slots === 1 && (resources === null || resources.size === 0)) return null;
  const needs = [...(resources ?? [])].sort(([a], [b]) => (a < b ? -1 : 1));
  return JSON.stringify([slots, ...needs]);
}

/** Whether a task on this worker still needs the key as an input. */
function isNeededAsInput(task: Task): boolean {
  if (task.dependents === null) return false;
  for (const dependent of task.dependents) {
    if (dependent.state !== "cancelled" && dependent.state !== "memory") return true;
  }
  return false;
}

type WhoHas = ReadonlyMap<WireKey, readonly string[]>;

/** Replicas are fetched after all inputs that tasks are waiting for. */
const replicaPriority: readonly number[] = [Number.MAX_SAFE_INTEGER];

export function acquireReplicas(
  core: Core,
  whoHas: WhoHas,
  nbytes: ReadonlyMap<WireKey, number>,
): void {
  const sizes = new Map<string, number>();
  for (const [wire, bytes] of nbytes) sizes.set(getOrCreateTask(core, wire).key, bytes);
  for (const [wire, holders] of whoHas) {
    const task = getOrCreateTask(core, wire);
    if (task.state === "memory") continue;
    task.replica = true;
    task.nbytes = sizes.get(task.key) ?? task.nbytes;
    if (task.sequence === 0) {
      task.priority = replicaPriority;
      task.sequence = core.state.nextSequence++;
    }
    addHolders(core, task, holders);
    requireInput(core, task);
  }
  for (const [wire] of nbytes) {
    const task = findTask(core, wire);
    if (task?.state === "released") requireInput(core, task);
  }
}

/** Drops replicas. Those that a task still needs are kept and reported to the scheduler again. */
export function removeReplicas(core: Core, keys: readonly WireKey[]): void {
  const keptKeys: WireKey[] = [];
  for (const wire of keys) {
    const task = findTask(core, wire);
    if (task === undefined) continue;
    task.replica = false;
    if (task.state !== "memory") dropUnwanted(core, task);
    else if (isNeededAsInput(task)) keptKeys.push(wire);
    else dropValue(core, task);
  }
  if (keptKeys.length > 0) {
    send(core, { op: "add-keys", keys: keptKeys, stimulus_id: core.stimulusId });
  }
}

export function refreshWhoHas(core: Core, whoHas: WhoHas): void {
  for (const [wire, holders] of whoHas) {
    const task = findTask(core, wire);
    if (task === undefined || task.state === "memory") continue;
    replaceHolders(core, task, holders);
  }
}
