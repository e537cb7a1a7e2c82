// Keeps submitted graphs ("recipes") so that they can be resent to a replacement scheduler. A graph is kept while a
// future or a later graph depends on it. There is one entry per graph rather than per task, so a map of 100,000 calls
// costs only its serialized size. A graph is added when it is submitted (`addGraph`), becomes a recipe when the
// scheduler acknowledges it (`onGraphReceived`), and is sent again after a reconnect (`resendGraphs`).
import {
  type ClientToScheduler,
  type NativeGraph,
  type TaskKey,
  taskKey,
  wireKey,
} from "@acme/protocol";
import { clientLimits } from "../limits.js";
import type { ClientState, FutureEntry, SentGraph, Turn } from "./state.js";
import { addTemplates, dropTemplates, releaseTemplate } from "./templates.js";

/** Numbers a graph that is about to be sent, and records which earlier graphs it depends on. */
export function addGraph(state: ClientState, graph: NativeGraph): SentGraph {
  state.lastSequence += 1;
  const dependencies = new Set<SentGraph>();
  for (const rawKey of graph.external) {
    const origin = state.futures.get(taskKey(rawKey))?.origin ?? null;
    if (origin !== null && origin.graph !== null) dependencies.add(origin);
  }
  for (const one of dependencies) one.users += 1;
  const sequence = state.lastSequence;
  const keptGraph = addTemplates(state, graph);
  return {
    sequence,
    graph: keptGraph,
    bytes: 0,
    users: 0,
    requiredGraphs: [...dependencies],
    isResent: false,
  };
}

/** Sets the graph that produces a future's key (null for none), and updates the reference counts. */
export function setOrigin(state: ClientState, entry: FutureEntry, origin: SentGraph | null): void {
  const previousOrigin = entry.origin;
  if (origin !== null) origin.users += 1;
  entry.origin = origin;
  releaseTemplate(entry);
  if (previousOrigin !== null) releaseGraph(state, previousOrigin);
}

/** Drops a reference to a graph. An unused graph is removed, along with any graphs that only it needed. */
function releaseGraph(state: ClientState, sentGraph: SentGraph): void {
  sentGraph.users -= 1;
  if (sentGraph.users === 0 && !state.unacknowledged.has(sentGraph.sequence))
    dropGraph(state, sentGraph);
}

function dropGraph(state: ClientState, root: SentGraph): void {
  const stack = [root];
  for (let sent = stack.pop(); sent !== undefined; sent = stack.pop()) {
    if (state.recipes.delete(sent.sequence)) state.recipeBytes -= sent.bytes;
    if (sent.graph !== null) dropTemplates(state, sent.graph);
    sent.graph = null;
    for (const dependency of sent.requiredGraphs) {
      dependency.users -= 1;
      if (dependency.users === 0 && !state.unacknowledged.has(dependency.sequence))
        stack.push(dependency);
    }
    sent.requiredGraphs = [];
  }
}

/** Handles the scheduler's acknowledgement of a graph, and keeps the graph as a recipe if it is in use. */
export function onGraphReceived(turn: Turn, sequence: number): void {
  const { state } = turn;
  const sent = state.unacknowledged.get(sequence);
  state.unacknowledged.delete(sequence);
  if (sequence > state.receivedSequence) state.receivedSequence = sequence;
  if (sent === undefined) return;
  if (sent.users === 0) {
    dropGraph(state, sent);
    return;
  }
  sent.bytes = estimateGraphBytes(sent.graph as NativeGraph);
  state.recipes.set(sequence, sent);
  state.recipeBytes += sent.bytes;
  for (const oldest of state.recipes.values()) {
    if (state.recipeBytes <= clientLimits.recipeBytes) break;
    dropGraph(state, oldest);
    if (state.hasDroppedRecipes) continue;
    state.hasDroppedRecipes = true;
    const message =
      `the graphs of all pending tasks take more than ${clientLimits.recipeBytes / 2 ** 20} MiB: the ` +
      "oldest tasks are lost if the scheduler is. Submit fewer at once, or release their futures";
    turn.out.log.push({ level: "warn", event: "recipes-dropped", message });
  }
}

/** Estimates a graph's size without its templates (serialized functions), which many graphs share. */
const estimateGraphBytes = ({ items, buffers, dependencies, keys }: NativeGraph): number =>
  items.nbytes +
  (buffers?.nbytes ?? 0) +
  (dependencies?.nbytes ?? 0) +
  keys.length * clientLimits.keyBytes;

/**
 * Resends the unacknowledged graphs after a reconnect, or all kept graphs if the scheduler does not know
 * this client.
 */
export function resendGraphs({ state, out }: Turn, isNewScheduler: boolean): void {
  if (isNewScheduler && state.recipes.size > 0) {
    markAllUnacknowledged(state);
    // Request the keys that no kept graph produces first, because the graphs may depend on them.
    const entriesWithoutRecipe = [...state.futures.values()].filter(hasNoRecipe);
    const keys = entriesWithoutRecipe.map(({ key }) => wireKey(key));
    if (keys.length > 0) out.toScheduler.push({ op: "client-desires-keys", keys, again: true });
  }
  const neededKeys = new Set<TaskKey>();
  for (const { graph } of state.unacknowledged.values()) {
    for (const rawKey of (graph as NativeGraph).external) neededKeys.add(taskKey(rawKey));
  }
  for (const sent of state.unacknowledged.values()) {
    // Resend an unacknowledged graph unchanged, since a later graph may need keys that were released
    // meanwhile. The caller then sends the full list of wanted keys, which releases the others.
    if (sent.isResent) out.toScheduler.push(buildResendMessage(state, sent, neededKeys));
    else out.toScheduler.push(graphUpdate(state, sent.sequence, sent.graph as NativeGraph));
  }
}

/** Whether no kept graph produces the key, as with scattered data or another client's task. */
const hasNoRecipe = ({ status, origin }: FutureEntry): boolean =>
  status !== "cancelled" && (origin === null || origin.graph === null);

/** Marks all kept graphs as unacknowledged. */
function markAllUnacknowledged(state: ClientState): void {
  for (const sent of state.recipes.values()) sent.isResent = true;
  const allGraphs = [...state.recipes, ...state.unacknowledged];
  const [firstSequence] = allGraphs[0] as (typeof allGraphs)[number];
  state.unacknowledged = new Map(allGraphs);
  state.recipes = new Map();
  state.recipeBytes = 0;
  state.receivedSequence = Math.min(state.receivedSequence, firstSequence - 1);
}

/** Builds the message that resends a graph, with the keys that are wanted now and the known failures. */
function buildResendMessage(
  state: ClientState,
  { sequence, graph }: SentGraph,
  neededKeys: ReadonlySet<TaskKey>,
): ClientToScheduler {
  const { keys } = graph as NativeGraph;
  const desired: number[] = [];
  const failed = new Map<number, NonNullable<FutureEntry["failure"]>>();
  keys.forEach((rawKey, index) => {
    const key = taskKey(rawKey);
    const entry = state.futures.get(key);
    const isWanted = entry !== undefined && entry.status !== "cancelled";
    if (isWanted || neededKeys.has(key)) desired.push(index);
    if (isWanted && entry.failure !== null) failed.set(index, entry.failure);
  });
  const update = graphUpdate(state, sequence, { ...(graph as NativeGraph), desired });
  return { ...update, again: true, ...(failed.size > 0 ? { failed } : {}) };
}

/** Builds an `update-graph` message. Naming the submitting task ranks the new tasks just above it. */
export function graphUpdate(
  { submittingTask }: ClientState,
  sequence: number,
  graph: NativeGraph,
): Extract<ClientToScheduler, { op: "update-graph" }> {
  const submitterField = submittingTask === null ? {} : { submitting_task: submittingTask };
  return { op: "update-graph", graph, sequence, keys: [], ...submitterField };
}
