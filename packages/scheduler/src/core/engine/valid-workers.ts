// Determines which workers may run a task, by language, size, resources and name, regardless of load.
// Corresponds to Dask's valid_workers.
import type { ConstraintSpec } from "@acme/protocol";
import type { WorkerState } from "./model.js";
import { type Constraint, hasFlag, type Task } from "./model.js";
import type { EngineState } from "./state.js";
import { flag } from "./task-flags.js";

export const isRunning = (worker: WorkerState): boolean =>
  worker.status === "running" && !worker.leaving;

/** Returns the workers that satisfy a constraint and accept work. Cached until workers change. */
export function validWorkers(state: EngineState, constraint: Constraint): ReadonlySet<WorkerState> {
  if (constraint.version === state.workersVersion) return constraint.valid;
  const { spec } = constraint;
  const valid = new Set<WorkerState>();
  const unnamedWorkers = new Set<WorkerState>();
  for (const worker of state.workers.values()) {
    if (!isRunning(worker) || !meetsRestrictions(spec, worker)) continue;
    (matchesWorkerNames(spec, worker) ? valid : unnamedWorkers).add(worker);
  }
  const useUnnamed = valid.size === 0 && spec.allow_other_workers === true;
  constraint.valid = useUnnamed ? unnamedWorkers : valid;
  constraint.validList = null;
  constraint.version = state.workersVersion;
  return constraint.valid;
}

/** Checks whether a task may move to a worker. Loose restrictions also allow unnamed workers. */
export const mayRunOn = (state: EngineState, task: Task, worker: WorkerState): boolean =>
  hasFlag(task, flag.loose)
    ? meetsRestrictions(task.constraint.spec, worker)
    : validWorkers(state, task.constraint).has(worker);

/** Checks a worker against every restriction except `workers`. Does not check the worker's status. */
export function meetsRestrictions(spec: ConstraintSpec, worker: WorkerState): boolean {
  if (spec.lang !== undefined && spec.lang !== worker.lang) return false;
  if (spec.slots !== undefined && spec.slots > worker.nthreads) return false;
  if (
    spec.memory_bytes !== undefined &&
    worker.memoryLimitBytes !== null &&
    spec.memory_bytes > worker.memoryLimitBytes
  ) {
    return false;
  }
  if (spec.resources !== undefined) {
    for (const [name, amount] of spec.resources) {
      // The worker must declare the resource even for an amount of 0, or it fails (in Python, fatally).
      const availableAmount = worker.resources.get(name);
      if (availableAmount === undefined || availableAmount < amount) return false;
    }
  }
  return true;
}

/** Whether `workers` (addresses, names, hosts) names this worker. */
export function matchesWorkerNames(spec: ConstraintSpec, worker: WorkerState): boolean {
  const allowedNames = spec.workers;
  if (allowedNames === undefined) return true;
  return (
    allowedNames.includes(worker.address) ||
    allowedNames.includes(worker.host) ||
    allowedNames.includes(String(worker.name)) ||
    allowedNames.includes(hostAndPort(worker))
  );
}

/** An address may be written without its scheme, as in the examples of dask. */
const hostAndPort = ({ address }: WorkerState): string => address.slice(address.indexOf("://") + 3);

/** Resolves addresses, names and hosts to workers. */
export function resolveWorkers(
  state: EngineState,
  names: readonly (string | number)[],
): WorkerState[] {
  const workers = new Set<WorkerState>();
  const hosts = new Set<string>();
  for (const name of names) {
    const text = String(name);
    const worker = state.workers.get(text as WorkerState["address"]) ?? state.aliases.get(text);
    if (worker !== undefined) workers.add(worker);
    else hosts.add(text);
  }
  if (hosts.size === 0) return [...workers];
  for (const candidate of state.workers.values()) {
    if (hosts.has(candidate.host) || hosts.has(hostAndPort(candidate))) workers.add(candidate);
  }
  return [...workers];
}
