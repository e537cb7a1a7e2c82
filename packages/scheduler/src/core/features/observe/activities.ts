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
  const hasTopic = (topic: string) =>
    typeof topics === "string" ? topics === topic : topics.includes(topic);
  if (hasTopic("acme-map") && message instanceof Map) recordMap(turn, message);
  else if (hasTopic("acme-jobs") && message instanceof Map) {
    const cluster = readText(message, "cluster");
    const reportedJobs = message.get("jobs");
    if (cluster === null || !Array.isArray(reportedJobs)) return;
    const parsedJobs = reportedJobs
      .slice(0, coreLimits.activityJobs)
      .flatMap((job) => parseJob(cluster, job) ?? []);
    keepLatest(jobs, cluster, parsedJobs, coreLimits.activityClusters);
  }
}

/** Each message has the counts so far, and the failures that are new. */
function recordMap({ state, nowMs }: Turn, fields: Fields): void {
  const reported = parseMapStatus(fields);
  if (reported === null) return;
  const { activities, outcomes } = state;
  const previous = activities.maps.get(reported.id);
  const failed = reported.failed - (previous?.status.failed ?? 0);
  countEnded(
    outcomes,
    mapTaskPrefix(reported),
    reported.done - (previous?.status.done ?? 0),
    failed,
  );
  outcomes.failedCalls += failed;
  const { activityFailures, activityMaps, maxFailedCalls, maxFailures, longRuns } = coreLimits;
  const failures = previous?.failures ?? new Map<number, FailedCall>();
  for (const call of readList(fields, "failures", maxFailedCalls - failures.size).map(
    parseFailedCall,
  )) {
    const keepsDetails = failures.size < maxFailures;
    failures.set(call.index, keepsDetails ? call : { ...call, traceback: "", output: "" });
  }
  const firstFailures = [...failures.values()].slice(0, activityFailures);
  const longest = readList(fields, "longest", longRuns).map((one) => {
    return {
      map: readText(one, "map"),
      index: readNumber(one, "index"),
      inputs: readText(one, "inputs"),
    };
  });
  const tracked = {
    status: { ...reported, failures: firstFailures },
    lastReportMs: nowMs,
    failures,
    longest,
  };
  keepLatest(activities.maps, reported.id, tracked, activityMaps);
  let remaining: number = maxFailedCalls;
  for (const map of [...activities.maps.values()].reverse()) {
    if (map.failures.size > remaining) map.failures.clear();
    remaining -= map.failures.size;
  }
}

/** Returns the task prefix of a map. */
const mapTaskPrefix = ({ name }: Pick<MapStatus, "name">): string => keySplit(taskKey(name));

/**
 * Counts the remaining calls of running maps, by function. Skips maps without a recent report, since their
 * clients may have been killed.
 */
export function countRemainingCalls({ maps }: Activities, nowMs: number): Map<string, number> {
  const counts = new Map<string, number>();
  for (const { status, lastReportMs } of maps.values()) {
    if (status.state !== "running" || nowMs - lastReportMs > coreLimits.probeAfterMs) continue;
    const { calls, done, failed } = status;
    const name = mapTaskPrefix(status);
    counts.set(name, (counts.get(name) ?? 0) + Math.max(0, (calls ?? 0) - done - failed));
  }
  return counts;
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

function keepLatest<T>(entries: Map<string, T>, id: string, entry: T, maxCount: number): void {
  entries.delete(id);
  entries.set(id, entry);
  if (entries.size > maxCount) entries.delete(entries.keys().next().value as string);
}

const states: readonly unknown[] = [
  "running",
  "done",
  "failed",
  "cancelled",
] satisfies readonly MapStatus["state"][];

function parseMapStatus(fields: Fields): Omit<MapStatus, "failures"> | null {
  const id = readText(fields, "id");
  const state = fields.get("state");
  const startedMs = readNumber(fields, "startedMs");
  if (id === null || startedMs === null || !states.includes(state)) return null;
  return {
    id,
    name: readText(fields, "name") ?? id,
    state: state as MapStatus["state"],
    calls: readNumber(fields, "calls"),
    done: readNumber(fields, "done") ?? 0,
    failed: readNumber(fields, "failed") ?? 0,
    startedMs,
    endedMs: readNumber(fields, "endedMs"),
    folder: readText(fields, "folder"),
    container: readText(fields, "container"),
    reportCommand: readText(fields, "reportCommand", coreLimits.failureTraceback),
    kinds: readList(fields, "kinds", coreLimits.activityFailures).flatMap(parseFailureKind),
  };
}

const parseFailedCall = (fields: Fields): FailedCall => ({
  index: readNumber(fields, "index") ?? 0,
  error: readText(fields, "error") ?? "",
  traceback: readText(fields, "traceback", coreLimits.failureTraceback) ?? "",
  inputs: readText(fields, "inputs") ?? "",
  worker: readText(fields, "worker") ?? "",
  output: readText(fields, "output", coreLimits.failureTraceback) ?? "",
  log: readText(fields, "log"),
});

function parseFailureKind(fields: Fields): MapStatus["kinds"] {
  const kind = readText(fields, "kind");
  return kind === null ? [] : [{ kind, count: readNumber(fields, "count") ?? 0 }];
}

/** Reads up to `maxCount` entries of a list field, skipping entries that are not maps. */
function readList(fields: Fields, name: string, maxCount: number): Fields[] {
  const list = fields.get(name);
  return Array.isArray(list) ? list.slice(0, maxCount).filter((one) => one instanceof Map) : [];
}

function parseJob(cluster: string, fields: unknown): JobStatus | null {
  const id = fields instanceof Map ? readText(fields, "id") : null;
  if (!(fields instanceof Map) || id === null) return null;
  return {
    cluster,
    id,
    name: readText(fields, "name") ?? id,
    state: readText(fields, "state") ?? "unknown",
    reason: readText(fields, "reason"),
    expectedStartMs: readNumber(fields, "expectedStartMs"),
    workers: readNumber(fields, "workers") ?? 0,
  };
}

/** Reads a text field. Numbers, such as job ids, are converted to text. */
function readText(
  map: Fields,
  name: string,
  length: number = coreLimits.failureText,
): string | null {
  const value = plainNumber(map.get(name));
  if (typeof value === "number") return String(value);
  return typeof value === "string" ? truncateMiddle(value, length) : null;
}

/** Reads a finite number from a peer's unvalidated map, or returns null. */
export function readNumber(map: unknown, name: string): number | null {
  const value = map instanceof Map ? plainNumber(map.get(name) as unknown) : null;
  return typeof value === "number" && Number.isFinite(value) ? value : null;
}

/** Returns the resident memory of a worker and its child processes, or null if not yet reported. */
export function residentBytes({ metrics }: Pick<WorkerState, "metrics">): number | null {
  const processBytes = readNumber(metrics, "memory");
  return processBytes === null
    ? null
    : processBytes + (readNumber(metrics, "children_memory") ?? 0);
}
