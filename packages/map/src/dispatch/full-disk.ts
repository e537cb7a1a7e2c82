// Handles calls that fail for lack of space. If the run can make room, they are sent again without using up a
// retry. Otherwise a result that does not fit stops the run, and any other such failure is the call's own.
import type { CallEnd, MapEvent } from "../core/state.js";
import { type DiskFullError, findDiskFullError } from "../errors/disk-full.js";
import type { Coordinator } from "../options/coordinator-info.js";
import type { RunSession } from "../session/run-session.js";
import { dispatchLimits } from "./limits.js";
import type { FailedCall } from "./map-cluster.js";

type TaskEnd = Extract<MapEvent, { type: "task-ended" }>;

/** How the C library, Node and Python say it, when a call cannot write a file of its own. */
const noSpace = /\bE(?:NOSPC|DQUOT)\b|No space left on device|quota exceeded/i;

/** Sits between the sender and the map's state machine (the core). Every `task-ended` event goes through `pass`. */
export class FullDiskGuard {
  /** Set if the calls were cancelled because there was no space for a result. */
  error: DiskFullError | undefined;
  readonly #session: RunSession;
  readonly #post: (event: MapEvent) => void;
  readonly #coordinator: Coordinator | undefined;
  /** When space was last freed. */
  #freedMs = Number.NEGATIVE_INFINITY;
  /** The calls that have been sent again since. */
  readonly #resent = new Set<number>();

  constructor(
    session: RunSession,
    post: (event: MapEvent) => void,
    coordinator: Coordinator | undefined,
  ) {
    this.#session = session;
    this.#post = post;
    this.#coordinator = coordinator;
  }

  /** Passes the end of a task on to the core, at once unless one of its calls lacked space. */
  async pass(event: TaskEnd): Promise<void> {
    const at = event.ends.findIndex((end) => this.#lackedSpace(end));
    const first = event.ends[at];
    if (first === undefined) return this.#post(event);
    if (await this.#mayFitNow(first.index, event)) {
      this.#resent.add(first.index);
      // The core resends the calls that are cut from `ends`. Workers reuse any results that they have stored.
      return this.#post({ ...event, ends: event.ends.slice(0, at) });
    }
    const unstored = event.ends.findIndex((end) => this.#resultWriteError(end));
    if (unstored < 0) return this.#post(event);
    // Such calls count as missing, not as failed.
    this.error ??= this.#resultWriteError(event.ends[unstored] as CallEnd);
    if (unstored > 0) this.#post({ ...event, ends: event.ends.slice(0, unstored) });
    await this.#coordinator?.onFullDisk();
    this.#post({ type: "cancel" });
  }

  /**
   * Whether space has been freed since a task began, or can be freed now. A task that only waited until then has had
   * that space. To excuse it would compute every remaining call in vain.
   */
  async #mayFitNow(index: number, { ends }: TaskEnd): Promise<boolean> {
    const beganMs = ends.reduce((ms, end) => ms - end.durationMs, performance.now());
    const wasRunning = beganMs <= this.#freedMs + dispatchLimits.reportDelayMs;
    if (wasRunning && !this.#resent.has(index)) return true;
    if (!(await this.#session.room.make())) return false;
    this.#freedMs = performance.now();
    this.#resent.clear();
    return true;
  }

  #resultWriteError(end: CallEnd): DiskFullError | undefined {
    if (end.ok) return undefined;
    return findDiskFullError((end.fault.payload as FailedCall).error, this.#session.paths.folder);
  }

  #lackedSpace(end: CallEnd): boolean {
    if (end.ok) return false;
    const { error, logTail } = end.fault.payload as FailedCall;
    return (
      this.#resultWriteError(end) !== undefined ||
      noSpace.test(`${Object(error).message} ${logTail}`)
    );
  }
}
