// Which workers may run a task, by their language, size, resources and names. Knows nothing of their
// load. Corresponds to dask's valid_workers.
import type { ConstraintSpec } from "@acme/protocol";
import { type Constraint, flag, isSet, type Task, type WorkerState } from "./model.js";
import type { EngineState } from "./state.js";

export const isRunning = (worker: WorkerState): boolean =>
  worker.status === "running" && !worker.leaving;

/** Workers that fit a constraint and accept work; kept until workers change. */
export function validWorkers(state: EngineState, constraint: Constraint): ReadonlySet<WorkerState> {
  if (constraint.version === state.workersVersion) return constraint.valid;
  const { spec } = constraint;
  const valid = new Set<WorkerState>();
  const others = new Set<WorkerState>();
  for (const worker of state.workers.values()) {
    if (!isRunning(worker) || !fits(spec, worker)) continue;
    (isNamed(spec, worker) ? valid : others).add(worker);
  }
  const useOthers = valid.size === 0 && spec.allow_other_workers === true;
  constraint.valid = useOthers ? others : valid;
  constraint.validList = null;
  constraint.version = state.workersVersion;
  return constraint.valid;
}

/** Whether a task may be moved to a worker: with loose restrictions also to one that it does not name. */
export const mayRunOn = (state: EngineState, task: Task, worker: WorkerState): boolean =>
  isSet(task, flag.loose)
    ? fits(task.constraint.spec, worker)
    : validWorkers(state, task.constraint).has(worker);

/** Whether a worker fits all but `workers`; paused and leaving workers are sorted out elsewhere. */
export function fits(spec: ConstraintSpec, worker: WorkerState): boolean {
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
      // Asked for none of it, a worker that has never heard of it would fail, one of Python for good.
      const supplied = worker.resources.get(name);
      if (supplied === undefined || supplied < amount) return false;
    }
  }
  return true;
}

/** Whether `workers` (addresses, names, hosts) names this worker. */
export function isNamed(spec: ConstraintSpec, worker: WorkerState): boolean {
  const named = spec.workers;
  if (named === undefined) return true;
  return (
    named.includes(worker.address) ||
    named.includes(worker.host) ||
    named.includes(String(worker.name)) ||
    named.includes(hostAndPort(worker))
  );
}

/** An address may be written without its scheme, as in the examples of dask. */
const hostAndPort = ({ address }: WorkerState): string => address.slice(address.indexOf("://") + 3);

/** The workers that these addresses, names or hosts mean. */
export function named(state: EngineState, names: readonly (string | number)[]): WorkerState[] {
  const found = new Set<WorkerState>();
  const hosts = new Set<string>();
  for (const name of names) {
    const text = String(name);
    const worker = state.workers.get(text as WorkerState["address"]) ?? state.aliases.get(text);
    if (worker !== undefined) found.add(worker);
    else hosts.add(text);
  }
  if (hosts.size === 0) return [...found];
  for (const one of state.workers.values()) {
    if (hosts.has(one.host) || hosts.has(hostAndPort(one))) found.add(one);
  }
  return [...found];
}
