// `ValueStore` holds a worker's serialized values in memory and on disk. It decides nothing itself: `apply`
// follows the instructions of the worker's state machine, in order. New values are staged under the id of the
// fetch or request that brought them, until a `keep` instruction stores them.
import { assert, type TaskKey } from "@acme/protocol";
import type { WorkerEvent } from "../core/events.js";
import type { StoreInstruction, ValueSource } from "../core/outbox.js";
import { storeLimits } from "../limits.js";
import { type SpillFile, SpillFiles, type StoredValue } from "./spill-files.js";

/** A stored value. Values are immutable, so one can be both in memory and in a file. */
interface Entry {
  readonly key: TaskKey;
  value: StoredValue | null;
  file: SpillFile | null;
}

interface ValueStoreOptions {
  /** Folder for spilled values; made when first needed, removed by `close`. */
  spillFolder: string;
  /** Takes the result of a successful execution. Called once per execution. */
  takeResult: (executionId: number) => StoredValue | undefined;
  onEvent: (event: WorkerEvent) => void;
  /** Answer a `get_data` with these values; resolves when the peer has confirmed or is gone. */
  serve: (requestId: number, values: ReadonlyMap<TaskKey, StoredValue>) => Promise<void>;
  /** Called when a value enters or leaves memory. */
  onMoved?: ((bytes: number) => void) | undefined;
  onProblem: (error: Error) => void;
}

export class ValueStore {
  readonly #options: ValueStoreOptions;
  readonly #entries = new Map<TaskKey, Entry>();
  readonly #staged = new Map<string, ReadonlyMap<TaskKey, StoredValue>>();
  readonly #files: SpillFiles;
  readonly #spills = new DiskQueue((entry: Entry) => this.#spill(entry));
  readonly #loads = new DiskQueue((entry: Entry) => this.#load(entry));
  /** A file whose deletion fails is removed later with the folder. */
  readonly #removals = new DiskQueue((file: SpillFile) =>
    this.#files.remove(file).catch(this.#options.onProblem),
  );

  constructor(options: ValueStoreOptions) {
    this.#options = options;
    this.#files = new SpillFiles(options.spillFolder);
  }

  /** The value in memory; undefined if it is on disk or not here at all. */
  get(key: TaskKey): StoredValue | undefined {
    return this.#entries.get(key)?.value ?? undefined;
  }

  /** Stages values for a later `keep` instruction. */
  stage(source: ValueSource, id: number, values: ReadonlyMap<TaskKey, StoredValue>): void {
    this.#staged.set(`${source}:${id}`, values);
  }

  /** Discards a source's staged values. Called after the step that handled their event. */
  discardStaged(source: ValueSource, id: number): void {
    this.#staged.delete(`${source}:${id}`);
  }

  apply(instructions: readonly StoreInstruction[]): void {
    for (const instruction of instructions) {
      if (instruction.type === "keep")
        this.#store(instruction.key, instruction.source, instruction.id);
      else if (instruction.type === "drop") this.#drop(instruction.key);
      else if (instruction.type === "serve") this.#serve(instruction.requestId, instruction.keys);
      else if (instruction.type === "spill") this.#enqueue(this.#spills, instruction.key);
      else if (instruction.type === "load") this.#enqueue(this.#loads, instruction.key);
      else this.#unload(instruction.key);
    }
  }

  /** Forgets everything and removes the spill folder. */
  async close(): Promise<void> {
    // Delete through the queue, because a recursive `rm` would start on all files at once.
    for (const { file } of this.#entries.values()) if (file !== null) this.#removals.add(file);
    this.#entries.clear();
    this.#staged.clear();
    // A file that is still being written would keep its folder from being removed.
    for (const queue of [this.#spills, this.#loads, this.#removals]) await queue.whenIdle();
    await this.#files.removeFolder().catch(this.#options.onProblem);
  }

  #enqueue(queue: DiskQueue<Entry>, key: TaskKey): void {
    const entry = this.#entries.get(key);
    if (entry !== undefined) queue.add(entry);
  }

  /** Compares by identity, because the key may have a new value that must not get this entry's events. */
  #isDropped(entry: Entry): boolean {
    return this.#entries.get(entry.key) !== entry;
  }

  #store(key: TaskKey, source: ValueSource, id: number): void {
    const value =
      source === "execution"
        ? this.#options.takeResult(id)
        : this.#staged.get(`${source}:${id}`)?.get(key);
    if (value === undefined) throw new Error(`no value of ${key} waits under ${source} ${id}`);
    this.#drop(key);
    this.#entries.set(key, { key, value, file: null });
    this.#options.onMoved?.(value.nbytes);
  }

  #drop(key: TaskKey): void {
    const entry = this.#entries.get(key);
    if (entry === undefined) return;
    this.#entries.delete(key);
    if (entry.value !== null) this.#options.onMoved?.(entry.value.nbytes);
    if (entry.file !== null) this.#removals.add(entry.file);
  }

  #serve(requestId: number, keys: readonly TaskKey[]): void {
    const values = new Map<TaskKey, StoredValue>();
    for (const key of keys) {
      const value = this.get(key);
      if (value !== undefined) values.set(key, value);
    }
    const onServed = () => this.#options.onEvent({ type: "served", requestId });
    this.#options.serve(requestId, values).then(onServed, onServed);
  }

  async #spill(entry: Entry): Promise<void> {
    const { key } = entry;
    if (entry.value === null || this.#isDropped(entry)) return;
    const startMs = Date.now();
    try {
      const file = await this.#files.write(entry.value);
      if (this.#isDropped(entry)) return this.#removals.add(file);
      const { nbytes } = entry.value;
      entry.file = file;
      entry.value = null;
      this.#options.onMoved?.(nbytes);
      const during = { startMs, stopMs: Date.now() };
      this.#options.onEvent({ type: "spilled", key, bytes: file.bytes, ok: true, during });
    } catch (error) {
      if (this.#isDropped(entry)) return;
      const problem = (error as Error).message;
      this.#options.onEvent({ type: "spilled", key, bytes: 0, ok: false, problem });
    }
  }

  #unload(key: TaskKey): void {
    const entry = this.#entries.get(key);
    if (entry?.value == null) return;
    assert(entry.file !== null, `${key} is to leave memory and is in no file`);
    this.#options.onMoved?.(entry.value.nbytes);
    entry.value = null;
  }

  async #load(entry: Entry): Promise<void> {
    const { key, file } = entry;
    if (file === null || this.#isDropped(entry)) return;
    const startMs = Date.now();
    try {
      const value = await this.#files.read(file);
      if (this.#isDropped(entry)) return;
      entry.value = value;
      this.#options.onMoved?.(value.nbytes);
      const during = { startMs, stopMs: Date.now() };
      this.#options.onEvent({ type: "loaded", key, ok: true, during });
    } catch (error) {
      if (this.#isDropped(entry)) return;
      this.#options.onProblem(error as Error);
      this.#options.onEvent({ type: "loaded", key, ok: false });
    }
  }
}

/**
 * Limits concurrent file operations, each of which takes memory and a descriptor. A single task may need
 * every spilled value. The queue's length is bounded by the number of values.
 */
class DiskQueue<Item> {
  readonly #work: (item: Item) => Promise<void>;
  readonly #waiting = new Set<Item>();
  #runnerCount = 0;
  #onIdle: (() => void) | undefined;

  /** @param work - must not reject */
  constructor(work: (item: Item) => Promise<void>) {
    this.#work = work;
  }

  add(item: Item): void {
    this.#waiting.add(item);
    if (this.#runnerCount < storeLimits.filesAtOnce) void this.#drain();
  }

  /** Resolves when the queue is idle. Supports only one caller at a time. */
  whenIdle(): Promise<void> {
    return new Promise((resolve) => {
      if (this.#runnerCount === 0) resolve();
      else this.#onIdle = resolve;
    });
  }

  async #drain(): Promise<void> {
    this.#runnerCount += 1;
    for (const item of this.#waiting) {
      this.#waiting.delete(item);
      await this.#work(item);
    }
    this.#runnerCount -= 1;
    if (this.#runnerCount === 0) this.#onIdle?.();
  }
}
