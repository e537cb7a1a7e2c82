// Serializes explicit graphs and delayed calls into batches, in dependency order. Intermediate tasks are not marked
// as desired (wanted by the client), so the scheduler can free their results. The entry points are `packDelayed` and
// `packTaskGraph`.
import { type TaskKey, taskKey } from "@acme/protocol";
import { Delayed } from "../delayed.js";
import { ArgumentError } from "../errors.js";
import { batchOptions, packerFor, type TaskOptions } from "../task-options.js";
import type { PackContext } from "./pack.js";
import { KeyReference, type RemoteValue } from "./references.js";
import type { AnyFunction, PackedValue, TaskBatch } from "./task-batch.js";

/** A task `[fn, ...args]` of an explicit graph, or a plain value. */
export type GraphTask = readonly [AnyFunction, ...unknown[]] | unknown;

/** Tasks by key, like Dask's low-level graphs. Tasks refer to each other with {@link ref}. */
export type TaskGraph = Readonly<Record<string, GraphTask>>;

interface Node {
  readonly key: TaskKey;
  readonly fn: AnyFunction;
  readonly args: readonly unknown[];
  readonly options: TaskOptions;
  readonly isDesired: boolean;
}

/** The key of a task on the cluster, from its key in the graph. */
type KeyMapper = (key: TaskKey) => TaskKey;

/** Packs delayed calls and all their dependencies. */
export async function packDelayed(
  roots: readonly Delayed[],
  context: PackContext,
  onCluster: KeyMapper,
): Promise<TaskBatch[]> {
  const callsByKey = new Map<TaskKey, Delayed>(roots.map((root) => [root.key, root]));
  const desired = new Set(callsByKey.keys());
  const batches = new Map<TaskKey, TaskBatch>();
  const queue = [...callsByKey.values()];
  const name = (value: RemoteValue) => {
    if (!(value instanceof Delayed)) return context.name(value);
    if (!callsByKey.has(value.key)) {
      callsByKey.set(value.key, value);
      queue.push(value);
    }
    return onCluster(value.key);
  };
  const graphContext: PackContext = { ...context, name, templates: new Map() };
  const toNode = ({ fn, args, options, key }: Delayed): Node => ({
    fn,
    args,
    options,
    key: onCluster(key),
    isDesired: desired.has(key),
  });
  for (let at = 0; at < queue.length; ) {
    const packing: Promise<TaskBatch[]>[] = [];
    // Packing discovers dependencies synchronously. Do not await here, so that all calls see the same
    // values.
    while (at < queue.length) {
      const level = queue.slice(at).map(toNode);
      at = queue.length;
      packing.push(packNodes(level, graphContext));
    }
    for (const batch of (await Promise.all(packing)).flat()) {
      batches.set(batch.keys[0] as TaskKey, batch);
    }
  }
  return sortTopologically(batches);
}

/**
 * Packs an explicit graph.
 *
 * @param desired - the keys whose results are wanted
 * @param onCluster - renames the graph's own keys; a `ref()` to an existing task is left unchanged
 * @throws ArgumentError for a wanted key that the graph does not have, or a cycle
 */
export async function packTaskGraph(
  graph: TaskGraph,
  desired: ReadonlySet<TaskKey>,
  context: PackContext,
  { onCluster, ...options }: TaskOptions & { readonly onCluster: KeyMapper },
): Promise<TaskBatch[]> {
  const name = (value: RemoteValue) => {
    if (!(value instanceof KeyReference)) return context.name(value);
    return Object.hasOwn(graph, value.key) ? onCluster(taskKey(value.key)) : value.key;
  };
  const missing = [...desired].filter((key) => !Object.hasOwn(graph, key));
  if (missing.length > 0) {
    throw new ArgumentError(
      `the graph has no task ${missing.join(", ")}, but it is among \`keys\``,
    );
  }
  const nodes = Object.entries(graph).map(([graphKey, task]) => {
    const key = taskKey(graphKey);
    const { fn, args } = toCall(task);
    return { fn, args, options, key: onCluster(key), isDesired: desired.has(key) };
  });
  const packed = await packNodes(nodes, { ...context, name, templates: new Map() });
  return sortTopologically(new Map(packed.map((batch) => [batch.keys[0] as TaskKey, batch])));
}

function toCall(task: GraphTask): Pick<Node, "fn" | "args"> {
  if (Array.isArray(task) && typeof task[0] === "function") {
    return { fn: task[0] as AnyFunction, args: task.slice(1) };
  }
  return { fn: itself, args: [task] };
}

/**
 * Returns one batch per node, in order. Similar calls are packed together, because a promise chain per call
 * would cost more than the packing itself.
 */
async function packNodes(nodes: readonly Node[], context: PackContext): Promise<TaskBatch[]> {
  const batches = new Array<TaskBatch>(nodes.length);
  const packing = groupSimilarCalls(nodes).map(async (indexes) => {
    const similarNodes = indexes.map((at) => nodes[at] as Node);
    const [{ fn, options }] = similarNodes as [Node];
    const calls = { fn, callArgs: similarNodes.map(({ args }) => args), shared: [] };
    const { template, packedArgs } = await packerFor(fn, options).pack(calls, context);
    for (const [at, { key, options, isDesired }] of similarNodes.entries()) {
      batches[indexes[at] as number] = {
        template,
        keys: [key],
        packedArgs: [packedArgs[at] as PackedValue],
        desired: isDesired,
        options: batchOptions(options),
      };
    }
  });
  await Promise.all(packing);
  return batches;
}

/** Groups node indices by function, number of arguments and number of ranks. */
function groupSimilarCalls(nodes: readonly Node[]): number[][] {
  const byFunction = new Map<AnyFunction, Map<string, number[]>>();
  for (const [at, { fn, args, options }] of nodes.entries()) {
    const byShape = byFunction.get(fn) ?? new Map<string, number[]>();
    const shape = `${args.length} ${options.ranks}`;
    const indexes = byShape.get(shape) ?? [];
    if (indexes.length === 0) byFunction.set(fn, byShape.set(shape, indexes));
    indexes.push(at);
  }
  return [...byFunction.values()].flatMap((byShape) => [...byShape.values()]);
}

/** Sorts batches topologically. Uses no recursion, so that long chains cannot overflow the stack. */
function sortTopologically(batches: ReadonlyMap<TaskKey, TaskBatch>): TaskBatch[] {
  const sorted: TaskBatch[] = [];
  const state = new Map<TaskKey, "open" | "done">();
  for (const root of batches.keys()) {
    const stack: TaskKey[] = [root];
    while (stack.length > 0) {
      const key = stack.at(-1) as TaskKey;
      const batch = batches.get(key);
      if (batch === undefined || state.get(key) === "done") {
        stack.pop();
      } else if (state.get(key) === "open") {
        state.set(key, "done");
        sorted.push(batch);
        stack.pop();
      } else {
        state.set(key, "open");
        for (const dependency of dependenciesOf(batch)) {
          if (state.get(dependency) === "open")
            throw new ArgumentError(`the graph has a cycle at ${dependency}`);
          if (state.get(dependency) === undefined) stack.push(dependency);
        }
      }
    }
  }
  return sorted;
}

function dependenciesOf({ template, packedArgs }: TaskBatch): TaskKey[] {
  const refs = (value: PackedValue) => value.refs.map(taskKey);
  return [...refs(template), ...packedArgs.flatMap(refs)];
}

const itself = (value: unknown): unknown => value;
