// The scheduler's central state: tables, indexes, counters, and recent transitions and log lines. Only code
// under core/ modifies it, and other code reads it through `view.ts`. Features such as locks and shuffles
// add their own state in features/scheduler-state.ts.
//
// `EngineState` comes first. It is followed by its parts: settings, counters, the story (a log of transitions), log
// lines, and the records of retirement and recovery.
import type { ClientId, RunId, TaskKey, WorkerAddress } from "@acme/protocol";
import type { Link } from "../events.js";
import { coreLimits, type SchedulerOptions } from "../limits.js";
import type { LogEntry } from "../outbox.js";
import { policyLimits } from "../policy/limits.js";
import { TaskTable } from "./collections.js";
import type { Template } from "./graphs/run-specs.js";
import type {
  ClientState,
  Constraint,
  ReadyQueue,
  Task,
  TaskGroup,
  TaskPrefix,
  WorkerBuckets,
  WorkerState,
} from "./model.js";
import { stateNames, type TaskStateName } from "./task-flags.js";

/** Options with their defaults filled in. */
type Settings = ReturnType<typeof resolveSettings>;

export class EngineState {
  settings: Settings;
  /** Latest time seen; time never goes back. */
  nowMs: number;
  /** The state of the generator behind `randomBelow`. */
  random: number;
  /** This and the next three count up, to number stimuli (causes of transitions), attempts, tasks and RPCs. */
  stimuli = 0;
  runs = 0;
  nextOrder = 0;
  nextCall = 0;
  tasks = new TaskTable<Task>();
  workers: Map<WorkerAddress, WorkerState> = new Map();
  workerOfLink: Map<Link, WorkerState> = new Map();
  /** Workers by name. */
  aliases: Map<string, WorkerState> = new Map();
  clients: Map<ClientId, ClientState> = new Map();
  clientOfLink: Map<Link, ClientState> = new Map();
  /** Clients with queued work, including removed clients whose keys are still being released. */
  backlog: Set<ClientState> = new Set();
  prefixes: Map<string, TaskPrefix> = new Map();
  groups: Map<string, TaskGroup> = new Map();
  constraints: Map<string, Constraint> = new Map();
  templates: Map<string, Template> = new Map();
  /** Workers with room, by how full they are, per language. */
  open: Map<string, WorkerBuckets> = new Map();
  /** The constraints (sets of task restrictions) whose queues hold tasks. */
  queued: Set<Constraint> = new Set();
  /** Constraints without an eligible worker, with the next check time and the clients already warned. */
  unsatisfied: Map<Constraint, { checkMs: number; warnedClients: Set<ClientState> }> = new Map();
  /** The queues of tasks that wait in the scheduler for one particular worker. */
  localQueues: Set<ReadyQueue> = new Set();
  /** Workers that have been sent more tasks than they can run at once. */
  oversubscribed: Set<WorkerState> = new Set();
  /** Workers whose load or queues have changed since the last placement. */
  changedWorkers: Set<WorkerState> = new Set();
  /** When all idle workers next try to steal. `stolenAtMs` is the time of the last successful attempt. */
  nextStealMs = 0;
  stolenAtMs = Number.NEGATIVE_INFINITY;
  /** Workers that are shutting down gracefully. */
  retiring: Map<WorkerState, Retirement> = new Map();
  /** The workers that each cluster manager expects to start, by cluster name. */
  expected: Map<string, ExpectedWorkers> = new Map();
  totalThreads = 0;
  /** Incremented whenever a worker joins, leaves, or changes its status or resources. */
  workersVersion = 0;
  /** Tasks to place at the end of this step; empty between steps. */
  ready: Task[] = [];
  /** Tasks that were already running when their workers registered, oldest first. */
  formerRuns: Map<TaskKey, FormerRun> = new Map();
  /** Names of the batch jobs that are running or suspended, as their cluster has reported them. */
  runningJobs: ReadonlySet<string> = new Set();
  /** Tasks that may still be running in a job whose worker is not connected. */
  reserved: Map<TaskKey, { readonly job: string; untilMs: number }> = new Map();
  /** State recovered from an earlier scheduler. */
  recovery = new Recovery();
  /** Tasks suspected of killing a worker, which wait for a worker of their own. */
  isolationQueue: Set<Task> = new Set();
  /** All known actors, each with its host worker, or null if it has none. */
  actors: Map<Task, WorkerState | null> = new Map();
  /** Chained tasks that were sent ahead to the worker that is still computing their inputs. */
  sentAhead: Map<Task, WorkerState> = new Map();
  story = new Story();
  /** The latest lines of the log, oldest first. */
  notices: Notice[] = [];
  counters = new Counters();
  /** Tasks with several replicas, at least one of them on a Python worker. */
  replicated: Set<Task> = new Set();
  /** Pickled plugins by name, sent to each Python worker when it registers. */
  workerPlugins: Map<string, Uint8Array>;
  /** Version mismatches that have already been logged. */
  loggedVersions: Set<string> = new Set();
  /** When the next disconnected client expires, or Infinity if there is none. */
  nextClientExpiryMs = Number.POSITIVE_INFINITY;
  /** When to next check for workers that have exceeded their TTL. */
  nextSilenceCheckMs = 0;
  /** When to next probe the machines of workers that have missed heartbeats. */
  nextProbeMs = 0;

  constructor(options: SchedulerOptions) {
    this.settings = resolveSettings(options);
    this.nowMs = this.settings.startedMs;
    this.workerPlugins = new Map(options.workerPlugins ?? []);
    this.random = this.settings.seed >>> 0 || 1;
  }
}

function resolveSettings(options: SchedulerOptions) {
  return {
    id: options.id,
    incarnation: options.incarnation ?? 0,
    succeeds: options.succeeds ?? false,
    seed: options.seed ?? 1,
    startedMs: options.startedMs ?? 0,
    allowedFailures: options.allowedFailures ?? 3,
    workerTtlMs: options.workerTtlMs === undefined ? 300_000 : options.workerTtlMs,
    clientLingerMs: options.clientLingerMs ?? 30_000,
    noWorkersTimeoutMs: options.noWorkersTimeoutMs ?? null,
    bandwidthBytesPerSecond: options.bandwidthBytesPerSecond ?? 100e6,
    defaultDurationsMs: new Map(options.defaultDurationsMs ?? []),
    unknownDurationMs: options.unknownDurationMs ?? policyLimits.unknownDurationMs,
    managesMemory: options.managesMemory ?? true,
    workStealing: options.workStealing ?? true,
    keysPerStep: options.keysPerStep ?? coreLimits.keysPerStep,
    placementsPerStep: options.placementsPerStep ?? coreLimits.placementsPerStep,
    validate: options.validate ?? false,
    python: options.python === undefined ? { helper: null, isHelperFirst: false } : options.python,
    versions: options.versions ?? null,
  };
}

class Counters {
  /** Live tasks by the code of their state. */
  tasks: number[] = new Array<number>(stateNames.length).fill(0);
  /** How often each state transition occurred, at index from × 8 + to, in the order of `stateNames`. */
  edges: number[] = new Array<number>(64).fill(0);
  transitions = 0;
  finished = 0;
  erred = 0;
  workersLost = 0;

  /** Live tasks by the name of their state. */
  get states(): Readonly<Record<TaskStateName, number>> {
    return countsByStateName(this.tasks);
  }
}

/** Converts counts indexed by state code to an object keyed by state name. */
export function countsByStateName(counts: readonly number[]): Record<TaskStateName, number> {
  const entries = stateNames.map((name, code) => [name, counts[code]]);
  return Object.fromEntries(entries) as Record<TaskStateName, number>;
}

/** A ring buffer of the latest transitions, with one array per field. `next` is the position to write next. */
class Story {
  keys: (TaskKey | undefined)[] = [];
  from: (TaskStateName | undefined)[] = [];
  to: (TaskStateName | undefined)[] = [];
  stimuli: string[] = [];
  atMs: number[] = [];
  next = 0;
}

interface StoryEntry {
  key: TaskKey;
  from: TaskStateName;
  to: TaskStateName;
  stimulusId: string;
  atMs: number;
}

/** Writes the first half of a story entry without allocating. {@link recordStimulus} must follow. */
export function recordTransition(
  story: Story,
  key: TaskKey,
  from: TaskStateName,
  to: TaskStateName,
): void {
  const at = story.next;
  story.keys[at] = key;
  story.from[at] = from;
  story.to[at] = to;
}

export function recordStimulus(story: Story, stimulusId: string, atMs: number): void {
  const at = story.next;
  story.stimuli[at] = stimulusId;
  story.atMs[at] = atMs;
  story.next = at + 1 === coreLimits.storyLength ? 0 : at + 1;
}

/** Returns the time of the latest transition, or null if there was none. */
export function lastTransitionMs(story: Story): number | null {
  const { length } = story.atMs;
  return length === 0 ? null : (story.atMs[(story.next + length - 1) % length] as number);
}

/** Returns the entries for the wanted keys or stimuli (all if null), oldest first. */
export function storyEntries(story: Story, filter: ReadonlySet<string> | null): StoryEntry[] {
  const matches: StoryEntry[] = [];
  const length = story.keys.length;
  const start = length < coreLimits.storyLength ? 0 : story.next;
  for (let i = 0; i < length; i++) {
    const at = (start + i) % length;
    const key = story.keys[at] as TaskKey;
    const stimulusId = story.stimuli[at] as string;
    if (filter?.has(key) === false && !filter.has(stimulusId)) continue;
    matches.push({
      key,
      from: story.from[at] as TaskStateName,
      to: story.to[at] as TaskStateName,
      stimulusId,
      atMs: story.atMs[at] as number,
    });
  }
  return matches;
}

export interface Notice {
  atMs: number;
  level: LogEntry["level"];
  text: string;
}

export function addNotice(notices: Notice[], { level, text }: LogEntry, atMs: number): void {
  notices.push({ atMs, level, text });
  if (notices.length <= 2 * coreLimits.maxNotices) return;
  notices.splice(0, notices.length - coreLimits.maxNotices);
}

/** Returns a seeded random integer from 0 to `bound` − 1. */
export function randomBelow(state: EngineState, bound: number): number {
  let x = state.random;
  x ^= x << 13;
  x ^= x >>> 17;
  x ^= x << 5;
  state.random = x >>> 0;
  return state.random % bound;
}

/** The graceful shutdown of a worker, whose unique results are first copied to other workers. */
export interface Retirement {
  worker: WorkerState;
  /** Results that still need copying, with the time of the last request (0 if none was sent). */
  rescues: Map<Task, { requestedMs: number }>;
  /** True to let running tasks finish first. */
  drain: boolean;
  /** What the worker does if no other can take its results: resume work, wait, or drop them. */
  untaken: "stay" | "wait" | "drop";
  /** True to close the worker once its results are safe. */
  close: boolean;
  /** True to remove the worker from the scheduler once its results are safe. */
  remove: boolean;
  /** True if the worker initiated the retirement, which is then never reverted. */
  isSelfInitiated: boolean;
  /** The workers of one job, including this one, which all leave or all stay. */
  jobWorkers: readonly WorkerState[];
}

/** A result computed under an earlier scheduler, which no graph has claimed yet. */
export interface RecoveredValue {
  readonly workers: Set<WorkerState>;
  readonly nbytes: number;
}

export class Recovery {
  /** Clients wait until this time for workers to reconnect after a restart. 0 if no restart has been detected. */
  settledAtMs = 0;
  recovered: Map<TaskKey, RecoveredValue> = new Map();
  /** Server ids of the workers seen so far. Results that they report later belong to this scheduler. */
  seenWorkers: Set<string> = new Set();
  /** The earlier scheduler's worker count, or 0 until one of its workers registers. */
  workersBefore = 0;

  /** Records that a worker has or has dropped a recovered result. Returns false for any other key. */
  recordHolder(key: TaskKey, worker: WorkerState, holdsResult: boolean): boolean {
    const workers = this.recovered.get(key)?.workers;
    if (holdsResult) workers?.add(worker);
    else workers?.delete(worker);
    return workers !== undefined;
  }
}

/** A task that was already running when its worker registered. */
export interface FormerRun {
  readonly worker: WorkerState;
  /** The run is dropped unless a client requests the task by this time. */
  readonly untilMs: number;
  readonly runId: RunId;
  /** True if the run has finished, and the worker holds its result. */
  hasEnded: boolean;
  /** True if the worker was told to free the run. */
  isDropped: boolean;
}

/** The workers that one cluster manager, or all of them together, expect to start. */
export interface ExpectedWorkers {
  /** The number of workers that may still start. */
  readonly coming: number;
  /** A message for users that explains why workers are missing. */
  readonly why: string;
  /** True if some requested workers will never start unless the request is changed. */
  readonly never: boolean;
}
