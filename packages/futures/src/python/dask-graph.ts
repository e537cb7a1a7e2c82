// `daskUpdates` translates a native graph into `update-graph` messages for Dask's own scheduler. Dask's annotations
// apply to a whole message, so tasks with different options are sent separately. Calls that cannot be pickled were
// already rejected during packing.
import { randomUUID } from "node:crypto";
import { type ConstraintSpec, type NativeGraph, Pickled, Serialized } from "@acme/protocol";
import {
  keyNode,
  type PickleNode,
  PyBuffer,
  PyTuple,
  pyCall,
  pyGlobal,
  writePickle,
} from "@acme/python";

/** An `update-graph` as dask's scheduler takes it. */
export type DaskUpdate = Readonly<Record<string, unknown>> & { readonly op: "update-graph" };

/** The messages for one graph, in order. */
export function daskUpdates(graph: NativeGraph): DaskUpdate[] {
  const options = optionKeysByTask(graph);
  return [...new Set(options)].map((group) => {
    const tasks = [...graph.keys.keys()].filter((index) => options[index] === group);
    return buildUpdate(graph, tasks, JSON.parse(group) as DaskAnnotations);
  });
}

/** Task options in the form of Dask annotations. */
interface DaskAnnotations {
  readonly workers?: readonly string[];
  readonly allow_other_workers?: boolean;
  readonly resources?: Readonly<Record<string, number>>;
  readonly retries?: number;
  readonly priority?: number;
}

/** Returns each task's options as JSON. An intermediate task takes the options of a dependent. */
function optionKeysByTask(graph: NativeGraph): string[] {
  const count = graph.keys.length;
  const perTask = graph.keys.map((_, index) => JSON.stringify(taskAnnotations(graph, index)));
  if (new Set(perTask).size <= 1 || graph.desired === "all") return perTask;
  const desired = new Set(graph.desired);
  const getDependencies = makeDependencyLookup(graph);
  // Iterate backwards, because tasks come after their dependencies.
  for (let index = count - 1; index >= 0; index--) {
    for (const dependency of getDependencies(index)) {
      if (dependency < count && !desired.has(dependency))
        perTask[dependency] = perTask[index] as string;
    }
  }
  return perTask;
}

function taskAnnotations(graph: NativeGraph, index: number): DaskAnnotations {
  const { constraint_of: constraintIndexes, retries, user_priority: priority } = graph;
  const constraint =
    graph.constraints[
      typeof constraintIndexes === "number"
        ? constraintIndexes
        : (constraintIndexes[index] as number)
    ];
  const { workers, allow_other_workers, lang } = constraint ?? ({} as ConstraintSpec);
  const resources = new Map(constraint?.resources ?? []);
  if (lang === "js") resources.set("LANG-js", 1);
  const retryCount = typeof retries === "number" ? retries : (retries.get(index) ?? 0);
  const taskPriority = typeof priority === "number" ? priority : (priority.get(index) ?? 0);
  return {
    ...(workers === undefined ? {} : { workers }),
    ...(allow_other_workers === true ? { allow_other_workers } : {}),
    ...(resources.size === 0 ? {} : { resources: Object.fromEntries(resources) }),
    ...(retryCount === 0 ? {} : { retries: retryCount }),
    ...(taskPriority === 0 ? {} : { priority: taskPriority }),
  };
}

function makeDependencyLookup(graph: NativeGraph): (index: number) => readonly number[] {
  const frames = graph.dependencies?.frames;
  const [offsets, indices] = (frames ?? []).map((frame) => new Uint32Array(frame.slice().buffer));
  return (index) => {
    const templateIndexes = graph.template_of;
    const template =
      graph.templates[
        typeof templateIndexes === "number" ? templateIndexes : (templateIndexes[index] as number)
      ];
    const perTask =
      offsets === undefined || indices === undefined
        ? []
        : indices.subarray(offsets[index], offsets[index + 1]);
    return [...(template?.dependencies ?? []), ...perTask];
  };
}

function buildUpdate(
  graph: NativeGraph,
  tasks: readonly number[],
  options: DaskAnnotations,
): DaskUpdate {
  const isWanted = graph.desired === "all" ? () => true : (index: number) => wanted.has(index);
  const wanted = new Set(graph.desired === "all" ? [] : graph.desired);
  const dsk = new Map(
    tasks.map((index) => [keyNode(graph.keys[index] as never), taskSpecNode(graph, index)]),
  );
  const expression = writePickle(buildGraphExpression(dsk), { outOfBandBytes: 4096 });
  const annotations = new Map(
    Object.entries(options).map(([name, value]) => [name, toAnnotationNode(value)]),
  );
  const writeable = expression.buffers.map(() => true);
  return {
    op: "update-graph",
    expr_ser: new Serialized({ serializer: "pickle", writeable }, [
      expression.bytes,
      ...expression.buffers,
    ]),
    keys: new Set(tasks.filter(isWanted).map((index) => graph.keys[index])),
    internal_priority: null,
    submitting_task: null,
    fifo_timeout: 0,
    actors: null,
    code: toPickled(PyTuple.of()),
    annotations: toPickled(annotations),
    span_metadata: toPickled(new Map()),
  };
}

/** Builds the pickled `LLGExpr`. Supplying a token saves Dask from hashing the whole graph. */
function buildGraphExpression(dsk: Map<PickleNode, PickleNode>): PickleNode {
  const kind = pyGlobal("dask._expr", "LLGExpr");
  return pyCall("dask._expr", "Expr._reconstruct", kind, dsk, randomUUID(), new Map());
}

const toPickled = (node: PickleNode): Pickled => Pickled.of(writePickle(node).bytes);

const toAnnotationNode = (value: unknown): PickleNode =>
  typeof value === "object" && value !== null && !Array.isArray(value)
    ? new Map(Object.entries(value) as [string, PickleNode][])
    : (value as PickleNode);

/** Returns a pickle node that loads the task's own nested pickle. */
function taskSpecNode(graph: NativeGraph, index: number): PickleNode {
  const {
    template_of: templateIndexes,
    slab_tasks: tasksPerSlab,
    items,
    buffer_of: bufferOf,
    buffers,
  } = graph;
  const template =
    graph.templates[
      typeof templateIndexes === "number" ? templateIndexes : (templateIndexes[index] as number)
    ];
  const [head, tail, ...sharedBuffers] = template?.body?.frames ?? [];
  const slab = Math.floor(index / tasksPerSlab);
  const offsets = new Uint32Array((items.frames[2 * slab] as Uint8Array).slice().buffer);
  const at = index % tasksPerSlab;
  const item = (items.frames[2 * slab + 1] as Uint8Array).subarray(offsets[at], offsets[at + 1]);
  const perTask = (bufferOf.get(index) ?? []).map((one) => buffers?.frames[one] as Uint8Array);
  const pickle = Buffer.concat([head as Uint8Array, item, tail as Uint8Array]);
  const allBuffers = [...sharedBuffers, ...perTask];
  if (allBuffers.length === 0) return pyCall("pickle", "loads", pickle);
  const header = new Map<PickleNode, PickleNode>([
    ["serializer", "pickle"],
    ["writeable", new PyTuple(allBuffers.map(() => true))],
  ]);
  const frames = [pickle, ...allBuffers.map((bytes) => new PyBuffer(bytes))];
  return pyCall("distributed.protocol.serialize", "merge_and_deserialize", header, frames);
}
