// Sends Dask clients' graphs to Python to be materialized, and applies the result. Annotations
// become constraints, priorities and retries, as in Dask's _apply_annotations, while run specs stay opaque.
// python-work.ts chooses the Python process.
//
// To materialize a graph is to unpickle it and expand it into tasks. `receivePythonGraph` sends the request and
// blocks the client's queue. `onMaterialized` takes the reply, and applies the plan that `planPythonGraph` builds.
import {
  type ConstraintSpec,
  fieldLimits,
  lostInputsReason,
  type MaterializedGraph,
  plainNumbers,
  type TaskKey,
  taskKey,
  type WireKey,
  workerNameOf,
} from "@acme/protocol";
import { applyPlan, rejectGraph } from "../../engine/graphs/apply-graph.js";
import { lostTasks } from "../../engine/graphs/graph-order.js";
import { submittedBy } from "../../engine/graphs/graph-plan.js";
import { PickledSpecs } from "../../engine/graphs/run-specs.js";
import type { ClientState, GraphPlan } from "../../engine/model.js";
import { ensureExtras, type Task } from "../../engine/model.js";
import { undesire } from "../../engine/peers/desires.js";
import type { EngineState } from "../../engine/state.js";
import { flag } from "../../engine/task-flags.js";
import { runTransitions } from "../../engine/transitions.js";
import { log, newStimulusId, sendToClient, type TurnWith } from "../../engine/turn.js";
import type { Annotations, Materialized, MaterializeFailure, UpdateGraph } from "../../events.js";
import { coreLimits } from "../../limits.js";
import type { PythonWork } from "../../outbox.js";
import { graphBytes } from "./python-candidates.js";
import { abandonPythonRequest, beginPythonRequest, type PythonRequests } from "./python-work.js";

type Turn = TurnWith<{ pythonRequests: PythonRequests }>;

/** Applies a Dask graph if it is already materialized. Otherwise sends it to Python, and waits. */
export function receivePythonGraph(turn: Turn, client: ClientState, message: UpdateGraph): void {
  if (message.materialized !== undefined) {
    applyPythonGraph(turn, client, message, message.materialized);
    return;
  }
  const { id, dask } = client;
  const batched = queuedGraphsAfter(client, message);
  const pythonRequestId = beginPythonRequest(turn, {
    type: "materialize",
    client: id,
    message,
    batched,
    dask,
  });
  client.pending.unshift({ type: "blocked", by: pythonRequestId });
}

/** Collects queued graphs to batch with `first`, since a round trip costs more than a small graph. */
function queuedGraphsAfter({ pending }: ClientState, first: UpdateGraph): UpdateGraph[] {
  const batched: UpdateGraph[] = [];
  let bytes = graphBytes(first);
  for (const work of pending.slice(0, coreLimits.batchLookahead)) {
    if (work.type !== "message" || work.message.op !== "update-graph") continue;
    const message: UpdateGraph = work.message;
    if (message.expr_ser === undefined || message.materialized !== undefined) continue;
    bytes += graphBytes(message);
    if (bytes > coreLimits.smallGraphBytes || message.isSuspicious) break;
    batched.push(message);
  }
  return batched;
}

/** Cancels the materialization that a removed client was waiting for. */
export function abandonMaterialize(turn: Turn, { pending: [head] }: ClientState): void {
  if (head?.type === "blocked") abandonPythonRequest(turn, head.by);
}

/** Applies a materialized graph or reports its error, and unblocks the client's queue. */
export function onMaterialized(
  turn: Turn,
  pythonRequestId: number,
  { client: id, message, batched }: Extract<PythonWork, { type: "materialize" }>,
  [graph, ...batchedResults]: readonly [Materialized, ...Materialized[]],
): void {
  const client = turn.state.clients.get(id);
  const head = client?.pending[0];
  if (client === undefined || head?.type !== "blocked" || head.by !== pythonRequestId) return;
  client.pending.shift();
  newStimulusId(turn, "update-graph");
  applyPythonGraph(turn, client, message, graph);
  for (const [at, other] of batched.entries()) other.materialized = batchedResults[at];
  turn.state.backlog.add(client);
}

function applyPythonGraph(
  turn: Turn,
  client: ClientState,
  message: UpdateGraph,
  graph: Materialized,
): void {
  if ("error" in graph) {
    failPythonGraph(turn, client, message, graph);
    return;
  }
  const desiredKeys = new Set(message.keys.map((key) => taskKey(key)));
  const { keyLength } = fieldLimits;
  if (graph.keys.some(({ length }) => length > keyLength)) {
    const reason = `the key of one of its tasks has more than ${keyLength} characters`;
    rejectGraph(turn, client, message.keys, reason);
    return;
  }
  const actor = findJsActor(graph, message, desiredKeys);
  if (actor !== undefined) {
    rejectGraph(
      turn,
      client,
      message.keys,
      `${actor} is an actor of a JavaScript function; actors live on Python workers only: ` +
        "submit the function without actor=True",
    );
    return;
  }
  const isDesired = markDesired(turn.state, graph, desiredKeys);
  if (isDesired === null) {
    cancelAll(turn, client, message.keys, desiredKeys);
    return;
  }
  // Count the tasks against this step's limit on keys, since more materialized graphs may be queued.
  turn.keysLeft -= graph.keys.length * coreLimits.pythonTaskKeys;
  applyPlan(turn, client, message.keys, () => planPythonGraph(graph, isDesired, message));
}

/** Returns the key of a JavaScript task that was submitted as an actor, which is unsupported. */
function findJsActor(
  { keys, javascript }: MaterializedGraph,
  { actors }: UpdateGraph,
  desiredKeys: ReadonlySet<TaskKey>,
): TaskKey | undefined {
  if (!javascript || !actors) return undefined;
  const actorKeys = actors === true ? desiredKeys : new Set(actors.map(taskKey));
  return keys.find((key, index) => javascript[index] === 1 && actorKeys.has(key));
}

/**
 * Marks a graph's desired tasks. Returns null if one can never be computed, in which case Dask cancels the
 * whole graph. Existing tasks keep their own dependencies, so they are never considered lost.
 */
function markDesired(
  { tasks }: EngineState,
  graph: MaterializedGraph,
  desiredKeys: ReadonlySet<TaskKey>,
): Uint8Array | null {
  const { keys } = graph;
  const isKnown = (key: TaskKey) => tasks.get(key) !== undefined;
  const lost = lostTasks(graph, isKnown);
  const isDesired = new Uint8Array(keys.length);
  let foundCount = 0;
  for (let index = 0; index < keys.length && foundCount < desiredKeys.size; index++) {
    if (!desiredKeys.has(keys[index] as TaskKey)) continue;
    if (lost !== null && lost[index] === 1) return null;
    isDesired[index] = 1;
    foundCount += 1;
  }
  if (foundCount === desiredKeys.size) return isDesired;
  const keySet = new Set(keys);
  for (const key of desiredKeys) if (!keySet.has(key) && !isKnown(key)) return null;
  return isDesired;
}

function cancelAll(
  turn: Turn,
  client: ClientState,
  keys: UpdateGraph["keys"],
  desiredKeys: ReadonlySet<TaskKey>,
): void {
  sendToClient(turn, client, { op: "cancelled-keys", keys: [...keys], reason: lostInputsReason });
  for (const key of desiredKeys) {
    const task = turn.state.tasks.get(key);
    if (task !== undefined) undesire(turn, client, task);
  }
  runTransitions(turn);
}

/** Fails a graph's keys. A Python exception is forwarded, as Dask's scheduler would have raised it. */
function failPythonGraph(
  turn: Turn,
  client: ClientState,
  { keys }: UpdateGraph,
  { error, exception, traceback = null }: MaterializeFailure,
): void {
  if (exception === undefined) {
    rejectGraph(turn, client, keys, error);
    return;
  }
  const text = `a graph could not be materialized: ${error}`;
  log(turn, { level: "warn", event: "graph-refused", text, client: client.id });
  for (const key of keys)
    sendToClient(turn, client, { op: "task-erred", key, exception, traceback });
}

/** The options that accompany a graph in its message. */
type GraphOptions = Pick<UpdateGraph, "actors" | "submitting_task" | "user_priority">;

/** The scheduling settings derived from a task's annotations. */
interface TaskSettings {
  readonly constraint: ConstraintSpec;
  /** The constraint to use instead if the task calls JavaScript. */
  readonly inJs: ConstraintSpec;
  readonly retries: number;
  readonly userPriority: number | undefined;
  /** The annotations to send to the worker. */
  readonly annotations: Annotations | null;
}

const defaultSettings: TaskSettings = {
  constraint: { lang: "py" },
  inJs: { lang: "js" },
  retries: 0,
  userPriority: undefined,
  annotations: null,
};

/** Converts a materialized Dask graph to a `GraphPlan`, from which graphs/apply-graph.ts creates the tasks. */
export function planPythonGraph(
  graph: MaterializedGraph,
  isDesired: Uint8Array,
  { actors, submitting_task, user_priority }: GraphOptions,
): GraphPlan {
  const { keys, annotations: sets, annotationOf, producers, javascript } = graph;
  const cachedSettings: TaskSettings[] = [];
  const settingsAt = (index: number): TaskSettings => {
    const set = annotationOf === null ? -1 : (annotationOf[index] as number);
    const annotations = sets[set];
    if (annotations === undefined) return defaultSettings;
    cachedSettings[set] ??= parseAnnotations(annotations);
    return cachedSettings[set];
  };
  const slabs = graph.slabs.map((slab) => new PickledSpecs(slab));
  const assignSpec = specAssigner(graph, slabs);
  const actorKeys = Array.isArray(actors) ? new Set(actors.map(taskKey)) : null;
  return {
    keys,
    externals: graph.externals,
    rows: graph.rows,
    desired: keys.flatMap((_, index) => (isDesired[index] === 1 ? [index] : [])),
    ranks: graph.ranks ?? keys.map((_, index) => index),
    keysPerTask: coreLimits.pythonTaskKeys,
    slabs,
    ...submittedBy(submitting_task),
    constraintOf(index) {
      const { constraint, inJs } = settingsAt(index);
      return javascript?.[index] === 1 ? inJs : constraint;
    },
    fill(task, index) {
      const { constraint, retries, userPriority, annotations } = settingsAt(index);
      assignSpec(task, index);
      task.retries = retries;
      task.userPriority = userPriority ?? resolvePriority(user_priority ?? 0, task);
      const isActor = actors === true ? isDesired[index] === 1 : actorKeys?.has(task.key);
      if (isActor) task.flags |= flag.actor;
      if (constraint.workers?.length && constraint.allow_other_workers) task.flags |= flag.loose;
      if (producers?.[index] === 1) task.flags |= flag.dataProducer;
      if (annotations !== null) ensureExtras(task).annotations = annotations;
    },
  };
}

/** Returns a function that links a task to its run spec, given its index in the graph. */
function specAssigner(
  { slabs }: MaterializedGraph,
  specs: readonly PickledSpecs[],
): (task: Task, index: number) => void {
  const starts: number[] = [];
  let count = 0;
  for (const { offsets } of slabs) {
    starts.push(count);
    count += offsets.length - 1;
  }
  return (task, index) => {
    let at = 0;
    let upper = starts.length;
    while (upper - at > 1) {
      const middle = (at + upper) >> 1;
      if (index < (starts[middle] as number)) upper = middle;
      else at = middle;
    }
    task.spec = specs[at] as PickledSpecs;
    task.item = index - (starts[at] as number);
    task.spec.use(task.item);
  };
}

function resolvePriority(priorities: number | ReadonlyMap<WireKey, number>, task: Task): number {
  return typeof priorities === "number" ? priorities : (priorities.get(task.wire) ?? 0);
}

/** Interprets Dask's scheduling annotations. All annotations also reach the worker unchanged. */
function parseAnnotations(rawAnnotations: Annotations): TaskSettings {
  const annotations = plainNumbers(rawAnnotations) as Annotations;
  const workers = annotations.get("workers") ?? annotations.get("restrictions");
  const allowsOtherWorkers =
    annotations.get("allow_other_workers") ?? annotations.get("loose_restrictions");
  const { lang = "py", resources } = extractLanguage(annotations.get("resources"));
  const retries = annotations.get("retries");
  const priority = annotations.get("priority");
  const restrictions: ConstraintSpec = {
    ...(workers == null ? {} : { workers: toWorkerNames(workers) }),
    ...(allowsOtherWorkers === true ? { allow_other_workers: true } : {}),
    ...(resources.size > 0 ? { resources } : {}),
  };
  return {
    constraint: { lang, ...restrictions },
    inJs: { lang: "js", ...restrictions },
    retries: typeof retries === "number" ? retries : 0,
    userPriority: typeof priority === "number" ? priority : undefined,
    annotations: rawAnnotations,
  };
}

/** The resources that select a language on Dask's own scheduler, which has no notion of languages. */
const languages = new Map([
  ["LANG-js", "js"],
  ["LANG-py", "py"],
]);

/**
 * Converts a resource such as `LANG-js` to a language. The resource itself is dropped if its amount is 1,
 * because occupying one of the worker's threads has the same effect.
 */
function extractLanguage(requested: unknown): { lang?: string; resources: Map<string, number> } {
  const resources = new Map<string, number>(requested instanceof Map ? requested : []);
  let lang: string | undefined;
  for (const [name, language] of languages) {
    if (!resources.has(name)) continue;
    lang = language;
    if (resources.get(name) === 1) resources.delete(name);
  }
  return lang === undefined ? { resources } : { lang, resources };
}

const toWorkerNames = (workers: unknown): string[] =>
  (Array.isArray(workers) ? workers : [workers]).map(workerNameOf);
