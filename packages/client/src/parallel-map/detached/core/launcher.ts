// The decisions of the process that each job of a detached run begins with. It keeps the job's worker running,
// and starts a coordinator beside it whenever the run seems to have none. Pure: no files, no clock.
import { detachLimits } from "../../core/detach-limits.js";

/** How a process ended that was started to coordinate. */
export type CoordinatorExit = "left" | "not-owner" | "crashed";

export type LauncherEvent =
  /** `beat` changes while the owner of the run lives; null: the run has been released. */
  | { readonly type: "looked"; readonly beat: string | null }
  /** The run has ended, or this node cannot see its folder. */
  | { readonly type: "run-gone" }
  /** The job is about to end. */
  | { readonly type: "signal" }
  /** The job is near its time limit. Its running calls go on, and it coordinates only if no other job does. */
  | { readonly type: "warned" }
  | { readonly type: "worker-ended" }
  | { readonly type: "coordinator-ended"; readonly how: CoordinatorExit };

/** Why a coordinator is started. With `silent` it asks the batch system whether the owner's job has ended. */
export type StartCause = "released" | "silent" | "crashed";

export class LauncherOutbox {
  startCoordinator: StartCause | null = null;
  stopWorker = false;
  /** The coordinator is to know that its job computes no more. */
  tellWorkerEnded = false;
  /** The next coordinator need not wait for the silence of this one. */
  releaseRun = false;
  exit = false;
}

export class LauncherState {
  readonly hasWorker: boolean;
  /** How long the owner must be silent before the queue is asked, and between two questions. */
  readonly patienceMs: number;
  isWorkerRunning: boolean;
  isCoordinatorRunning = false;
  isEnding = false;
  isWarned = false;
  beat: string | null | undefined = undefined;
  startAtMs = Number.POSITIVE_INFINITY;
  /** Of its coordinators, in a row. */
  crashes = 0;

  /** @param spreadMs - differs between jobs, so that they do not all ask the queue at once */
  constructor(hasWorker: boolean, spreadMs: number) {
    this.hasWorker = hasWorker;
    this.isWorkerRunning = hasWorker;
    this.patienceMs = detachLimits.overdueMs + spreadMs;
  }
}

export function stepLauncher(
  state: LauncherState,
  events: readonly LauncherEvent[],
  nowMs: number,
  out: LauncherOutbox,
): void {
  for (const event of events) handle(state, event, nowMs, out);
  if (state.isCoordinatorRunning) return;
  if (state.isEnding) out.exit = !state.isWorkerRunning;
  else if (nowMs >= state.startAtMs) {
    state.isCoordinatorRunning = true;
    const cause = state.beat === null ? "released" : "silent";
    out.startCoordinator = state.crashes > 0 ? "crashed" : cause;
  }
}

function handle(
  state: LauncherState,
  event: LauncherEvent,
  nowMs: number,
  out: LauncherOutbox,
): void {
  switch (event.type) {
    case "looked":
      // After a crash, the last heartbeat is that of its own coordinator.
      if (event.beat !== state.beat && state.crashes === 0) {
        state.startAtMs = event.beat === null && !state.isWarned ? nowMs : nowMs + state.patienceMs;
      }
      state.beat = event.beat;
      return;
    case "run-gone":
      // A coordinator notices by itself, and has a run to end.
      if (state.isCoordinatorRunning) return;
      out.stopWorker = state.isWorkerRunning && !state.isEnding;
      state.isEnding = true;
      return;
    case "signal":
      state.isEnding = true;
      return;
    case "warned":
      state.isWarned = true;
      return;
    case "worker-ended":
      state.isWorkerRunning = false;
      state.isEnding = true;
      out.tellWorkerEnded = state.isCoordinatorRunning;
      return;
    case "coordinator-ended":
      coordinatorEnded(state, event.how, nowMs, out);
  }
}

function coordinatorEnded(
  state: LauncherState,
  how: CoordinatorExit,
  nowMs: number,
  out: LauncherOutbox,
): void {
  state.isCoordinatorRunning = false;
  state.crashes = how === "crashed" ? state.crashes + 1 : 0;
  // A job without a worker has nothing else to do.
  if (!state.hasWorker && (how === "left" || state.crashes > detachLimits.crashes)) {
    state.isEnding = true;
  }
  // After a crash this job goes on coordinating, so that its running calls are waited for.
  out.releaseRun = how === "left" || (how === "crashed" && state.isEnding);
  const restartMs = Math.min(detachLimits.lookMs * 2 ** (state.crashes - 1), detachLimits.queueMs);
  state.startAtMs = nowMs + (how === "crashed" ? restartMs : state.patienceMs);
  if (how === "not-owner") state.beat = undefined;
}
