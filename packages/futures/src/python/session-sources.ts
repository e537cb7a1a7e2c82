// Caches Python functions on the cluster. Each function is a task keyed by its content, which the client
// keeps alive, so that a thousand calls send their source file only once.
import { internalKey, type TaskKey, taskKey } from "@acme/protocol";
import { CallWriter, sourceCall } from "@acme/python";
import { contentKeys } from "../graph/call-keys.js";
import type { PackedTemplate, PackedValue } from "../graph/task-batch.js";
import { clientLimits } from "../limits.js";
import type { FutureRecord } from "../shell/future-record.js";
import type { GraphQueue } from "../shell/graph-queue.js";
import { getFunctionReference, type PythonFunctionInfo } from "./function-info.js";
import { getDisplayPath } from "./python-function.js";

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
  readonly #cache = new Map<TaskKey, CachedSource>();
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
    const knownKey = this.#keys.get(info.rules ?? info.target);
    const cached = knownKey === undefined ? undefined : this.#cache.get(knownKey);
    if (knownKey === undefined || cached === undefined || !this.#isOnCluster(cached)) {
      return this.#send(info);
    }
    this.#cache.delete(knownKey);
    this.#cache.set(knownKey, cached);
    return knownKey;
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
    for (const { record } of this.#cache.values()) {
      if (record !== null && owner.isOpen) owner.release(record);
    }
    this.#cache.clear();
  }

  #isOnCluster({ record, connection }: CachedSource): boolean {
    return connection === this.#owner.connectionChanges && record?.status !== "cancelled";
  }

  #send(info: PythonFunctionInfo): TaskKey {
    const { template, packedArgs } = packSource(info);
    const key = contentKeys(template, packedArgs)[0] ?? taskKey(template.id);
    this.#keys.set(info.rules ?? info.target, key);
    const previous = this.#cache.get(key);
    if (previous !== undefined && this.#isOnCluster(previous)) return key;
    const connection = this.#owner.connectionChanges;
    this.#cache.set(key, { record: previous?.record ?? null, connection });
    const options = { constraint: null, retries: 0, userPriority: 0 };
    this.#owner.graphs.add({
      batches: [{ template, keys: [key], packedArgs, desired: true, options }],
      keys: [key],
      isAgain: previous !== undefined,
      onPosted: ([record]) => this.#hold(key, { record: record as FutureRecord, connection }),
    });
    return key;
  }

  #hold(key: TaskKey, cached: CachedSource): void {
    const previousRecord = this.#cache.get(key)?.record ?? null;
    this.#cache.set(key, cached);
    if (previousRecord !== null) this.#owner.release(previousRecord);
    if (this.#cache.size <= clientLimits.pythonSources) return;
    const [oldestKey, evicted] = this.#cache.entries().next().value as [TaskKey, CachedSource];
    this.#cache.delete(oldestKey);
    if (evicted.record !== null) this.#owner.release(evicted.record);
  }
}

/** Packs the task that loads a function. */
function packSource(info: PythonFunctionInfo): {
  readonly template: PackedTemplate;
  readonly packedArgs: readonly PackedValue[];
} {
  const source = getFunctionReference(info);
  const callInfo = { place: getDisplayPath(info.target), rules: info.rules };
  const { target, args } = sourceCall(source, callInfo);
  const writer = new CallWriter({ target, shared: args, keywords: {} }, () => undefined);
  const name = internalKey(`source-${source.name}`);
  return { template: { ...writer.template, name, lang: "py" }, packedArgs: [writer.item([])] };
}
