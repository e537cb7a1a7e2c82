// `PeerServer` serves requests from other workers (peers), the scheduler and clients. It answers read-only
// requests directly, and passes the rest to the core, the worker's state machine. `fetchValues` is the other
// direction: it fetches values from a peer.
import type { ParkedReplies, RpcContext, RpcHandler, RpcPool, RpcReply } from "@acme/comm";
import {
  isAcmeError,
  Pickled,
  Serialized,
  type TaskKey,
  taskKey,
  WireFormatError,
  type WireKey,
  type WireMap,
  type WorkerRequest,
  wireKey,
  workerRequest,
} from "@acme/protocol";
import type { WorkerEvent } from "../core/events.js";
import type { FetchInstruction } from "../core/outbox.js";
import { shellLimits } from "../limits.js";
import type { StoredValue } from "../store/spill-files.js";

export type ProfileRequest = Extract<WorkerRequest, { op: "profile" }>;

interface PeerServerOptions {
  replies: ParkedReplies;
  onEvent: (event: WorkerEvent) => void;
  /** Converts values to Python's format. */
  forPython: (
    values: ReadonlyMap<TaskKey, StoredValue>,
  ) => Promise<ReadonlyMap<TaskKey, StoredValue>>;
  /** Passes the values of an `update_data` to the store, pending the core's `keep` instruction. */
  offer: (requestId: number, values: ReadonlyMap<TaskKey, StoredValue>) => void;
  identity: () => object;
  versions: () => object;
  keys: () => readonly WireKey[];
  story: (keys: readonly TaskKey[]) => readonly object[];
  logs: (maxLines: number | undefined) => [level: string, line: string][];
  profile: (request: ProfileRequest) => Promise<object>;
}

export class PeerServer {
  readonly #options: PeerServerOptions;
  /** Pending `get_data` requests. The peer acknowledges a reply with values, but not a "busy" reply. */
  readonly #pendingRequests = new Map<number, { context: RpcContext; isPython: boolean }>();

  constructor(options: PeerServerOptions) {
    this.#options = options;
  }

  handlers(): Map<string, RpcHandler> {
    const handle: RpcHandler = (fields, context) => this.#handleRequest(fields, context);
    return new Map(workerRequest.ops.map((op) => [op, handle]));
  }

  #handleRequest(fields: WireMap, context: RpcContext): RpcReply | Promise<RpcReply> {
    const request = workerRequest.read(fields);
    switch (request.op) {
      case null:
        throw new WireFormatError(`unknown op ${request.name}`);
      case "identity":
        return this.#options.identity();
      case "versions":
        return this.#options.versions();
      case "keys":
        return [...this.#options.keys()];
      case "ping":
        return "pong";
      case "get_logs":
        return this.#options.logs(request.n);
      case "get_story":
        return this.#options.story(request.keys_or_stimuli.map(taskKey)) as RpcReply;
      case "profile":
        return this.#options.profile(request);
      default:
        return this.#forwardToCore(request, context);
    }
  }

  /** Answers a pending `get_data`. Resolves when the peer acknowledges it or disconnects. */
  async serve(requestId: number, values: ReadonlyMap<TaskKey, StoredValue>): Promise<void> {
    const isPython = this.#pendingRequests.get(requestId)?.isPython === true;
    const converted = isPython ? await this.#options.forPython(values) : values;
    const data = new Map<unknown, StoredValue>();
    for (const [key, value] of converted) data.set(wireKey(key), value);
    const acknowledged = this.#pendingRequests.get(requestId)?.context.expectAck();
    this.#pendingRequests.delete(requestId);
    this.#options.replies.answer({ requestId, reply: { status: "OK", data } });
    await acknowledged;
  }

  /** Passes a request to the core, and waits for its reply. */
  async #forwardToCore(request: WorkerRequest, context: RpcContext): Promise<RpcReply> {
    const { replies, onEvent, offer } = this.#options;
    const { signal } = context;
    const requestId = replies.next();
    if (request.op === "get_data") {
      this.#pendingRequests.set(requestId, { context, isPython: isForPython(request, context) });
    } else if (request.op === "update_data") {
      offer(requestId, new Map([...request.data].map(([wire, value]) => [taskKey(wire), value])));
    }
    const pendingReply = replies.wait(requestId);
    const onGone = () => {
      this.#pendingRequests.delete(requestId);
      if (replies.forget(requestId)) onEvent({ type: "request-gone", requestId });
    };
    onEvent({ type: "request", requestId, request });
    // A connection may have ended while its last requests were still to be read.
    if (signal.aborted) onGone();
    else signal.addEventListener("abort", onGone, { once: true });
    try {
      return (await pendingReply) as RpcReply;
    } finally {
      this.#pendingRequests.delete(requestId);
      signal.removeEventListener("abort", onGone);
    }
  }
}

/** Whether to convert values for Python. acme peers need that only when they ask on behalf of a Python peer. */
function isForPython(
  { serializers }: Extract<WorkerRequest, { op: "get_data" }>,
  { connection }: RpcContext,
): boolean {
  if (!connection.isAcmePeer) return true;
  return Array.isArray(serializers) && !serializers.includes("acme");
}

interface FetchOptions {
  pool: RpcPool;
  /** Our own address, which the peer may log. */
  localAddress: string;
  offer: (fetchId: number, values: ReadonlyMap<TaskKey, StoredValue>) => void;
  onEvent: (event: WorkerEvent) => void;
}

/** Sends one `get_data` to a peer, offers the values to the store, and emits `fetched`, also after a failure. */
export async function fetchValues(
  instruction: FetchInstruction,
  options: FetchOptions,
): Promise<void> {
  const { fetchId, peer, keys } = instruction;
  const values = new Map<TaskKey, StoredValue>();
  let outcome: "ok" | "busy" | "failed" = "failed";
  const startMs = Date.now();
  try {
    const request = { op: "get_data", keys: keys.map(wireKey), who: options.localAddress };
    const reply = await options.pool.call(peer, request, {
      stallMs: shellLimits.transferStallMs,
      acknowledge: true,
    });
    outcome = readDataReply(reply, values);
  } catch (error) {
    if (!isAcmeError(error)) throw error;
  }
  const arrived = new Map(Array.from(values, ([key, value]) => [key, value.nbytes] as const));
  options.offer(fetchId, values);
  const during = { startMs, stopMs: Date.now() };
  options.onEvent({ type: "fetched", fetchId, outcome, arrived, during });
}

function readDataReply(
  reply: unknown,
  values: Map<TaskKey, StoredValue>,
): "ok" | "busy" | "failed" {
  if (!(reply instanceof Map)) return "failed";
  if (reply.get("status") === "busy") return "busy";
  const data: unknown = reply.get("data");
  if (!(data instanceof Map)) return "failed";
  for (const [wire, value] of data as Map<unknown, unknown>) {
    if (value instanceof Serialized || value instanceof Pickled) values.set(taskKey(wire), value);
  }
  return "ok";
}
