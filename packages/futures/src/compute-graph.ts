// Implements `Client.compute`: selects the wanted tasks of delayed calls or an explicit graph, assigns
// their keys on the cluster, and returns futures.
import { checkOptions, expectKind, type TaskKey, taskKey, wrongArgument } from "@acme/protocol";
import { isPlainObject } from "@acme/runtime/values";
import { type ComputeOptions, computeOptionNames } from "./client-options.js";
import { Delayed } from "./delayed.js";
import { Future } from "./future.js";
import { uniqueKeyMapper } from "./graph/call-keys.js";
import type { PackContext } from "./graph/pack.js";
import { packDelayed, packTaskGraph, type TaskGraph } from "./graph/task-graph.js";
import type { Session } from "./shell/session.js";
import { submitBatches } from "./shell/submit.js";

/** Returns a future per delayed call, or futures by key for a graph. @throws ArgumentError */
export function computeGraph(
  session: Session,
  input: Delayed | readonly Delayed[] | TaskGraph,
  options: ComputeOptions,
): Future | Future[] | Record<string, Future> {
  checkOptions(computeOptionNames, options);
  if (input instanceof Delayed) return computeCalls(session, [input], options)[0] as Future;
  if (Array.isArray(input)) return computeCalls(session, input as readonly Delayed[], options);
  const graph = input as TaskGraph;
  const example = "compute(add(1, 2)), or a graph as compute({ x: [add, 1, 2] })";
  if (!isPlainObject(input)) throw wrongArgument("what compute() is given", input, example);
  if (options.keys !== undefined) {
    expectKind(["the option keys", options.keys], "texts", '{ keys: ["x"] }');
  }
  const onCluster = createKeyMapper(options);
  const wantedKeys = options.keys ?? Object.keys(graph);
  const wantedKeySet = new Set(wantedKeys.map(taskKey));
  const keys = wantedKeys.map((key) => onCluster(taskKey(key)));
  const futures = submitGraph(session, keys, options, (context) =>
    packTaskGraph(graph, wantedKeySet, context, { ...options, onCluster }),
  );
  return Object.fromEntries(wantedKeys.map((key, index) => [key, futures[index] as Future]));
}

function computeCalls(
  session: Session,
  roots: readonly Delayed[],
  options: ComputeOptions,
): Future[] {
  const invalidIndex = roots.findIndex((root) => !(root instanceof Delayed));
  if (invalidIndex >= 0) {
    const call = `call ${invalidIndex} of compute()`;
    throw wrongArgument(call, roots[invalidIndex], "a delayed() call, as add(1, 2)");
  }
  const onCluster = createKeyMapper(options);
  const keys = roots.map((root) => onCluster(root.key));
  return submitGraph(session, keys, options, (context) => packDelayed(roots, context, onCluster));
}

const createKeyMapper = ({ pure }: ComputeOptions): ((key: TaskKey) => TaskKey) =>
  pure === true ? (key) => key : uniqueKeyMapper();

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
