// Containers that scale to millions of tasks. A relation links an object to others, and allocates a
// container only when needed, because a one-element Set is half the size of a task. Tables and sets are
// sharded, because resizing a Map or Set with millions of entries blocks for a second.
//
// In order: `Relation` and its functions, `PriorityHeap`, `TaskTable`, `TaskSet`, and `rotate`.
import type { TaskKey } from "@acme/protocol";

/** null, one item, a small array, or a Set above {@link maxArrayLength}; items are never arrays. */
export type Relation<T extends object> = null | T | T[] | Set<T>;

const maxArrayLength = 16;

const noItems: readonly never[] = Object.freeze([]);

/** Adds `item` unless it is present, and returns the updated relation. */
export function withItem<T extends object>(relation: Relation<T>, item: T): Relation<T> {
  if (relation === null) return item;
  if (relation instanceof Set) return relation.add(item);
  if (!Array.isArray(relation)) return relation === item ? relation : [relation, item];
  if (relation.includes(item)) return relation;
  if (relation.length >= maxArrayLength) return new Set(relation).add(item);
  relation.push(item);
  return relation;
}

/** Removes `item` if it is present, and returns the updated relation. */
export function withoutItem<T extends object>(relation: Relation<T>, item: T): Relation<T> {
  if (relation === null) return null;
  if (relation instanceof Set) {
    relation.delete(item);
    return relation.size === 0 ? null : relation;
  }
  if (!Array.isArray(relation)) return relation === item ? null : relation;
  const at = relation.indexOf(item);
  if (at < 0) return relation;
  if (relation.length === 2) return relation[1 - at] as T;
  relation.splice(at, 1);
  return relation;
}

export function has<T extends object>(relation: Relation<T>, item: T): boolean {
  if (relation === null) return false;
  if (relation instanceof Set) return relation.has(item);
  return Array.isArray(relation) ? relation.includes(item) : relation === item;
}

export function sizeOf<T extends object>(relation: Relation<T>): number {
  if (relation === null) return 0;
  if (relation instanceof Set) return relation.size;
  return Array.isArray(relation) ? relation.length : 1;
}

export function firstItem<T extends object>(relation: Relation<T>): T | null {
  if (relation === null) return null;
  if (relation instanceof Set) return relation.values().next().value ?? null;
  return Array.isArray(relation) ? (relation[0] as T) : relation;
}

/**
 * Sets up to this size are copied to arrays for iteration. A loop that sees both Sets and arrays is slow,
 * because V8 then allocates an object per item.
 */
const maxCopiedSetSize = 1_000;

/** The items to loop over. The relation must not change meanwhile: see {@link copyItems}. */
export function itemsOf<T extends object>(relation: Relation<T>): Iterable<T> & object {
  if (relation === null) return noItems;
  if (Array.isArray(relation)) return relation;
  if (!(relation instanceof Set)) return [relation];
  return relation.size > maxCopiedSetSize ? relation : [...relation];
}

/** Returns up to `count` consecutive items, starting at index `from` and wrapping around. */
export function sampleFrom<T extends object>(
  relation: Relation<T>,
  from: number,
  count: number,
): T[] {
  const items = copyItems(relation);
  if (items.length <= count) return items;
  return Array.from({ length: count }, (_, i) => items[(from + i) % items.length] as T);
}

/** Copies the items into a new array, for loops that modify the relation. */
export function copyItems<T extends object>(relation: Relation<T>): T[] {
  if (relation === null) return [];
  return relation instanceof Set || Array.isArray(relation) ? [...relation] : [relation];
}

/** A binary min-heap, used through `heapPush` and `heapPop`. `orders[i]` is the sort value of `items[i]`. */
export class PriorityHeap<T> {
  orders: number[] = [];
  items: T[] = [];
}

export function heapPush<T>(heap: PriorityHeap<T>, order: number, item: T): void {
  const { orders, items } = heap;
  let at = items.length;
  orders.push(order);
  items.push(item);
  while (at > 0) {
    const parent = (at - 1) >> 1;
    if ((orders[parent] as number) <= order) break;
    orders[at] = orders[parent] as number;
    items[at] = items[parent] as T;
    at = parent;
  }
  orders[at] = order;
  items[at] = item;
}

/** Removes and returns the item with the lowest order. The heap must not be empty. */
export function heapPop<T>(heap: PriorityHeap<T>): T {
  const { orders, items } = heap;
  const top = items[0] as T;
  const order = orders.pop() as number;
  const item = items.pop() as T;
  const length = items.length;
  if (length === 0) return top;
  let at = 0;
  for (let child = 1; child < length; child = 2 * at + 1) {
    const right = child + 1;
    if (right < length && (orders[right] as number) < (orders[child] as number)) child = right;
    if ((orders[child] as number) >= order) break;
    orders[at] = orders[child] as number;
    items[at] = items[child] as T;
    at = child;
  }
  orders[at] = order;
  items[at] = item;
  return top;
}

const shardCount = 256;

/** All tasks by key. */
export class TaskTable<Task extends { readonly key: TaskKey }> {
  shards: Map<TaskKey, Task>[] = Array.from({ length: shardCount }, () => new Map());
  size = 0;

  get(key: TaskKey): Task | undefined {
    return (this.shards[shardIndex(key)] as Map<TaskKey, Task>).get(key);
  }

  add(task: Task): void {
    (this.shards[shardIndex(task.key)] as Map<TaskKey, Task>).set(task.key, task);
    this.size += 1;
  }

  delete(task: Task): void {
    if ((this.shards[shardIndex(task.key)] as Map<TaskKey, Task>).delete(task.key)) this.size -= 1;
  }

  *keys(): IterableIterator<TaskKey> {
    for (const shard of this.shards) yield* shard.keys();
  }

  *values(): IterableIterator<Task> {
    for (const shard of this.shards) yield* shard.values();
  }
}

// The last characters differ most between the keys of one map.
function shardIndex(key: string): number {
  const end = key.length;
  const a = end > 0 ? key.charCodeAt(end - 1) : 0;
  const b = end > 1 ? key.charCodeAt(end - 2) : 0;
  const c = end > 2 ? key.charCodeAt(end - 3) : 0;
  return (a * 31 + b * 17 + c * 7 + end) & (shardCount - 1);
}

/** Each shard covers 2^shardBits consecutive order values. */
const shardBits = 14;

/** A large set of tasks, sharded by creation order. The current task may be deleted during iteration. */
export class TaskSet<Task extends { readonly order: number }> {
  shards: Map<number, Set<Task>> = new Map();
  size = 0;

  has(task: Task): boolean {
    return this.shards.get(task.order >> shardBits)?.has(task) === true;
  }

  add(task: Task): void {
    const shardNumber = task.order >> shardBits;
    let shard = this.shards.get(shardNumber);
    if (shard === undefined) {
      shard = new Set();
      this.shards.set(shardNumber, shard);
    }
    const previousSize = shard.size;
    shard.add(task);
    this.size += shard.size - previousSize;
  }

  delete(task: Task): boolean {
    const shardNumber = task.order >> shardBits;
    const shard = this.shards.get(shardNumber);
    if (shard === undefined || !shard.delete(task)) return false;
    this.size -= 1;
    if (shard.size === 0) this.shards.delete(shardNumber);
    return true;
  }

  *[Symbol.iterator](): IterableIterator<Task> {
    for (const shard of this.shards.values()) yield* shard;
  }
}

/** Returns the first members of a set and moves them to its end, for round-robin iteration. */
export function rotate<T>(set: Set<T>, maxCount: number): T[] {
  const rotated: T[] = [];
  for (const member of set) {
    if (rotated.length >= maxCount) break;
    rotated.push(member);
    set.delete(member);
  }
  for (const member of rotated) set.add(member);
  return rotated;
}
