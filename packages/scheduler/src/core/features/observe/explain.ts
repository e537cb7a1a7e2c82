// Describes the state for people: explains why a task is not running, and builds state dumps in the format
// of Dask's cluster dumps. Long parts of a dump are generated during encoding, so it does not show a single
// moment. Programs must not depend on the wording.
//
// The file has two independent halves: `explain`, with one helper per task state, and `dump`.
import { LongValue, type TaskKey, type WireKey, wireKey } from "@acme/protocol";
import { itemsOf, sizeOf } from "../../engine/collections.js";
import type { WorkerState } from "../../engine/model.js";
import { hasFlag, type Task } from "../../engine/model.js";
import { describeConstraint, expectedWorkers } from "../../engine/restrictions.js";
import { type EngineState, storyEntries } from "../../engine/state.js";
import { flag } from "../../engine/task-flags.js";
import {
  isRunning,
  matchesWorkerNames,
  meetsRestrictions,
  validWorkers,
} from "../../engine/valid-workers.js";
import { coreLimits } from "../../limits.js";
import { transferUs } from "../../policy/estimates.js";
import type { TopicEvents } from "../coordination/topics.js";
import { processMemory } from "../data/memory.js";
import { pythonStr } from "../waiting.js";
import { identity, lazyKeyList, type SchedulerAddress, workerIdentity } from "./status.js";

/** Explains a task's state in a sentence or two. */
export function explain(state: EngineState, key: TaskKey): string {
  const task = state.tasks.get(key);
  if (task === undefined) {
    return "The scheduler does not know this key: it was never submitted, or it has been released.";
  }
  switch (task.state) {
    case "released":
      return explainReleased(task);
    case "waiting":
      return explainWaiting(state, task);
    case "queued":
      return explainQueued(state, task);
    case "no-worker":
      return explainNoWorker(state, task);
    case "processing":
      return explainProcessing(state, task);
    case "memory":
      return `Finished; the result is on ${holderAddresses(task).join(", ")}.`;
    case "erred":
      return explainErred(task);
    case "forgotten":
      return "The scheduler has forgotten this task.";
  }
}

export const holderAddresses = (task: Task): string[] =>
  Array.from(itemsOf(task.whoHas), (one) => one.address);

function explainReleased(task: Task): string {
  const dependents = sizeOf(task.dependents);
  return `Released: the result is not needed now; ${dependents} dependent task(s) may need it again.`;
}

function explainWaiting(state: EngineState, task: Task): string {
  const missing: string[] = [];
  let unrunnableInput: Task | undefined;
  for (const dependency of itemsOf(task.dependencies)) {
    if (dependency.whoHas !== null) continue;
    if (hasNoEligibleWorker(state, dependency)) unrunnableInput ??= dependency;
    if (missing.length < 5) missing.push(`${pythonStr(dependency.key)} (${dependency.state})`);
  }
  const omittedCount = task.waitingOn - missing.length;
  const moreText = omittedCount > 0 ? ` and ${omittedCount} more` : "";
  const hint =
    unrunnableInput === undefined ? "See their state." : explainNoWorker(state, unrunnableInput);
  return `Waiting for ${task.waitingOn} input(s): ${missing.join(", ")}${moreText}. ${hint}`;
}

/** Checks whether workers exist, but none may run this ready task. */
function hasNoEligibleWorker(state: EngineState, task: Task): boolean {
  if (task.state !== "queued" && task.state !== "no-worker") return false;
  return state.workers.size > 0 && validWorkers(state, task.constraint).size === 0;
}

function explainQueued(state: EngineState, task: Task): string {
  const valid = validWorkers(state, task.constraint);
  if (hasFlag(task, flag.alone)) {
    return "A worker died while running this task, so it runs alone; waiting for a worker to become idle.";
  }
  const { worker = null, size = 0 } = task.queue ?? {};
  if (worker !== null) {
    return `Queued for ${worker.address}, where it would start soonest; ${size} task(s) are queued there.`;
  }
  if (state.workers.size === 0) return explainNoWorkers(state);
  if (valid.size === 0) return explainNoWorker(state, task);
  const resourceNames = [...(task.constraint.spec.resources?.keys() ?? [])].join(" or ");
  const resourceText = resourceNames === "" ? "" : ` or have no ${resourceNames} free`;
  return `All workers that may run it are busy${resourceText}; ${size} task(s) are in this queue.`;
}

function explainNoWorkers(state: EngineState): string {
  const { coming = 0, why = "" } = expectedWorkers(state) ?? {};
  const moreText = coming === 0 ? "" : `; ${coming} more expected`;
  return `No worker is connected${moreText}.${why === "" ? "" : ` The cluster reports: ${why}`}`;
}

function explainNoWorker(state: EngineState, task: Task): string {
  if (state.workers.size === 0) return explainNoWorkers(state);
  const { spec } = task.constraint;
  let notRunningCount = 0;
  let reason = "";
  let unsuitableCount = 0;
  for (const worker of state.workers.values()) {
    if (meetsRestrictions(spec, worker) && matchesWorkerNames(spec, worker)) {
      if (isRunning(worker)) continue;
      notRunningCount += 1;
      if (reason === "" && worker.pauseReason !== null) {
        reason = ` ${worker.address} says: ${worker.pauseReason}`;
      }
    } else if (matchesWorkerNames(spec, worker)) unsuitableCount += 1;
  }
  if (notRunningCount > 0) {
    return `${notRunningCount} worker(s) may run it, but they are paused, starting or retiring.${reason}`;
  }
  const lacksNamedWorker = spec.workers !== undefined && unsuitableCount === 0;
  if (lacksNamedWorker)
    return `None of the workers it is restricted to is connected: ${spec.workers?.join(", ")}.`;
  return `No worker fits: it needs ${describeConstraint(task.constraint)}.`;
}

function explainProcessing(state: EngineState, task: Task): string {
  const processing = task.processing;
  if (processing === null) return "Being assigned to a worker.";
  const seconds = ((state.nowMs - processing.sentAtMs) / 1000).toFixed(1);
  const { worker } = processing;
  let aheadCount = 0;
  for (const other of worker.processing) {
    if (other === task) break;
    if (other.processing?.longRunning !== true) aheadCount += 1;
  }
  const location = `Sent to ${worker.address} ${seconds} s ago`;
  if (processing.longRunning) return `${location} and has seceded from its slot (long-running).`;
  if (processing.steal !== null)
    return `${location} and is being moved to ${processing.steal.thief.address}.`;
  if (processing.isolated)
    return `${location} and runs alone, since a worker died during an earlier attempt.`;
  if (worker.stalled && transferUs(state, task, worker) > 0)
    return `${location}; fetching an input stalled, so other tasks ran first.`;
  if (aheadCount < worker.nthreads) return `${location} and should be running.`;
  return `${location}; ${aheadCount} task(s) are ahead of it on ${worker.nthreads} slot(s).`;
}

function explainErred(task: Task): string {
  const blame = task.extras?.blame ?? task;
  const text = blame.extras?.exceptionText ?? "";
  if (blame === task) return `It failed: ${text}`;
  return `It cannot run because ${pythonStr(blame.key)} failed: ${text}`;
}

type State = EngineState & { topics: TopicEvents };

/** Converts all map keys to strings, as human-readable dump files require. */
function withStringKeys(value: unknown, depth = 0): unknown {
  if (!(value instanceof Map) || depth > coreLimits.dumpDepth) return value;
  return new Map(
    Array.from(value as Map<unknown, unknown>, ([key, one]) => [
      typeof key === "string" ? key : formatKey(key as WireKey),
      withStringKeys(one, depth + 1),
    ]),
  );
}

/** @param exclude - parts that are left out, such as `"tasks"` or a field such as `"run_spec"` */
export function dump(
  state: State,
  location: SchedulerAddress,
  exclude: readonly string[] = [],
): Record<string, unknown> {
  const excluded = new Set(exclude);
  const parts: Record<string, () => unknown> = {
    transition_log: () => transitionLog(state),
    transition_counter: () => state.counters.transitions,
    tasks: () =>
      LongValue.map(state.tasks.values(), (task) => [
        formatKey(task.wire),
        taskFields(task, excluded),
      ]),
    task_groups: () => byName(state.groups.values(), (group) => [group.name, groupFields(group)]),
    workers: () =>
      byName(state.workers.values(), (one) => [one.address, workerFields(one, excluded)]),
    clients: () => byName(state.clients.values(), (one) => [one.id, clientFields(one)]),
    memory: () => memoryFields([...state.workers.values()]),
    events: () => withStringKeys(new Map(state.topics.events)),
    extensions: () => ({}),
  };
  const { workers: _, ...info } = identity(state, location, 0);
  const dumpFields: Record<string, unknown> = { ...info, status: "running" };
  for (const [name, make] of Object.entries(parts))
    if (!excluded.has(name)) dumpFields[name] = make();
  return dumpFields;
}

function byName<T>(items: Iterable<T>, entry: (item: T) => [string, unknown]) {
  return new Map(Array.from(items, entry));
}

/** Formats a key as Dask does for the dictionary keys of a dump. */
function formatKey(key: WireKey): string {
  if (typeof key === "string") return key;
  if (key instanceof Uint8Array) return Array.from(key).join(" ");
  return Array.isArray(key) ? `(${key.map((one) => quoted(one)).join(", ")})` : String(key);
}

const quoted = (key: WireKey): string => (typeof key === "string" ? `'${key}'` : formatKey(key));

function taskFields(task: Task, excluded: ReadonlySet<string>): Record<string, unknown> {
  const { processing, extras, constraint } = task;
  const { workers = null, resources = null } = constraint.spec;
  const fields: Record<string, unknown> = {
    key: task.wire,
    state: task.state,
    prefix: task.group.prefix.name,
    group: task.group.name,
    priority: [-task.userPriority, task.order],
    dependencies: wireKeys(task.dependencies),
    dependents: wireKeys(task.dependents),
    who_has: holderAddresses(task),
    who_wants: Array.from(itemsOf(task.whoWants), (one) => one.id),
    processing_on: processing?.worker.address ?? null,
    nbytes: task.nbytes,
    run_id: task.runId,
    retries: task.retries,
    suspicious: extras?.deaths ?? 0,
    actor: hasFlag(task, flag.actor),
    worker_restrictions: workers,
    resource_restrictions: resources,
    exception_text: extras?.exceptionText ?? "",
    traceback_text: extras?.tracebackText ?? "",
    erred_on: extras?.erredOn ?? [],
    annotations: extras?.annotations ?? null,
    metadata: extras?.metadata ?? null,
  };
  for (const name of excluded) delete fields[name];
  return fields;
}

const wireKeys = (tasks: Task["dependencies"]): WireKey[] =>
  Array.from(itemsOf(tasks), (one) => one.wire);

function groupFields(group: Task["group"]): Record<string, unknown> {
  const dependencies = Array.from(group.dependencies, (one) => one.name);
  return { name: group.name, prefix: group.prefix.name, tasks: group.size, dependencies };
}

function workerFields(worker: WorkerState, excluded: ReadonlySet<string>): Map<string, unknown> {
  const fields = workerIdentity(worker);
  fields.set("address", worker.address);
  fields.set("has_what", lazyKeyList(worker.hasWhat));
  fields.set("processing", lazyKeyList(worker.processing));
  fields.set("long_running", worker.longRunning);
  fields.set("occupancy", worker.occupancyUs / 1e6);
  fields.set("nbytes", worker.heldBytes);
  fields.set("memory", processMemory(worker));
  for (const name of excluded) fields.delete(name);
  return withStringKeys(fields) as Map<string, unknown>;
}

type Client = EngineState["clients"] extends Map<unknown, infer C> ? C : never;

const clientFields = (client: Client) => ({
  client_key: client.id,
  wants_what: lazyKeyList(client.wants),
});

function memoryFields(workers: readonly WorkerState[]): Record<string, number> {
  const total: Record<string, number> = {};
  for (const worker of workers) {
    for (const [name, bytes] of Object.entries(processMemory(worker))) {
      total[name] = (total[name] ?? 0) + bytes;
    }
  }
  return total;
}

function transitionLog(state: State): LongValue {
  return LongValue.list(storyEntries(state.story, null), ({ key, from, to, stimulusId, atMs }) => [
    formatKey(wireKey(key)),
    from,
    to,
    {},
    stimulusId,
    atMs / 1000,
  ]);
}
