// The schema of "native" graphs, which acme clients send to the scheduler. A "template" holds a function
// and its shared arguments, and an "item" holds one task's own arguments. Items are packed into buffers
// called "slabs", so a map of 100,000 calls takes only a few buffers.
import { fieldLimits } from "../limits.js";
import { Serialized } from "../wire/payloads.js";
import {
  amount,
  bool,
  bytes,
  count,
  either,
  integerIn,
  key,
  list,
  literal,
  mapOf,
  name,
  nullable,
  number,
  optional,
  record,
  serialized,
} from "./schema.js";

/** Where and how tasks may run. The scheduler keeps one copy of equal constraints. */
const constraintSpec = record({
  lang: optional(name),
  /** Addresses, names or hosts, as dask's `workers=`. */
  workers: optional(list(name)),
  allow_other_workers: optional(bool),
  resources: optional(mapOf(name, amount)),
  slots: optional(integerIn(1, fieldLimits.slots)),
  executor: optional(name),
  max_duration_ms: optional(amount),
  memory_bytes: optional(amount),
});
export type ConstraintSpec = ReturnType<typeof constraintSpec>;

/** A function and its shared arguments, identified by hash. All its tasks share `dependencies`. */
const taskTemplate = record({
  id: name,
  name,
  /** Null if the scheduler already holds the body for another of this client's tasks. */
  body: nullable(serialized),
  dependencies: list(count),
});
export type TaskTemplate = ReturnType<typeof taskTemplate>;

const constraintIndex = integerIn(-1, 2 ** 32);

export const nativeGraph = record({
  templates: list(taskTemplate),
  keys: list(key),
  /** Keys outside this graph that it depends on. */
  external: list(key),
  /** Index into `templates`: one for all tasks, or one per task. */
  template_of: either(count, list(count)),
  /** How many tasks one slab of items holds. */
  slab_tasks: integerIn(1, 2 ** 32),
  /** Two frames per slab: count + 1 little-endian u32 offsets, then the items concatenated. */
  items: serialized,
  buffers: nullable(serialized),
  /** Maps a task to the frames of `buffers` that it needs, in order. Tasks without buffers are omitted. */
  buffer_of: mapOf(count, list(count)),
  /** Two frames: n + 1 u32 offsets, and u32 indices. Index i is keys[i] if i < n, else external[i - n]. */
  dependencies: nullable(serialized),
  /** Which of `keys` the client wants. */
  desired: either(literal("all"), list(count)),
  constraints: list(constraintSpec),
  /** Index into `constraints`, or -1 for no constraint. */
  constraint_of: either(constraintIndex, list(constraintIndex)),
  retries: either(count, mapOf(count, count)),
  user_priority: either(number, mapOf(count, number)),
});
export type NativeGraph = ReturnType<typeof nativeGraph>;

/** The run spec that an acme worker receives for a task of a native graph. */
export const nativeRunSpec = record({
  template: name,
  items: bytes,
  buffers: optional(serialized),
  /** True to run the task alone in a child process, because it was on a worker that died. */
  isolate: optional(bool),
});
export type NativeRunSpec = ReturnType<typeof nativeRunSpec>;

/** The size of each task's dummy arguments in `outlineGraph`. */
const itemBytes = 4;

/**
 * Builds a graph with a dummy function that cannot be run, for warm-up, tests and benchmarks.
 *
 * @param rows - for each task, the indices of its dependencies
 * @param overrides - fields that override the defaults
 */
export function outlineGraph(
  keys: readonly string[],
  rows: readonly (readonly number[])[] = [],
  overrides: Partial<NativeGraph> = {},
): NativeGraph {
  const offsets = Uint32Array.from({ length: keys.length + 1 }, (_, i) => i * itemBytes);
  const items = [new Uint8Array(offsets.buffer), new Uint8Array(keys.length * itemBytes)];
  const body = Serialized.acme([new Uint8Array(100)]);
  return {
    templates: [{ id: "0123456789abcdef", name: "f", body, dependencies: [] }],
    keys: [...keys],
    external: [],
    template_of: 0,
    slab_tasks: Math.max(1, keys.length),
    items: Serialized.acme(items),
    buffers: null,
    buffer_of: new Map(),
    dependencies: rows.some(({ length }) => length > 0)
      ? Serialized.acme(encodeSparseRows(rows))
      : null,
    desired: "all",
    constraints: [],
    constraint_of: -1,
    retries: 0,
    user_priority: 0,
    ...overrides,
  };
}

function encodeSparseRows(rows: readonly (readonly number[])[]): Uint8Array[] {
  const offsets = new Uint32Array(rows.length + 1);
  for (const [i, row] of rows.entries()) offsets[i + 1] = (offsets[i] as number) + row.length;
  const indices = Uint32Array.from(rows.flat());
  return [new Uint8Array(offsets.buffer), new Uint8Array(indices.buffer)];
}
