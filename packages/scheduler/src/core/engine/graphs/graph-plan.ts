// Validates the graphs of acme clients and converts them to a GraphPlan, before any state changes. A
// "template" is a function with its shared arguments, and a "slab" holds the arguments of many tasks.
//
// Also splits large plans into parts, in execution order, omitting tasks that no desired key needs. Tasks
// needed by later parts are kept alive and started immediately, so that the last part costs no more than
// the first.
//
// `planNative` does the first job ("native" means from an acme client). `splitGraph` and `planForPart` do the
// second.

import {
  type DependencyRows,
  type NativeGraph,
  type TaskKey,
  taskKey,
  type WireKey,
} from "@acme/protocol";
import { ownedBytes } from "@acme/runtime/values";
import type { GraphPlan, GraphSplit } from "../model.js";
import type { EngineState } from "../state.js";
import { Slab, Template } from "./run-specs.js";

type Spec = NativeGraph["constraints"][number];

/** Returns the plan field that names the running task, if any, that submitted the graph. */
export const submittedBy = (key: WireKey | null | undefined): Pick<GraphPlan, "submittedBy"> =>
  key == null ? {} : { submittedBy: taskKey(key) };

/** A graph that cannot be applied; the message goes to the client. */
export class BadGraph extends Error {}

const nativeLang: Spec = { lang: "js" };

export function planNative(state: EngineState, graph: NativeGraph): GraphPlan {
  const keys = graph.keys.map((key) => taskKey(key));
  const externals = graph.external.map((key) => taskKey(key));
  const templates = graph.templates.map((entry) => internTemplate(state, entry));
  const slabs = makeSlabs(graph, templates);
  const rows = dependencyRows(graph, keys.length + externals.length);
  const specs = graph.constraints.map((spec) => ({ ...nativeLang, ...spec }));
  const { constraint_of: constraintOf, retries, user_priority: priority } = graph;
  check(
    typeof constraintOf === "number" || constraintOf.length === keys.length,
    "constraint_of has another length than keys",
  );
  return {
    keys,
    externals,
    rows,
    desired: graph.desired,
    ranks: null,
    keysPerTask: 1,
    slabs,
    constraintOf(index) {
      const at = typeof constraintOf === "number" ? constraintOf : (constraintOf[index] as number);
      return at < 0 ? nativeLang : (specs[at] ?? nativeLang);
    },
    fill(task, index) {
      const slab = slabs[Math.floor(index / graph.slab_tasks)] as Slab;
      task.spec = slab;
      task.item = index % graph.slab_tasks;
      slab.use(task.item);
      slab.templateAt(task.item).tasks += 1;
      if (slab.live === 1) registerTemplates(state, slab);
      task.retries = typeof retries === "number" ? retries : (retries.get(index) ?? 0);
      task.userPriority = typeof priority === "number" ? priority : (priority.get(index) ?? 0);
    },
  };
}

function check(condition: boolean, message: string): asserts condition {
  if (!condition) throw new BadGraph(message);
}

function internTemplate(
  state: EngineState,
  entry: NativeGraph["templates"][number],
): { template: Template; dependencies: readonly number[] } {
  const existing = state.templates.get(entry.id);
  if (existing !== undefined) return { template: existing, dependencies: entry.dependencies };
  check(
    entry.body !== null,
    `the template ${entry.name} is no longer stored: it must be sent again`,
  );
  const template = new Template(entry.id, entry.name, entry.body);
  check(!template.isPickle || entry.body.frames.length >= 2, "a Python template lacks frames");
  return { template, dependencies: entry.dependencies };
}

/** Registers a slab's templates when its first task is created. */
function registerTemplates(state: EngineState, slab: Slab): void {
  const templates = slab.templates instanceof Template ? [slab.templates] : slab.templates;
  for (const template of new Set(templates)) {
    template.slabs += 1;
    state.templates.set(template.id, template);
  }
}

function makeSlabs(graph: NativeGraph, templates: { template: Template }[]): Slab[] {
  const n = graph.keys.length;
  const tasksPerSlab = graph.slab_tasks;
  check(tasksPerSlab > 0, "slab_tasks must be positive");
  const { frames } = graph.items;
  const count = Math.ceil(n / tasksPerSlab);
  check(frames.length === 2 * count, `items has ${frames.length} frames, expected ${2 * count}`);
  const { template_of: templateIndices } = graph;
  check(
    typeof templateIndices === "number" || templateIndices.length === n,
    "template_of has another length than keys",
  );
  const templateAt = (index: number): Template => {
    const entry = templates[index];
    check(entry !== undefined, `there is no template ${index}`);
    return entry.template;
  };
  const slabs: Slab[] = [];
  for (let i = 0; i < count; i++) {
    const tasks = Math.min(tasksPerSlab, n - i * tasksPerSlab);
    const offsets = asUint32Array(frames[2 * i] as Uint8Array);
    const bytes = ownedBytes(frames[2 * i + 1] as Uint8Array);
    checkOffsets(offsets, tasks + 1, bytes.byteLength);
    const slabTemplates =
      typeof templateIndices === "number"
        ? templateAt(templateIndices)
        : templateIndices.slice(i * tasksPerSlab, i * tasksPerSlab + tasks).map(templateAt);
    const buffers = slabBuffers(graph, i);
    const header = buffers === null ? undefined : graph.buffers?.header;
    slabs.push(new Slab({ offsets, bytes, references: null, buffers }, slabTemplates, header));
  }
  return slabs;
}

function slabBuffers(graph: NativeGraph, slab: number): Map<number, Uint8Array[]> | null {
  if (graph.buffers === null || graph.buffer_of.size === 0) return null;
  const framesByItem = new Map<number, Uint8Array[]>();
  const firstIndex = slab * graph.slab_tasks;
  for (const [index, bufferIndices] of graph.buffer_of) {
    if (index < firstIndex || index >= firstIndex + graph.slab_tasks) continue;
    const frames = bufferIndices.map((at) => {
      const frame = graph.buffers?.frames[at];
      check(frame !== undefined, `there is no buffer ${at}`);
      return frame;
    });
    framesByItem.set(index - firstIndex, frames);
  }
  return framesByItem;
}

/** Checks that the offsets never decrease, and stay within the data. */
function checkOffsets(offsets: Uint32Array, length: number, end: number): void {
  check(offsets.length === length, `expected ${length} offsets, got ${offsets.length}`);
  for (let i = 1; i < length; i++) {
    check((offsets[i] as number) >= (offsets[i - 1] as number), "offsets decrease");
  }
  check((offsets[length - 1] as number) <= end, "offsets point past the data");
}

/** Views a frame as little-endian 32-bit words, copying it if it is not aligned. */
function asUint32Array(frame: Uint8Array): Uint32Array {
  check(frame.byteLength % 4 === 0, "offsets are not whole words");
  const bytes = frame.byteOffset % 4 === 0 ? ownedBytes(frame) : frame.slice();
  return new Uint32Array(bytes.buffer, bytes.byteOffset, bytes.byteLength / 4);
}

function dependencyRows(graph: NativeGraph, limit: number): DependencyRows | null {
  const taskRows = graph.dependencies === null ? null : nativeRows(graph, limit);
  const hasSharedDependencies = graph.templates.some((entry) => entry.dependencies.length > 0);
  if (!hasSharedDependencies) return taskRows;
  for (const entry of graph.templates) {
    for (const index of entry.dependencies) check(index < limit, "a template needs an unknown key");
  }
  return addSharedDependencies(graph, taskRows);
}

function nativeRows(graph: NativeGraph, limit: number): DependencyRows {
  const frames = graph.dependencies?.frames ?? [];
  check(frames.length === 2, "dependencies must have two frames");
  const offsets = asUint32Array(frames[0] as Uint8Array);
  const indices = asUint32Array(frames[1] as Uint8Array);
  checkOffsets(offsets, graph.keys.length + 1, indices.length);
  for (const index of indices) check(index < limit, "a task needs an unknown key");
  return { offsets, indices };
}

/** Rows with the dependencies of each task's template added. */
function addSharedDependencies(
  graph: NativeGraph,
  taskRows: DependencyRows | null,
): DependencyRows {
  const n = graph.keys.length;
  const offsets = new Uint32Array(n + 1);
  const indices: number[] = [];
  for (let i = 0; i < n; i++) {
    if (taskRows !== null) {
      for (let at = taskRows.offsets[i] as number; at < (taskRows.offsets[i + 1] as number); at++) {
        indices.push(taskRows.indices[at] as number);
      }
    }
    const templateIndex =
      typeof graph.template_of === "number" ? graph.template_of : graph.template_of[i];
    for (const index of graph.templates[templateIndex as number]?.dependencies ?? [])
      indices.push(index);
    offsets[i + 1] = indices.length;
  }
  return { offsets, indices: Uint32Array.from(indices) };
}

const noPosition = 0xffffffff;

/** Prepares to split a plan. Returns null if keys or ranks repeat, or a task precedes a dependency. */
export function splitGraph(plan: GraphPlan): GraphSplit | null {
  const { keys, ranks } = plan;
  const n = keys.length;
  // A plan with ranks is already known to have unique keys.
  if (ranks === null && new Set(keys).size < n) return null;
  const indexByRank = ranks === null ? null : invertRanks(ranks, n);
  if (ranks !== null && indexByRank === null) return null;
  const isDesired = new Uint8Array(n);
  if (plan.desired === "all") isDesired.fill(1);
  else for (const index of plan.desired) isDesired[index] = 1;
  const indexAt = (position: number) =>
    indexByRank === null ? position : (indexByRank[position] as number);
  const isNeeded = markNeeded(plan, isDesired, indexAt);
  if (isNeeded === null) return null;
  const inOrder = new Uint32Array(n);
  const positionOf = new Uint32Array(n).fill(noPosition);
  let count = 0;
  for (let position = 0; position < n; position++) {
    const index = indexAt(position);
    if (isNeeded[index] === 0) continue;
    positionOf[index] = count;
    inOrder[count] = index;
    count += 1;
  }
  const order = inOrder.subarray(0, count);
  const externals = plan.externals.filter((_, i) => isNeeded[n + i] === 1);
  return {
    plan,
    isDesired,
    order,
    positionOf,
    externals,
    lastUse: lastUses(plan, order, positionOf),
  };
}

/** Marks with 1 each task and external that a desired key needs. Null if a task precedes a dependency. */
function markNeeded(
  { keys, externals, rows, ranks }: GraphPlan,
  isDesired: Uint8Array,
  indexAt: (position: number) => number,
): Uint8Array | null {
  if (rows === null) return isDesired;
  const n = keys.length;
  const isNeeded = new Uint8Array(n + externals.length);
  isNeeded.set(isDesired);
  for (let position = n - 1; position >= 0; position--) {
    const index = indexAt(position);
    if (isNeeded[index] === 0) continue;
    for (let at = rows.offsets[index] as number; at < (rows.offsets[index + 1] as number); at++) {
      const dependency = rows.indices[at] as number;
      if (
        dependency < n &&
        (ranks === null ? dependency : (ranks[dependency] as number)) >= position
      )
        return null;
      isNeeded[dependency] = 1;
    }
  }
  return isNeeded;
}

/** Returns the task index for each rank, or null if a rank is repeated or out of range. */
function invertRanks(ranks: ArrayLike<number>, n: number): Uint32Array | null {
  const inverted = new Uint32Array(n).fill(noPosition);
  for (let index = 0; index < n; index++) {
    const rank = ranks[index] as number;
    if (rank >= n || inverted[rank] !== noPosition) return null;
    inverted[rank] = index;
  }
  return inverted;
}

function lastUses(
  { rows }: GraphPlan,
  order: Uint32Array,
  positionOf: Uint32Array,
): Uint32Array | null {
  if (rows === null) return null;
  const last = new Uint32Array(order.length);
  for (let position = 0; position < last.length; position++) last[position] = position;
  for (let position = 0; position < order.length; position++) {
    const index = order[position] as number;
    for (let at = rows.offsets[index] as number; at < (rows.offsets[index + 1] as number); at++) {
      const dependencyPosition = positionOf[rows.indices[at] as number];
      if (dependencyPosition !== undefined) last[dependencyPosition] = position;
    }
  }
  return last;
}

/** Returns the plan for positions `from` to `to`. Tasks of earlier parts become external keys. */
export function planForPart(split: GraphSplit, from: number, to: number): GraphPlan {
  const { plan, order, isDesired, lastUse } = split;
  const indexAt = (position: number) => order[from + position] as number;
  const keys = Array.from({ length: to - from }, (_, at) => plan.keys[indexAt(at)] as TaskKey);
  const desired: number[] = [];
  const held: number[] = [];
  for (let at = 0; at < keys.length; at++) {
    if (isDesired[indexAt(at)] === 1) desired.push(at);
    if (lastUse !== null && (lastUse[from + at] as number) >= to) held.push(at);
  }
  return {
    ...plan,
    ...rowsForPart(split, from, to),
    keys,
    desired,
    ranks: plan.ranks === null ? null : keys.map((_, at) => at),
    part: { held, before: from, of: order.length },
    constraintOf: (at) => plan.constraintOf(indexAt(at)),
    fill: (task, at) => plan.fill(task, indexAt(at)),
  };
}

function rowsForPart(
  { plan: { keys, externals: allExternals, rows }, order, positionOf }: GraphSplit,
  from: number,
  to: number,
): Pick<GraphPlan, "externals" | "rows"> {
  if (rows === null) return { externals: [], rows };
  const externals: TaskKey[] = [];
  const externalIndices = new Map<number, number>();
  const toExternalIndex = (index: number): number => {
    let externalIndex = externalIndices.get(index);
    if (externalIndex === undefined) {
      const key = index < keys.length ? keys[index] : allExternals[index - keys.length];
      externalIndex = to - from + externals.push(key as TaskKey) - 1;
      externalIndices.set(index, externalIndex);
    }
    return externalIndex;
  };
  const offsets = new Uint32Array(to - from + 1);
  const indices: number[] = [];
  for (let position = from; position < to; position++) {
    const index = order[position] as number;
    for (let at = rows.offsets[index] as number; at < (rows.offsets[index + 1] as number); at++) {
      const dependency = rows.indices[at] as number;
      const dependencyPosition = positionOf[dependency] ?? noPosition;
      indices.push(
        dependencyPosition >= from && dependencyPosition < to
          ? dependencyPosition - from
          : toExternalIndex(dependency),
      );
    }
    offsets[position - from + 1] = indices.length;
  }
  return { externals, rows: { offsets, indices: Uint32Array.from(indices) } };
}
