// Keeps the latest status of maps and batch jobs for the dashboard. Clients report them as events under the
// topics "acme-map" and "acme-jobs". Any peer can log to these, so each field is validated and malformed
// events are ignored.
import { keySplit, plainNumber, taskKey } from "@acme/protocol";
import type { FailedCall, JobStatus, MapStatus } from "@acme/protocol/dashboard";
import type { WorkerState } from "../../engine/model.js";
import type { TurnWith } from "../../engine/turn.js";
import { coreLimits } from "../../limits.js";
import { truncateMiddle } from "./failures.js";
import { countEnded, type Outcomes } from "./outcomes.js";

interface TrackedMap {
  readonly status: MapStatus;
  readonly lastReportMs: number;
  /** The reported failures, by call number. */
  readonly failures: Map<number, FailedCall>;
  /** The longest-running calls. `map` is the map id used in task keys. */
  readonly longest: readonly { map: string | null; index: number | null; inputs: string | null }[];
}

export class Activities {
  /** Maps by id, least recently updated first. */
  maps: Map<string, TrackedMap> = new Map();
  /** Jobs by cluster name. */
  jobs: Map<string, readonly JobStatus[]> = new Map();
}

type Fields = ReadonlyMap<unknown, unknown>;

type Turn = TurnWith<{ activities: Activities; outcomes: Outcomes }>;

export function recordActivity(
  turn: Turn,
  topics: string | readonly string[],
  message: unknown,
): void {
  const { jobs } = turn.state.activities;
  const isOf = (topic: string) =>
    typeof topics === "string" ? topics === topic : topics.includes(topic);
  if (isOf("acme-map") && message instanceof Map) recordMap(turn, message);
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
function recordMap({ state, nowMs }: Turn, fields: Fields): void {
  const reported = mapIn(fields);
  if (reported === null) return;
  const { activities, outcomes } = state;
  const before = activities.maps.get(reported.id);
  const failed = reported.failed - (before?.status.failed ?? 0);
  countEnded(outcomes, functionOf(reported), reported.done - (before?.status.done ?? 0), failed);
  outcomes.failedCalls += failed;
  const { activityFailures, activityMaps, maxFailedCalls, maxFailures, longRuns } = coreLimits;
  const failures = before?.failures ?? new Map<number, FailedCall>();
  for (const call of listIn(fields, "failures", maxFailedCalls - failures.size).map(failureIn)) {
    const isWhole = failures.size < maxFailures;
    failures.set(call.index, isWhole ? call : { ...call, traceback: "", output: "" });
  }
  const first = [...failures.values()].slice(0, activityFailures);
  const longest = listIn(fields, "longest", longRuns).map((one) => {
    return {
      map: textIn(one, "map"),
      index: numberIn(one, "index"),
      inputs: textIn(one, "inputs"),
    };
  });
  const known = {
    status: { ...reported, failures: first },
    lastReportMs: nowMs,
    failures,
    longest,
  };
  keepLatest(activities.maps, reported.id, known, activityMaps);
  let room: number = maxFailedCalls;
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
  for (const { status, lastReportMs } of maps.values()) {
    if (status.state !== "running" || nowMs - lastReportMs > coreLimits.probeAfterMs) continue;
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
  const reported = [...maps.values()].flatMap(({ longest }) => longest);
  return reported.find((call) => call.map === map && call.index === index)?.inputs ?? null;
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

function mapIn(fields: Fields): Omit<MapStatus, "failures"> | null {
  const id = textIn(fields, "id");
  const state = fields.get("state");
  const startedMs = numberIn(fields, "startedMs");
  if (id === null || startedMs === null || !states.includes(state)) return null;
  return {
    id,
    name: textIn(fields, "name") ?? id,
    state: state as MapStatus["state"],
    calls: numberIn(fields, "calls"),
    done: numberIn(fields, "done") ?? 0,
    failed: numberIn(fields, "failed") ?? 0,
    startedMs,
    endedMs: numberIn(fields, "endedMs"),
    folder: textIn(fields, "folder"),
    container: textIn(fields, "container"),
    reportCommand: textIn(fields, "reportCommand", coreLimits.failureTraceback),
    kinds: listIn(fields, "kinds", coreLimits.activityFailures).flatMap(kindIn),
  };
}

const failureIn = (fields: Fields): FailedCall => ({
  index: numberIn(fields, "index") ?? 0,
  error: textIn(fields, "error") ?? "",
  traceback: textIn(fields, "traceback", coreLimits.failureTraceback) ?? "",
  inputs: textIn(fields, "inputs") ?? "",
  worker: textIn(fields, "worker") ?? "",
  output: textIn(fields, "output", coreLimits.failureTraceback) ?? "",
  log: textIn(fields, "log"),
});

function kindIn(fields: Fields): MapStatus["kinds"] {
  const kind = textIn(fields, "kind");
  return kind === null ? [] : [{ kind, count: numberIn(fields, "count") ?? 0 }];
}

/** Reads up to `most` entries of a list field, skipping entries that are not maps. */
function listIn(fields: Fields, name: string, most: number): Fields[] {
  const list = fields.get(name);
  return Array.isArray(list) ? list.slice(0, most).filter((one) => one instanceof Map) : [];
}

function jobIn(cluster: string, fields: unknown): JobStatus | null {
  const id = fields instanceof Map ? textIn(fields, "id") : null;
  if (!(fields instanceof Map) || id === null) return null;
  return {
    cluster,
    id,
    name: textIn(fields, "name") ?? id,
    state: textIn(fields, "state") ?? "unknown",
    reason: textIn(fields, "reason"),
    expectedStartMs: numberIn(fields, "expectedStartMs"),
    workers: numberIn(fields, "workers") ?? 0,
  };
}

/** Reads a text field. Numbers, such as job ids, are converted to text. */
function textIn(map: Fields, name: string, length: number = coreLimits.failureText): string | null {
  const value = plainNumber(map.get(name));
  if (typeof value === "number") return String(value);
  return typeof value === "string" ? truncateMiddle(value, length) : null;
}

/** Reads a finite number from a peer's unvalidated map, or returns null. */
export function numberIn(map: unknown, name: string): number | null {
  const value = map instanceof Map ? plainNumber(map.get(name) as unknown) : null;
  return typeof value === "number" && Number.isFinite(value) ? value : null;
}

/** Returns the resident memory of a worker and its child processes, or null if not yet reported. */
export function usedBytesOf({ metrics }: Pick<WorkerState, "metrics">): number | null {
  const processBytes = numberIn(metrics, "memory");
  return processBytes === null ? null : processBytes + (numberIn(metrics, "children_memory") ?? 0);
}
