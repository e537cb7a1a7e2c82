// Keeps the latest status of maps and batch jobs for the dashboard. Clients report them as events under the
// topics "acme-map", "acme-map-tasks" and "acme-jobs". Any peer can log to these, so each field is validated
// and malformed events are ignored.
//
// The entry point is `recordActivity`. `countRemainingCalls` and `inputsOfCall` query what it has stored, and the
// rest of the file parses the events.
import { keySplit, mapTasksTopic, plainNumber, taskKey } from "@acme/protocol";
import type {
  FailedCall,
  JobStatus,
  KindCount,
  MapStatus,
  TaskCall,
} from "@acme/protocol/dashboard";
import type { WorkerState } from "../../engine/model.js";
import type { TurnWith } from "../../engine/turn.js";
import { coreLimits } from "../../limits.js";
import { truncateMiddle } from "./failures.js";
import { MapTasks } from "./map-tasks.js";
import { countEnded, type Outcomes } from "./outcomes.js";

interface TrackedMap {
  readonly status: MapStatus;
  /** The map's id in task keys. Null until it sends tasks. */
  readonly keyId: string | null;
  readonly lastReportMs: number;
  /** The reported failures, by call number. */
  readonly failures: Map<number, FailedCall>;
  /** The longest-running calls. `map` is the map id used in task keys. */
  readonly longest: readonly { map: string | null; index: number | null; inputs: string | null }[];
}

export class Activities {
  /** Maps by id, least recently updated first. */
  maps: Map<string, TrackedMap> = new Map();
  readonly mapTasks: MapTasks = new MapTasks();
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
  else if (hasTopic(mapTasksTopic) && message instanceof Map) recordMapTasks(turn, message);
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

/** Stores a map's report, which has its counts so far and only the failures since its previous report. */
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
  outcomes.reused += reported.reused - (previous?.status.reused ?? 0);
  const counts = outcomes.functions.get(mapTaskPrefix(reported));
  if (counts) counts.map = { callMs: reported.callMs, hasProfile: reported.hasProfile };
  const { activityFailures, activityMaps, maxFailedCalls, maxFailures, longRuns } = coreLimits;
  const failures = previous?.failures ?? new Map<number, FailedCall>();
  for (const call of readList(fields, "failures", maxFailedCalls - failures.size).map((one) =>
    parseFailedCall(one, nowMs),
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
  const kinds = readList(fields, "kinds", activityFailures).flatMap((one) =>
    parseFailureKind(one, previous?.status.kinds ?? [], nowMs),
  );
  const tracked = {
    status: { ...reported, failures: firstFailures, kinds },
    keyId: readText(fields, "map"),
    lastReportMs: nowMs,
    failures,
    longest,
  };
  keepLatest(activities.maps, reported.id, tracked, activityMaps);
  // Keep at most `maxFailedCalls` failures across all maps, preferring the most recently updated maps.
  let remaining: number = maxFailedCalls;
  for (const map of [...activities.maps.values()].reverse()) {
    if (map.failures.size > remaining) map.failures.clear();
    remaining -= map.failures.size;
  }
}

function recordMapTasks({ state }: Turn, fields: Fields): void {
  const map = readText(fields, "map");
  if (map === null) return;
  for (const task of readList(fields, "tasks", coreLimits.reportedTasks)) {
    state.activities.mapTasks.add(map, {
      first: readNumber(task, "first") ?? 0,
      attempt: readNumber(task, "attempt") ?? 1,
      worker: readText(task, "worker"),
      calls: readList(task, "calls", coreLimits.reportedCalls).map(parseTaskCall),
    });
  }
}

/** Returns the task prefix of a map. */
const mapTaskPrefix = ({ name }: Pick<MapStatus, "name">): string => keySplit(taskKey(name));

/**
 * Counts the remaining calls of running maps, by function. Skips maps without a recent report, since their
 * clients may have been killed.
 *
 * @param weightOf - what one call of a map counts as
 */
export function countRemainingCalls(
  { maps }: Activities,
  nowMs: number,
  weightOf: (map: MapStatus) => number = () => 1,
): Map<string, number> {
  const counts = new Map<string, number>();
  for (const { status, lastReportMs } of maps.values()) {
    if (status.state !== "running" || nowMs - lastReportMs > coreLimits.probeAfterMs) continue;
    const { calls, done, failed } = status;
    const name = mapTaskPrefix(status);
    const remaining = Math.max(0, (calls ?? 0) - done - failed);
    counts.set(name, (counts.get(name) ?? 0) + remaining * weightOf(status));
  }
  return counts;
}

/** Returns a call's inputs as text, or null if its client has not reported them. */
export function inputsOfCall(
  { maps, mapTasks }: Activities,
  map: string | undefined,
  index: number | null,
): string | null {
  if (map === undefined || index === null) return null;
  const sent = mapTasks.get(map, { first: index, attempt: 1 })?.calls ?? [];
  const reported = [...maps.values()].flatMap(({ longest }) => longest);
  const calls = [...sent, ...reported.filter((call) => call.map === map)];
  return calls.find((call) => call.index === index)?.inputs ?? null;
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

function parseMapStatus(fields: Fields): Omit<MapStatus, "failures" | "kinds"> | null {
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
    reused: readNumber(fields, "reused") ?? 0,
    callMs: readNumber(fields, "callMs"),
    hasProfile: fields.get("hasProfile") !== false,
    startedMs,
    endedMs: readNumber(fields, "endedMs"),
    folder: readText(fields, "folder"),
    container: readText(fields, "container"),
    reportCommand: readText(fields, "reportCommand", coreLimits.failureTraceback),
  };
}

const parseTaskCall = (fields: Fields): TaskCall => ({
  index: readNumber(fields, "index") ?? 0,
  inputs: readText(fields, "inputs") ?? "",
  durationMs: readNumber(fields, "durationMs"),
  traceback: readText(fields, "traceback", coreLimits.failureTraceback),
});

const parseFailedCall = (fields: Fields, nowMs: number): FailedCall => ({
  index: readNumber(fields, "index") ?? 0,
  atMs: readNumber(fields, "atMs") ?? nowMs,
  attempt: readNumber(fields, "attempt") ?? 1,
  error: readText(fields, "error") ?? "",
  traceback: readText(fields, "traceback", coreLimits.failureTraceback) ?? "",
  inputs: readText(fields, "inputs") ?? "",
  worker: readText(fields, "worker") ?? "",
  output: readText(fields, "output", coreLimits.failureTraceback) ?? "",
  log: readText(fields, "log"),
});

function parseFailureKind(
  fields: Fields,
  earlier: readonly KindCount[],
  nowMs: number,
): KindCount[] {
  const kind = readText(fields, "kind");
  if (kind === null) return [];
  const count = readNumber(fields, "count") ?? 0;
  const known = earlier.find((one) => one.kind === kind);
  if (known?.count === count) return [known];
  return [{ kind, count, firstMs: known?.firstMs ?? nowMs, lastMs: nowMs }];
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
