// Drives a "core": a state machine without I/O, such as the scheduler's or a worker's. The loop passes all
// events of one event-loop turn to the core in a single step. The step returns an "outbox" of actions, such
// as messages to send, which are then carried out.
import { ProgramError } from "@acme/protocol";
import { timerMsMax } from "@acme/runtime";

/** The part of a core's outbox that the loop reads. */
export interface Wakeable {
  /** The latest time for the next step, in milliseconds since the epoch. Null or Infinity if none is needed. */
  readonly wakeAtMs: number | null;
}

/** Options of a {@link TurnLoop}. */
export interface TurnLoopOptions<Event, Out extends Wakeable> {
  /** Applies the events to the core and returns a new outbox. */
  step: (events: readonly Event[], nowMs: number) => Out;
  /** Carries out the outbox of a step. */
  act: (out: Out, events: readonly Event[]) => void;
  /** Receives an error thrown by `step` or `act`, after the loop has stopped. By default the error is rethrown. */
  onCrash?: ((error: unknown) => void) | undefined;
  /** Whether the wake-up timer keeps the process alive; default true. */
  keepsAlive?: boolean | undefined;
}

/**
 * Collects events and steps a core once per event-loop turn, and when the core wants to be woken.
 *
 * @example
 * ```ts
 * const loop = new TurnLoop({
 *   step: (events, nowMs) => {
 *     const out = newOutbox();
 *     step(state, events, nowMs, out);
 *     return out;
 *   },
 *   act: (out) => send(out),
 *   onCrash: (error) => console.error(error),
 * });
 * loop.post({ type: "request", requestId, request });
 * ```
 */
export class TurnLoop<Event, Out extends Wakeable> {
  readonly #options: TurnLoopOptions<Event, Out>;
  #events: Event[] = [];
  #immediate: NodeJS.Immediate | undefined;
  #timer: NodeJS.Timeout | undefined;
  #timerAtMs = Number.POSITIVE_INFINITY;
  #stepping = false;
  #stopped = false;
  /** Running totals for metrics. */
  readonly counters = { steps: 0, events: 0, busyMs: 0, longestStepMs: 0 };

  constructor(options: TurnLoopOptions<Event, Out>) {
    this.#options = options;
  }

  /** The most recent event that has not been processed yet. Callers may still append messages to it. */
  get last(): Event | undefined {
    return this.#events.at(-1);
  }

  /** Adds an event to the batch of this turn; ignored once stopped. */
  post(event: Event): void {
    if (this.#stopped) return;
    this.#events.push(event);
    this.#immediate ??= setImmediate(this.#run);
  }

  /** Steps at the end of this turn even if nothing happened. */
  wake(): void {
    if (!this.#stopped) this.#immediate ??= setImmediate(this.#run);
  }

  /** Postpones a scheduled step until after the `setImmediate` callbacks that are already queued. */
  yield(): void {
    if (this.#immediate === undefined) return;
    clearImmediate(this.#immediate);
    this.#immediate = setImmediate(this.#run);
  }

  /** Runs a step immediately, with the pending events followed by the given ones. */
  now(...events: readonly Event[]): void {
    if (this.#stopped) return;
    if (this.#stepping) throw new ProgramError("a step was asked for inside a step");
    this.#events.push(...events);
    clearImmediate(this.#immediate);
    this.#run();
  }

  stop(): void {
    this.#stopped = true;
    clearImmediate(this.#immediate);
    clearTimeout(this.#timer);
  }

  readonly #run = (): void => {
    this.#immediate = undefined;
    const events = this.#events;
    this.#events = [];
    const startedMs = performance.now();
    this.#stepping = true;
    try {
      const out = this.#options.step(events, performance.timeOrigin + startedMs);
      this.#stepping = false;
      this.#options.act(out, events);
      this.#wakeAt(out.wakeAtMs ?? Number.POSITIVE_INFINITY);
    } catch (error) {
      this.stop();
      if (this.#options.onCrash === undefined) throw error;
      this.#options.onCrash(error);
      return;
    }
    this.#recordStep(events.length, performance.now() - startedMs);
  };

  #wakeAt(wakeAtMs: number): void {
    if (wakeAtMs === this.#timerAtMs || this.#stopped) return;
    clearTimeout(this.#timer);
    this.#timerAtMs = wakeAtMs;
    if (wakeAtMs === Number.POSITIVE_INFINITY) return;
    const delayMs = wakeAtMs - performance.timeOrigin - performance.now();
    this.#timer = setTimeout(this.#onTimer, Math.min(Math.max(delayMs, 0), timerMsMax));
    if (this.#options.keepsAlive === false) this.#timer.unref();
  }

  readonly #onTimer = (): void => {
    this.#timerAtMs = Number.POSITIVE_INFINITY;
    this.wake();
  };

  #recordStep(eventCount: number, durationMs: number): void {
    const { counters } = this;
    counters.steps += 1;
    counters.events += eventCount;
    counters.busyMs += durationMs;
    if (durationMs > counters.longestStepMs) counters.longestStepMs = durationMs;
  }
}
