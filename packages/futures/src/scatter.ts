// Implements `Client.scatter`. Values go directly to reachable workers, and otherwise through the scheduler.
// `scatter` encodes the values and splits them into batches, and `sendBatch` chooses the route of each batch.

import { randomUUID } from "node:crypto";
import {
  checkOptions,
  expectKind,
  Serialized,
  type TaskKey,
  taskKey,
  type WireKey,
  wireKey,
} from "@acme/protocol";
import { writePython } from "@acme/python";
import { getOrInsert, isPlainObject } from "@acme/runtime/values";
import { encodeValues } from "@acme/serialize";
import { WaitTimeoutError } from "./errors.js";
import { Future } from "./future.js";
import { contentKeys } from "./graph/call-keys.js";
import { ReferenceResolver, rejectRemote } from "./graph/references.js";
import { packedBytes } from "./graph/task-batch.js";
import type { AllOptions } from "./known-options.js";
import { clientLimits } from "./limits.js";
import { timeoutSeconds, waitOptionKeys, withDeadline } from "./shell/limited.js";
import type { CallOptions, Session } from "./shell/session.js";
import { Submission } from "./shell/submission.js";
import { totalBytes, type WorkerPeers } from "./shell/worker-peers.js";

/** Options of {@link Client.scatter}. */
export interface ScatterOptions extends CallOptions {
  /** Addresses or names of the target workers; default: all, round-robin. */
  readonly workers?: readonly string[] | undefined;
  /** Whether to copy the data to every worker, or to how many. As in Dask, unneeded replicas are soon dropped. */
  readonly broadcast?: boolean | number | undefined;
  /** Whether to derive keys from the content, so that equal values are stored once. Default false. */
  readonly hash?: boolean | undefined;
}

const scatterOptionNames = Object.keys({
  workers: true,
  broadcast: true,
  hash: true,
  ...waitOptionKeys,
} satisfies AllOptions<ScatterOptions>);

/** A future per entry of an array or plain object, or one for anything else. */
export async function scatter(
  session: Session,
  data: unknown,
  options: ScatterOptions = {},
): Promise<unknown> {
  checkOptions(scatterOptionNames, options);
  if (Array.isArray(data)) return scatterValues(session, data, options);
  if (!isPlainObject(data)) return (await scatterValues(session, [data], options))[0];
  const futures = await scatterValues(session, Object.values(data), options);
  return Object.fromEntries(Object.keys(data).map((name, index) => [name, futures[index]]));
}

/** One future per value, in order. */
async function scatterValues(
  session: Session,
  values: readonly unknown[],
  options: ScatterOptions,
): Promise<Future[]> {
  session.assertOpen();
  const { workers } = options;
  if (workers !== undefined)
    expectKind(["the option workers", workers], "texts", '{ workers: ["name"] }');
  if (session.isDask) return scatterToDask(session, values, options);
  // Large buffers are not copied, because they have been sent by the time this function returns.
  const { refOf } = new ReferenceResolver({ name: rejectRemote });
  const encoded = await encodeValues(values, { refOf });
  for (const { warnings } of encoded) {
    for (const { code, message } of warnings) session.warnOnce(code, message);
  }
  const keys = options.hash
    ? contentKeys({ id: "", name: "data", frames: [], refs: [] }, encoded)
    : encoded.map(() => taskKey(`data-${randomUUID()}`));
  const batches: ScatterBatch[] = [];
  let bytes = 0;
  for (const [i, key] of keys.entries()) {
    if (i === 0 || bytes >= clientLimits.scatterBytes) {
      batches.push({ data: new Map(), keys: [] });
      bytes = 0;
    }
    const batch = batches.at(-1) as ScatterBatch;
    batch.keys.push(key);
    batch.data.set(key, Serialized.acme(encoded[i]!.frames));
    bytes += packedBytes(encoded[i]!);
  }
  return sendBatches(session, batches, options);
}

/** The values of one request. With `hash`, `keys` may contain duplicates. */
interface ScatterBatch {
  readonly data: Map<TaskKey, Serialized>;
  readonly keys: TaskKey[];
}

/** Sends all batches. If one fails, the others are released. */
async function sendBatches(
  session: Session,
  batches: readonly ScatterBatch[],
  options: ScatterOptions,
): Promise<Future[]> {
  const futuresByBatch: Future[][] = [];
  const errors: unknown[] = [];
  const pendingBatches = batches.entries();
  const sendPending = async () => {
    for (const [at, batch] of pendingBatches) {
      if (errors.length > 0) return;
      futuresByBatch[at] = await sendBatch(session, batch, options);
    }
  };
  const { scatterParts: concurrency } = clientLimits;
  await Promise.all(
    Array.from({ length: concurrency }, () => sendPending().catch((error) => errors.push(error))),
  );
  if (errors.length === 0) return futuresByBatch.flat();
  for (const future of futuresByBatch.flat()) future.release();
  throw errors[0];
}

/** Scatters through Dask's scheduler, as pickles, which both kinds of worker can read. */
async function scatterToDask(
  session: Session,
  values: readonly unknown[],
  options: ScatterOptions,
): Promise<Future[]> {
  const keys = values.map(() => taskKey(`data-${randomUUID()}`));
  const data = new Map(values.map((value, index) => [keys[index] as TaskKey, writePython(value)]));
  await scatterViaScheduler(session, data, { ...options, workers: options.workers ?? null });
  const submission = Submission.fromRecords(session.desire(keys));
  return keys.map((_, index) => new Future(session, submission, index));
}

async function sendBatch(
  session: Session,
  { data, keys }: ScatterBatch,
  options: ScatterOptions,
): Promise<Future[]> {
  const { workers: peers } = session;
  try {
    const undelivered =
      peers === undefined ? data : await scatterDirect(session, data, peers, options);
    if (undelivered.size > 0) {
      // Use one queue per worker set, so that requests waiting for specific workers do not block others.
      const destination = `scheduler ${options.workers ?? ""}`;
      await withBackpressure(
        session,
        { ...options, destination, bytes: totalBytes(undelivered) },
        (timeoutMs) => scatterViaScheduler(session, undelivered, { ...options, timeoutMs }),
      );
    }
  } catch (error) {
    // Do not release hashed keys, which a concurrent scatter may also use.
    if (!options.hash) releaseLater(session, keys);
    throw error;
  }
  const submission = Submission.fromRecords(session.desire(keys));
  return keys.map((_, index) => new Future(session, submission, index));
}

/**
 * Releases the keys of a failed scatter, which the scheduler might otherwise keep until the client closes.
 * The delay keeps the release from overtaking the request, which uses another connection.
 */
function releaseLater(session: Session, keys: readonly TaskKey[]): void {
  const release = () => {
    if (session.isOpen) for (const record of session.desire(keys)) session.release(record);
  };
  setTimeout(release, clientLimits.scatterReleaseMs).unref();
}

/**
 * Limits the bytes in flight to one destination. This provides backpressure: a worker that is behind with
 * spilling replies late, and further values wait here.
 *
 * @param sendValues - sends the values; receives the remaining timeout
 * @throws WaitTimeoutError, the signal's reason
 */
async function withBackpressure<T>(
  { scatterLines: waitQueues }: Session,
  { destination, bytes, timeoutMs, signal }: CallOptions & { destination: string; bytes: number },
  sendValues: (timeoutMs: number | undefined) => Promise<T>,
): Promise<T> {
  if (bytes <= clientLimits.smallScatterBytes) return sendValues(timeoutMs);
  const startMs = performance.now();
  if (!(await waitQueues.enter(destination, { timeoutMs, signal }, bytes)))
    throw new WaitTimeoutError("scatter", timeoutMs as number);
  const waitedMs = Math.floor(performance.now() - startMs);
  const remainingMs = timeoutMs && Math.max(1, timeoutMs - waitedMs);
  return sendValues(remainingMs).finally(() => waitQueues.leave(destination, bytes));
}

async function scatterViaScheduler(
  session: Session,
  data: Map<TaskKey, Serialized>,
  {
    workers,
    broadcast,
    timeoutMs,
    signal,
  }: Omit<ScatterOptions, "workers"> & {
    /** Dask's scheduler expects null for all workers. */
    readonly workers?: readonly string[] | null | undefined;
  },
): Promise<void> {
  await session.call(
    {
      op: "scatter",
      data: data as Map<WireKey, Serialized>,
      workers,
      broadcast,
      client: session.id,
      timeout: timeoutSeconds(timeoutMs),
    },
    { timeoutMs, signal },
  );
}

type Holders = ReadonlyMap<WireKey, Iterable<string>>;

/**
 * @returns the values that no worker took
 * @throws AcmeError if the scheduler cannot be asked
 */
async function scatterDirect(
  session: Session,
  values: ReadonlyMap<TaskKey, Serialized>,
  peers: WorkerPeers,
  { workers, broadcast, ...options }: ScatterOptions,
): Promise<Map<TaskKey, Serialized>> {
  // Register the keys before sending the values, because the scheduler deletes unknown data that a worker
  // reports. This also lets it free the keys if the client disconnects halfway.
  const request = {
    op: "place_data",
    client: session.id,
    nbytes: new Map(Array.from(values, ([key, value]) => [wireKey(key), value.nbytes])),
    workers,
    broadcast,
    except: peers.unreachable(),
  };
  const holders = (await session.call(request, options)) as Holders;
  const valuesByWorker = new Map<string, Map<TaskKey, Serialized>>();
  for (const [wire, addresses] of holders) {
    const key = taskKey(wire);
    for (const address of addresses) {
      const workerValues = getOrInsert(valuesByWorker, address, () => new Map());
      workerValues.set(key, values.get(key) as Serialized);
    }
  }
  const deliveredKeys = await withDeadline(
    deliver(session, valuesByWorker, peers),
    () => "scatter",
    {
      signal: options.signal,
    },
  );
  return new Map([...values].filter(([key]) => !deliveredKeys.has(key)));
}

/** @returns the keys that some worker took */
async function deliver(
  session: Session,
  valuesByWorker: ReadonlyMap<string, ReadonlyMap<TaskKey, Serialized>>,
  peers: WorkerPeers,
): Promise<Set<TaskKey>> {
  const deliveredKeys = new Set<TaskKey>();
  const transfers = [...valuesByWorker].map(async ([address, workerValues]) => {
    const sendValues = async () => peers.isReachable(address) && peers.give(address, workerValues);
    if (
      !(await withBackpressure(
        session,
        { destination: address, bytes: totalBytes(workerValues) },
        sendValues,
      ))
    )
      return;
    for (const key of workerValues.keys()) deliveredKeys.add(key);
  });
  await Promise.all(transfers);
  return deliveredKeys;
}
