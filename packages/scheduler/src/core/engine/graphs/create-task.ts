// Creates and removes tasks, along with their groups, prefixes and constraints (restrictions on where they
// may run). Tasks with one prefix share a duration estimate, as with Dask's TaskPrefix. A new task is
// `released` until the caller starts it.
//
// `createTask` and `dropTask` are the entry points. A new task's group comes from a `GroupFinder`, and its
// constraint from `internConstraint`.

import { type ConstraintSpec, keySplit, ownKey, type TaskKey, wireKey } from "@acme/protocol";
import { getOrInsert } from "@acme/runtime/values";
import { coreLimits } from "../../limits.js";
import { ensureOpenWorkers } from "../../policy/open-workers.js";
import { Constraint, hasFlag, Task, TaskGroup, TaskPrefix } from "../model.js";
import type { EngineState } from "../state.js";
import { flag, stateCode, type TaskStateName } from "../task-flags.js";
import { adjustStateCounts, changeState, markTouched } from "../task-states.js";
import type { Turn } from "../turn.js";
import { Slab, Template } from "./run-specs.js";

/** Returns the shared constraint for a spec, creating it if necessary. */
export function internConstraint(state: EngineState, spec: Constraint["spec"]): Constraint {
  if (spec.workers?.length === 0) {
    // As in Dask, an empty list allows any worker.
    const { workers: _, ...rest } = spec;
    return internConstraint(state, rest);
  }
  const id = constraintId(spec);
  return getOrInsert(
    state.constraints,
    id,
    () => new Constraint(id, spec, ensureOpenWorkers(state, spec.lang ?? "")),
  );
}

export function createTask(
  state: EngineState,
  key: TaskKey,
  group: TaskGroup,
  constraint: Constraint,
): Task {
  const task = new Task(key, group, constraint);
  state.tasks.add(task);
  addToGroup(state, group);
  // An unused constraint may have been removed since the caller looked it up.
  if (constraint.size === 0) state.constraints.set(constraint.id, constraint);
  constraint.size += 1;
  return task;
}

/** Creates a task for a value that is already in memory, such as scattered data. */
export function createInMemoryTask(turn: Turn, key: TaskKey): Task {
  const { state } = turn;
  const ownedKey = ownKey(key);
  const group = new GroupFinder(state).findGroup(ownedKey);
  const task = createTask(state, ownedKey, group, internConstraint(state, {}));
  task.order = state.nextOrder;
  state.nextOrder += 1;
  changeState(state, task, "memory");
  markTouched(turn, task);
  return task;
}

/** Removes a task, and any group, constraint or function template that no other task uses. */
export function dropTask(state: EngineState, task: Task): void {
  state.tasks.delete(task);
  if (hasFlag(task, flag.actor)) state.actors.delete(task);
  removeFromGroup(state, task.group, task.state);
  task.constraint.size -= 1;
  if (task.constraint.size === 0) state.constraints.delete(task.constraint.id);
  task.spec?.release(task.item);
  if (task.spec instanceof Slab && task.spec.live === 0) dropTemplates(state, task.spec);
  task.spec = null;
}

function dropTemplates(state: EngineState, slab: Slab): void {
  const templates = slab.templates instanceof Template ? [slab.templates] : slab.templates;
  for (const template of new Set(templates)) {
    template.slabs -= 1;
    if (template.slabs === 0) state.templates.delete(template.id);
  }
}

/**
 * Finds the groups for a graph's keys. Consecutive keys usually differ only in a trailing number, so the
 * last group is cached to avoid splitting each key.
 */
export class GroupFinder {
  #stem = "";
  #group: TaskGroup | null = null;
  readonly #state: EngineState;

  constructor(state: EngineState) {
    this.#state = state;
  }

  findGroup(key: TaskKey): TaskGroup {
    const stem = numberedStem(key);
    if (stem !== "" && stem === this.#stem && this.#group !== null) return this.#group;
    const group = this.#find(key);
    this.#stem = stem;
    this.#group = group;
    return group;
  }

  #find(key: TaskKey): TaskGroup {
    const wire = wireKey(key);
    const prefix = keySplit(key);
    const head = Array.isArray(wire) ? wire[0] : null;
    return getOrCreateGroup(this.#state, typeof head === "string" ? head : prefix, prefix);
  }
}

/** `inc-a1b2-17` → `inc-a1b2-`; empty unless the key ends in a dash and digits. */
function numberedStem(key: string): string {
  let at = key.length;
  while (at > 0) {
    const code = key.charCodeAt(at - 1);
    if (code < 48 || code > 57) break;
    at -= 1;
  }
  return at < key.length && at > 1 && key.charCodeAt(at - 1) === 45 ? key.slice(0, at) : "";
}

/** Two specs with the same content have the same id. */
function constraintId(spec: ConstraintSpec): string {
  return JSON.stringify([
    spec.lang ?? null,
    spec.workers === undefined ? null : [...new Set(spec.workers)].sort(),
    spec.allow_other_workers === true,
    spec.resources === undefined
      ? null
      : [...spec.resources].sort((a, b) => (a[0] < b[0] ? -1 : 1)),
    spec.slots ?? 1,
    spec.executor ?? null,
    spec.max_duration_ms ?? null,
    spec.memory_bytes ?? null,
  ]);
}

/** Returns the prefix with this name, creating it if necessary. */
function getOrCreatePrefix(state: EngineState, name: string): TaskPrefix {
  const existing = state.prefixes.get(name);
  if (existing !== undefined) return existing;
  if (state.prefixes.size >= coreLimits.prefixes) dropUnusedPrefixes(state);
  const prefix = new TaskPrefix(name, state.settings.unknownDurationMs);
  const defaultMs = state.settings.defaultDurationsMs.get(name);
  if (defaultMs !== undefined) prefix.durationUs = Math.round(defaultMs * 1000);
  state.prefixes.set(name, prefix);
  return prefix;
}

/** Returns the group with this name, creating it if necessary. */
function getOrCreateGroup(state: EngineState, name: string, prefix: string): TaskGroup {
  return getOrInsert(
    state.groups,
    name,
    () => new TaskGroup(name, getOrCreatePrefix(state, prefix)),
  );
}

/** Counts a new, released task in its group and prefix. */
function addToGroup(state: EngineState, group: TaskGroup): void {
  const { prefix } = group;
  // An empty group or prefix may have been removed since the caller looked it up.
  if (group.size === 0) state.groups.set(group.name, group);
  if (prefix.size === 0) state.prefixes.set(prefix.name, prefix);
  group.size += 1;
  prefix.size += 1;
  prefix.created += 1;
  adjustStateCounts(state, prefix, stateCode("released"), 1);
}

/** Subtracts a task in state `lastState` from the counts, and removes its group if that is now empty. */
function removeFromGroup(state: EngineState, group: TaskGroup, lastState: TaskStateName): void {
  const { prefix } = group;
  group.size -= 1;
  prefix.size -= 1;
  adjustStateCounts(state, prefix, stateCode(lastState), -1);
  if (prefix.size === 0) prefix.created = prefix.failed = 0;
  if (group.size > 0) return;
  state.groups.delete(group.name);
  group.dependencies = new Set();
}

function dropUnusedPrefixes(state: EngineState): void {
  for (const prefix of state.prefixes.values()) {
    if (prefix.size === 0) state.prefixes.delete(prefix.name);
  }
}
