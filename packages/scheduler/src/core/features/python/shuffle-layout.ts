// Starts P2P shuffles. The first worker request starts a run: a Python worker unpickles the spec and
// assigns partitions to workers, while further requests wait. Corresponds to get, get_or_create and
// _calculate_worker_for in Dask's shuffle plugin.
//
// A P2P shuffle is how Dask repartitions data directly between workers. A "run" is one attempt at it, and its
// "barrier" is the task between all its inputs and all its outputs. The entry point is `getOrCreateShuffle`, and
// `onShufflePlanned` takes Python's reply. shuffle-runs.ts takes over from there.
import {
  type Pickled,
  type PlacedShuffle,
  plainErrorOf,
  type TaskKey,
  taskKey,
  type WorkerAddress,
} from "@acme/protocol";
import { itemsOf } from "../../engine/collections.js";
import { Slab } from "../../engine/graphs/run-specs.js";
import type { Task } from "../../engine/model.js";
import type { EngineState } from "../../engine/state.js";
import { flag } from "../../engine/task-flags.js";
import { type Turn as AnyTurn, log, reply, type TurnWith } from "../../engine/turn.js";
import { validWorkers } from "../../engine/valid-workers.js";
import type { CoreRequest, RequestId } from "../../events.js";
import { coreLimits } from "../../limits.js";
import { beginPythonRequest, type PythonRequests } from "./python-work.js";

type Turn = TurnWith<{ shuffles: Shuffles; pythonRequests: PythonRequests }>;

/** One run of a shuffle. */
export interface Shuffle {
  id: string;
  /** Larger than that of every earlier run. */
  runId: number;
  barrier: Task;
  /** The spec from which workers set up their part of the run. Only Python can read it. */
  runSpec: Pickled;
  /** Which worker gets which partition; only Python can read it. */
  workerFor: Uint8Array;
  /** The workers that have a partition, or have requested the spec. */
  participants: Set<WorkerAddress>;
  /** Tasks that were bound to the worker that has their partition. */
  pinned: Set<Task>;
  /** The bytes that each worker has received, according to its heartbeats. */
  received: Map<WorkerAddress, number>;
}

/** A run whose layout Python is computing, and the requests that wait for it. */
interface ShufflePlan {
  id: string;
  /** The id of the layout request, or 0 while another shuffle with the same outputs is being planned. */
  planId: number;
  barrier: Task;
  waiters: { requestId: RequestId; worker: WorkerAddress }[];
}

export class Shuffles {
  active: Map<string, Shuffle> = new Map();
  plans: Map<string, ShufflePlan> = new Map();
  /** Runs that ended in this step; empty between steps. */
  ended: Shuffle[] = [];
  runs = 0;
  /** Rotates the worker list, so that concurrent small shuffles start on different workers. */
  shift = 0;
  /** The original worker restrictions of tasks that are pinned to their partition's worker. */
  workersBefore: Map<Task, readonly string[] | null> = new Map();
}

const barrierPrefix = "shuffle-barrier-";

function findBarrier(state: EngineState, id: string): Task | undefined {
  return state.tasks.get(taskKey(barrierPrefix + id));
}

/** Returns the shuffle id if the key is that of a barrier task, and null otherwise. */
export function shuffleIdFromKey(key: TaskKey): string | null {
  return key.startsWith(barrierPrefix) ? key.slice(barrierPrefix.length) : null;
}

type GetRequest = Extract<CoreRequest, { op: "shuffle_get" }>;
type GetOrCreateRequest = Extract<CoreRequest, { op: "shuffle_get_or_create" }>;

export function getShuffle(turn: Turn, requestId: RequestId, { id, worker }: GetRequest): void {
  const shuffle = turn.state.shuffles.active.get(id);
  if (!turn.state.workers.has(worker as WorkerAddress)) {
    replyWithError(turn, requestId, `no worker ${worker} is registered`);
  } else if (shuffle === undefined) {
    replyWithError(turn, requestId, `there is no active shuffle ${id}`);
  } else replyWithRun(turn, shuffle, requestId, worker as WorkerAddress);
}

export function getOrCreateShuffle(
  turn: Turn,
  requestId: RequestId,
  request: GetOrCreateRequest,
): void {
  const { shuffles, workers } = turn.state;
  const { shuffle_id: id } = request;
  const worker = request.worker as WorkerAddress;
  const active = shuffles.active.get(id);
  if (!workers.has(worker)) {
    replyWithError(turn, requestId, `no worker ${worker} is registered`);
    return;
  }
  if (active !== undefined) {
    replyWithRun(turn, active, requestId, worker);
    return;
  }
  const barrier = findBarrier(turn.state, id);
  const reason = failureReason(turn, request, barrier);
  if (reason !== null || barrier === undefined) {
    replyWithError(turn, requestId, reason ?? "");
    return;
  }
  const existing = shuffles.plans.get(id);
  const plan = existing ?? { id, planId: 0, barrier, waiters: [] };
  plan.waiters.push({ requestId, worker });
  if (existing !== undefined) return;
  shuffles.plans.set(id, plan);
  requestLayout(turn, plan);
}

function failureReason(
  turn: Turn,
  request: GetOrCreateRequest,
  barrier: Task | undefined,
): string | null {
  const { shuffles, tasks } = turn.state;
  const { shuffle_id: id } = request;
  if (barrier === undefined) {
    return `the barrier task of shuffle ${id} does not exist; was it fused with another?`;
  }
  const requester = tasks.get(taskKey(request.key));
  if (requester?.state !== "processing") {
    return `the task that asks for shuffle ${id} is ${requester?.state ?? "forgotten"}`;
  }
  const maxShuffles = coreLimits.shuffles;
  const isNew = !shuffles.plans.has(id);
  return isNew && shuffles.active.size + shuffles.plans.size >= maxShuffles
    ? `there are ${maxShuffles} shuffles already`
    : null;
}

function replyWithRun(
  turn: Turn,
  shuffle: Shuffle,
  requestId: RequestId,
  worker: WorkerAddress,
): void {
  shuffle.participants.add(worker);
  reply(turn, requestId, { status: "OK", run_spec: shuffle.runSpec });
}

/** Requests the layout, unless a shuffle with the same outputs is still being planned. */
function requestLayout(turn: Turn, plan: ShufflePlan): void {
  const { shuffles } = turn.state;
  const { spec } = plan.barrier;
  plan.planId = 0;
  if (spec === null || spec instanceof Slab) {
    failPlan(turn, plan, `the barrier task of shuffle ${plan.id} is not a Python task`);
    return;
  }
  const aligned: Uint8Array[] = [];
  for (const id of partnerShuffleIds(plan.barrier)) {
    const other = shuffles.plans.get(id);
    if (other !== undefined && other.planId > 0) return;
    const active = shuffles.active.get(id);
    if (active !== undefined) aligned.push(active.workerFor);
  }
  const workers = rotatedOutputWorkers(turn, plan.barrier);
  if (workers.length === 0) {
    failPlan(turn, plan, `no worker may take the output of shuffle ${plan.id}`);
    return;
  }
  shuffles.runs += 1;
  plan.planId = shuffles.runs;
  beginPythonRequest(turn, {
    type: "lay-out",
    plan: {
      planId: plan.planId,
      runId: plan.planId,
      barrier: spec.payload(plan.barrier.item),
      workers,
      aligned,
    },
  });
}

/** Returns the other shuffles that feed the same output tasks, as in a join. */
function partnerShuffleIds(barrier: Task): Set<string> {
  const partners = new Set<string>();
  const seen = new Set<Task>([barrier]);
  for (const output of itemsOf(barrier.dependents)) {
    for (const other of itemsOf(output.dependencies)) {
      if (seen.has(other)) continue;
      seen.add(other);
      const id = shuffleIdFromKey(other.key);
      if (id !== null) partners.add(id);
    }
  }
  return partners;
}

// The output tasks have the same restrictions as the barrier.
function rotatedOutputWorkers({ state }: Turn, barrier: Task): WorkerAddress[] {
  const workers = Array.from(validWorkers(state, barrier.constraint), ({ address }) => address);
  const { shuffles } = state;
  const shift = workers.length === 0 ? 0 : shuffles.shift % workers.length;
  shuffles.shift += 1;
  return [...workers.slice(shift), ...workers.slice(0, shift)];
}

/** Handles Python's reply to a layout request, or its failure. */
export function onShufflePlanned(
  turn: Turn,
  planId: number,
  outcome: PlacedShuffle | { error: string },
): void {
  const { state } = turn;
  const plan = [...state.shuffles.plans.values()].find((one) => one.planId === planId);
  if (plan === undefined) return;
  const barrier = findBarrier(state, plan.id);
  if (barrier === undefined) {
    failPlan(turn, plan, `shuffle ${plan.id} is not wanted any more`);
  } else if (plan.barrier !== barrier || isStale(turn, outcome)) {
    plan.barrier = barrier;
    requestLayout(turn, plan);
  } else if ("error" in outcome) {
    failPlan(turn, plan, `shuffle ${plan.id} could not be planned: ${outcome.error}`);
  } else activate(turn, plan, outcome);
  requestWaitingLayouts(turn);
}

/** Checks whether a layout uses a worker that has left in the meantime. */
const isStale = ({ state }: Turn, outcome: PlacedShuffle | { error: string }): boolean =>
  "participants" in outcome &&
  outcome.participants.some((one) => !state.workers.has(one as WorkerAddress));

function requestWaitingLayouts(turn: Turn): void {
  for (const plan of [...turn.state.shuffles.plans.values()])
    if (plan.planId === 0) requestLayout(turn, plan);
}

function failPlan(turn: Turn, plan: ShufflePlan, reason: string): void {
  turn.state.shuffles.plans.delete(plan.id);
  for (const { requestId } of plan.waiters) replyWithError(turn, requestId, reason);
}

function activate(turn: Turn, plan: ShufflePlan, layout: PlacedShuffle): void {
  const { shuffles, workers } = turn.state;
  const { id, barrier, planId } = plan;
  const shuffle: Shuffle = {
    id,
    runId: planId,
    barrier,
    runSpec: layout.runSpec,
    workerFor: layout.workerFor,
    participants: new Set(layout.participants as WorkerAddress[]),
    pinned: new Set(),
    received: new Map(),
  };
  shuffles.plans.delete(id);
  shuffles.active.set(id, shuffle);
  // Never queue output tasks as root tasks: their first attempt only finds out where they must run.
  for (const output of itemsOf(barrier.dependents)) output.flags |= flag.neverRoot;
  for (const { requestId, worker } of plan.waiters) {
    if (workers.has(worker)) replyWithRun(turn, shuffle, requestId, worker);
    else replyWithError(turn, requestId, `no worker ${worker} is registered`);
  }
  const text = `shuffle ${id} begins on ${shuffle.participants.size} workers, run ${planId}`;
  log(turn, { level: "info", event: "shuffle-started", text });
}

export function replyWithError(turn: AnyTurn, requestId: RequestId, message: string): void {
  reply(turn, requestId, {
    status: "error",
    exception: plainErrorOf({ code: "P2P_CONSISTENCY", message }),
    traceback: null,
    exception_text: message,
    traceback_text: "",
    message,
  });
}
