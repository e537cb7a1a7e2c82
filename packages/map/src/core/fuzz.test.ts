// The core of a map against an arbitrarily behaving cluster: every call gets exactly one outcome,
// and the limits on attempts and on calls in flight hold.
import { expect, test } from "vitest";
import {
  type CallBatch,
  type CallEnd,
  type Fault,
  type MapEvent,
  MapOutbox,
  type MapRules,
  MapState,
  validate,
} from "./state.js";
import { step } from "./step.js";

function seededRandom(seed: number): (below: number) => number {
  let s = Math.imul(seed, 2_654_435_761);
  return (below) => {
    s = (Math.imul(s, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((s / 2 ** 32) * below);
  };
}

function anyRules(random: (below: number) => number): MapRules {
  return {
    onError: (["throw", "continue", "fail-fast"] as const)[random(3)]!,
    maxInFlight: random(3) === 0 ? null : 1 + random(300),
    parallelism: random(3) === 0 ? 1 + random(20) : null,
    memoryBytes: random(2) === 0 ? null : 1_000,
    retries: {
      max: random(4),
      backoffMs: random(50),
      backoffMaxMs: 200,
      backoffFactor: 1 + random(3),
      memoryFactor: 2,
    },
  };
}

class AnyMap {
  readonly random: (below: number) => number;
  readonly rules: MapRules;
  readonly state;
  readonly total: number;
  readonly open: CallBatch[] = [];
  readonly words = new Map<number, number>();
  readonly attempts = new Map<number, number>();
  end: string | null = null;
  wakeAtMs: number | null = 0;
  nowMs = 0;
  #wanted = 0;
  #next = 0;
  #sourceEnded = false;
  #untaken = 0;

  constructor(seed: number) {
    this.random = seededRandom(seed);
    this.rules = anyRules(this.random);
    this.state = new MapState(this.rules);
    this.total = this.random(600);
  }

  step(events: MapEvent[]): void {
    const out = new MapOutbox();
    step(this.state, events, this.nowMs, out);
    validate(this.state);
    expect(this.end === null || out.end === null).toBe(true);
    this.end ??= out.end;
    this.wakeAtMs = out.wakeAtMs;
    this.#wanted += out.pull;
    for (const id of out.cancel)
      this.open.splice(
        this.open.findIndex((o) => o.taskId === id),
        1,
      );
    for (const batch of out.send) this.#sent(batch);
    expect(this.open.length).toBeLessThanOrEqual(this.rules.parallelism ?? this.open.length);
    for (const { index, attempts } of out.outcomes) {
      this.words.set(index, (this.words.get(index) ?? 0) + 1);
      expect(attempts).toBeLessThanOrEqual(this.rules.retries.max + 1);
      this.#untaken += 1;
    }
    const { maxInFlight } = this.rules;
    if (maxInFlight !== null) {
      expect(this.#next + this.#wanted - this.#taken()).toBeLessThanOrEqual(maxInFlight);
    }
  }

  events(): MapEvent[] {
    const events: MapEvent[] = [];
    for (let i = this.random(4); i >= 0; i--) {
      const event = this.#event();
      if (event !== undefined) events.push(event);
    }
    return events;
  }

  #sent(batch: CallBatch): void {
    this.open.push(batch);
    for (const index of batch.indexes) expect(this.words.has(index)).toBe(false);
    if (batch.attempt > 1) expect(batch.indexes).toHaveLength(1);
    expect(batch.attempt).toBeLessThanOrEqual(this.rules.retries.max + 1);
  }

  #event(): MapEvent | undefined {
    const kind = this.random(20);
    if (kind < 5) return this.#arrive();
    if (kind < 14) return this.#endTask();
    if (kind < 18) return this.#take();
    if (kind === 18) return { type: "slots", count: 1 + this.random(50) };
    return this.random(400) === 0 ? { type: "cancel" } : { type: "packed", bytesPerCall: 10 };
  }

  #arrive(): MapEvent | undefined {
    if (this.#sourceEnded) return undefined;
    if (this.#next === this.total) {
      this.#sourceEnded = true;
      this.#wanted = 0;
      return { type: "source-ended" };
    }
    const count = Math.min(this.#wanted, this.total - this.#next, 1 + this.random(200));
    if (count === 0) return undefined;
    const indexes = Array.from({ length: count }, () => this.#next++);
    this.#wanted -= count;
    const large = indexes.filter(() => this.total % 2 === 0 && this.random(3) === 0);
    const sizes = large.map((index) => [index, this.#size()] as const);
    if (this.random(5) > 0) return { type: "arrived", indexes, pulled: count, sizes };
    return { type: "known", ends: indexes.map((index) => ({ index, payload: 0 })), pulled: count };
  }

  #size() {
    const bytes = 2 ** (14 + this.random(16));
    return {
      values: [{ bytes, bufferBytes: bytes * this.random(2) }],
      newBytes: bytes * this.random(2),
    };
  }

  #endTask(): MapEvent | undefined {
    const [batch] = this.open.splice(this.random(this.open.length), 1);
    if (batch === undefined) return undefined;
    const { taskId } = batch;
    const fault = this.#fault();
    if (this.random(15) === 0) return { type: "task-failed", taskId, fault };
    if (this.random(40) === 0) return { type: "task-forgotten", taskId, fault };
    if (batch.indexes.length > 1 && this.random(10) === 0) return this.#holdUp(batch);
    const made = this.random(8) === 0 ? 1 + this.random(batch.indexes.length) : undefined;
    const ends = batch.indexes.slice(0, made).map((index): CallEnd => {
      const durationMs = this.random(2) / 2 + this.random(20) / 10;
      if (this.random(30) === 0) return { index, ok: false, durationMs, fault };
      return { index, ok: true, durationMs, payload: index };
    });
    return { type: "task-ended", taskId, ends };
  }

  #holdUp(batch: CallBatch): MapEvent {
    const before = batch.indexes.slice(0, this.random(batch.indexes.length));
    const failed = before.filter(() => this.random(10) === 0);
    const kept = [...failed, batch.indexes[before.length] as number];
    this.open.push({ ...batch, indexes: kept });
    const ends = before
      .filter((index) => !failed.includes(index))
      .map((index): CallEnd => ({ index, ok: true, durationMs: 1, payload: index }));
    return { type: "task-held-up", taskId: batch.taskId, ends, kept };
  }

  #fault(): Fault {
    const isMemory = this.random(3) === 0;
    const memory = isMemory ? { workerBytes: this.random(5_000), largestBytes: 9_000 } : null;
    const code = this.random(5) > 0 ? null : "RESULT_SHAPE";
    return { code, death: isMemory ? "killed" : null, memory, payload: "why" };
  }

  #take(): MapEvent | undefined {
    const count = this.random(this.#untaken + 1);
    this.#untaken -= count;
    return count === 0 ? undefined : { type: "taken", count };
  }

  #taken(): number {
    return this.words.size - this.#untaken;
  }
}

test("every call gets exactly one outcome under random events", () => {
  const ends = new Map<string | null, number>();
  for (let seed = 1; seed <= 75; seed++) {
    const map = new AnyMap(seed);
    for (let turn = 0; map.end === null; turn++) {
      expect(turn, `seed ${seed} does not end`).toBeLessThan(50_000);
      map.step(map.events());
      map.nowMs += map.random(20);
    }
    ends.set(map.end, (ends.get(map.end) ?? 0) + 1);
    if (map.end === "complete") expect(map.words.size, `seed ${seed}`).toBe(map.total);
    expect(
      [...map.words.values()].every((count) => count === 1),
      `seed ${seed}`,
    ).toBe(true);
  }
  expect([...ends.keys()].sort()).toEqual(["cancelled", "complete", "failed"]);
});
