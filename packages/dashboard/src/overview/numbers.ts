// The numbers of the overview, all from one answer of the scheduler, so that they agree with each other:
// done, running, waiting and failed are always all tasks. Pure, and knows no page.
import {
  type FunctionStatus,
  type Status,
  type Timeline,
  totalsOf,
  type WorkerStatus,
} from "@acme/protocol/dashboard";

export interface Progress {
  readonly done: number;
  readonly running: number;
  /** For inputs, a thread or a worker. */
  readonly waiting: number;
  readonly failed: number;
  readonly all: number;
}

/** Threads that have a task: their sum over all workers is that of the status. */
export const busyThreads = ({ threads, processing }: WorkerStatus): number =>
  Math.min(threads, processing);

const silentMs = 30_000;

/** How long a worker has said nothing, if that is odd, else 0. */
export function silenceOf({ lastSeenMs }: WorkerStatus, nowMs: number): number {
  return nowMs - lastSeenMs > silentMs ? nowMs - lastSeenMs : 0;
}

/** Since the start of the scheduler, forgotten tasks too. */
export function progressOf(status: Status): Progress {
  const { done, failed, open } = totalsOf(status);
  // Workers are given more tasks than they have threads; those that wait there wait.
  const running = Math.min(status.busyThreads, status.tasks.processing ?? 0, open);
  return { done, running, waiting: open - running, failed, all: done + failed + open };
}

export interface FunctionProgress extends Progress {
  readonly of: FunctionStatus;
}

/**
 * The threads at work are shared by functions as their tasks are at workers, where nobody says which of them
 * run: exact, unless workers have more tasks than threads.
 */
export function functionProgress(status: Status): readonly FunctionProgress[] {
  const { running } = progressOf(status);
  const given = status.tasks.processing ?? 0;
  let givenBefore = 0;
  return status.functions.map((of): FunctionProgress => {
    const { made, failed, open, states } = of;
    const share = (upTo: number) => (given === 0 ? 0 : Math.round((upTo * running) / given));
    const before = share(givenBefore);
    givenBefore += states.processing ?? 0;
    const own = Math.min(open, share(givenBefore) - before);
    const done = Math.max(0, made - open - failed);
    return { of, done, running: own, waiting: open - own, failed, all: made };
  });
}

/** Of a function whose tasks nobody wants any more: what its runs came to. */
export interface PastFunction {
  readonly name: string;
  readonly done: number;
  readonly failed: number;
  readonly spentMs: number;
}

/** Functions that the scheduler has forgotten, and the task stream has not: most time first. */
export function pastFunctions(
  { functions, outcomes = [] }: Status,
  told: Pick<Timeline, "functions" | "spent">,
): readonly PastFunction[] {
  const live = new Set(functions.map(({ name }) => name));
  const past = told.functions.map((name) => ({ name, done: 0, failed: 0, spentMs: 0 }));
  for (const { function: place, kind, count, ms } of told.spent) {
    const one = past[place];
    if (one === undefined || (kind !== "compute" && kind !== "failed")) continue;
    one[kind === "compute" ? "done" : "failed"] += count;
    one.spentMs += ms;
  }
  // Runs are not what users count: a task may be tried again, or make many calls.
  const counted = new Map(outcomes.map((one) => [one.name, one]));
  return past
    .map((one) => ({ ...one, ...counted.get(one.name) }))
    .filter(({ name, done, failed }) => !live.has(name) && done + failed > 0)
    .sort((a, b) => b.spentMs - a.spentMs);
}

/** Tasks per second between two answers; null: they tell nothing of it. */
export function speed(before: Status | undefined, now: Status): number | null {
  if (before === undefined || before.id !== now.id || now.atMs <= before.atMs) return null;
  const ended = (status: Status) => totalsOf(status).done + totalsOf(status).failed;
  return Math.max(0, (1000 * (ended(now) - ended(before))) / (now.atMs - before.atMs));
}
