// The core of the launcher, which is the first process in each job of a detached run. The launcher watches
// the job's worker, and starts a coordinator beside it whenever the run appears to have none.
//
// Invariants:
// - A launcher runs at most one coordinator at a time. That coordinator must still claim the run, and may
//   fail to.
// - No coordinator is started once the job is ending.
// - The launcher exits only after both its worker and its coordinator have exited.
//
// Example: with `takeoverDelayMs` of 6 s, the owner's heartbeat last changes at 10 s. At 16 s the launcher
// starts a coordinator with the cause `silent`. The owner's job is still running, so that coordinator exits
// with `not-owner`. When the owner later releases the run, the launcher starts another at once, with the
// cause `released`.
import { detachLimits } from "../../core/detach-limits.js";

/** How a coordinator process exited. */
export type CoordinatorExit = "left" | "not-owner" | "crashed";

export type LauncherEvent =
  /**
   * The heartbeat was read. `beat` keeps changing while the owner is alive, and is null if the run has been
   * released.
   */
  | { readonly type: "looked"; readonly beat: string | null }
  /** The run has ended, or this node cannot see its folder. */
  | { readonly type: "run-gone" }
  /** The job is about to end. */
  | { readonly type: "signal" }
  /** The job is near its time limit. Its calls continue, but it starts a coordinator only if no other job does. */
  | { readonly type: "warned" }
  | { readonly type: "worker-ended" }
  | { readonly type: "coordinator-ended"; readonly how: CoordinatorExit };

/** Why a coordinator is started. With `silent` it asks the batch system whether the owner's job has ended. */
export type StartCause = "released" | "silent" | "crashed";

export class LauncherOutbox {
  startCoordinator: StartCause | null = null;
  stopWorker = false;
  /** If true, notify the coordinator that the job's worker has exited. */
  reportWorkerEnded = false;
  /** If true, release the run, so that the next coordinator need not wait for a heartbeat timeout. */
  releaseRun = false;
  exit = false;
}

export class LauncherState {
  readonly hasWorker: boolean;
  /** How long the owner must be silent before a takeover is attempted, and the interval between attempts. */
  readonly takeoverDelayMs: number;
  isWorkerRunning: boolean;
  isCoordinatorRunning = false;
  isEnding = false;
  isWarned = false;
  beat: string | null | undefined = undefined;
  startAtMs = Number.POSITIVE_INFINITY;
  /** The number of consecutive coordinator crashes in this job. */
  crashes = 0;

  /** @param spreadMs - differs between jobs, so that they do not all ask the queue at once */
  constructor(hasWorker: boolean, spreadMs: number) {
    this.hasWorker = hasWorker;
    this.isWorkerRunning = hasWorker;
    this.takeoverDelayMs = detachLimits.overdueMs + spreadMs;
  }
}

export function stepLauncher(
  state: LauncherState,
  events: readonly LauncherEvent[],
  nowMs: number,
  out: LauncherOutbox,
): void {
  for (const event of events) applyEvent(state, event, nowMs, out);
  if (state.isCoordinatorRunning) return;
  if (state.isEnding) out.exit = !state.isWorkerRunning;
  else if (nowMs >= state.startAtMs) {
    state.isCoordinatorRunning = true;
    const cause = state.beat === null ? "released" : "silent";
    out.startCoordinator = state.crashes > 0 ? "crashed" : cause;
  }
}

function applyEvent(
  state: LauncherState,
  event: LauncherEvent,
  nowMs: number,
  out: LauncherOutbox,
): void {
  switch (event.type) {
    case "looked":
      // Ignore the heartbeat after a crash, since it came from this job's own coordinator.
      if (event.beat !== state.beat && state.crashes === 0) {
        state.startAtMs =
          event.beat === null && !state.isWarned ? nowMs : nowMs + state.takeoverDelayMs;
      }
      state.beat = event.beat;
      return;
    case "run-gone":
      // A running coordinator detects this itself, and must be allowed to end the run.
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
      out.reportWorkerEnded = state.isCoordinatorRunning;
      return;
    case "coordinator-ended":
      onCoordinatorEnded(state, event.how, nowMs, out);
  }
}

function onCoordinatorEnded(
  state: LauncherState,
  exit: CoordinatorExit,
  nowMs: number,
  out: LauncherOutbox,
): void {
  state.isCoordinatorRunning = false;
  state.crashes = exit === "crashed" ? state.crashes + 1 : 0;
  // A job without a worker has nothing else to do.
  if (!state.hasWorker && (exit === "left" || state.crashes > detachLimits.crashes)) {
    state.isEnding = true;
  }
  // After a crash this job keeps the run, so that the new coordinator waits for the calls running here.
  out.releaseRun = exit === "left" || (exit === "crashed" && state.isEnding);
  const restartMs = Math.min(detachLimits.pollMs * 2 ** (state.crashes - 1), detachLimits.queueMs);
  state.startAtMs = nowMs + (exit === "crashed" ? restartMs : state.takeoverDelayMs);
  if (exit === "not-owner") state.beat = undefined;
}
