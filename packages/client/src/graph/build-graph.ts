// Turns batches of packed calls into one columnar graph. A map of 10^5 calls becomes a handful of
// buffers here; nothing is done per task that can be done per batch.
import {
  type ConstraintSpec,
  type NativeGraph,
  Serialized,
  type TaskKey,
  type TaskTemplate,
  taskKey,
  wireKey,
} from "@acme/protocol";
import { clientLimits } from "../limits.js";
import { type CallBatch, itemBytes, type PackedTemplate, type PackedValue } from "./call-batch.js";
import { SharedBuffers } from "./references.js";

/**
 * Builds one graph. A key that occurs twice is one task.
 *
 * @param batches - at least one call in all
 * @param held - keys to desire although their batch is not desired
 */
export function buildGraph(
  batches: readonly CallBatch[],
  held: ReadonlySet<TaskKey> = new Set(),
): NativeGraph {
  const columns = new GraphColumns();
  for (const batch of batches) columns.add(batch, held);
  return columns.finish();
}

class GraphColumns {
  readonly #indexOf = new Map<TaskKey, number>();
  readonly #items: PackedValue[] = [];
  readonly #templates = new Interned<PackedTemplate>();
  readonly #constraints = new Interned<ConstraintSpec>();
  readonly #templateOf = new Column<number>();
  readonly #constraintOf = new Column<number>();
  readonly #retries = new Column<number>();
  readonly #userPriority = new Column<number>();
  readonly #buffers = new SharedBuffers();
  #desired: number[] = [];

  add(batch: CallBatch, held: ReadonlySet<TaskKey>): void {
    const first = this.#items.length;
    for (let i = 0; i < batch.keys.length; i++) {
      const key = batch.keys[i] as TaskKey;
      const index = this.#items.length;
      if (this.#indexOf.has(key)) continue;
      this.#indexOf.set(key, index);
      const item = batch.items[i] as PackedValue;
      this.#items.push(item);
      this.#buffers.add(index, item);
      if (batch.desired || held.has(key)) this.#desired.push(index);
    }
    const count = this.#items.length - first;
    if (count === 0) return;
    const { retries, userPriority } = batch.options;
    const constraint = constraintOf(batch);
    this.#templateOf.add(this.#templates.indexOf(batch.template.id, batch.template), count);
    this.#constraintOf.add(
      constraint === null
        ? -1
        : this.#constraints.indexOf(JSON.stringify(sorted(constraint)), constraint),
      count,
    );
    this.#retries.add(retries, count);
    this.#userPriority.add(userPriority, count);
  }

  finish(): NativeGraph {
    const index = new DependencyIndex(this.#indexOf);
    const rows = dependencyRows(this.#items, index);
    const templates = this.#templates.values.map((each) => wireTemplate(each, index));
    const slabs = layOutSlabs(this.#items);
    const { frames, ofTask } = this.#buffers;
    return {
      templates,
      keys: [...this.#indexOf.keys()].map(wireKey),
      external: index.external.map(wireKey),
      template_of: this.#templateOf.dense(),
      slab_tasks: slabs.slabTasks,
      items: Serialized.acme(slabs.frames),
      buffers: frames.length === 0 ? null : Serialized.acme(frames),
      buffer_of: ofTask,
      dependencies: rows === null ? null : Serialized.acme(rows),
      desired: this.#desired.length === this.#items.length ? "all" : this.#desired,
      constraints: this.#constraints.values.map((each) => each),
      constraint_of: this.#constraintOf.dense(),
      retries: this.#retries.sparse(0),
      user_priority: this.#userPriority.sparse(0),
    };
  }
}

/** Without a language workers of ours are meant. */
function constraintOf({ template, options }: CallBatch): ConstraintSpec | null {
  return template.lang === undefined
    ? options.constraint
    : { ...options.constraint, lang: template.lang };
}

function wireTemplate(template: PackedTemplate, index: DependencyIndex): TaskTemplate {
  const { frames, lang } = template;
  const header = { serializer: "pickle" };
  const body = lang === "py" ? new Serialized(header, frames) : Serialized.acme(frames);
  return { id: template.id, name: template.name, body, dependencies: index.of(template) };
}

/** Values by the text that identifies them, each with its place. */
class Interned<T> {
  readonly values: T[] = [];
  readonly #places = new Map<string, number>();

  indexOf(id: string, value: T): number {
    let place = this.#places.get(id);
    if (place === undefined) {
      place = this.values.push(value) - 1;
      this.#places.set(id, place);
    }
    return place;
  }
}

function sorted(constraint: ConstraintSpec): unknown {
  const { resources, ...rest } = constraint;
  return [Object.entries(rest).sort(), [...(resources ?? [])].sort()];
}

// Large graphs go as several updates, so that the scheduler works on other things in between. A
// task that a later update needs must survive until that one is applied: it is held (desired for
// that long), and the caller releases it afterwards.

interface GraphUpdates {
  /** In the order to send them; `desired` are the keys that count a desire each. */
  readonly updates: { readonly graph: NativeGraph; readonly desired: TaskKey[] }[];
  /** Desired by the updates only to survive until the last one: release them then. */
  readonly held: TaskKey[];
}

/** @param batches - every call after those it needs */
export function planUpdates(batches: readonly CallBatch[]): GraphUpdates {
  const parts = cut(batches);
  const heldOfPart =
    parts.length === 1 || batches.every(({ desired }) => desired)
      ? parts.map(() => new Set<TaskKey>())
      : findHeld(parts);
  const updates = parts.map((part, i) => {
    const held = heldOfPart[i] as Set<TaskKey>;
    // Not flatMap, which calls into the runtime of V8 for each key.
    const desired: TaskKey[] = [];
    for (const batch of part) if (batch.desired) for (const key of batch.keys) desired.push(key);
    for (const key of held) desired.push(key);
    return { graph: buildGraph(part, held), desired };
  });
  return { updates, held: heldOfPart.flatMap((held) => [...held]) };
}

function cut(batches: readonly CallBatch[]): CallBatch[][] {
  const parts: CallBatch[][] = [[]];
  const buffers = new Set<Uint8Array>();
  let tasks = 0;
  let bytes = 0;
  for (const batch of batches) {
    let start = 0;
    for (let i = 0; i < batch.items.length; i++) {
      const item = batch.items[i] as PackedValue;
      // The first goes whatever its size, and those that share its buffers go with it.
      if (tasks > 0) bytes += bytesBeyond(buffers, item);
      if (tasks >= clientLimits.graphUpdateTasks || bytes > clientLimits.graphUpdateBytes) {
        parts.at(-1)?.push(...slice(batch, start, i));
        parts.push([]);
        start = i;
        tasks = 0;
        bytes = 0;
        buffers.clear();
      }
      tasks += 1;
      for (let at = 1; at < item.frames.length; at++) buffers.add(item.frames[at] as Uint8Array);
    }
    parts.at(-1)?.push(...slice(batch, start, batch.items.length));
  }
  return parts;
}

/** What an item adds to an update that has these buffers already. */
function bytesBeyond(buffers: ReadonlySet<Uint8Array>, { frames }: PackedValue): number {
  let sum = 0;
  for (const frame of frames)
    if (buffers.size === 0 || !buffers.has(frame)) sum += frame.byteLength;
  return sum;
}

function slice(batch: CallBatch, start: number, end: number): CallBatch[] {
  if (start === end) return [];
  if (start === 0 && end === batch.items.length) return [batch];
  const keys = batch.keys.slice(start, end);
  return [{ ...batch, keys, items: batch.items.slice(start, end) }];
}

function findHeld(parts: readonly CallBatch[][]): Set<TaskKey>[] {
  const needed = new Set<TaskKey>();
  const heldOfPart: Set<TaskKey>[] = [];
  for (let p = parts.length - 1; p >= 0; p--) {
    const held = new Set<TaskKey>();
    for (const batch of parts[p] as CallBatch[]) {
      if (batch.desired) continue;
      for (const key of batch.keys) if (needed.has(key)) held.add(key);
    }
    heldOfPart[p] = held;
    for (const { template, items } of parts[p] as CallBatch[]) {
      for (const value of [template, ...items]) {
        for (const ref of value.refs) needed.add(taskKey(ref));
      }
    }
  }
  return heldOfPart;
}

// Lays items out in slabs of equally many tasks: per slab a frame of offsets and one of bytes. A
// slab lives in the scheduler as long as one of its tasks, so slabs are kept small.

interface Slabs {
  readonly slabTasks: number;
  /** u32 offsets (count + 1) and the items, alternating. */
  readonly frames: Uint8Array[];
}

/** @param items - never empty */
function layOutSlabs(items: readonly PackedValue[]): Slabs {
  const slabTasks = chooseSlabTasks(items);
  const frames: Uint8Array[] = [];
  for (let start = 0; start < items.length; start += slabTasks) {
    const count = Math.min(slabTasks, items.length - start);
    const offsets = new Uint32Array(count + 1);
    for (let i = 0; i < count; i++) {
      offsets[i + 1] = (offsets[i] as number) + itemBytes(items[start + i] as PackedValue);
    }
    const bytes = new Uint8Array(offsets[count] as number);
    for (let i = 0; i < count; i++) {
      const document = (items[start + i] as PackedValue).frames[0] as Uint8Array;
      bytes.set(document, offsets[i] as number);
    }
    frames.push(new Uint8Array(offsets.buffer), bytes);
  }
  return { slabTasks, frames };
}

/**
 * The largest power of two whose slabs stay within the limit. One huge item must not break up all
 * the others, so it stops at a minimum.
 */
function chooseSlabTasks(items: readonly PackedValue[]): number {
  let slabTasks: number = clientLimits.slabTasks;
  while (slabTasks >= items.length * 2) slabTasks /= 2;
  while (slabTasks > clientLimits.slabTasksMin && !fits(items, slabTasks)) slabTasks /= 2;
  return Math.max(1, slabTasks);
}

function fits(items: readonly PackedValue[], slabTasks: number): boolean {
  let bytes = 0;
  for (let i = 0; i < items.length; i++) {
    if (i % slabTasks === 0) bytes = 0;
    bytes += itemBytes(items[i] as PackedValue);
    if (bytes > clientLimits.slabBytes) return false;
  }
  return true;
}

// Which task needs which: from the keys met inside packed values to compressed sparse rows of
// indices, where indices beyond the graph's own keys name keys outside it.

class DependencyIndex {
  readonly external: TaskKey[] = [];
  readonly #own: ReadonlyMap<TaskKey, number>;
  readonly #external = new Map<TaskKey, number>();

  /** @param own - index of each key of the graph */
  constructor(own: ReadonlyMap<TaskKey, number>) {
    this.#own = own;
  }

  /** Indices of the keys met inside a value, each once. */
  of(value: PackedValue): number[] {
    if (value.refs.length === 0) return [];
    const found = new Set<number>();
    for (const ref of value.refs) found.add(this.#indexOf(taskKey(ref)));
    return [...found];
  }

  #indexOf(key: TaskKey): number {
    const own = this.#own.get(key);
    if (own !== undefined) return own;
    let index = this.#external.get(key);
    if (index === undefined) {
      index = this.external.push(key) - 1;
      this.#external.set(key, index);
    }
    return this.#own.size + index;
  }
}

/** Two frames, u32 offsets (n + 1) and u32 indices, or null if no task needs another. */
function dependencyRows(
  items: readonly PackedValue[],
  index: DependencyIndex,
): [Uint8Array, Uint8Array] | null {
  if (items.every((item) => item.refs.length === 0)) return null;
  const offsets = new Uint32Array(items.length + 1);
  const indices: number[] = [];
  for (let i = 0; i < items.length; i++) {
    const item = items[i] as PackedValue;
    if (item.refs.length > 0) for (const one of index.of(item)) indices.push(one);
    offsets[i + 1] = indices.length;
  }
  return [new Uint8Array(offsets.buffer), new Uint8Array(Uint32Array.from(indices).buffer)];
}

/** A property of every task: one value as long as all agree, else one per task. */
class Column<T> {
  #same: T | undefined;
  #each: T[] | null = null;
  #length = 0;

  add(value: T, count = 1): void {
    if (this.#length === 0) this.#same = value;
    if (this.#each === null && value !== this.#same) {
      this.#each = new Array<T>(this.#length).fill(this.#same as T);
    }
    if (this.#each !== null) for (let i = 0; i < count; i++) this.#each.push(value);
    this.#length += count;
  }

  /** One for all, or a list. */
  dense(): T | T[] {
    return this.#each ?? (this.#same as T);
  }

  /** One for all, or what differs from `standard`, by task. */
  sparse(standard: T): T | Map<number, T> {
    if (this.#each === null) return this.#same as T;
    const map = new Map<number, T>();
    for (let i = 0; i < this.#each.length; i++) {
      const value = this.#each[i] as T;
      if (value !== standard) map.set(i, value);
    }
    return map;
  }
}
