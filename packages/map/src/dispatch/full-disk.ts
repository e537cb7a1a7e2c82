// Handles calls that fail for lack of space. If the run can make room, they are sent again without using up a
// retry. Otherwise a result that does not fit stops the run, and any other such failure is the call's own.
import type { CallEnd, MapEvent } from "../core/state.js";
import { type DiskFullError, findDiskFullError } from "../errors/disk-full.js";
import type { RunSession } from "../session/run-session.js";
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
  readonly #inFlight: () => Iterable<number>;
  /** The calls that were in flight when space was last freed. Each may be resent once for lack of space. */
  readonly #mayResend = new Set<number>();

  constructor(
    session: RunSession,
    post: (event: MapEvent) => void,
    inFlight: () => Iterable<number>,
  ) {
    this.#session = session;
    this.#post = post;
    this.#inFlight = inFlight;
  }

  /** Passes the end of a task on to the core, at once unless one of its calls lacked space. */
  async pass(event: TaskEnd): Promise<void> {
    const at = event.ends.findIndex((end) => this.#lackedSpace(end));
    const first = event.ends[at];
    if (first === undefined) return this.#post(event);
    const { room } = this.#session;
    if (!this.#mayResend.has(first.index) && (await room.make()))
      for (const index of this.#inFlight()) this.#mayResend.add(index);
    // The core resends the calls that are cut from `ends`. Workers reuse any results that they have stored.
    if (this.#mayResend.delete(first.index))
      return this.#post({ ...event, ends: event.ends.slice(0, at) });
    const unstored = event.ends.findIndex((end) => this.#resultWriteError(end));
    if (unstored < 0) return this.#post(event);
    // Such calls count as missing, not as failed.
    this.error ??= this.#resultWriteError(event.ends[unstored] as CallEnd);
    if (unstored > 0) this.#post({ ...event, ends: event.ends.slice(0, unstored) });
    this.#post({ type: "cancel" });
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
