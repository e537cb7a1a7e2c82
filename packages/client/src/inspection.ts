// Questions to the scheduler about tasks and workers, and the requests that change workers. Replies
// keep dask's shapes, as maps and arrays.
import { setTimeout as delay } from "node:timers/promises";
import {
  checkOptions,
  expectKind,
  isAcmeError,
  type WireMap,
  type WireValue,
} from "@acme/protocol";
import { WaitTimeoutError, WorkersNotStartedError } from "./errors.js";
import { type KeyLike, keysLike } from "./future.js";
import type { All } from "./known-options.js";
import { clientLimits } from "./limits.js";
import {
  answeredBy,
  ofWaiting,
  timeoutSeconds,
  type WaitOptions,
  waitingNames,
} from "./shell/limited.js";
import { hostVersions } from "./shell/scheduler-link.js";
import type { CallOptions, SchedulerCall, Session } from "./shell/session.js";

export async function keysOf(
  futures: KeyLike | Iterable<KeyLike> | undefined,
  call: string,
): Promise<string[] | undefined> {
  if (futures === undefined) return undefined;
  const named = keysLike(call, futures).map((each) =>
    typeof each === "string" ? each : each.submitted(),
  );
  return Promise.all(named);
}

/** How long to wait for an answer: `timeoutMs`, default 30 s, or a `signal`. */
export type AskOptions = CallOptions;

/** A question that is answered at once, or not at all. */
export function ask(
  session: Session,
  request: SchedulerCall,
  options: CallOptions = {},
): Promise<WireValue> {
  checkOptions(waitingNames, options);
  return session.call(request, { ...options, timeoutMs: options.timeoutMs ?? clientLimits.askMs });
}

/** One request about some keys. */
export async function askAboutKeys<T>(
  session: Session,
  op: string,
  futures: KeyLike | Iterable<KeyLike> | undefined,
  options?: CallOptions,
): Promise<Map<string, T>> {
  const keys = await keysOf(futures, `the question for ${op}`);
  const reply = await ask(session, { op, keys }, options);
  return reply as unknown as Map<string, T>;
}

/** One request about some workers. */
export async function askAboutWorkers<T>(
  session: Session,
  op: string,
  workers: readonly string[] | undefined,
  options?: CallOptions,
): Promise<Map<string, T>> {
  expectWorkers(workers);
  return (await ask(session, { op, workers }, options)) as unknown as Map<string, T>;
}

function expectWorkers(workers: unknown): void {
  if (workers !== undefined) expectKind(["workers", workers], "texts", '["tls://10.0.0.1:4000"]');
}

/** The scheduler as it describes itself. Addresses of workers are keys of `workers`. */
export interface SchedulerInfo {
  readonly id: string;
  readonly address: string;
  readonly services: Readonly<Record<string, number>>;
  readonly workers: Readonly<Record<string, Readonly<Record<string, unknown>>>>;
  readonly nWorkers: number;
  readonly totalThreads: number;
  readonly totalMemoryBytes: number;
}

export async function schedulerInfo(
  session: Session,
  nWorkers = -1,
  options?: CallOptions,
): Promise<SchedulerInfo> {
  const request = { op: "identity", n_workers: nWorkers };
  const which = ["how many workers to list", nWorkers] as const;
  if (nWorkers !== -1) expectKind(which, "count", "schedulerInfo(10)");
  const identity = (await ask(session, request, options)) as WireMap;
  const workers = [...(identity.get("workers") as WireMap)];
  return {
    id: String(identity.get("id")),
    address: String(identity.get("address")),
    services: Object.fromEntries(identity.get("services") as Iterable<[string, number]>),
    workers: Object.fromEntries(
      workers.map(([address, worker]) => [address, Object.fromEntries(worker as WireMap as never)]),
    ),
    nWorkers: Number(identity.get("n_workers")),
    totalThreads: Number(identity.get("total_threads")),
    totalMemoryBytes: Number(identity.get("total_memory")),
  };
}

/** How a client and its cluster are; see {@link Client.health}. */
export interface ClientHealth {
  /** True if the scheduler answers and has workers. */
  readonly ok: boolean;
  /**
   * `"connected"`; `"silent"`: connected, but without an answer in time; `"reconnecting"`: the
   * scheduler is away, and is being looked for; `"closed"`: for good, connect another client.
   */
  readonly state: "connected" | "silent" | "reconnecting" | "closed";
  /** Workers of the cluster, and their threads; 0 while the scheduler says nothing. */
  readonly workers: number;
  readonly threads: number;
  /** Tasks of all clients that wait for a worker; null if the scheduler does not say. */
  readonly waiting: number | null;
  /** Calls of this client that have not ended. */
  readonly pending: number;
}

export async function health(session: Session, options: CallOptions): Promise<ClientHealth> {
  checkOptions(waitingNames, options);
  const { isOpen, isConnected, pending } = session;
  const nothing = { ok: false, workers: 0, threads: 0, waiting: null, pending };
  if (!isOpen) return { ...nothing, state: "closed" };
  if (!isConnected) return { ...nothing, state: "reconnecting" };
  const limits = { ...options, timeoutMs: options.timeoutMs ?? clientLimits.healthMs };
  try {
    const identity = (await session.call({ op: "identity", n_workers: 0 }, limits)) as WireMap;
    const workers = Number(identity.get("n_workers"));
    const threads = Number(identity.get("total_threads"));
    const own = identity.get("acme");
    const waiting = own instanceof Map ? Number(own.get("waiting")) : null;
    return { ok: workers > 0, state: "connected", workers, threads, waiting, pending };
  } catch (error) {
    options.signal?.throwIfAborted();
    if (!isAcmeError(error)) throw error;
    if (!session.isOpen) return { ...nothing, state: "closed" };
    return { ...nothing, state: session.isConnected ? "silent" : "reconnecting" };
  }
}

/** Which workers to retire. */
export interface RetireOptions extends CallOptions {
  /** Addresses. */
  readonly workers?: readonly string[] | undefined;
  readonly names?: readonly (string | number)[] | undefined;
  /** That many of the scheduler's choice. */
  readonly n?: number | undefined;
  /** Also end their processes; default true. */
  readonly closeWorkers?: boolean | undefined;
}

const retiringNames = Object.keys({
  workers: true,
  names: true,
  n: true,
  closeWorkers: true,
  ...ofWaiting,
} satisfies All<RetireOptions>);

/** Addresses of the workers that left. */
export async function retireWorkers(session: Session, options: RetireOptions): Promise<string[]> {
  checkOptions(retiringNames, options);
  const { workers, names, n, closeWorkers = true, ...limits } = options;
  expectWorkers(workers);
  if (n !== undefined) expectKind(["the option n", n], "count", "{ n: 2 }");
  const request = { op: "retire_workers", workers, names, n, close_workers: closeWorkers };
  const retired = (await session.call({ ...request, remove: true }, limits)) as WireMap;
  return [...retired.keys()] as string[];
}

export interface RestartOptions extends CallOptions {
  /** Return only when the workers are back; default true. */
  readonly waitForWorkers?: boolean | undefined;
}

const restartNames = Object.keys({
  waitForWorkers: true,
  ...ofWaiting,
} satisfies All<RestartOptions>);

export async function restart(session: Session, options: RestartOptions): Promise<void> {
  checkOptions(restartNames, options);
  const { waitForWorkers: wait = true, timeoutMs, signal } = options;
  const timeout = timeoutSeconds(timeoutMs);
  const request = { op: "restart", client: session.id, timeout, wait_for_workers: wait };
  const endMs = performance.now() + (timeoutMs ?? Number.POSITIVE_INFINITY);
  await session.call(request, answeredBy(endMs, signal));
}

/**
 * Resolves when at least that many workers accept tasks.
 *
 * @throws WaitTimeoutError, WorkersNotStartedError; RpcTimeoutError if the scheduler says nothing
 */
export async function waitForWorkers(
  session: Session,
  count: number,
  options: WaitOptions,
): Promise<void> {
  expectKind(["how many workers to wait for", count], "count", "waitForWorkers(2)");
  checkOptions(waitingNames, options);
  const { signal, timeoutMs } = options;
  const untilMs = performance.now() + (timeoutMs ?? Number.POSITIVE_INFINITY);
  const ending = () => answeredBy(untilMs, signal);
  for (let looks = 1; ; looks++) {
    const running = (await session.call({ op: "ncores_running" }, ending())) as WireMap;
    if (running.size >= count) return;
    const isLate = performance.now() >= untilMs;
    if (isLate || looks % clientLimits.waitForWorkersWhyLooks === 0) {
      const { coming, why, never } = await expectedWorkers(session, ending());
      if (never && running.size + coming < count) {
        const here = `${running.size} of ${count} workers are here`;
        throw new WorkersNotStartedError(`${here}, and the others will not come: ${why}`);
      }
      if (isLate) {
        const what = `the arrival of ${count} workers (${running.size} are there${why && `; ${why}`})`;
        throw new WaitTimeoutError(what, timeoutMs as number);
      }
    }
    await delay(clientLimits.waitForWorkersPollMs, undefined, { signal });
  }
}

/** What those who start workers have told the scheduler; dask's is told nothing. */
async function expectedWorkers(session: Session, options: CallOptions) {
  const identity = (await session.call({ op: "identity", n_workers: 0 }, options)) as WireMap;
  const own = identity.get("acme");
  const expected = own instanceof Map ? own.get("expected") : null;
  const said = expected instanceof Map ? expected : new Map();
  const [coming, why, never] = ["coming", "why", "never"].map((name) => said.get(name));
  return { coming: Number(coming ?? 0), why: String(why ?? ""), never: never === true };
}

/** Versions of all parts, in dask's shape. */
export async function versions(session: Session): Promise<Record<string, unknown>> {
  const question = { op: "versions" };
  // A worker that hangs is left out like one that fails. Dask's scheduler takes no such limit.
  const timeout = session.isDask ? undefined : timeoutSeconds(clientLimits.versionsMs);
  const [scheduler, workers] = await Promise.all([
    ask(session, question),
    ask(session, { op: "broadcast", msg: question, on_error: "ignore", timeout }),
  ]);
  return { client: hostVersions(), scheduler, workers };
}
