// Builds the dashboard's detail views: `taskPage`, `workerPage`, `graphPage` and `profilePage`, whose routes are in
// http-pages.ts. Most of them query workers, or are computed over several turns of the event loop.
// `collectReportData` gathers the same details for a performance report.
//
// Also defines what all routes share: `Page`, `QueryError` and `parseNumberParams`.
import { AcmeError, type WireValue, workerAddress } from "@acme/protocol";
import type {
  GraphView,
  Notice,
  Profile,
  Recording,
  TaskDetails,
  WorkerDetails,
} from "@acme/protocol/dashboard";
import { type SchedulerState, view } from "../../core/index.js";
import { shellLimits } from "../limits.js";
import { runInSlices } from "../requests/long-replies.js";
import type { ShellContext } from "../shell-context.js";
import { mergeProfiles, profileNode } from "./profile-tree.js";
import { buildRecording } from "./report.js";

/** One HTTP route. */
export interface Page {
  readonly contentType: string;
  /** True for a read-only page that other sites may embed in a frame, with the token in its URL. */
  readonly isFramed?: boolean;
  /** Returns the body, as the same Buffer if it is unchanged. Throws QueryError for a bad query. */
  body(query: URLSearchParams): string | Buffer | Promise<Buffer>;
}

type Shell = Pick<ShellContext, "state" | "pool">;
type Worker = Parameters<typeof view.workerDetails>[1];

/** Thrown when a page's query is invalid, or refers to something that does not exist. */
export class QueryError extends AcmeError {
  readonly code = "BAD_QUERY";
}

/** Parses query parameters as non-negative numbers, omitting those that are absent. */
export function parseNumberParams<Name extends string>(
  query: URLSearchParams,
  ...names: readonly Name[]
): { [N in Name]?: number } {
  const values: { [N in Name]?: number } = {};
  for (const name of names) {
    const text = query.get(name) ?? "";
    if (text === "") continue;
    if (!/^\d{1,16}(\.\d+)?$/.test(text)) {
      const quotedText = JSON.stringify(text.slice(0, 100));
      throw new QueryError(`${name} must be a number of at least 0, and is ${quotedText}`);
    }
    values[name] = Number(text);
  }
  return values;
}

export function taskPage(state: SchedulerState, query: URLSearchParams): TaskDetails {
  const text = query.get("key");
  const key = text === null ? barKey(state, query) : view.parseDisplayedKey(state, text);
  return view.taskDetails(state, key);
}

/** Returns the key of the task behind a bar of the timeline, given by its index or by its lane and time. */
function barKey(state: SchedulerState, query: URLSearchParams) {
  const {
    epoch,
    part = 0,
    bar = 0,
    lane,
    at = 0,
  } = parseNumberParams(query, ...(["epoch", "part", "bar", "lane", "at"] as const));
  if (epoch === undefined) throw new QueryError("specify a task: ?key=… or ?epoch=…&part=…&bar=…");
  const key = view.keyOfBar(
    state,
    lane === undefined ? { epoch, part, bar } : { epoch, lane, atMs: at },
  );
  if (key !== null) return key;
  throw new QueryError("this bar is several short runs, or it has been joined with others since");
}

export function workerPage(shell: Shell, query: URLSearchParams): Promise<WorkerDetails> {
  const address = query.get("address") ?? "";
  const worker = shell.state.workers.get(workerAddress(address));
  if (worker === undefined) throw new QueryError(`there is no worker ${address.slice(0, 200)}`);
  return fetchWorkerDetails(shell, worker);
}

async function fetchWorkerDetails(shell: Shell, worker: Worker): Promise<WorkerDetails> {
  const [details, log] = await Promise.all([
    runInSlices(view.workerDetails(shell.state, worker)),
    fetchWorkerLog(shell, worker.address, worker.acme > 0),
  ]);
  return { ...details, log };
}

/** Fetches a worker's log, or returns null if the worker does not respond. */
async function fetchWorkerLog(
  { pool }: Shell,
  address: string,
  isAcme: boolean,
): Promise<Notice[] | null> {
  const { pageLogLines: n, pageAnswerMs: timeoutMs } = shellLimits;
  try {
    const request = { op: "get_logs", n };
    const lines = await pool.call(address, request, { timeoutMs });
    return Array.isArray(lines)
      ? lines
          .slice(-n)
          .reverse()
          .flatMap((one) => parseLogLine(one, isAcme))
      : [];
  } catch {
    return null;
  }
}

/** Parses Dask's [level, "time - logger - LEVEL - text"]. Python workers log in local time. */
function parseLogLine(value: WireValue, isUtc: boolean): Notice[] {
  if (!Array.isArray(value) || typeof value[1] !== "string") return [];
  const parts = /^(\d{4}-\d\d-\d\d) (\d\d:\d\d:\d\d),(\d{3}) - (?:\S+ - [A-Z]+ - )?/.exec(value[1]);
  const time = parts === null ? null : `${parts[1]}T${parts[2]}.${parts[3]}${isUtc ? "Z" : ""}`;
  const text = value[1].slice(parts?.[0].length ?? 0);
  return [
    { atMs: time === null ? 0 : Date.parse(time), level: String(value[0]).toLowerCase(), text },
  ];
}

export const graphPage = ({ state }: Shell): Promise<GraphView> =>
  runInSlices(view.graphView(state));

export const profilePage = (shell: Shell, query: URLSearchParams): Promise<Profile> =>
  fetchProfile(shell, { worker: query.get("worker"), key: query.get("function") });

interface ProfileQuery {
  /** Restricts the profile to the worker with this address. */
  readonly worker?: string | null;
  /** Name of a function. */
  readonly key?: string | null;
  /** Seconds since the epoch. */
  readonly start?: number;
}

/** Merges the profiles of a sample of workers. */
export async function fetchProfile(shell: Shell, query: ProfileQuery): Promise<Profile> {
  const { worker: onlyWorker = null, key = null, start = null } = query;
  const { state, pool } = shell;
  const { profileWorkers, pageAnswerMs: timeoutMs } = shellLimits;
  const addresses = onlyWorker === null ? [...state.workers.keys()] : [workerAddress(onlyWorker)];
  const stride = Math.ceil(addresses.length / profileWorkers);
  const sampled = addresses.filter((_, i) => i % stride === 0);
  const request = { op: "profile", key, start, stop: null };
  const answers = await Promise.all(
    // Skip workers that do not respond or do not profile.
    sampled.map((address) => pool.call(address, request, { timeoutMs }).catch(() => null)),
  );
  const trees = answers.filter((one) => one instanceof Map && one.has("children"));
  const root = profileNode(mergeProfiles(trees));
  return { samples: root.value, workers: trees.length, workerCount: state.workers.size, root };
}

/** Collects the data for a performance report, including logs and profiles from workers. */
export async function collectReportData(
  shell: ShellContext,
  header: Pick<Recording, "title" | "startMs" | "code">,
): Promise<Recording> {
  const { state, counters } = shell;
  const { busyMs, longestStepMs } = counters;
  const sample = [...state.workers.values()].slice(0, shellLimits.reportWorkers);
  const [workers, profile] = await Promise.all([
    Promise.all(sample.map((worker) => fetchWorkerDetails(shell, worker))),
    fetchProfile(shell, { start: header.startMs / 1000 }),
  ]);
  return buildRecording(state, { ...header, loop: { busyMs, longestStepMs }, workers, profile });
}
