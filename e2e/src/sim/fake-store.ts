// The values of a simulated worker: in memory or on a disk that takes its time and may be full.
// Does what the real store does with the core's instructions, and complains when an instruction makes no sense.
import type { Serialized, TaskKey } from "@acme/protocol";
import type { Outbox, WorkerEvent } from "@acme/worker/core";
import { unpackValue } from "./payload.js";
import type { Random } from "./random.js";
import type { SimProcess } from "./sim-process.js";

type StoreInstruction = Outbox["store"][number];
type ValueSource = Extract<StoreInstruction, { type: "keep" }>["source"];

interface Entry {
  value: Serialized;
  place: "memory" | "disk";
  /** Also while it is in memory again. */
  inFile: boolean;
}

export interface FakeStoreOptions {
  process: SimProcess;
  random: Random;
  takeResult: (executionId: number) => Serialized | undefined;
  onEvent: (event: WorkerEvent) => void;
  serve: (requestId: number, values: Map<TaskKey, Serialized>) => void;
  /** Whether writing fails at present. */
  isDiskFull: () => boolean;
}

/** Part of all spilled values that cannot be read back. */
const unreadable = 0.02;

export class FakeStore {
  readonly #options: FakeStoreOptions;
  readonly #entries = new Map<TaskKey, Entry>();
  readonly #arrived = new Map<string, ReadonlyMap<TaskKey, Serialized>>();

  constructor(options: FakeStoreOptions) {
    this.#options = options;
  }

  get keys(): TaskKey[] {
    return [...this.#entries.keys()];
  }

  /** Bytes that the values in memory pretend to have. */
  get memoryBytes(): number {
    let sum = 0;
    for (const { value, place } of this.#entries.values()) {
      if (place === "memory") sum += unpackValue(value).nbytes;
    }
    return sum;
  }

  get(key: TaskKey): Serialized | undefined {
    const entry = this.#entries.get(key);
    return entry?.place === "memory" ? entry.value : undefined;
  }

  offer(source: ValueSource, id: number, values: ReadonlyMap<TaskKey, Serialized>): void {
    this.#arrived.set(`${source}:${id}`, values);
  }

  settle(source: ValueSource, id: number): void {
    this.#arrived.delete(`${source}:${id}`);
  }

  apply(instructions: readonly StoreInstruction[]): void {
    for (const instruction of instructions) {
      if (instruction.type === "keep")
        this.#keep(instruction.key, instruction.source, instruction.id);
      else if (instruction.type === "drop") this.#entries.delete(instruction.key);
      else if (instruction.type === "serve") this.#serve(instruction.requestId, instruction.keys);
      else if (instruction.type === "spill") this.#spill(instruction.key);
      else if (instruction.type === "load") this.#load(instruction.key);
      else this.#unload(instruction.key);
    }
  }

  #keep(key: TaskKey, source: ValueSource, id: number): void {
    const value =
      source === "execution"
        ? this.#options.takeResult(id)
        : this.#arrived.get(`${source}:${id}`)?.get(key);
    if (value === undefined) throw new Error(`no value of ${key} waits under ${source} ${id}`);
    this.#entries.set(key, { value, place: "memory", inFile: false });
  }

  #serve(requestId: number, keys: readonly TaskKey[]): void {
    const values = new Map<TaskKey, Serialized>();
    for (const key of keys) {
      const value = this.get(key);
      if (value === undefined) throw new Error(`${key} is to be served but not in memory`);
      values.set(key, value);
    }
    this.#options.serve(requestId, values);
  }

  #spill(key: TaskKey): void {
    const entry = this.#entries.get(key);
    if (entry === undefined) throw new Error(`${key} is to be spilled but not here`);
    const { process, random, isDiskFull, onEvent } = this.#options;
    process.after(random.skewed(0.1, 30), () => {
      if (this.#entries.get(key) !== entry) return;
      const ok = !isDiskFull();
      if (ok) {
        entry.place = "disk";
        entry.inFile = true;
      }
      onEvent({ type: "spilled", key, bytes: ok ? unpackValue(entry.value).nbytes : 0, ok });
    });
  }

  #unload(key: TaskKey): void {
    const entry = this.#entries.get(key);
    if (entry?.inFile !== true) throw new Error(`${key} is to leave memory and is in no file`);
    entry.place = "disk";
  }

  #load(key: TaskKey): void {
    const entry = this.#entries.get(key);
    if (entry === undefined) throw new Error(`${key} is to be loaded but not here`);
    const { process, random, onEvent } = this.#options;
    process.after(random.skewed(0.1, 30), () => {
      if (this.#entries.get(key) !== entry) return;
      const ok = !random.chance(unreadable);
      if (ok) entry.place = "memory";
      onEvent({ type: "loaded", key, ok });
    });
  }
}
