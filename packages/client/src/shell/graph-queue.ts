// Collects the packed calls of one turn of the event loop and posts them to the core as few graph
// updates; a large map in several turns. Calls whose keys are all known already only add a desire.
import { TurnLoop } from "@acme/comm";
import type { TaskKey } from "@acme/protocol";
import {
  type ClientEvent,
  type ClientOutbox,
  newOutbox,
  newState,
  step,
  validate,
} from "../core/index.js";
import { planUpdates, separateParts } from "../graph/build-graph.js";
import type { CallBatch } from "../graph/call-batch.js";
import type { FutureRecord } from "./future-record.js";

export interface QueuedCalls {
  /** A function is asked when they leave: what was released before that is gone by then. */
  readonly batches: readonly CallBatch[] | (() => readonly CallBatch[]);
  /** Keys that get a future each, in order. */
  readonly keys: readonly TaskKey[];
  readonly onPosted: (records: readonly FutureRecord[]) => void;
  /** They are sent although there are futures of these keys. */
  readonly isAgain?: boolean;
  /** They are some of the calls of a map, which need not leave with the others. */
  readonly isPart?: boolean;
}

interface RecordTable {
  /** Calls were queued, which get their records later. */
  expectMore(): void;
  /** A record for one more future of a key, which keeps so many tasks. */
  adopt(key: TaskKey, tasks: number): FutureRecord;
  isLive(key: TaskKey): boolean;
}

export class GraphQueue {
  readonly #loop: StepLoop;
  readonly #records: RecordTable;
  #queued: QueuedCalls[] = [];
  #turn: NodeJS.Immediate | undefined;
  /** Of the parts of a map that have left while others have not. */
  readonly #early: FutureRecord[] = [];

  constructor(loop: StepLoop, records: RecordTable) {
    this.#loop = loop;
    this.#records = records;
  }

  /** Calls that have their records, although their map is not posted yet. */
  get earlyCount(): number {
    return this.#early.length;
  }

  /** Posts these calls at the end of the turn, after those queued before. */
  add(calls: QueuedCalls): void {
    this.#records.expectMore();
    this.#queued.push(calls);
    if (this.#turn !== undefined) return;
    this.#turn = setImmediate(this.#endTurn);
    // What was released in this turn leaves with these calls.
    this.#loop.yield();
  }

  /**
   * The cluster works on the first part of a large map while the others are made ready. Whatever else is
   * queued takes all along: it may need these calls, or be more urgent, and so must be ordered with them.
   */
  readonly #endTurn = (): void => {
    if (this.#queued.length === 1) this.#queued = this.#inParts(this.#queued[0] as QueuedCalls);
    this.flush(this.#queued.at(-1)?.isPart ? 1 : undefined);
  };

  /** The calls count as posted when their last part is. */
  #inParts(calls: QueuedCalls): QueuedCalls[] {
    const { batches, keys } = calls;
    const parts = typeof batches === "function" ? undefined : separateParts(batches, keys);
    if (parts === undefined) return [calls];
    const onPosted = (records: readonly FutureRecord[]) => {
      for (const record of records) this.#early.push(record);
      if (this.#early.length === keys.length) calls.onPosted(this.#early.splice(0));
    };
    return parts.map((one) => ({
      ...calls,
      batches: [one],
      keys: one.keys,
      onPosted,
      isPart: true,
    }));
  }

  /** @param count - of what is queued; the rest goes in later turns */
  flush(count = this.#queued.length): void {
    const queued = this.#queued.splice(0, count);
    clearImmediate(this.#turn);
    this.#turn = this.#queued.length === 0 ? undefined : setImmediate(this.#endTurn);
    let together: CallBatch[] = [];
    const adopted: (() => void)[] = [];
    for (const { batches, keys, onPosted, isAgain = false } of queued) {
      const known = !isAgain && keys.every((key) => this.#records.isLive(key));
      const last = keys.length - 1;
      const inner = typeof batches === "function" ? 0 : tasksWithoutFuture(batches);
      const records = keys.map((key, at) => this.#records.adopt(key, at < last ? 1 : 1 + inner));
      if (known) {
        // The desire must not overtake the graph that makes the key.
        this.#post(together);
        together = [];
        this.#loop.postKeys("desired", keys);
      } else {
        together.push(...(typeof batches === "function" ? batches() : batches));
      }
      adopted.push(() => onPosted(records));
    }
    this.#post(together);
    for (const posted of adopted) posted();
    this.#loop.now();
  }

  #post(batches: readonly CallBatch[]): void {
    if (batches.length === 0) return;
    const { updates, held } = planUpdates(batches);
    const known = new Set(batches.flatMap(({ template }) => (template.isThere ? template.id : [])));
    for (const { graph, desired } of updates) {
      this.#loop.post({ type: "submitted", graph, desired, ...(known.size > 0 ? { known } : {}) });
    }
    if (held.length > 0) this.#loop.postKeys("released", held);
  }
}

function tasksWithoutFuture(batches: readonly CallBatch[]): number {
  let tasks = 0;
  for (const { desired, keys } of batches) if (!desired) tasks += keys.length;
  return tasks;
}

// Runs the client core with the loop that drives every core. Puts keys of one kind that are told in
// a row into one event, since futures come and go one by one.

type KeysEvent = Extract<ClientEvent, { type: "desired" | "released" | "wanted" }>["type"];

export class StepLoop {
  readonly #loop: TurnLoop<ClientEvent, ClientOutbox>;

  constructor(who: Parameters<typeof newState>[0], carryOut: (out: ClientOutbox) => void) {
    const state = newState(who);
    const validates = process.env.ACME_VALIDATE === "1";
    this.#loop = new TurnLoop({
      step: (events, nowMs) => {
        const out = newOutbox();
        step(state, events, nowMs, out);
        if (validates) validate(state);
        return out;
      },
      act: carryOut,
      onCrash: (error) => {
        throw error;
      },
      // The connection keeps the process alive as long as something can come of it.
      keepsAlive: false,
    });
  }

  /** Takes part in the step at the end of this turn. */
  post(event: ClientEvent): void {
    this.#loop.post(event);
  }

  /** Like {@link post}; keys of one kind in a row become one event. */
  postKeys(type: KeysEvent, keys: readonly TaskKey[]): void {
    const { last } = this.#loop;
    if (last?.type === type) for (const key of keys) (last.keys as TaskKey[]).push(key);
    else this.post({ type, keys: [...keys] });
  }

  /** Lets what was put off until the end of this turn before go first; it may call {@link now}. */
  yield(): void {
    this.#loop.yield();
  }

  /** Steps at once, with everything posted so far before these events. */
  now(...events: ClientEvent[]): void {
    this.#loop.now(...events);
  }

  stop(): void {
    this.#loop.stop();
  }
}
