// The scheduler's RPC handlers, one per op. Reads are answered by core/view.ts, changes are posted as
// events to the scheduler's state machine (the "core"), and data transfers are forwarded to workers. No
// handler modifies the state directly.
//
// `requestHandlers` is the table of ops, in which `r` is the request and `c` its RPC context. Longer handlers
// follow it, and administrative ones are in operation-requests.ts.
import { setTimeout as sleep } from "node:timers/promises";
import type { RpcContext, RpcHandler, RpcReply } from "@acme/comm";
import {
  type ClientId,
  type ExtensionRequest,
  extensionOps,
  type Pickled,
  type Serialized,
  schedulerRequest,
  type TaskKey,
  taskKey,
  WireFormatError,
  type WireKey,
  type WireMap,
  wireKey,
} from "@acme/protocol";
import { type CoreRequest, view } from "../../core/index.js";
import { shellLimits } from "../limits.js";
import type { Peer } from "../links.js";
import {
  askCore,
  cancelOnDisconnect,
  durationMs,
  type Handler,
  type Op,
  type Request,
  type ShellContext,
  schedulerVersions,
} from "../shell-context.js";
import { broadcast, type ForwardOptions, forward, selectRecipients } from "./forward.js";
import { gather } from "./gather.js";
import { encodeInSlices } from "./long-replies.js";
import { operationHandlers } from "./operation-requests.js";
import {
  messageOf,
  PythonNamedError,
  pythonExceptionName,
  withPickledException,
} from "./python-replies.js";

/** All ops that this scheduler answers. */
export function requestHandlers(shell: ShellContext): Map<string, RpcHandler> {
  const { state } = shell;
  const passToCore = (request: CoreRequest, context: RpcContext) =>
    askCore(shell, request, context);
  const handleShuffle = (request: CoreRequest, context: RpcContext) =>
    passToCore(request, context).then((reply) =>
      withPickledException(reply, shell.pickleException),
    );
  const table: { [O in Op]: Handler<O> } = {
    ...operationHandlers(shell),
    identity: (r, c) => {
      const location = addressInfoFor(shell, c);
      const { acme, ...identity } = view.identity(state, location, r.n_workers);
      return c.connection.isAcmePeer ? { ...identity, acme } : identity;
    },
    "register-client": (r, c) => registerClient(shell, r, c),
    "register-worker": (r, c) => registerWorker(shell, r, c),
    register_nanny: (_, c) => shell.nannies.register(c, state.nannyPlugins),
    gather: (r, c) => gatherReply(shell, r, c),
    scatter: (r, c) => scatter(shell, r, c),
    who_has: (r, c) => answerKeyQuery(r.keys, () => view.whoHas(state, r.keys), c),
    has_what: (r, c) => encodeInSlices(() => view.hasWhat(state, r.workers), c.signal),
    nbytes: (r, c) => answerKeyQuery(r.keys, () => view.nbytes(state, r.keys, r.summary), c),
    processing: (r, c) => encodeInSlices(() => view.processing(state, r.workers), c.signal),
    ncores: (r) => view.ncores(state, r.workers),
    ncores_running: (r) => view.ncoresRunning(state, r.workers, r.lang),
    get_task_status: (r) => view.taskStatus(state, r.keys),
    get_story: (r) => view.getStory(state, r.keys_or_stimuli) as object,
    explain: (r) => view.explain(state, taskKey(r.key)),
    adaptive_target: (r, c) => adaptiveTarget(shell, r, c),
    worker_sights: (r) => view.workerSummaries(state, r.version),
    longest_calls: (r) => view.longestCalls(state, r.map),
    running_tasks: () => view.runningTasks(state),
    workers_to_close: (r) => workersToClose(shell, r),
    get_metadata: (r) => getMetadata(shell, r),
    broadcast: (r, c) => broadcastTo(shell, r, c),
    proxy: (r, { signal }) => {
      const { pool } = shell;
      return forward(r.msg, resolveProxyTarget(shell, r.worker), { pool, signal });
    },
    versions: (_, c) => {
      if (c.connection.isAcmePeer) return schedulerVersions(null);
      const { host, packages } = schedulerVersions(view.pythonPackages(state));
      return { host, packages };
    },
    terminate: ({ successor }) => terminate(shell, successor === true),
    heartbeat_worker: passToCore,
    retire_workers: passToCore,
    restart: passToCore,
    restart_workers: passToCore,
    retry: passToCore,
    unregister: passToCore,
    update_data: passToCore,
    place_data: passToCore,
    add_keys: passToCore,
    expect_workers: passToCore,
    running_jobs: passToCore,
    set_resources: passToCore,
    set_restrictions: passToCore,
    set_metadata: passToCore,
    shuffle_get: handleShuffle,
    shuffle_get_or_create: handleShuffle,
    shuffle_restrict_task: handleShuffle,
    shuffle_barrier: passToCore,
    ...extensionHandlers(passToCore),
    stop_task_metadata: async (r, c) => {
      const reply = await passToCore(r, c);
      return encodeInSlices(() => reply, c.signal);
    },
  };
  return withPythonHandlers(
    shell,
    new Map(
      Object.entries(table).map(([op, handle]) => [op, withParsedRequest(handle as Handler<Op>)]),
    ),
  );
}

/** Disables blocked ops, and adds handlers that Python functions register. Built-in ops take precedence. */
function withPythonHandlers(
  { functions, blockedOps }: ShellContext,
  handlers: Map<string, RpcHandler>,
): Map<string, RpcHandler> {
  for (const op of blockedOps) {
    const reason = "explicitly disallowed in Scheduler, possibly due to security concerns";
    const message = `The '${op}' handler has been ${reason}.`;
    handlers.set(op, () => {
      throw new PythonNamedError("ValueError", message);
    });
  }
  functions?.follow((op) => {
    if (!handlers.has(op)) handlers.set(op, (fields) => functions.ask(fields));
  });
  return handlers;
}

/** Routes all extension requests to the core, because they may change state or block. */
function extensionHandlers<H>(passToCore: H): { [O in ExtensionRequest["op"]]: H } {
  return Object.fromEntries(extensionOps.map((op) => [op, passToCore])) as {
    [O in ExtensionRequest["op"]]: H;
  };
}

/** Answers a query about few keys at once, so that data transfers do not queue behind long replies. */
function answerKeyQuery(
  keys: readonly WireKey[] | undefined,
  make: () => RpcReply,
  { signal }: RpcContext,
): RpcReply | Promise<RpcReply> {
  const isShort = keys !== undefined && keys.length < shellLimits.longReplyLength;
  return isShort ? make() : encodeInSlices(make, signal);
}

/** Reports port 0 to Dask clients if there is no dashboard, because their repr fails without one. */
function addressInfoFor(shell: ShellContext, { connection }: RpcContext): view.SchedulerAddress {
  const location = shell.addressInfo();
  if (connection.isAcmePeer || location.services?.dashboard !== undefined) return location;
  return { ...location, services: { ...location.services, dashboard: 0 } };
}

function withParsedRequest(handle: Handler<Op>): RpcHandler {
  return (fields: WireMap, context) => {
    const request = schedulerRequest.read(fields);
    if (request.op === null) throw new WireFormatError(`unknown op ${request.name}`);
    return handle(request, context);
  };
}

/** The default serializers for Dask peers. They make acme workers convert their values. */
const daskSerializers = ["dask", "pickle"];

async function gatherReply(
  shell: ShellContext,
  request: Request<"gather">,
  context: RpcContext,
): Promise<RpcReply> {
  const keys = request.keys.map(taskKey);
  const { isAcmePeer } = context.connection;
  const { values, missing } = await gather(keys, {
    ...(isAcmePeer ? {} : { serializers: request.serializers ?? daskSerializers }),
    pool: shell.pool,
    holders: (key) => view.keyHolders(shell.state, key) as never,
    nbytes: (key) => view.valueBytes(shell.state, key),
    onMissing: (address, missingKeys) =>
      shell.post({ type: "missing-data", address, keys: missingKeys }),
    signal: context.signal,
  });
  if (missing.length > 0) return { status: "error", keys: missing.map(wireKey) };
  const data = new Map(keys.map((key) => [wireKey(key), values.get(key)] as const));
  return { status: "OK", data };
}

async function scatter(
  shell: ShellContext,
  request: Request<"scatter">,
  context: RpcContext,
): Promise<RpcReply> {
  const values = new Map<TaskKey, Serialized | Pickled>();
  const sizes = new Map<TaskKey, number>();
  for (const [wire, value] of request.data) {
    values.set(taskKey(wire), value);
    sizes.set(taskKey(wire), value.nbytes);
  }
  // Parse the timeout before registering the request, because parsing can throw.
  const timeoutMs = durationMs(request.timeout);
  const requestId = shell.replies.next();
  shell.scattered.hold(requestId, values);
  const answer = shell.replies.wait(requestId);
  shell.post({
    type: "scatter-requested",
    requestId,
    client: request.client as ClientId,
    sizes,
    workers: request.workers,
    broadcast: request.broadcast,
    timeoutMs,
  });
  cancelOnDisconnect(shell, requestId, context, () => shell.scattered.drop(requestId));
  return (await answer) as RpcReply;
}

function getMetadata(shell: ShellContext, request: Request<"get_metadata">): RpcReply {
  const value = view.getMetadata(shell.state, request.keys);
  if (value !== undefined) return value as RpcReply;
  // Dask's client sends the enum name "no_default" if the user gave no default.
  if (request.default !== "no_default") return (request.default ?? null) as RpcReply;
  const { keys } = request;
  const isMissing = (at: number) =>
    view.getMetadata(shell.state, keys.slice(0, at + 1)) === undefined;
  throw new PythonNamedError("KeyError", String(keys.find((_, at) => isMissing(at))));
}

async function adaptiveTarget(
  shell: ShellContext,
  request: Request<"adaptive_target">,
  { signal }: RpcContext,
): Promise<RpcReply> {
  const { target_duration, key, nthreads, lang, jobs } = request;
  const targetDurationMs = durationMs(target_duration);
  // After a restart the scheduler looks idle until it has read its clients' graphs. An answer before that
  // would make a cluster give up jobs that it needs.
  while (view.isHoldingClients(shell.state)) {
    await sleep(shellLimits.settlingPollMs, undefined, { signal });
  }
  return view.adaptiveTarget(shell.state, { targetDurationMs, key, nthreads, lang, jobs });
}

function workersToClose(shell: ShellContext, request: Request<"workers_to_close">): RpcReply {
  const { memory_ratio: memoryRatio, n, target, minimum, key, attribute = "address" } = request;
  if (key instanceof Uint8Array) throw new PythonNamedError("TypeError", view.pickledKeyError);
  const options = { memoryRatio, n, target, minimum, key, lang: request.lang, jobs: request.jobs };
  const closing = view.workersToClose(shell.state, options);
  return closing.map((worker) => worker[attribute]);
}

function broadcastTo(
  shell: ShellContext,
  { msg, workers, hosts, nanny, on_error = "raise", timeout }: Request<"broadcast">,
  { signal }: RpcContext,
): Promise<RpcReply> {
  const { pool, pickles } = shell;
  const op = msg instanceof Map ? String(msg.get("op")) : "";
  let onError: ForwardOptions["onError"] = messageOf;
  if (on_error === "raise" || on_error === "ignore") onError = on_error;
  else if (on_error === "return_pickle" && pickles !== undefined) {
    onError = (error) => pickles.exception(pythonExceptionName(error), messageOf(error));
  }
  const recipients = selectRecipients(shell, op, { workers, hosts, nanny });
  const timeoutMs = timeout === undefined ? undefined : timeout * 1000;
  return broadcast(msg, recipients, { pool, signal, onError, timeoutMs });
}

/** Resolves only registered workers and nannies, so that `proxy` cannot reach arbitrary hosts. */
function resolveProxyTarget(shell: ShellContext, name: string): string {
  const { workers } = shell.state;
  const [worker] = view.resolveWorkers(shell.state, [name]);
  if (worker !== undefined) return worker.address;
  for (const { nanny } of workers.values()) if (nanny === name) return nanny;
  throw new WireFormatError(`no worker or nanny is registered as ${JSON.stringify(name)}`);
}

function terminate(shell: ShellContext, hasSuccessor: boolean): RpcReply {
  const reason = hasSuccessor
    ? "another scheduler has taken its place"
    : "a peer asked the scheduler to terminate";
  setImmediate(() => shell.stop(reason, hasSuccessor));
  return "OK";
}

// A registration waits for the core's reply, which is sent first. The connection then becomes the stream of
// the worker or client.
function registerWorker(
  shell: ShellContext,
  registration: Request<"register-worker">,
  context: RpcContext,
): RpcReply {
  const link = shell.links.next();
  const requestId = openAfterReply(shell, link, context, {
    kind: "worker",
    address: registration.address,
    memoryBytes: registration.memory_limit || shellLimits.unlimitedWorkerQueueBytes,
    readsColumns: registration.extra.has("acme"),
    slotCount: registration.extra.has("acme") ? registration.nthreads : 0,
  });
  shell.post({ type: "worker-registered", requestId, link, registration });
  return null;
}

function registerClient(
  shell: ShellContext,
  { client, acme, versions }: Request<"register-client">,
  context: RpcContext,
): RpcReply {
  const link = shell.links.next();
  const requestId = openAfterReply(shell, link, context, {
    kind: "client",
    readsColumns: acme !== undefined,
    isPython: (acme ?? 0) === 0,
  });
  shell.post({
    type: "client-registered",
    requestId,
    link,
    client: client as ClientId,
    acme,
    versions,
  });
  return null;
}

/** Returns a request id. When the core accepts that request, the connection becomes the peer's stream. */
function openAfterReply(
  shell: ShellContext,
  link: number,
  context: RpcContext,
  peer: Peer,
): number {
  const connection = context.takeOver();
  const requestId = shell.replies.next();
  shell.replies.onReply(requestId, {
    resolve: (reply) => {
      const hasSlots = peer.kind === "worker" && peer.slotCount > 0;
      const slots = hasSlots && { slot_numbers: shell.links.numberSlots(link, peer.slotCount) };
      if (connection.isOpen)
        connection.send(slots ? { ...(reply as object), ...slots } : (reply as object));
      shell.links.open(link, peer, connection);
    },
    reject: (error) => {
      if (connection.isOpen) connection.send({ status: "error", message: error.message });
      void connection.close({ reason: error.message });
    },
  });
  return requestId;
}
