// Types of the JSON responses that the scheduler's HTTP server sends to the dashboard, and of the recording
// embedded in a standalone report. The page can draw them without further lookups. The scheduler limits the length
// of each list, and reports how much it omitted. `Status` is the main response. Each of the others is followed by
// the types of its parts, and two helpers for standalone pages come last.
import type { CallDetails, FailedCall, MapStatus } from "./dashboard-maps.js";

export {
  type CallDetails,
  errorHeadline,
  errorKind,
  type FailedCall,
  type KindCount,
  type MapStatus,
  type TaskCall,
  type TaskCalls,
  withCauses,
} from "./dashboard-maps.js";
export { callsOfKey } from "./map-keys.js";
export {
  type ArrayPreview,
  type CallOutput,
  type Candidate,
  type Cell,
  type FailureGroup,
  type ImageLayout,
  type LeftOutReason,
  type Mean,
  type NoBestReason,
  type PageColumn,
  type PageFrame,
  pageJson,
  type Repetitions,
  type RequestedLimit,
  type ResultsPage,
  type ReturnedField,
  type Search,
} from "./results-page.js";

/** Task counts, keyed by Dask's state names. */
export type StateCounts = Readonly<Record<string, number>>;

const openStates = ["waiting", "no-worker", "queued", "processing"];

/** Counts the tasks that have neither finished nor failed. */
export const countOpenTasks = (states: StateCounts): number =>
  openStates.reduce((sum, state) => sum + (states[state] ?? 0), 0);

/** The response of `/status.json`, which the page polls once a second. */
export interface Status {
  readonly id: string;
  readonly atMs: number;
  readonly startedMs: number;
  readonly clients: number;
  readonly threads: number;
  /** The number of threads running a task, across all workers. */
  readonly busyThreads: number;
  readonly workerCount: number;
  readonly functionCount: number;
  /** Tasks that the scheduler knows now. */
  readonly tasks: StateCounts;
  /** Tasks that have ended since the scheduler started, including forgotten tasks. */
  readonly ended: { readonly finished: number; readonly erred: number };
  /** The counts shown to users. */
  readonly totals: Totals;
  /** Totals per function, for the functions that ended most recently. */
  readonly outcomes: readonly FunctionOutcome[];
  /** The longest-running tasks, longest first. */
  readonly longest: readonly LongRun[];
  /** Estimated time until all tasks end. Null if it depends on unknown durations or an overdue task. */
  readonly timeLeftMs: number | null;
  /** Sums over all workers, whether listed or not; the limit is null if a worker has none. */
  readonly memory: {
    readonly usedBytes: number;
    readonly heldBytes: number;
    readonly spilledBytes: number;
    readonly limitBytes: number | null;
  };
  /** Total time spent in scheduler steps, and the duration of the longest step. */
  readonly loop: { readonly busyMs: number; readonly longestStepMs: number };
  readonly functions: readonly FunctionStatus[];
  readonly workers: readonly WorkerStatus[];
  readonly maps: readonly MapStatus[];
  readonly jobs: readonly JobStatus[];
  /** Latest first. */
  readonly notices: readonly Notice[];
}

/** Counts of work as users submitted it. For a map, calls are counted instead of tasks. */
export interface Totals {
  readonly done: number;
  readonly failed: number;
  /** The failed tasks that never ran because a dependency failed. */
  readonly skipped: number;
  readonly open: number;
  /** The calls among `done` that did not run, because an earlier session made their results. */
  readonly reused?: number;
}

export interface FunctionOutcome extends Pick<Totals, "done" | "failed"> {
  readonly name: string;
  /** Set if these are the calls of a map. Describes the latest map of this name. */
  readonly map?: Pick<MapStatus, "callMs" | "hasProfile"> | undefined;
}

/** A running task, or the map call that the task is currently executing. */
export interface LongRun {
  readonly key: string;
  readonly function: string;
  /** The call number. Null if this is not a map task, or its worker does not report the call. */
  readonly call: number | null;
  /** The call's inputs, or null if the client has not reported them. */
  readonly inputs: string | null;
  readonly worker: string;
  readonly runningMs: number;
  /** The function's average duration, or null until one of its tasks has ended. */
  readonly usualMs: number | null;
  /** True if the task has run far longer than `usualMs`. */
  readonly isOverdue: boolean;
}

/** One function's tasks. During a map, `made`, `failed` and `open` count calls, like {@link Totals}. */
export interface FunctionStatus {
  readonly name: string;
  readonly states: StateCounts;
  /** Tasks created since the function last had no tasks. */
  readonly made: number;
  /** Failures among the created tasks. A retried task counts each time it fails. */
  readonly failed: number;
  /** Created tasks that are still wanted and have neither finished nor failed. */
  readonly open: number;
  /** The average duration of a task, or of a call during a map. Null until one has ended. */
  readonly durationMs: number | null;
}

export interface WorkerStatus {
  readonly address: string;
  readonly name: string;
  readonly status: string;
  readonly threads: number;
  /** Tasks assigned to the worker. The next two counts are reported by the worker itself. */
  readonly processing: number;
  readonly executing: number;
  readonly ready: number;
  /** CPU usage of the worker and its tasks' child processes. Null until first reported. */
  readonly cpuPercent: number | null;
  readonly memoryBytes: number | null;
  readonly memoryLimitBytes: number | null;
  readonly heldBytes: number;
  readonly spilledBytes: number;
  readonly lastSeenMs: number;
}

/** The response of `/workers.json`. Unlike `Status.workers`, this list is not truncated. */
export interface Workers {
  readonly workers: readonly WorkerStatus[];
}

/** A line of the scheduler's log. */
export interface Notice {
  readonly atMs: number;
  readonly level: string;
  readonly text: string;
}

/** A queued or running batch job for workers. */
export interface JobStatus {
  /** The cluster that submitted the job. */
  readonly cluster: string;
  readonly id: string;
  readonly name: string;
  /** The state as the batch system names it. `reason` says why a queued job is waiting. */
  readonly state: string;
  readonly reason: string | null;
  readonly expectedStartMs: number | null;
  readonly workers: number;
}

/** The response of `/history.json`: time series, each as long as `atMs`. */
export interface History {
  readonly atMs: readonly number[];
  readonly columns: Readonly<Record<string, readonly number[]>>;
}

/** The kinds of bars in the task stream. `waiting` means that the task has seceded to wait for subtasks. */
export const barKinds = [
  "compute",
  "failed",
  "waiting",
  "transfer",
  "disk-read",
  "disk-write",
  "serialize",
  "deserialize",
] as const;
export type BarKind = (typeof barKinds)[number];

/**
 * The response of `/timeline.json?epoch=&part=&most=`: which thread ran which task, and when. A bar is one
 * task run, or several consecutive short runs. Final bars are in `parts`. Bars that may still change are in
 * `growing` and `running`, which are resent in every response.
 */
export interface Timeline {
  /** Changes when bars are merged to save space. The page must then replace all of its bars. */
  readonly epoch: number;
  /** Bar times are relative to this timestamp. */
  readonly startMs: number;
  /** Runs and gaps shorter than this are merged into one bar, so that the whole history fits. */
  readonly resolutionMs: number;
  readonly functions: readonly string[];
  /** Who submitted each entry of `functions`: the index of the submitting function, or null for a client. */
  readonly submitters: readonly (number | null)[];
  readonly lanes: readonly TimelineLane[];
  /**
   * The final bars, in chunks ("parts"), starting at the requested index. Only the last part can still gain
   * bars. If a response has the maximum of {@link timelinePartsPerResponse} parts, request the next parts
   * immediately.
   */
  readonly parts: readonly TimelinePart[];
  /** The latest bar of each lane, if it may still grow: at most one for a lane. */
  readonly growing: readonly TimelinePart[];
  /** The running tasks as last reported by workers, at most one per lane. Their `count` is 0. */
  readonly running: readonly TimelinePart[];
  /** Exact totals of all runs, unaffected by the merging of bars. */
  readonly spent: readonly TimeSpent[];
  /** The number of runs that have no bar because there were too many workers. */
  readonly leftOut: number;
}

export const timelinePartsPerResponse = 16;

/** The total time that one function spent on one kind of activity. */
export interface TimeSpent {
  /** Index into `Timeline.functions`. */
  readonly function: number;
  readonly kind: BarKind;
  readonly count: number;
  readonly ms: number;
}

/** A thread of a worker. */
export interface TimelineLane {
  readonly worker: string;
  /** The worker's name, which is still needed after the worker has left. */
  readonly name: string;
  /**
   * Threads are numbered from 0. Lane −1 shows the worker's transfers and disk I/O. Lanes −2 and below show
   * tasks that have seceded to wait for subtasks.
   */
  readonly thread: number;
}

export interface TimelinePart {
  readonly index: number;
  /** The number of bars. */
  readonly length: number;
  /** The memory of {@link BarColumns} in base64. */
  readonly bars: string;
}

const barsPerPart = 1024;

/** A fixed number of bars, stored as one column per field in a buffer that is sent unchanged. */
export class BarColumns {
  static readonly capacity = barsPerPart;
  // A bar takes 33 bytes: 8 for `startMs`, 1 for `kind`, and 4 for each of the other six fields.
  static readonly bytes = barsPerPart * 33;
  readonly startMs: Float64Array;
  readonly durationMs: Float32Array;
  /** Time spent running. Less than the duration if the merged runs had gaps between them. */
  readonly busyMs: Float32Array;
  /** Index into `Timeline.lanes`. */
  readonly lane: Uint32Array;
  /** Index into `Timeline.functions`. A merged bar has the function that took the most time. */
  readonly function: Uint32Array;
  /** The number of runs in the bar. */
  readonly count: Uint32Array;
  /** The number of failed runs in the bar. */
  readonly failed: Uint32Array;
  /** Index into {@link barKinds}. */
  readonly kind: Uint8Array;

  readonly memory: ArrayBuffer;

  constructor(memory: ArrayBuffer = new ArrayBuffer(BarColumns.bytes)) {
    const n = barsPerPart;
    this.memory = memory;
    this.startMs = new Float64Array(memory, 0, n);
    this.durationMs = new Float32Array(memory, n * 8, n);
    this.busyMs = new Float32Array(memory, n * 12, n);
    this.lane = new Uint32Array(memory, n * 16, n);
    this.function = new Uint32Array(memory, n * 20, n);
    this.count = new Uint32Array(memory, n * 24, n);
    this.failed = new Uint32Array(memory, n * 28, n);
    this.kind = new Uint8Array(memory, n * 32, n);
  }
}

/** The response of `/failures.json`: failed tasks, latest first. Maps report failed calls instead. */
export interface Failures {
  /** All failures since the scheduler started, including those no longer listed. */
  readonly count: number;
  readonly failures: readonly Failure[];
  /** Failed calls of all maps since the start. */
  readonly callCount?: number;
  /** The retained failed calls of each map, in the order they ended. Only sent with `?calls=all`. */
  readonly calls?: readonly { readonly map: string; readonly failures: readonly FailedCall[] }[];
}

export interface Failure {
  readonly atMs: number;
  readonly key: string;
  readonly function: string;
  readonly worker: string;
  readonly error: string;
  readonly traceback: string;
  /** The arguments as truncated text, or null if the worker does not report them. */
  readonly arguments: string | null;
}

/**
 * The response of `/task.json?key=…`. The task can also be selected by its bar in the task stream:
 * `?epoch=…&part=…&bar=…`, or `?epoch=…&lane=…&at=…` with a time within a bar that is not yet in a part.
 */
export interface TaskDetails {
  readonly key: string;
  readonly function: string;
  /** The task's state, which is `forgotten` once the task is no longer needed. */
  readonly state: string;
  /** A sentence that explains why the task is in this state and what would change that. */
  readonly why: string;
  readonly workers: readonly string[];
  readonly resultBytes: number | null;
  readonly dependencies: RelatedTasks;
  readonly dependents: RelatedTasks;
  /** The task's history, oldest first. */
  readonly story: readonly Notice[];
  readonly failure: Failure | null;
  /** Set for a task of a map, whose `state` and `workers` are then those of its calls. */
  readonly calls?: readonly CallDetails[];
}

export interface RelatedTasks {
  readonly count: number;
  readonly tasks: readonly { readonly key: string; readonly state: string }[];
}

/** The response of `/worker.json?address=…`. */
export interface WorkerDetails {
  readonly worker: WorkerStatus;
  /** Why the worker is idle, or null if it is busy. */
  readonly idle: string | null;
  readonly executing: RelatedTasks;
  /** The worker's stored results, grouped by function, largest first. */
  readonly holds: readonly {
    readonly function: string;
    readonly count: number;
    readonly bytes: number;
  }[];
  readonly history: History;
  /** The worker's log, latest first. Null if the worker does not respond. */
  readonly log: readonly Notice[] | null;
}

/** The response of `/graph.json`. Nodes are tasks in a small graph, and functions otherwise. */
export interface GraphView {
  readonly of: "tasks" | "functions";
  readonly nodes: readonly GraphNode[];
  /** The node indices of a dependency and its dependent, and the number of tasks with that edge. */
  readonly edges: readonly (readonly [from: number, to: number, count: number])[];
  /** The number of tasks examined, out of `total`. */
  readonly looked: number;
  readonly total: number;
}

export interface GraphNode {
  /** Key of the task, or name of the function. */
  readonly name: string;
  readonly function: string;
  readonly states: StateCounts;
}

/** The response of `/profile.json?function=…&worker=…`. Workers sample only while it is polled. */
export interface Profile {
  readonly samples: number;
  /** The number of workers sampled. In a large cluster, only some are. */
  readonly workers: number;
  readonly workerCount: number;
  readonly root: ProfileNode;
}

export interface ProfileNode {
  readonly name: string;
  readonly file: string;
  readonly line: number;
  /** Samples in this function and its callees. */
  readonly value: number;
  readonly children: readonly ProfileNode[];
}

/** The data embedded in a performance report. */
export interface Recording {
  readonly title: string;
  readonly startMs: number;
  readonly stopMs: number;
  /** The source code that the client ran, if known. */
  readonly code: string;
  readonly status: Status;
  readonly allWorkers: Workers;
  readonly timeline: Timeline;
  readonly history: History;
  readonly failures: Failures;
  /** Failed tasks, latest first. This list and `workers` are truncated to fit the report. */
  readonly tasks: readonly TaskDetails[];
  readonly workers: readonly WorkerDetails[];
  readonly graph: GraphView;
  readonly profile: Profile;
  readonly events: readonly Notice[];
}

/** The response of `/end.json`, sent once when the scheduler shuts down without a successor. */
export interface Ending extends Pick<Recording, "status" | "failures" | "history" | "events"> {
  /** Null for a long timeline, which would delay the exit. The page already has nearly all of it. */
  readonly timeline: Timeline | null;
}

const escapes: Readonly<Record<string, string>> = {
  "&": "&amp;",
  "<": "&lt;",
  ">": "&gt;",
  '"': "&quot;",
};

/** Escapes text for use in HTML. */
export const escapeHtml = (text: string): string =>
  text.replace(/[&<>"]/g, (sign) => escapes[sign] as string);

/**
 * Inserts a title and data into a self-contained HTML page.
 *
 * @param template - a page produced by the dashboard's build
 * @param json - the output of `pageJson`
 */
export function fillPageTemplate(template: string, title: string, json: string): string {
  const start = template.indexOf("</title>");
  const end = template.indexOf("</script>");
  const [head, middle] = [template.slice(0, start), template.slice(start, end)];
  return `${head}${escapeHtml(title)}${middle}${json}${template.slice(end)}`;
}
