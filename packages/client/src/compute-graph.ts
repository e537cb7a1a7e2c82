// Implements `Client.compute`: selects the wanted tasks of delayed calls or an explicit graph, assigns
// their keys on the cluster, and returns futures.
import { checkOptions, expectKind, type TaskKey, taskKey, wrongArgument } from "@acme/protocol";
import { isPlainObject } from "@acme/runtime/values";
import { type ComputeOptions, computeNames } from "./client-options.js";
import { Delayed } from "./delayed.js";
import { Future } from "./future.js";
import { freshKeys } from "./graph/call-keys.js";
import type { PackContext } from "./graph/pack.js";
import { packDelayed, packTaskGraph, type TaskGraph } from "./graph/task-graph.js";
import type { Session } from "./shell/session.js";
import { submitBatches } from "./shell/submit.js";

/** Returns a future per delayed call, or futures by key for a graph. @throws ArgumentError */
export function computeGraph(
  session: Session,
  what: Delayed | readonly Delayed[] | TaskGraph,
  options: ComputeOptions,
): Future | Future[] | Record<string, Future> {
  checkOptions(computeNames, options);
  if (what instanceof Delayed) return computeCalls(session, [what], options)[0] as Future;
  if (Array.isArray(what)) return computeCalls(session, what as readonly Delayed[], options);
  const graph = what as TaskGraph;
  const right = "compute(add(1, 2)), or a graph as compute({ x: [add, 1, 2] })";
  if (!isPlainObject(what)) throw wrongArgument("what compute() is given", what, right);
  if (options.keys !== undefined) {
    expectKind(["the option keys", options.keys], "texts", '{ keys: ["x"] }');
  }
  const onCluster = keysOnCluster(options);
  const wanted = options.keys ?? Object.keys(graph);
  const desired = new Set(wanted.map(taskKey));
  const keys = wanted.map((key) => onCluster(taskKey(key)));
  const futures = submitGraph(session, keys, options, (context) =>
    packTaskGraph(graph, desired, context, { ...options, onCluster }),
  );
  return Object.fromEntries(wanted.map((key, index) => [key, futures[index] as Future]));
}

function computeCalls(
  session: Session,
  roots: readonly Delayed[],
  options: ComputeOptions,
): Future[] {
  const wrong = roots.findIndex((root) => !(root instanceof Delayed));
  if (wrong >= 0) {
    const call = `call ${wrong} of compute()`;
    throw wrongArgument(call, roots[wrong], "a delayed() call, as add(1, 2)");
  }
  const onCluster = keysOnCluster(options);
  const keys = roots.map((root) => onCluster(root.key));
  return submitGraph(session, keys, options, (context) => packDelayed(roots, context, onCluster));
}

const keysOnCluster = ({ pure }: ComputeOptions): ((key: TaskKey) => TaskKey) =>
  pure === true ? (key) => key : freshKeys();

function submitGraph(
  session: Session,
  keys: readonly TaskKey[],
  options: ComputeOptions,
  pack: (context: PackContext) => ReturnType<typeof packDelayed>,
): Future[] {
  if (keys.length === 0) return [];
  const submission = submitBatches(session, keys.length, keys, options, pack);
  return keys.map((_, index) => new Future(session, submission, index));
}
