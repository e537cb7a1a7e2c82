// Applies each client's graph updates in order: creates and links the new tasks, and starts those that the
// client desires. Corresponds to Dask's update_graph and _create_taskstate_from_graph. An update is first
// validated and converted to a "plan" (graph-plan.ts). A repeated update from an acme client is only
// acknowledged.
//
// `receiveGraph` handles the message and calls `applyPlan`. That applies a small plan at once, and queues a large
// one in parts for `applyPart`. Both end in `applyTasks`, which lists the stages.
import { lostInputsReason, ownKey, type TaskKey, wireKey } from "@acme/protocol";
import type { UpdateGraph } from "../../events.js";
import { coreLimits } from "../../limits.js";
import { policyLimits } from "../../policy/limits.js";
import { withItem } from "../collections.js";
import { badGraphError } from "../errors.js";
import { discardFormerResult } from "../failures/former-runs.js";
import { attachRecovered, findTask, isRecovered, restoreFailure } from "../failures/recovery.js";
import {
  ClientState,
  type ClientWork,
  type Constraint,
  type GraphPlan,
  hasFlag,
  isNative,
  type Task,
} from "../model.js";
import { desire, reportTaskState, restorePriority } from "../peers/desires.js";
import type { EngineState } from "../state.js";
import { flag } from "../task-flags.js";
import { isNeeded, recommend, recommendRelease } from "../task-states.js";
import { runTransitions } from "../transitions.js";
import { log, newStimulusId, sendToClient, type Turn } from "../turn.js";
import { createTask, dropTask, GroupFinder, internConstraint } from "./create-task.js";
import { lostTasks, staticOrder } from "./graph-order.js";
import { BadGraph, planForPart, planNative, splitGraph, submittedBy } from "./graph-plan.js";

/** Handles a graph update. A Dask client's graph is first sent to Python to be materialized. */
export function receiveGraph(turn: Turn, client: ClientState, message: UpdateGraph): void {
  newStimulusId(turn, "update-graph");
  if (message.refused !== undefined) {
    if (message.sequence !== undefined) {
      client.sequenceDone = message.sequence;
      acknowledge(turn, client, message.sequence);
    }
    rejectGraph(turn, client, message.keys, message.refused);
    return;
  }
  if (message.graph === undefined) {
    turn.state.features.clientMessage(turn, client, message);
    return;
  }
  const sequence = message.sequence ?? client.sequenceDone + 1;
  if (sequence <= client.sequenceDone) {
    acknowledge(turn, client, sequence);
    return;
  }
  client.sequenceDone = sequence;
  acknowledge(turn, client, sequence);
  const { graph, submitting_task, again = false } = message;
  // Only tasks that an earlier scheduler had can have failed already.
  const failures = again ? message.failed : undefined;
  client.isOfTask = submitting_task != null;
  applyPlan(turn, client, graph.keys, () => {
    const plan = planNative(turn.state, graph);
    const fillWithFailure: GraphPlan["fill"] = (task, index) => {
      plan.fill(task, index);
      const failure = failures?.get(index);
      if (failure !== undefined && task.state === "released") restoreFailure(task, failure);
    };
    if (!again && submitting_task === undefined) return plan;
    const fill = failures === undefined ? plan.fill : fillWithFailure;
    return { ...plan, fill, isResubmitted: again, ...submittedBy(submitting_task) };
  });
}

/**
 * Applies a plan. A large plan is split into parts, which later steps apply.
 *
 * @param desiredKeys - the keys to report as failed if the graph is rejected
 */
export function applyPlan(
  turn: Turn,
  client: ClientState,
  desiredKeys: UpdateGraph["keys"],
  makePlan: () => GraphPlan,
): void {
  try {
    const plan = makePlan();
    const maxPartSize = Math.ceil(turn.state.settings.keysPerStep / plan.keysPerTask);
    const split = plan.keys.length > maxPartSize ? splitGraph(plan) : null;
    if (split === null) {
      applyTasks(turn, client, plan);
      for (const slab of plan.slabs) slab.seal();
      return;
    }
    // Splitting the graph has used up this step's budget.
    turn.keysLeft = 0;
    const parts: ClientWork[] = [];
    for (let from = 0; from < split.order.length; from += maxPartSize) {
      parts.push({
        type: "part",
        cut: split,
        from,
        to: Math.min(from + maxPartSize, split.order.length),
      });
    }
    client.pending = [...parts, ...client.pending];
    turn.state.backlog.add(client);
  } catch (error) {
    if (!(error instanceof BadGraph)) throw error;
    rejectGraph(turn, client, desiredKeys, error.message);
  }
}

/**
 * Applies one part of a large graph. Tasks that later parts need are kept alive by a placeholder client, so
 * that the real client gets no reports about them.
 *
 * @returns the placeholder after the last part, for the caller to release; otherwise null
 */
export function applyPart(
  turn: Turn,
  client: ClientState,
  { cut, from, to }: Extract<ClientWork, { type: "part" }>,
): ClientState | null {
  newStimulusId(turn, "update-graph");
  if (from === 0) {
    client.hold = new ClientState(client.id);
    for (const key of cut.externals) {
      const task = findTask(turn, key);
      if (task !== undefined) desire(client.hold, task);
    }
  }
  applyTasks(turn, client, planForPart(cut, from, to));
  if (to < cut.order.length) return null;
  for (const slab of cut.plan.slabs) slab.seal();
  const { hold } = client;
  client.hold = null;
  return hold;
}

function acknowledge(turn: Turn, client: ClientState, sequence: number): void {
  if (client.acme > 0) sendToClient(turn, client, { op: "graph-received", sequence });
}

/** Creates, links and starts a plan's tasks. Those that depend on a missing key are "lost", and are cancelled. */
function applyTasks(turn: Turn, client: ClientState, plan: GraphPlan): void {
  const inputs = plan.externals.map((key) => findTask(turn, key));
  const exists = (key: TaskKey) =>
    turn.state.tasks.get(key) !== undefined ||
    (plan.isResubmitted === true && isRecovered(turn, key));
  const lost = lostTasks(plan, exists);
  const { tasks, isNew } = createTasks(turn, plan, lost);
  linkDependencies(turn, plan, tasks, isNew);
  startDesiredTasks(turn, client, plan, tasks);
  dropUnneeded(turn, inputs);
  if (lost !== null) cancelLost(turn, client, plan, lost);
}

/** Releases results recovered from an earlier scheduler that turn out not to be needed. */
function dropUnneeded(turn: Turn, tasks: readonly (Task | null | undefined)[]): void {
  for (const task of tasks) {
    if (task?.state === "memory" && !isNeeded(task)) recommendRelease(turn, task);
  }
  runTransitions(turn);
}

export function rejectGraph(
  turn: Turn,
  client: ClientState,
  keys: UpdateGraph["keys"],
  reason: string,
): void {
  const text = `The graph update was refused: ${reason}. None of its tasks will run.`;
  log(turn, { level: "warn", event: "graph-refused", text, client: client.id });
  const exception = badGraphError(text);
  for (const key of keys) {
    sendToClient(turn, client, { op: "task-erred", key, exception, traceback: null });
  }
}

function cancelLost(turn: Turn, client: ClientState, plan: GraphPlan, lost: Uint8Array): void {
  const keys = plan.keys.filter((_, i) => lost[i] === 1).map(wireKey);
  if (keys.length === 0) return;
  sendToClient(turn, client, { op: "cancelled-keys", keys, reason: lostInputsReason });
}

interface CreatedTasks {
  tasks: (Task | null)[];
  /** 1 for each task that this graph created. */
  isNew: Uint8Array;
}

/** Creates tasks for the unknown keys. Existing tasks keep their definitions. */
function createTasks(turn: Turn, plan: GraphPlan, lost: Uint8Array | null): CreatedTasks {
  const state = turn.state;
  const { keys, rows } = plan;
  const rank = plan.ranks ?? staticOrder(keys.length, rows);
  if (rank === null) throw new BadGraph("its dependencies contain a cycle");
  const base = state.nextOrder;
  // A key may be a slice that keeps a much larger string in memory, so copy the keys of a small graph. In a
  // large graph that string consists mostly of other keys, so copying would save little.
  const isSmall = keys.length <= coreLimits.keysCopied;
  const finder = new GroupFinder(state);
  const tasks: (Task | null)[] = new Array(keys.length).fill(null);
  const constraints = new Map<Constraint["spec"], Constraint>();
  const created: Task[] = [];
  const isNew = new Uint8Array(keys.length);
  const parent = plan.submittedBy == null ? undefined : state.tasks.get(plan.submittedBy);
  const firstNestedOrder = parent === undefined ? null : nestedOrder(parent, plan);
  const total = plan.part?.of ?? keys.length;
  for (let i = 0; i < keys.length; i++) {
    if (lost !== null && lost[i] === 1) continue;
    const key = keys[i] as TaskKey;
    const existing = state.tasks.get(key);
    tasks[i] = existing ?? null;
    if (existing !== undefined) {
      if (existing.order >= base) rejectDuplicateKey(state, created, key);
      if (existing.spec === null && rowLength(plan, i) === 0) plan.fill(existing, i);
      continue;
    }
    const spec = plan.constraintOf(i);
    let constraint = constraints.get(spec);
    if (constraint === undefined) {
      constraint = internConstraint(state, spec);
      constraints.set(spec, constraint);
    }
    const ownedKey = isSmall ? ownKey(key) : key;
    const task = createTask(state, ownedKey, finder.findGroup(ownedKey), constraint);
    const position = rank[i] as number;
    task.order =
      firstNestedOrder === null ? base + position : firstNestedOrder + position * nestedStep(total);
    plan.fill(task, i);
    if (parent !== undefined) markNested(task, parent);
    if (state.recovery.recovered.size > 0) attachRecovered(turn, task, plan.isResubmitted === true);
    if (state.formerRuns.size > 0 && plan.isResubmitted !== true)
      discardFormerResult(turn, task.key);
    if (hasFlag(task, flag.actor)) state.actors.set(task, null);
    created.push(task);
    isNew[i] = 1;
    tasks[i] = task;
  }
  state.nextOrder = base + keys.length;
  for (const constraint of constraints.values()) {
    if (constraint.size === 0) state.constraints.delete(constraint.id);
  }
  return { tasks, isNew };
}

/**
 * Returns the first order value for tasks submitted by a running task. It is just below the parent's, so
 * that they run before other tasks of the parent's priority.
 */
function nestedOrder(parent: Task, { keys, part }: GraphPlan): number {
  const { before, of: total } = part ?? { before: 0, of: keys.length };
  return parent.order - nestedStep(total) * (total - before);
}

/**
 * Marks a task as submitted by another task. Unlike in Dask, it also inherits its parent's priority.
 * Otherwise all other high-priority parents would start before any of their subtasks.
 */
function markNested(task: Task, parent: Task): void {
  task.flags |= flag.nested;
  if (isNative(task) && !hasFlag(parent, flag.postponed)) task.userPriority += parent.userPriority;
}

/** The spacing of `order` among `count` subtasks, which together span 1 / `nestedPerOrder`. */
const nestedStep = (count: number): number => 1 / (coreLimits.nestedPerOrder * count);

/** Returns the number of dependencies of the plan's task at `index`. */
const rowLength = ({ rows }: GraphPlan, index: number): number =>
  rows === null ? 0 : (rows.offsets[index + 1] as number) - (rows.offsets[index] as number);

/** Rejects a graph with a duplicate key, and removes the tasks created for it so far. */
function rejectDuplicateKey(state: EngineState, created: readonly Task[], key: TaskKey): never {
  for (const task of created) dropTask(state, task);
  throw new BadGraph(`the key ${String(wireKey(key))} occurs twice`);
}

/** Links new tasks to their dependencies. An existing task keeps its own dependencies. */
function linkDependencies(
  turn: Turn,
  plan: GraphPlan,
  tasks: readonly (Task | null)[],
  isNew: Uint8Array,
): void {
  const { rows, keys } = plan;
  if (rows === null) return;
  const n = keys.length;
  const externals = plan.externals.map((key) => turn.state.tasks.get(key) ?? null);
  for (let i = 0; i < n; i++) {
    const task = tasks[i];
    if (task === null || task === undefined || isNew[i] === 0) continue;
    for (let at = rows.offsets[i] as number; at < (rows.offsets[i + 1] as number); at++) {
      const index = rows.indices[at] as number;
      const dependency = index < n ? tasks[index] : externals[index - n];
      if (dependency === null || dependency === undefined) {
        // The task's result was recovered, but cannot be recomputed without this dependency.
        task.flags |= flag.lostDependencies;
        continue;
      }
      task.dependencies = withItem(task.dependencies, dependency);
      dependency.dependents = withItem(dependency.dependents, task);
      if (hasFlag(dependency, flag.postponed)) restorePriority(dependency);
      const groups = task.group.dependencies;
      if (groups.size < policyLimits.rootDependencies) groups.add(dependency.group);
    }
  }
}

/** Restores known failures. Must run before dependents start, or the failed tasks would run again. */
function restoreFailures(turn: Turn, tasks: readonly (Task | null)[]): void {
  for (const task of tasks) {
    if (task?.state === "released" && task.extras?.blame === task) recommend(turn, task, "erred");
  }
  runTransitions(turn);
}

/** Starts the desired tasks, and forgets those that are not desired and have no dependents. */
function startDesiredTasks(
  turn: Turn,
  client: ClientState,
  plan: GraphPlan,
  tasks: readonly (Task | null)[],
): void {
  const desiredTasks: Task[] = [];
  for (const index of plan.desired === "all" ? tasks.keys() : plan.desired) {
    const task = tasks[index];
    if (task === null || task === undefined) continue;
    desire(client, task);
    desiredTasks.push(task);
  }
  for (const listener of turn.state.features.tasksDesired)
    listener(turn, desiredTasks, plan.submittedBy ?? null);
  const heldTasks = plan.part?.held.flatMap((index) => tasks[index] ?? []) ?? [];
  if (client.hold !== null) for (const task of heldTasks) desire(client.hold, task);
  if (plan.isResubmitted === true) restoreFailures(turn, tasks);
  for (const task of heldTasks) if (task.state === "released") recommend(turn, task, "waiting");
  for (let i = desiredTasks.length - 1; i >= 0; i--) {
    const task = desiredTasks[i] as Task;
    if (task.state === "released") recommend(turn, task, "waiting");
    else reportTaskState(turn, client, task);
  }
  runTransitions(turn);
  if (plan.isResubmitted === true) dropUnneeded(turn, tasks);
  for (const task of tasks) {
    if (task === null || task.state !== "released") continue;
    if (task.whoWants === null && task.dependents === null) recommend(turn, task, "forgotten");
  }
  runTransitions(turn);
}
