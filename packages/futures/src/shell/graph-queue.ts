// Collects the calls serialized in one turn of the event loop, and posts them to the client core (the state
// machine in `core/`) in as few graph updates as possible. If all keys of a submission already exist, it
// only adds a reference (a "desire") to each.
import type { TaskKey } from "@acme/protocol";
import { planUpdates } from "../graph/build-graph.js";
import type { TaskBatch } from "../graph/task-batch.js";
import type { FutureRecord } from "./future-record.js";
import type { StepLoop } from "./step-loop.js";

export interface QueuedCalls {
  readonly batches: readonly TaskBatch[];
  /** Keys that get a future each, in order. */
  readonly keys: readonly TaskKey[];
  readonly onPosted: (records: readonly FutureRecord[]) => void;
  /** Whether to send the calls even if futures of these keys already exist. */
  readonly isAgain?: boolean;
}

interface RecordTable {
  /** Announces queued calls, whose records are created later. */
  expectMore(): void;
  /** Creates the record of a future that keeps `tasks` tasks alive. */
  adopt(key: TaskKey, tasks: number): FutureRecord;
  isLive(key: TaskKey): boolean;
}

export class GraphQueue {
  readonly #loop: StepLoop;
  readonly #records: RecordTable;
  readonly #queued: QueuedCalls[] = [];
  #flushTask: NodeJS.Immediate | undefined;

  constructor(loop: StepLoop, records: RecordTable) {
    this.#loop = loop;
    this.#records = records;
  }

  /** Posts these calls at the end of the turn, after those queued before. */
  add(calls: QueuedCalls): void {
    this.#records.expectMore();
    this.#queued.push(calls);
    if (this.#flushTask !== undefined) return;
    this.#flushTask = setImmediate(() => this.flush());
    // Defer the core's step, so that this turn's releases are sent together with these calls.
    this.#loop.yield();
  }

  /** Posts all that is queued now. */
  flush(): void {
    const queued = this.#queued.splice(0);
    clearImmediate(this.#flushTask);
    this.#flushTask = undefined;
    let mergedBatches: TaskBatch[] = [];
    const callbacks: (() => void)[] = [];
    for (const { batches, keys, onPosted, isAgain = false } of queued) {
      const allKeysExist = !isAgain && keys.every((key) => this.#records.isLive(key));
      const lastIndex = keys.length - 1;
      const intermediateCount = tasksWithoutFuture(batches);
      const records = keys.map((key, at) =>
        this.#records.adopt(key, at < lastIndex ? 1 : 1 + intermediateCount),
      );
      if (allKeysExist) {
        // Post the pending graphs first, so that a desire cannot overtake the graph that creates its key.
        this.#post(mergedBatches);
        mergedBatches = [];
        this.#loop.postKeys("desired", keys);
      } else {
        mergedBatches.push(...batches);
      }
      callbacks.push(() => onPosted(records));
    }
    this.#post(mergedBatches);
    for (const callback of callbacks) callback();
    this.#loop.now();
  }

  #post(batches: readonly TaskBatch[]): void {
    if (batches.length === 0) return;
    const { updates, held } = planUpdates(batches);
    const reusable = new Set(batches.flatMap((one) => (one.reusesTemplate ? one.template.id : [])));
    for (const { graph, desired } of updates) {
      this.#loop.post({ type: "submitted", graph, desired, reusable });
    }
    if (held.length > 0) this.#loop.postKeys("released", held);
  }
}

function tasksWithoutFuture(batches: readonly TaskBatch[]): number {
  let taskCount = 0;
  for (const { desired, keys } of batches) if (!desired) taskCount += keys.length;
  return taskCount;
}
