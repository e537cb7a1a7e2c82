// The state of the engine: its tables and indexes, what it counts, and the latest transitions and lines of
// the log. Only the core changes it; others read through `view.ts`. What features remember, each of them
// adds (features/table.ts).
import type { ClientId, RunId, TaskKey, WorkerAddress } from "@acme/protocol";
import type { Link } from "../events.js";
import { coreLimits, type SchedulerOptions } from "../limits.js";
import type { LogEntry } from "../outbox.js";
import { policyLimits } from "../policy/limits.js";
import { TaskTable } from "./collections.js";
import {
  type Buckets,
  type ClientState,
  type Constraint,
  type ReadyQueue,
  stateNames,
  type Task,
  type TaskGroup,
  type TaskPrefix,
  type TaskStateName,
  type WorkerState,
} from "./model.js";
import type { Template } from "./run-specs.js";

/** Options with their defaults filled in. */
type Settings = ReturnType<typeof settingsOf>;

export class EngineState {
  settings: Settings;
  /** Latest time seen; time never goes back. */
  nowMs: number;
  random: number;
  stimuli = 0;
  runs = 0;
  nextOrder = 0;
  nextCall = 0;
  tasks = new TaskTable<Task>();
  workers: Map<WorkerAddress, WorkerState> = new Map();
  workerOfLink: Map<Link, WorkerState> = new Map();
  /** Names of workers, as text. */
  aliases: Map<string, WorkerState> = new Map();
  clients: Map<ClientId, ClientState> = new Map();
  clientOfLink: Map<Link, ClientState> = new Map();
  /** Clients, departed ones included, with something that waits for its turn. */
  backlog: Set<ClientState> = new Set();
  prefixes: Map<string, TaskPrefix> = new Map();
  groups: Map<string, TaskGroup> = new Map();
  constraints: Map<string, Constraint> = new Map();
  templates: Map<string, Template> = new Map();
  /** Workers with room, by how full they are, per language. */
  open: Map<string, Buckets> = new Map();
  /** Constraints whose queue holds tasks. */
  queued: Set<Constraint> = new Set();
  /** Constraints with tasks that nobody may run: when to look again, and who was told. */
  unserved: Map<Constraint, { lookMs: number; informed: Set<ClientState> }> = new Map();
  /** The local queues of all workers. */
  localQueues: Set<ReadyQueue> = new Set();
  /** Workers with more tasks in their windows than can run at once. */
  oversubscribed: Set<WorkerState> = new Set();
  /** Workers whose load or queues have changed since the last placement. */
  changedWorkers: Set<WorkerState> = new Set();
  /** When all idle workers look for tasks to steal again, and when one last found any. */
  nextStealMs = 0;
  stolenAtMs = Number.NEGATIVE_INFINITY;
  /** Workers that leave in good order. */
  retiring: Map<WorkerState, Retirement> = new Map();
  /** By the name that a cluster has for itself. */
  expected: Map<string, ExpectedWorkers> = new Map();
  totalThreads = 0;
  /** Raised whenever a worker comes, goes or changes status or resources. */
  workersVersion = 0;
  /** Tasks to place at the end of this step; empty between steps. */
  ready: Task[] = [];
  /** What workers ran when they registered, the oldest first. */
  formerRuns: Map<TaskKey, FormerRun> = new Map();
  /** Names of the batch jobs that are running or suspended, as their cluster has reported them. */
  runningJobs: ReadonlySet<string> = new Set();
  /** Tasks that may still be running in a job whose worker is not connected. */
  reserved: Map<TaskKey, { readonly job: string; untilMs: number }> = new Map();
  /** What an earlier scheduler has left behind. */
  recovery = new Recovery();
  /** Suspects that wait for a worker of their own. */
  alone: Set<Task> = new Set();
  /** Actors, from when they are known until they are forgotten, and where they live. */
  actors: Map<Task, WorkerState | null> = new Map();
  /** Tasks that wait for inputs which the worker that has them already is making. */
  ahead: Map<Task, WorkerState> = new Map();
  story = new Story();
  /** The latest lines of the log, oldest first. */
  notices: Notice[] = [];
  counters = new Counters();
  /** Tasks with more than one copy, some on a worker of Python. */
  replicated: Set<Task> = new Set();
  /** Pickles, by name, that every worker of Python gets when it registers. */
  workerPlugins: Map<string, Uint8Array>;
  /** Differences between versions that have been told. */
  toldVersions: Set<string> = new Set();
  /** When the first dropped client is to be removed; Infinity: none is dropped. */
  nextLingerMs = Number.POSITIVE_INFINITY;
  /** When to look next for silent workers. */
  nextSilenceCheckMs = 0;
  /** When to look next whether silent workers can be reached. */
  nextProbeMs = 0;

  constructor(options: SchedulerOptions) {
    this.settings = settingsOf(options);
    this.nowMs = this.settings.startedMs;
    this.workerPlugins = new Map(options.workerPlugins ?? []);
    this.random = this.settings.seed >>> 0 || 1;
  }
}

function settingsOf(options: SchedulerOptions) {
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
  /** How often each edge was taken: from × 8 + to, in the order of `stateNames`. */
  edges: number[] = new Array<number>(64).fill(0);
  transitions = 0;
  finished = 0;
  erred = 0;
  workersLost = 0;

  /** Live tasks by the name of their state. */
  get states(): Readonly<Record<TaskStateName, number>> {
    return byName(this.tasks);
  }
}

/** Counts that are kept by code, by the names of the states. */
export function byName(counts: readonly number[]): Record<TaskStateName, number> {
  const entries = stateNames.map((name, code) => [name, counts[code]]);
  return Object.fromEntries(entries) as Record<TaskStateName, number>;
}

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

/** First half of an entry, without an object per transition; {@link noteCause} must follow. */
export function recordAt(story: Story, key: TaskKey, from: TaskStateName, to: TaskStateName): void {
  const at = story.next;
  story.keys[at] = key;
  story.from[at] = from;
  story.to[at] = to;
}

export function noteCause(story: Story, stimulusId: string, atMs: number): void {
  const at = story.next;
  story.stimuli[at] = stimulusId;
  story.atMs[at] = atMs;
  story.next = at + 1 === coreLimits.storyLength ? 0 : at + 1;
}

/** When the latest transition was; null: there was none. */
export function latestMs(story: Story): number | null {
  const { length } = story.atMs;
  return length === 0 ? null : (story.atMs[(story.next + length - 1) % length] as number);
}

/** Entries that name one of these keys or stimuli, oldest first; null: all. */
export function storyOf(story: Story, wanted: ReadonlySet<string> | null): StoryEntry[] {
  const found: StoryEntry[] = [];
  const length = story.keys.length;
  const start = length < coreLimits.storyLength ? 0 : story.next;
  for (let i = 0; i < length; i++) {
    const at = (start + i) % length;
    const key = story.keys[at] as TaskKey;
    const stimulusId = story.stimuli[at] as string;
    if (wanted?.has(key) === false && !wanted.has(stimulusId)) continue;
    found.push({
      key,
      from: story.from[at] as TaskStateName,
      to: story.to[at] as TaskStateName,
      stimulusId,
      atMs: story.atMs[at] as number,
    });
  }
  return found;
}

export interface Notice {
  atMs: number;
  level: LogEntry["level"];
  text: string;
}

export function keepNotice(notices: Notice[], { level, text }: LogEntry, atMs: number): void {
  notices.push({ atMs, level, text });
  if (notices.length <= 2 * coreLimits.noticesKept) return;
  notices.splice(0, notices.length - coreLimits.noticesKept);
}

/** A whole number from 0 to below `bound`. */
export function randomBelow(state: EngineState, bound: number): number {
  let x = state.random;
  x ^= x << 13;
  x ^= x >>> 17;
  x ^= x << 5;
  state.random = x >>> 0;
  return state.random % bound;
}

/** A worker that leaves: its unique results are copied elsewhere first. */
export interface Retirement {
  worker: WorkerState;
  /** Results that only it holds: when somebody was asked to copy them (0: nobody yet). */
  rescues: Map<Task, { askedMs: number }>;
  /** What it runs may end first. */
  drain: boolean;
  /** When nobody can take its results it works on, waits for somebody, or drops them. */
  untaken: "stay" | "wait" | "drop";
  /** Told to close once it is safe. */
  close: boolean;
  /** Removed here once it is safe. */
  remove: boolean;
  /** It asked for it itself: no way back when nobody can take its results. */
  own: boolean;
  /** Those with whom it leaves or stays, itself among them: the workers of a job. */
  together: readonly WorkerState[];
}

/** Values of an earlier scheduler's time, which no graph has named yet. */
export interface HeldValue {
  readonly workers: Set<WorkerState>;
  readonly nbytes: number;
}

export class Recovery {
  /** Until then clients wait, so that workers come first; 0: nobody came who has had another scheduler. */
  settledAtMs = 0;
  held: Map<TaskKey, HeldValue> = new Map();
  /** Servers of workers that were here: what they bring later is of this scheduler's time. */
  met: Set<string> = new Set();
  /** How many workers the earlier scheduler had; 0: none of them has come. */
  workersBefore = 0;

  /** A worker says that it has a value, or that it has dropped it; false: it is none of these. */
  note(key: TaskKey, worker: WorkerState, hasIt: boolean): boolean {
    const workers = this.held.get(key)?.workers;
    if (hasIt) workers?.add(worker);
    else workers?.delete(worker);
    return workers !== undefined;
  }
}

/** What a worker ran when it registered. */
export interface FormerRun {
  readonly worker: WorkerState;
  /** Whoever wants the task comes soon, or not at all. */
  readonly untilMs: number;
  readonly runId: RunId;
  /** False: the worker is of a release that must be told to drop a run before it is asked for it again. */
  readonly resumes: boolean;
  /** The worker has its result. */
  hasEnded: boolean;
  /** The worker was told that nobody wants it. */
  isDropped: boolean;
}

/** Of one cluster, or of all together. */
export interface ExpectedWorkers {
  /** So many may still come. */
  readonly coming: number;
  /** What keeps those that are not here, in words for people. */
  readonly why: string;
  /** Some that were asked for will never come: the request itself has to change. */
  readonly never: boolean;
}
