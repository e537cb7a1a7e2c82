// What the dashboard is told: the answers of the scheduler's HTTP server, and the same in one object for
// a report that opens without a scheduler. Plain JSON, in a form that the page draws without looking
// anything up. Bounded by whoever makes it, and each list says how much it left out.

export {
  type ArrayPreview,
  type CallOutput,
  type Cell,
  type FailureGroup,
  type PageColumn,
  pageJson,
  type Requested,
  type ResultsPage,
} from "./results-page.js";

/** Numbers of tasks by state, by dask's names. */
export type StateCounts = Readonly<Record<string, number>>;

const openStates = ["waiting", "no-worker", "queued", "processing"];

/** Tasks that neither have a result nor failed. */
export const openTasks = (states: StateCounts): number =>
  openStates.reduce((sum, state) => sum + (states[state] ?? 0), 0);

/** `/status.json`: once a second. */
export interface Status {
  readonly id: string;
  readonly atMs: number;
  readonly startedMs: number;
  readonly clients: number;
  readonly threads: number;
  /** Threads that have a task now: the sum over all workers. */
  readonly busyThreads: number;
  readonly workerCount: number;
  readonly functionCount: number;
  /** Tasks that the scheduler knows now. */
  readonly tasks: StateCounts;
  /** Tasks that ended since the start, forgotten or not. */
  readonly ended: { readonly finished: number; readonly erred: number };
  /** The same for people. Schedulers of earlier releases tell none of the next three. */
  readonly totals?: Totals;
  /** Of the functions that ended last, counted in the same way. */
  readonly outcomes?: readonly (Pick<Totals, "done" | "failed"> & { readonly name: string })[];
  /** What has been running longest, longest first. */
  readonly longest?: readonly LongRun[];
  /** Until all known tasks have ended; null: durations are not known, or an overdue task decides. */
  readonly timeLeftMs: number | null;
  /** Sums over all workers, whether listed or not; the limit is null if a worker has none. */
  readonly memory: {
    readonly usedBytes: number;
    readonly heldBytes: number;
    readonly spilledBytes: number;
    readonly limitBytes: number | null;
  };
  /** Time inside the scheduler's steps since the start, and its longest step. */
  readonly loop: { readonly busyMs: number; readonly longestStepMs: number };
  readonly functions: readonly FunctionStatus[];
  readonly workers: readonly WorkerStatus[];
  readonly maps: readonly MapStatus[];
  readonly jobs: readonly JobStatus[];
  /** Latest first. */
  readonly notices: readonly Notice[];
}

/** Work as users submitted it: a map counts by its calls, however many tasks make them. */
export interface Totals {
  readonly done: number;
  readonly failed: number;
  /** Of the failed ones, tasks that never ran since an input failed. */
  readonly skipped: number;
  readonly open: number;
}

/** The totals of a status, which every view shows. */
export const totalsOf = ({ totals, ended, tasks }: Status): Totals =>
  totals ?? { done: ended.finished, failed: ended.erred, skipped: 0, open: openTasks(tasks) };

/** A task that runs, or the call of a map that it is at. */
export interface LongRun {
  readonly key: string;
  readonly function: string;
  /** Number of the call; null: it is none of a map, or its worker does not tell which it is. */
  readonly call: number | null;
  /** Null: its program has not told them. */
  readonly inputs: string | null;
  readonly worker: string;
  readonly runningMs: number;
  /** Average of its function; null as long as no run has ended. */
  readonly usualMs: number | null;
  /** It has taken far longer than that. */
  readonly isOverdue: boolean;
}

/** While a map of the function runs, `made`, `failed` and `open` count as {@link Totals} do. */
export interface FunctionStatus {
  readonly name: string;
  readonly states: StateCounts;
  /** Tasks made since the function last had none. */
  readonly made: number;
  /** Of these, tasks that failed; one that is tried again and fails again counts again. */
  readonly failed: number;
  /** Of these, tasks that neither have a result nor failed, and are still wanted. */
  readonly open: number;
  /** Average of one run; null as long as none has ended. */
  readonly durationMs: number | null;
}

export interface WorkerStatus {
  readonly address: string;
  readonly name: string;
  readonly status: string;
  readonly threads: number;
  /** Tasks given to it, and what it says of them itself. */
  readonly processing: number;
  readonly executing: number;
  readonly ready: number;
  /** Of the worker and the processes that its tasks start; null as long as it has not said. */
  readonly cpuPercent: number | null;
  readonly memoryBytes: number | null;
  readonly memoryLimitBytes: number | null;
  readonly heldBytes: number;
  readonly spilledBytes: number;
  readonly lastSeenMs: number;
}

/** `/workers.json`: all of them, where `Status.workers` has only the first. */
export interface Workers {
  readonly workers: readonly WorkerStatus[];
}

/** A line of the scheduler's log. */
export interface Notice {
  readonly atMs: number;
  readonly level: string;
  readonly text: string;
}

/** A `ParallelMap`, as the program tells of it: its calls are not always tasks of their own. */
export interface MapStatus {
  readonly id: string;
  readonly name: string;
  readonly state: "running" | "done" | "failed" | "cancelled";
  /** Null as long as the inputs have not ended. */
  readonly calls: number | null;
  readonly done: number;
  readonly failed: number;
  readonly startedMs: number;
  readonly endedMs: number | null;
  /** Where the results are; null: only in the program. */
  readonly folder: string | null;
  readonly container: string | null;
  /** The command line that makes a report of the results. Earlier releases tell none. */
  readonly reportCommand?: string | null;
  /** The first of those that failed for good. */
  readonly failures: readonly FailedCall[];
  /** How often each {@link errorKind} came, in all calls. */
  readonly kinds: readonly { readonly kind: string; readonly count: number }[];
}

/** An error without what differs from call to call: numbers, what stands in quotes, and paths. */
export function errorKind(error: string): string {
  const line = error.trimStart().split("\n", 1)[0] as string;
  return (
    line
      .slice(0, kindChars)
      // As Python writes errors: all of the message is in quotes.
      .replace(/^([\w.]+)\((["'])(.*)\2\)$/, "$1: $3")
      .replace(/(["'`])(?:(?!\1).)*\1/g, "$1…$1")
      .replace(/(?:\/[\w.@-]+){2,}/g, "…")
      .replace(/\b0x[\da-f]+\b|[-+]?\d[\d.,:e+-]*(?<=\d)/gi, "…")
  );
}

/** Fewer than anybody keeps of an error, so that all find the same kind. */
const kindChars = 400;

export interface FailedCall {
  readonly index: number;
  readonly error: string;
  readonly traceback: string;
  readonly inputs: string;
  /** Address of the worker of the last attempt; empty if it is not known. */
  readonly worker: string;
  /** The last that the call printed; `log` is the file with all of it. */
  readonly output: string;
  readonly log: string | null;
}

/** A job of a batch system that runs workers, or will. */
export interface JobStatus {
  /** The cluster that it belongs to. */
  readonly cluster: string;
  readonly id: string;
  readonly name: string;
  /** In the batch system's own words, with its reason where it waits. */
  readonly state: string;
  readonly reason: string | null;
  readonly expectedStartMs: number | null;
  readonly workers: number;
}

/** `/history.json`: numbers over time. All columns are as long as `atMs`. */
export interface History {
  readonly atMs: readonly number[];
  readonly columns: Readonly<Record<string, readonly number[]>>;
}

/**
 * What a bar of the task stream shows. `waiting`: the task has left its slot, and waits for tasks of its
 * own.
 */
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
 * `/timeline.json?epoch=&part=&most=`: who ran what when. A bar is one run, or a row of short runs. All bars that
 * end are in `parts`; the latest of each lane may still grow, and what runs now has not ended: both come
 * anew with each answer, and stand in parts of their own.
 */
export interface Timeline {
  /** With another one than before, all bars are new: some were joined to make room. */
  readonly epoch: number;
  /** Times of bars count from here. */
  readonly startMs: number;
  /** Shorter runs with a shorter gap between them are one bar, so that the whole history has room. */
  readonly resolutionMs: number;
  readonly functions: readonly string[];
  /** Place of the function whose tasks have submitted those of each function; null: a program did. */
  readonly submitters: readonly (number | null)[];
  readonly lanes: readonly TimelineLane[];
  /**
   * Those from the part that was asked for, of this epoch; all are full but the last, to which bars are
   * added. One answer has at most {@link timelinePartsPerAnswer}: if so many came, ask for the next at once.
   */
  readonly parts: readonly TimelinePart[];
  /** The latest bar of each lane, if it may still grow: at most one for a lane. */
  readonly growing: readonly TimelinePart[];
  /** What runs now, as workers have said last; its `count` is 0. At most one for a lane. */
  readonly running: readonly TimelinePart[];
  /** Exact sums of all runs, however they were joined. */
  readonly spent: readonly TimeSpent[];
  /** Runs that are in no bar: there were too many workers. */
  readonly leftOut: number;
}

export const timelinePartsPerAnswer = 16;

/** What all runs of one function come to, of one kind. */
export interface TimeSpent {
  /** Place in `Timeline.functions`. */
  readonly function: number;
  readonly kind: BarKind;
  readonly count: number;
  readonly ms: number;
}

/** A thread of a worker. */
export interface TimelineLane {
  readonly worker: string;
  /**
   * From 0 on. −1: what the worker fetches, reads and writes beside its tasks. −2, −3, …: tasks that have
   * left their thread, and wait for tasks of their own.
   */
  readonly thread: number;
}

export interface TimelinePart {
  readonly index: number;
  /** How many bars it has. */
  readonly length: number;
  /** The memory of {@link BarColumns} in base64. */
  readonly bars: string;
}

const barsPerPart = 1024;

/** So many bars, a column for each of their fields, in one piece of memory that is sent as it is. */
export class BarColumns {
  static readonly capacity = barsPerPart;
  static readonly bytes = barsPerPart * 33;
  readonly startMs: Float64Array;
  readonly durationMs: Float32Array;
  /** Time in runs: less than the duration if there were gaps between them. */
  readonly busyMs: Float32Array;
  /** Place in `Timeline.lanes`. */
  readonly lane: Uint32Array;
  /** Place in `Timeline.functions`; where short runs of several were joined, the one that took longest. */
  readonly function: Uint32Array;
  /** Runs in it. */
  readonly count: Uint32Array;
  /** Of these, runs that failed. */
  readonly failed: Uint32Array;
  /** Place in {@link barKinds}. */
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

/** `/failures.json`: tasks that failed, latest first; those of maps count by their calls instead. */
export interface Failures {
  /** Since the start; more than are listed. */
  readonly count: number;
  readonly failures: readonly Failure[];
  /** Failed calls of all maps since the start. */
  readonly callCount?: number;
  /** With `?calls=all`: those that are kept, by the id of their map, in the order of their ends. */
  readonly calls?: readonly { readonly map: string; readonly failures: readonly FailedCall[] }[];
}

export interface Failure {
  readonly atMs: number;
  readonly key: string;
  readonly function: string;
  readonly worker: string;
  readonly error: string;
  readonly traceback: string;
  /** As text, shortened; null: its worker does not tell. */
  readonly arguments: string | null;
}

/**
 * `/task.json?key=…`, or of a bar of the task stream: `?epoch=…&part=…&bar=…`; of one that grows or runs
 * `?epoch=…&growing=LANE` or `?epoch=…&running=LANE`.
 */
export interface TaskDetails {
  readonly key: string;
  readonly function: string;
  /** `forgotten`: nobody wants it any more. */
  readonly state: string;
  /** Why it is in this state, in a sentence, and what would change it. */
  readonly why: string;
  readonly workers: readonly string[];
  readonly resultBytes: number | null;
  readonly dependencies: RelatedTasks;
  readonly dependents: RelatedTasks;
  /** What happened to it, oldest first. */
  readonly story: readonly Notice[];
  readonly failure: Failure | null;
}

export interface RelatedTasks {
  readonly count: number;
  readonly tasks: readonly { readonly key: string; readonly state: string }[];
}

/** `/worker.json?address=…`. */
export interface WorkerDetails {
  readonly worker: WorkerStatus;
  /** Why it has nothing to do; null: it has. */
  readonly idle: string | null;
  readonly executing: RelatedTasks;
  /** What it holds, by function, most bytes first. */
  readonly holds: readonly {
    readonly function: string;
    readonly count: number;
    readonly bytes: number;
  }[];
  readonly history: History;
  /** Latest first; null: it does not answer. */
  readonly log: readonly Notice[] | null;
}

/** `/graph.json`: tasks while there are few, else functions. */
export interface GraphView {
  readonly of: "tasks" | "functions";
  readonly nodes: readonly GraphNode[];
  /** Places of two nodes, the first needed by the second, and how many tasks say so. */
  readonly edges: readonly (readonly [from: number, to: number, count: number])[];
  /** Tasks that were looked at, of how many. */
  readonly looked: number;
  readonly total: number;
}

export interface GraphNode {
  /** Key of the task, or name of the function. */
  readonly name: string;
  readonly function: string;
  readonly states: StateCounts;
}

/** `/profile.json?function=…&worker=…`: what functions did. Workers take samples while somebody asks. */
export interface Profile {
  readonly samples: number;
  /** Of how many workers, since not each is asked in a large cluster. */
  readonly workers: number;
  readonly workerCount: number;
  readonly root: ProfileNode;
}

export interface ProfileNode {
  readonly name: string;
  readonly file: string;
  readonly line: number;
  /** Samples in it and in what it called. */
  readonly value: number;
  readonly children: readonly ProfileNode[];
}

/** All that a report shows, in the page itself. */
export interface Recording {
  readonly title: string;
  readonly startMs: number;
  readonly stopMs: number;
  /** What the program ran, where it is known. */
  readonly code: string;
  readonly status: Status;
  readonly allWorkers: Workers;
  readonly timeline: Timeline;
  readonly history: History;
  readonly failures: Failures;
  /** Of tasks that failed, latest first, and of workers: so many as a report has room for. */
  readonly tasks: readonly TaskDetails[];
  readonly workers: readonly WorkerDetails[];
  readonly graph: GraphView;
  readonly profile: Profile;
  readonly events: readonly Notice[];
}

/** `/end.json`: answered once, when the scheduler shuts down and no other is expected in its place. */
export interface Ending extends Pick<Recording, "status" | "failures" | "history" | "events"> {
  /** Null if it is long: sending it would delay the exit, and the page has nearly all of it. */
  readonly timeline: Timeline | null;
}

const escapes: Readonly<Record<string, string>> = {
  "&": "&amp;",
  "<": "&lt;",
  ">": "&gt;",
  '"': "&quot;",
};

/** For HTML, in which what people have written stays text. */
export const escapeHtml = (text: string): string =>
  text.replace(/[&<>"]/g, (sign) => escapes[sign] as string);

/**
 * A page that has everything in one file, with its title and data.
 *
 * @param template - one that the dashboard's build makes
 * @param json - from `pageJson`
 */
export function filledPage(template: string, title: string, json: string): string {
  const start = template.indexOf("</title>");
  const end = template.indexOf("</script>");
  const [head, middle] = [template.slice(0, start), template.slice(start, end)];
  return `${head}${escapeHtml(title)}${middle}${json}${template.slice(end)}`;
}
