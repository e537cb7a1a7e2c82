// Caches Python functions on the cluster. Each function is a task keyed by its content, which the client
// keeps alive, so that a thousand calls send their source file only once.
import { internalKey, type TaskKey, taskKey } from "@acme/protocol";
import { CallWriter, sourceCall } from "@acme/python";
import { contentKeys } from "../graph/call-keys.js";
import type { PackedTemplate, PackedValue } from "../graph/task-batch.js";
import { clientLimits } from "../limits.js";
import type { FutureRecord } from "../shell/future-record.js";
import type { GraphQueue } from "../shell/graph-queue.js";
import { namedIn, type PythonFunctionInfo } from "./function-info.js";
import { displayPathOf } from "./python-function.js";

interface Owner {
  readonly graphs: GraphQueue;
  readonly connectionChanges: number;
  readonly isOpen: boolean;
  /** The number of unfinished calls, including those being packed. */
  readonly pending: number;
  release(record: FutureRecord): void;
}

interface CachedSource {
  /** Null until the task has been queued for sending. */
  readonly record: FutureRecord | null;
  /** The owner's `connectionChanges` when the task was sent. */
  readonly connection: number;
}

export class SessionSources {
  readonly #owner: Owner;
  readonly #keys = new WeakMap<object, TaskKey>();
  /** The functions kept on the cluster, least recently used first. */
  readonly #cached = new Map<TaskKey, CachedSource>();
  #timer: NodeJS.Timeout | undefined;
  #wasUsed = false;

  constructor(owner: Owner) {
    this.#owner = owner;
  }

  /** Returns the key of the task that loads the function, and sends it if the scheduler may not have it. */
  keyOf(info: PythonFunctionInfo): TaskKey {
    this.#wasUsed = true;
    this.#timer ??= setInterval(() => this.#dropUnused(), clientLimits.pythonSourcesMs).unref();
    // Keyword arguments are sent with the calls, so they are not part of the cache key.
    const known = this.#keys.get(info.rules ?? info.target);
    const cached = known === undefined ? undefined : this.#cached.get(known);
    if (known === undefined || cached === undefined || !this.#isOnCluster(cached)) {
      return this.#send(info);
    }
    this.#cached.delete(known);
    this.#cached.set(known, cached);
    return known;
  }

  /**
   * Releases the functions of an idle client, since an adaptive cluster would keep a job running for them.
   * Workers keep the modules that they have loaded.
   */
  #dropUnused(): void {
    const owner = this.#owner;
    const isNeeded = owner.isOpen && (this.#wasUsed || owner.pending > 0);
    this.#wasUsed = false;
    if (isNeeded) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
    for (const { record } of this.#cached.values()) {
      if (record !== null && owner.isOpen) owner.release(record);
    }
    this.#cached.clear();
  }

  #isOnCluster({ record, connection }: CachedSource): boolean {
    return connection === this.#owner.connectionChanges && record?.status !== "cancelled";
  }

  #send(info: PythonFunctionInfo): TaskKey {
    const { template, packedArgs } = packSource(info);
    const key = contentKeys(template, packedArgs)[0] ?? taskKey(template.id);
    this.#keys.set(info.rules ?? info.target, key);
    const before = this.#cached.get(key);
    if (before !== undefined && this.#isOnCluster(before)) return key;
    const connection = this.#owner.connectionChanges;
    this.#cached.set(key, { record: before?.record ?? null, connection });
    const options = { constraint: null, retries: 0, userPriority: 0 };
    this.#owner.graphs.add({
      batches: [{ template, keys: [key], packedArgs, desired: true, options }],
      keys: [key],
      isAgain: before !== undefined,
      onPosted: ([record]) => this.#hold(key, { record: record as FutureRecord, connection }),
    });
    return key;
  }

  #hold(key: TaskKey, cached: CachedSource): void {
    const before = this.#cached.get(key)?.record ?? null;
    this.#cached.set(key, cached);
    if (before !== null) this.#owner.release(before);
    if (this.#cached.size <= clientLimits.pythonSources) return;
    const [oldest, forgotten] = this.#cached.entries().next().value as [TaskKey, CachedSource];
    this.#cached.delete(oldest);
    if (forgotten.record !== null) this.#owner.release(forgotten.record);
  }
}

/** Packs the task that loads a function. */
function packSource(info: PythonFunctionInfo): {
  readonly template: PackedTemplate;
  readonly packedArgs: readonly PackedValue[];
} {
  const source = namedIn(info);
  const called = { place: displayPathOf(info.target), rules: info.rules };
  const { target, args } = sourceCall(source, called);
  const writer = new CallWriter({ target, shared: args, keywords: {} }, () => undefined);
  const name = internalKey(`source-${source.name}`);
  return { template: { ...writer.template, name, lang: "py" }, packedArgs: [writer.item([])] };
}
