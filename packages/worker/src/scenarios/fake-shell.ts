// Simulates the shell, executors, store and peers for the randomized test of the worker core. It checks
// that each instruction is valid, and completes it at a random time with a random outcome.
import { assert, type TaskKey, type WorkerToScheduler } from "@acme/protocol";
import type { ExecutionId, Outcome, WorkerEvent } from "../core/events.js";
import type {
  ExecInstruction,
  ExecuteInstruction,
  FetchInstruction,
  Outbox,
  StoreInstruction,
} from "../core/outbox.js";
import { failedOutcome, okOutcome } from "./messages.js";

/** A seeded random number generator, for reproducible runs. */
export class Random {
  #state: number;

  constructor(seed: number) {
    this.#state = seed >>> 0;
  }

  /** Returns a number in [0, 1). */
  next(): number {
    this.#state = (this.#state + 0x6d2b79f5) >>> 0;
    let mixed = Math.imul(this.#state ^ (this.#state >>> 15), 1 | this.#state);
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  }

  below(bound: number): number {
    return Math.floor(this.next() * bound);
  }

  chance(probability: number): boolean {
    return this.next() < probability;
  }

  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)] as T;
  }
}

interface Running {
  instruction: ExecuteInstruction;
  cancelled: boolean;
  retracted: boolean;
  seceded: boolean;
}

export class FakeShell {
  readonly running = new Map<ExecutionId, Running>();
  readonly store = new Map<TaskKey, "memory" | "spilling" | "disk" | "loading">();
  /** The keys that have a spill file, whether or not they are also in memory. */
  readonly spilled = new Set<TaskKey>();
  readonly fetches: FetchInstruction[] = [];
  readonly serving: number[] = [];
  readonly templates = new Set<string>();
  /** Steal requests without an answer yet. */
  readonly steals = new Set<string>();
  readonly sent: WorkerToScheduler[] = [];
  readonly lostSlots = new Set<number>();
  waiting = new Set<number>();
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
  }

  /** Applies the output of one step. */
  act(out: Outbox): void {
    for (const instruction of out.store) this.#store(instruction);
    for (const instruction of out.exec) this.#exec(instruction);
    this.fetches.push(...out.fetch);
    for (const { requestId } of out.replies) this.#answered(requestId);
    for (const message of out.toScheduler) {
      this.sent.push(message);
      if (message.op !== "steal-response") continue;
      assert(this.steals.delete(message.stimulus_id), "each steal request is answered once");
    }
  }

  #answered(requestId: number): void {
    assert(this.waiting.delete(requestId), "each request is answered once");
  }

  #store(instruction: StoreInstruction): void {
    switch (instruction.type) {
      case "keep":
        assert(!this.store.has(instruction.key), "a value is kept once");
        this.store.set(instruction.key, "memory");
        return;
      case "drop":
        assert(this.store.delete(instruction.key), "only kept values are dropped");
        this.spilled.delete(instruction.key);
        return;
      case "spill":
        this.#move(instruction.key, "memory", "spilling");
        return;
      case "load":
        this.#move(instruction.key, "disk", "loading");
        return;
      case "unload":
        assert(this.spilled.has(instruction.key), "only what is in a file leaves memory");
        this.#move(instruction.key, "memory", "disk");
        return;
      case "serve":
        for (const key of instruction.keys) {
          assert(this.store.get(key) === "memory", "served values are in memory");
        }
        this.#answered(instruction.requestId);
        this.serving.push(instruction.requestId);
        return;
    }
  }

  #move(key: TaskKey, from: string, to: "spilling" | "loading" | "disk"): void {
    assert(this.store.get(key) === from, `${key} goes from ${from} to ${to}`);
    this.store.set(key, to);
  }

  #exec(instruction: ExecInstruction): void {
    if (instruction.type === "learn") {
      assert(!this.templates.has(instruction.template), "a template is learnt once");
      this.templates.add(instruction.template);
    } else if (instruction.type === "forget") {
      assert(this.templates.delete(instruction.template), "only known templates are forgotten");
    } else if (instruction.type === "execute") {
      this.#execute(instruction);
    } else {
      const running = this.running.get(instruction.executionId);
      assert(running !== undefined, "only live executions are cancelled or retracted");
      if (instruction.type === "cancel") running.cancelled = true;
      else running.retracted = true;
    }
  }

  #execute(instruction: ExecuteInstruction): void {
    assert(!this.lostSlots.has(instruction.slot), "nothing is handed over to a lost slot");
    assert("template" in instruction.runSpec, "native run specs only");
    assert(this.templates.has(instruction.runSpec.template), "executors know the template");
    for (const key of instruction.dependencies) {
      assert(this.store.get(key) === "memory", `the input ${key} is in memory`);
    }
    this.running.set(instruction.executionId, {
      instruction,
      cancelled: false,
      retracted: false,
      seceded: false,
    });
  }

  /** Returns a random event for work in progress, or null if the chosen kind has none. */
  randomEvent(): WorkerEvent | null {
    const kinds = [
      () => this.#end(),
      () => this.#end(),
      () => this.#fetchedEvent(),
      () => this.#storedEvent(),
      () => this.#servedEvent(),
      () => this.#slotChange(),
    ];
    return this.#random.pick(kinds)();
  }

  /** Completes all work in progress. The remaining executions succeed. */
  *drain(): Generator<WorkerEvent> {
    for (const slot of [...this.lostSlots]) {
      this.lostSlots.delete(slot);
      yield { type: "executor-ready", slot };
    }
    while (this.running.size > 0) {
      const [executionId] = this.running.keys();
      this.running.delete(executionId!);
      yield { type: "executed", executionId: executionId!, outcome: okOutcome() };
    }
    while (this.fetches.length > 0) yield this.#fetchedEvent()!;
    for (let event = this.#storedEvent(); event !== null; event = this.#storedEvent()) yield event;
    while (this.serving.length > 0) yield this.#servedEvent()!;
  }

  #end(): WorkerEvent | null {
    const live = [...this.running.keys()];
    if (live.length === 0) return null;
    const executionId = this.#random.pick(live);
    const running = this.running.get(executionId)!;
    if (running.retracted && this.#random.chance(0.5)) {
      running.retracted = false;
      return { type: "claimed", executionId };
    }
    if (!running.seceded && !running.retracted && this.#random.chance(0.1)) {
      running.seceded = true;
      this.lostSlots.add(running.instruction.slot);
      return { type: "seceded", executionId };
    }
    this.running.delete(executionId);
    return { type: "executed", executionId, outcome: this.#outcome(running) };
  }

  #outcome(running: Running): Outcome {
    if (running.retracted) return { type: "returned" };
    if (running.cancelled && this.#random.chance(0.7)) return { type: "aborted" };
    const chance = this.#random.next();
    if (chance < 0.7) return okOutcome(this.#random.below(200), this.#random.next() * 0.5);
    if (chance < 0.8) return failedOutcome();
    if (chance < 0.85) return failedOutcome("died");
    if (chance < 0.9) return { type: "rescheduled" };
    return { type: "returned" };
  }

  #fetchedEvent(): WorkerEvent | null {
    if (this.fetches.length === 0) return null;
    const [fetch] = this.fetches.splice(this.#random.below(this.fetches.length), 1);
    const { fetchId, keys } = fetch!;
    const arrived = new Map<TaskKey, number>();
    const outcome = this.#random.pick(["ok", "ok", "ok", "busy", "failed"] as const);
    if (outcome === "ok") {
      for (const key of keys)
        if (this.#random.chance(0.8)) arrived.set(key, this.#random.below(200));
    }
    return { type: "fetched", fetchId, outcome, arrived };
  }

  #storedEvent(): WorkerEvent | null {
    for (const [key, location] of this.store) {
      // Keep spill failures rare, because they pause the worker and would leave little else tested.
      const ok = this.#random.chance(location === "spilling" ? 0.97 : 0.8);
      if (location === "spilling") {
        this.store.set(key, ok ? "disk" : "memory");
        if (ok) this.spilled.add(key);
        return { type: "spilled", key, bytes: 10, ok };
      }
      if (location === "loading") {
        this.store.set(key, "memory");
        return { type: "loaded", key, ok };
      }
    }
    return null;
  }

  #servedEvent(): WorkerEvent | null {
    const requestId = this.serving.pop();
    return requestId === undefined ? null : { type: "served", requestId };
  }

  #slotChange(): WorkerEvent | null {
    for (const slot of this.lostSlots) {
      this.lostSlots.delete(slot);
      return { type: "executor-ready", slot };
    }
    return null;
  }
}
