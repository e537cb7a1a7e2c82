// Keeps the latest status of maps and batch jobs for the dashboard. Clients report them as events under the
// topics "acme-map" and "acme-jobs". Any peer can log to these, so each field is validated and malformed
// events are ignored.
import { keySplit, plainNumber, taskKey } from "@acme/protocol";
import type { FailedCall, JobStatus, MapStatus } from "@acme/protocol/dashboard";
import type { WorkerState } from "../../engine/model.js";
import type { TurnWith } from "../../engine/turn.js";
import { coreLimits } from "../../limits.js";
import { shortened } from "./failures.js";
import { countEnded, type Outcomes } from "./outcomes.js";

interface KnownMap {
  readonly status: MapStatus;
  readonly heardMs: number;
  /** The reported failures, by call number. */
  readonly failures: Map<number, FailedCall>;
  /** The longest-running calls. `map` is the map id used in task keys. */
  readonly longest: readonly { map: string | null; index: number | null; inputs: string | null }[];
}

export class Activities {
  /** Maps by id, least recently updated first. */
  maps: Map<string, KnownMap> = new Map();
  /** Jobs by cluster name. */
  jobs: Map<string, readonly JobStatus[]> = new Map();
}

type Said = ReadonlyMap<unknown, unknown>;

type Turn = TurnWith<{ activities: Activities; outcomes: Outcomes }>;

export function noteActivity(
  turn: Turn,
  topics: string | readonly string[],
  message: unknown,
): void {
  const { jobs } = turn.state.activities;
  const isOf = (topic: string) =>
    typeof topics === "string" ? topics === topic : topics.includes(topic);
  if (isOf("acme-map") && message instanceof Map) noteMap(turn, message);
  else if (isOf("acme-jobs") && message instanceof Map) {
    const cluster = textIn(message, "cluster");
    const listed = message.get("jobs");
    if (cluster === null || !Array.isArray(listed)) return;
    const known = listed
      .slice(0, coreLimits.activityJobs)
      .flatMap((job) => jobIn(cluster, job) ?? []);
    keepLatest(jobs, cluster, known, coreLimits.activityClusters);
  }
}

/** Each message has the counts so far, and the failures that are new. */
function noteMap({ state, nowMs }: Turn, said: Said): void {
  const told = mapIn(said);
  if (told === null) return;
  const { activities, outcomes } = state;
  const before = activities.maps.get(told.id);
  const failed = told.failed - (before?.status.failed ?? 0);
  countEnded(outcomes, functionOf(told), told.done - (before?.status.done ?? 0), failed);
  outcomes.failedCalls += failed;
  const { activityFailures, activityMaps, failedCallsKept, failuresKept, longRuns } = coreLimits;
  const failures = before?.failures ?? new Map<number, FailedCall>();
  for (const call of listIn(said, "failures", failedCallsKept - failures.size).map(failureIn)) {
    const isWhole = failures.size < failuresKept;
    failures.set(call.index, isWhole ? call : { ...call, traceback: "", output: "" });
  }
  const first = [...failures.values()].slice(0, activityFailures);
  const longest = listIn(said, "longest", longRuns).map((one) => {
    return {
      map: textIn(one, "map"),
      index: numberIn(one, "index"),
      inputs: textIn(one, "inputs"),
    };
  });
  const known = { status: { ...told, failures: first }, heardMs: nowMs, failures, longest };
  keepLatest(activities.maps, told.id, known, activityMaps);
  let room: number = failedCallsKept;
  for (const map of [...activities.maps.values()].reverse()) {
    if (map.failures.size > room) map.failures.clear();
    room -= map.failures.size;
  }
}

/** Returns the task prefix of a map. */
const functionOf = ({ name }: Pick<MapStatus, "name">): string => keySplit(taskKey(name));

/**
 * Counts the remaining calls of running maps, by function. Skips maps without a recent report, since their
 * clients may have been killed.
 */
export function openCalls({ maps }: Activities, nowMs: number): Map<string, number> {
  const open = new Map<string, number>();
  for (const { status, heardMs } of maps.values()) {
    if (status.state !== "running" || nowMs - heardMs > coreLimits.silentMs) continue;
    const { calls, done, failed } = status;
    const name = functionOf(status);
    open.set(name, (open.get(name) ?? 0) + Math.max(0, (calls ?? 0) - done - failed));
  }
  return open;
}

/** Returns a call's inputs as text, or null if its client has not reported them. */
export function inputsOfCall(
  { maps }: Activities,
  map: string | undefined,
  index: number | null,
): string | null {
  const told = [...maps.values()].flatMap(({ longest }) => longest);
  return told.find((call) => call.map === map && call.index === index)?.inputs ?? null;
}

function keepLatest<T>(known: Map<string, T>, id: string, one: T, most: number): void {
  known.delete(id);
  known.set(id, one);
  if (known.size > most) known.delete(known.keys().next().value as string);
}

const states: readonly unknown[] = [
  "running",
  "done",
  "failed",
  "cancelled",
] satisfies readonly MapStatus["state"][];

function mapIn(said: Said): Omit<MapStatus, "failures"> | null {
  const id = textIn(said, "id");
  const state = said.get("state");
  const startedMs = numberIn(said, "startedMs");
  if (id === null || startedMs === null || !states.includes(state)) return null;
  return {
    id,
    name: textIn(said, "name") ?? id,
    state: state as MapStatus["state"],
    calls: numberIn(said, "calls"),
    done: numberIn(said, "done") ?? 0,
    failed: numberIn(said, "failed") ?? 0,
    startedMs,
    endedMs: numberIn(said, "endedMs"),
    folder: textIn(said, "folder"),
    container: textIn(said, "container"),
    reportCommand: textIn(said, "reportCommand", coreLimits.failureTraceback),
    kinds: listIn(said, "kinds", coreLimits.activityFailures).flatMap(kindIn),
  };
}

const failureIn = (said: Said): FailedCall => ({
  index: numberIn(said, "index") ?? 0,
  error: textIn(said, "error") ?? "",
  traceback: textIn(said, "traceback", coreLimits.failureTraceback) ?? "",
  inputs: textIn(said, "inputs") ?? "",
  worker: textIn(said, "worker") ?? "",
  output: textIn(said, "output", coreLimits.failureTraceback) ?? "",
  log: textIn(said, "log"),
});

function kindIn(said: Said): MapStatus["kinds"] {
  const kind = textIn(said, "kind");
  return kind === null ? [] : [{ kind, count: numberIn(said, "count") ?? 0 }];
}

/** Reads up to `most` entries of a list field, skipping entries that are not maps. */
function listIn(said: Said, name: string, most: number): Said[] {
  const list = said.get(name);
  return Array.isArray(list) ? list.slice(0, most).filter((one) => one instanceof Map) : [];
}

function jobIn(cluster: string, said: unknown): JobStatus | null {
  const id = said instanceof Map ? textIn(said, "id") : null;
  if (!(said instanceof Map) || id === null) return null;
  return {
    cluster,
    id,
    name: textIn(said, "name") ?? id,
    state: textIn(said, "state") ?? "unknown",
    reason: textIn(said, "reason"),
    expectedStartMs: numberIn(said, "expectedStartMs"),
    workers: numberIn(said, "workers") ?? 0,
  };
}

/** Reads a text field. Numbers, such as job ids, are converted to text. */
function textIn(map: Said, name: string, length: number = coreLimits.failureText): string | null {
  const value = plainNumber(map.get(name));
  if (typeof value === "number") return String(value);
  return typeof value === "string" ? shortened(value, length) : null;
}

/** Reads a finite number from a peer's unvalidated map, or returns null. */
export function numberIn(map: unknown, name: string): number | null {
  const value = map instanceof Map ? plainNumber(map.get(name) as unknown) : null;
  return typeof value === "number" && Number.isFinite(value) ? value : null;
}

/** Returns the resident memory of a worker and its child processes, or null if not yet reported. */
export function usedBytesOf({ metrics }: Pick<WorkerState, "metrics">): number | null {
  const own = numberIn(metrics, "memory");
  return own === null ? null : own + (numberIn(metrics, "children_memory") ?? 0);
}
