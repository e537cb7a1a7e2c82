// Turns batches of packed (serialized) calls into one columnar graph. The calls of a batch share a template: their
// function and shared arguments. A task is "desired" if the client wants its result. Work is done per batch wherever
// possible, so a map of 10^5 calls becomes a handful of buffers. `buildGraph` builds one graph, and `planUpdates`
// splits a large submission into several.
import {
  type ConstraintSpec,
  type NativeGraph,
  Serialized,
  type TaskKey,
  type TaskTemplate,
  taskKey,
  wireKey,
} from "@acme/protocol";
import { getOrInsert } from "@acme/runtime/values";
import { clientLimits } from "../limits.js";
import { SharedBuffers } from "./references.js";
import {
  documentBytes,
  type PackedTemplate,
  type PackedValue,
  type TaskBatch,
} from "./task-batch.js";

/**
 * Builds one graph. A key that occurs twice is one task.
 *
 * @param batches - at least one call in all
 * @param heldKeys - keys to desire although their batch is not desired
 */
export function buildGraph(
  batches: readonly TaskBatch[],
  heldKeys: ReadonlySet<TaskKey> = new Set(),
): NativeGraph {
  const columns = new GraphColumns();
  for (const batch of batches) columns.add(batch, heldKeys);
  return columns.finish();
}

/** Collects the tasks of one graph: `add` each batch, then call `finish` once. Constraint -1 means none. */
class GraphColumns {
  readonly #indexOf = new Map<TaskKey, number>();
  readonly #packedArgs: PackedValue[] = [];
  readonly #templates = new InternTable<PackedTemplate>();
  readonly #constraints = new InternTable<ConstraintSpec>();
  readonly #templateColumn = new Column<number>();
  readonly #constraintColumn = new Column<number>();
  readonly #retries = new Column<number>();
  readonly #userPriority = new Column<number>();
  readonly #buffers = new SharedBuffers();
  #desired: number[] = [];

  add(batch: TaskBatch, heldKeys: ReadonlySet<TaskKey>): void {
    const startIndex = this.#packedArgs.length;
    for (let i = 0; i < batch.keys.length; i++) {
      const key = batch.keys[i] as TaskKey;
      const index = this.#packedArgs.length;
      if (this.#indexOf.has(key)) continue;
      this.#indexOf.set(key, index);
      const args = batch.packedArgs[i] as PackedValue;
      this.#packedArgs.push(args);
      this.#buffers.add(index, args);
      if (batch.desired || heldKeys.has(key)) this.#desired.push(index);
    }
    const count = this.#packedArgs.length - startIndex;
    if (count === 0) return;
    const { retries, userPriority } = batch.options;
    const constraint = constraintOf(batch);
    this.#templateColumn.add(this.#templates.indexOf(batch.template.id, batch.template), count);
    this.#constraintColumn.add(
      constraint === null
        ? -1
        : this.#constraints.indexOf(JSON.stringify(canonicalConstraint(constraint)), constraint),
      count,
    );
    this.#retries.add(retries, count);
    this.#userPriority.add(userPriority, count);
  }

  finish(): NativeGraph {
    const index = new DependencyIndex(this.#indexOf);
    const rows = dependencyRows(this.#packedArgs, index);
    const templates = this.#templates.values.map((each) => wireTemplate(each, index));
    const slabs = layOutSlabs(this.#packedArgs);
    const { frames, ofTask } = this.#buffers;
    return {
      templates,
      keys: [...this.#indexOf.keys()].map(wireKey),
      external: index.external.map(wireKey),
      template_of: this.#templateColumn.dense(),
      slab_tasks: slabs.slabTasks,
      items: Serialized.acme(slabs.frames),
      buffers: frames.length === 0 ? null : Serialized.acme(frames),
      buffer_of: ofTask,
      dependencies: rows === null ? null : Serialized.acme(rows),
      desired: this.#desired.length === this.#packedArgs.length ? "all" : this.#desired,
      constraints: this.#constraints.values.map((each) => each),
      constraint_of: this.#constraintColumn.dense(),
      retries: this.#retries.sparse(0),
      user_priority: this.#userPriority.sparse(0),
    };
  }
}

/** Adds the template's language to the constraint. Tasks without a language run on acme workers. */
function constraintOf({ template, options }: TaskBatch): ConstraintSpec | null {
  return template.lang === undefined
    ? options.constraint
    : { ...options.constraint, lang: template.lang };
}

function wireTemplate(template: PackedTemplate, index: DependencyIndex): TaskTemplate {
  const { frames, lang } = template;
  const header = { serializer: "pickle" };
  const body = lang === "py" ? new Serialized(header, frames) : Serialized.acme(frames);
  return { id: template.id, name: template.name, body, dependencies: index.indicesFor(template) };
}

/** A list of distinct values, with an index by id. */
class InternTable<T> {
  readonly values: T[] = [];
  readonly #indexes = new Map<string, number>();

  indexOf(id: string, value: T): number {
    return getOrInsert(this.#indexes, id, () => this.values.push(value) - 1);
  }
}

function canonicalConstraint(constraint: ConstraintSpec): unknown {
  const { resources, ...rest } = constraint;
  return [Object.entries(rest).sort(), [...(resources ?? [])].sort()];
}

// A large graph is sent as several updates, so that the scheduler can do other work in between. A task that
// a later update depends on is "held": desired temporarily, and released by the caller afterwards.
interface GraphUpdates {
  /** The updates in sending order. Each adds a reference to its `desired` keys. */
  readonly updates: { readonly graph: NativeGraph; readonly desired: TaskKey[] }[];
  /** The keys to release after the last update. */
  readonly held: TaskKey[];
}

/** Splits batches into graph updates. Every call must come after its dependencies. */
export function planUpdates(batches: readonly TaskBatch[]): GraphUpdates {
  const groups = splitGraph(batches);
  const heldKeysByUpdate =
    groups.length === 1 || batches.every(({ desired }) => desired)
      ? groups.map(() => new Set<TaskKey>())
      : findHeldKeys(groups);
  const updates = groups.map((group, i) => {
    const held = heldKeysByUpdate[i] as Set<TaskKey>;
    // Not flatMap, which calls into the runtime of V8 for each key.
    const desired: TaskKey[] = [];
    for (const batch of group) if (batch.desired) for (const key of batch.keys) desired.push(key);
    for (const key of held) desired.push(key);
    return { graph: buildGraph(group, held), desired };
  });
  return { updates, held: heldKeysByUpdate.flatMap((held) => [...held]) };
}

function splitGraph(batches: readonly TaskBatch[]): TaskBatch[][] {
  const updates: TaskBatch[][] = [[]];
  const buffers = new Set<Uint8Array>();
  let taskCount = 0;
  let bytes = 0;
  for (const batch of batches) {
    let start = 0;
    for (let i = 0; i < batch.packedArgs.length; i++) {
      const args = batch.packedArgs[i] as PackedValue;
      // The byte limit excludes an update's first task, and any buffers that later tasks share with that
      // task.
      if (taskCount > 0) bytes += additionalBytes(buffers, args);
      if (taskCount >= clientLimits.graphUpdateTasks || bytes > clientLimits.graphUpdateBytes) {
        updates.at(-1)?.push(...slice(batch, start, i));
        updates.push([]);
        start = i;
        taskCount = 0;
        bytes = 0;
        buffers.clear();
      }
      taskCount += 1;
      for (let at = 1; at < args.frames.length; at++) buffers.add(args.frames[at] as Uint8Array);
    }
    updates.at(-1)?.push(...slice(batch, start, batch.packedArgs.length));
  }
  return updates;
}

/** Returns how many bytes a task's arguments add to an update that already contains `buffers`. */
function additionalBytes(buffers: ReadonlySet<Uint8Array>, { frames }: PackedValue): number {
  let sum = 0;
  for (const frame of frames)
    if (buffers.size === 0 || !buffers.has(frame)) sum += frame.byteLength;
  return sum;
}

function slice(batch: TaskBatch, start: number, end: number): TaskBatch[] {
  if (start === end) return [];
  if (start === 0 && end === batch.packedArgs.length) return [batch];
  const keys = batch.keys.slice(start, end);
  return [{ ...batch, keys, packedArgs: batch.packedArgs.slice(start, end) }];
}

function findHeldKeys(updates: readonly TaskBatch[][]): Set<TaskKey>[] {
  const neededKeys = new Set<TaskKey>();
  const heldKeysByUpdate: Set<TaskKey>[] = [];
  for (let p = updates.length - 1; p >= 0; p--) {
    const held = new Set<TaskKey>();
    for (const batch of updates[p] as TaskBatch[]) {
      if (batch.desired) continue;
      for (const key of batch.keys) if (neededKeys.has(key)) held.add(key);
    }
    heldKeysByUpdate[p] = held;
    for (const { template, packedArgs } of updates[p] as TaskBatch[]) {
      for (const value of [template, ...packedArgs]) {
        for (const ref of value.refs) neededKeys.add(taskKey(ref));
      }
    }
  }
  return heldKeysByUpdate;
}

// The arguments of a graph, split into slabs with the same number of tasks. Each slab has a frame of
// offsets and a frame of bytes. Slabs are small, because the scheduler keeps a slab until all its tasks are
// gone.
interface Slabs {
  readonly slabTasks: number;
  /** u32 offsets (count + 1) and the arguments, alternating. */
  readonly frames: Uint8Array[];
}

/** @param packedArgs - must not be empty */
function layOutSlabs(packedArgs: readonly PackedValue[]): Slabs {
  const slabTasks = chooseSlabTasks(packedArgs);
  const frames: Uint8Array[] = [];
  for (let start = 0; start < packedArgs.length; start += slabTasks) {
    const count = Math.min(slabTasks, packedArgs.length - start);
    const offsets = new Uint32Array(count + 1);
    for (let i = 0; i < count; i++) {
      offsets[i + 1] = (offsets[i] as number) + documentBytes(packedArgs[start + i] as PackedValue);
    }
    const bytes = new Uint8Array(offsets[count] as number);
    for (let i = 0; i < count; i++) {
      const document = (packedArgs[start + i] as PackedValue).frames[0] as Uint8Array;
      bytes.set(document, offsets[i] as number);
    }
    frames.push(new Uint8Array(offsets.buffer), bytes);
  }
  return { slabTasks, frames };
}

/**
 * Returns the number of tasks per slab: the largest power of two that keeps slabs within the size limit. It
 * has a minimum, so that one huge argument does not make all slabs tiny.
 */
function chooseSlabTasks(packedArgs: readonly PackedValue[]): number {
  let slabTasks: number = clientLimits.slabTasks;
  while (slabTasks >= packedArgs.length * 2) slabTasks /= 2;
  while (slabTasks > clientLimits.slabTasksMin && !fitsInSlabs(packedArgs, slabTasks))
    slabTasks /= 2;
  return Math.max(1, slabTasks);
}

function fitsInSlabs(packedArgs: readonly PackedValue[], slabTasks: number): boolean {
  let bytes = 0;
  for (let i = 0; i < packedArgs.length; i++) {
    if (i % slabTasks === 0) bytes = 0;
    bytes += documentBytes(packedArgs[i] as PackedValue);
    if (bytes > clientLimits.slabBytes) return false;
  }
  return true;
}

// Converts dependency keys to indices, for the graph's compressed sparse rows. Indices past the graph's own
// keys refer to the `external` list.
class DependencyIndex {
  readonly external: TaskKey[] = [];
  readonly #indexOfKey: ReadonlyMap<TaskKey, number>;
  readonly #external = new Map<TaskKey, number>();

  /** @param indexByKey - index of each key of the graph */
  constructor(indexByKey: ReadonlyMap<TaskKey, number>) {
    this.#indexOfKey = indexByKey;
  }

  /** Returns the distinct indices of the keys that a value refers to. */
  indicesFor(value: PackedValue): number[] {
    if (value.refs.length === 0) return [];
    const indexSet = new Set<number>();
    for (const ref of value.refs) indexSet.add(this.#indexOf(taskKey(ref)));
    return [...indexSet];
  }

  #indexOf(key: TaskKey): number {
    const localIndex = this.#indexOfKey.get(key);
    if (localIndex !== undefined) return localIndex;
    const index = getOrInsert(this.#external, key, () => this.external.push(key) - 1);
    return this.#indexOfKey.size + index;
  }
}

/** Two frames, u32 offsets (n + 1) and u32 indices, or null if no task needs another. */
function dependencyRows(
  packedArgs: readonly PackedValue[],
  index: DependencyIndex,
): [Uint8Array, Uint8Array] | null {
  if (packedArgs.every((args) => args.refs.length === 0)) return null;
  const offsets = new Uint32Array(packedArgs.length + 1);
  const indices: number[] = [];
  for (let i = 0; i < packedArgs.length; i++) {
    const args = packedArgs[i] as PackedValue;
    if (args.refs.length > 0) for (const one of index.indicesFor(args)) indices.push(one);
    offsets[i + 1] = indices.length;
  }
  return [new Uint8Array(offsets.buffer), new Uint8Array(Uint32Array.from(indices).buffer)];
}

/** A per-task property, stored as a single value as long as all tasks have the same. */
class Column<T> {
  #common: T | undefined;
  #perTask: T[] | null = null;
  #length = 0;

  add(value: T, count = 1): void {
    if (this.#length === 0) this.#common = value;
    if (this.#perTask === null && value !== this.#common) {
      this.#perTask = new Array<T>(this.#length).fill(this.#common as T);
    }
    if (this.#perTask !== null) for (let i = 0; i < count; i++) this.#perTask.push(value);
    this.#length += count;
  }

  /** Returns the common value, or a list with one value per task. */
  dense(): T | T[] {
    return this.#perTask ?? (this.#common as T);
  }

  /** Returns the common value, or the values that differ from `defaultValue` by task index. */
  sparse(defaultValue: T): T | Map<number, T> {
    if (this.#perTask === null) return this.#common as T;
    const map = new Map<number, T>();
    for (let i = 0; i < this.#perTask.length; i++) {
      const value = this.#perTask[i] as T;
      if (value !== defaultValue) map.set(i, value);
    }
    return map;
  }
}
