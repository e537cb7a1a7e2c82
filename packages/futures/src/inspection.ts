// Implements the methods of `Client` that inspect and manage the cluster. Generic queries about tasks and workers
// come first, then `schedulerInfo`, `health`, `retireWorkers`, `restart`, `waitForWorkers` and `versions`. Replies
// keep Dask's structure.
import { setTimeout as delay } from "node:timers/promises";
import {
  checkOptions,
  expectKind,
  isAcmeError,
  type WireMap,
  type WireValue,
} from "@acme/protocol";
import { WaitTimeoutError, WorkersNotStartedError } from "./errors.js";
import { type KeyLike, toKeyLikeList } from "./future.js";
import type { AllOptions } from "./known-options.js";
import { clientLimits } from "./limits.js";
import {
  replyDeadline,
  timeoutSeconds,
  type WaitOptions,
  waitOptionKeys,
  waitOptionNames,
} from "./shell/limited.js";
import { hostVersions } from "./shell/scheduler-link.js";
import type { CallOptions, SchedulerCall, Session } from "./shell/session.js";

export async function resolveKeys(
  futures: KeyLike | Iterable<KeyLike> | undefined,
  call: string,
): Promise<string[] | undefined> {
  if (futures === undefined) return undefined;
  const pendingKeys = toKeyLikeList(call, futures).map((each) =>
    typeof each === "string" ? each : each.submitted(),
  );
  return Promise.all(pendingKeys);
}

/** Options of scheduler queries: `timeoutMs` (default 30 s) and `signal`. */
export type AskOptions = CallOptions;

/** Sends a query that the scheduler should answer immediately, with a default timeout. */
export function query(
  session: Session,
  request: SchedulerCall,
  options: CallOptions = {},
): Promise<WireValue> {
  checkOptions(waitOptionNames, options);
  return session.call(request, { ...options, timeoutMs: options.timeoutMs ?? clientLimits.askMs });
}

export async function queryKeys<T>(
  session: Session,
  op: string,
  futures: KeyLike | Iterable<KeyLike> | undefined,
  options?: CallOptions,
): Promise<Map<string, T>> {
  const keys = await resolveKeys(futures, `the question for ${op}`);
  const reply = await query(session, { op, keys }, options);
  return reply as unknown as Map<string, T>;
}

export async function queryWorkers<T>(
  session: Session,
  op: string,
  workers: readonly string[] | undefined,
  options?: CallOptions,
): Promise<Map<string, T>> {
  expectWorkers(workers);
  return (await query(session, { op, workers }, options)) as unknown as Map<string, T>;
}

function expectWorkers(workers: unknown): void {
  if (workers !== undefined) expectKind(["workers", workers], "texts", '["tls://10.0.0.1:4000"]');
}

/** Information about the scheduler and its workers; see {@link Client.schedulerInfo}. */
export interface SchedulerInfo {
  /** Unique id of the scheduler. */
  readonly id: string;
  /** Address of the scheduler. */
  readonly address: string;
  /** Ports of the scheduler's services, by name. */
  readonly services: Readonly<Record<string, number>>;
  /** Details of each worker, by address. */
  readonly workers: Readonly<Record<string, Readonly<Record<string, unknown>>>>;
  /** Number of connected workers. */
  readonly nWorkers: number;
  /** Total number of worker threads. */
  readonly totalThreads: number;
  /** Total memory limit of all workers, in bytes. */
  readonly totalMemoryBytes: number;
}

/** @param nWorkers - how many workers to list, or -1 for all */
export async function schedulerInfo(
  session: Session,
  nWorkers = -1,
  options?: CallOptions,
): Promise<SchedulerInfo> {
  const request = { op: "identity", n_workers: nWorkers };
  const argument = ["how many workers to list", nWorkers] as const;
  if (nWorkers !== -1) expectKind(argument, "count", "schedulerInfo(10)");
  const identity = (await query(session, request, options)) as WireMap;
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

/** The state of a client and its cluster; see {@link Client.health}. */
export interface ClientHealth {
  /** Whether the scheduler responds and has workers. */
  readonly ok: boolean;
  /** Connection state: `"connected"`, `"silent"` (no reply in time), `"reconnecting"` or `"closed"` (permanently). */
  readonly state: "connected" | "silent" | "reconnecting" | "closed";
  /** Number of connected workers; 0 while the scheduler does not respond. */
  readonly workers: number;
  /** Total number of worker threads. */
  readonly threads: number;
  /** Number of tasks, of all clients, that wait for a worker; null if unknown. */
  readonly waiting: number | null;
  /** Number of unfinished calls of this client. */
  readonly pending: number;
}

export async function health(session: Session, options: CallOptions): Promise<ClientHealth> {
  checkOptions(waitOptionNames, options);
  const { isOpen, isConnected, pending } = session;
  const emptyHealth = { ok: false, workers: 0, threads: 0, waiting: null, pending };
  if (!isOpen) return { ...emptyHealth, state: "closed" };
  if (!isConnected) return { ...emptyHealth, state: "reconnecting" };
  const callOptions = { ...options, timeoutMs: options.timeoutMs ?? clientLimits.healthMs };
  try {
    const identity = (await session.call({ op: "identity", n_workers: 0 }, callOptions)) as WireMap;
    const workers = Number(identity.get("n_workers"));
    const threads = Number(identity.get("total_threads"));
    const acmeInfo = identity.get("acme");
    const waiting = acmeInfo instanceof Map ? Number(acmeInfo.get("waiting")) : null;
    return { ok: workers > 0, state: "connected", workers, threads, waiting, pending };
  } catch (error) {
    options.signal?.throwIfAborted();
    if (!isAcmeError(error)) throw error;
    if (!session.isOpen) return { ...emptyHealth, state: "closed" };
    return { ...emptyHealth, state: session.isConnected ? "silent" : "reconnecting" };
  }
}

/** Options of {@link Client.retireWorkers}. */
export interface RetireOptions extends CallOptions {
  /** Addresses of the workers to retire. */
  readonly workers?: readonly string[] | undefined;
  /** Names of the workers to retire. */
  readonly names?: readonly (string | number)[] | undefined;
  /** Number of workers to retire, chosen by the scheduler. */
  readonly n?: number | undefined;
  /** Whether to also shut down the worker processes; default true. */
  readonly closeWorkers?: boolean | undefined;
}

const retireOptionNames = Object.keys({
  workers: true,
  names: true,
  n: true,
  closeWorkers: true,
  ...waitOptionKeys,
} satisfies AllOptions<RetireOptions>);

/** Retires workers and returns their addresses. */
export async function retireWorkers(session: Session, options: RetireOptions): Promise<string[]> {
  checkOptions(retireOptionNames, options);
  const { workers, names, n, closeWorkers = true, ...callOptions } = options;
  expectWorkers(workers);
  if (n !== undefined) expectKind(["the option n", n], "count", "{ n: 2 }");
  const request = { op: "retire_workers", workers, names, n, close_workers: closeWorkers };
  const retired = (await session.call({ ...request, remove: true }, callOptions)) as WireMap;
  return [...retired.keys()] as string[];
}

/** Options of {@link Client.restart}. */
export interface RestartOptions extends CallOptions {
  /** Whether to wait until the workers have reconnected; default true. */
  readonly waitForWorkers?: boolean | undefined;
}

const restartOptionNames = Object.keys({
  waitForWorkers: true,
  ...waitOptionKeys,
} satisfies AllOptions<RestartOptions>);

export async function restart(session: Session, options: RestartOptions): Promise<void> {
  checkOptions(restartOptionNames, options);
  const { waitForWorkers: wait = true, timeoutMs, signal } = options;
  const timeout = timeoutSeconds(timeoutMs);
  const request = { op: "restart", client: session.id, timeout, wait_for_workers: wait };
  const deadlineMs = performance.now() + (timeoutMs ?? Number.POSITIVE_INFINITY);
  await session.call(request, replyDeadline(deadlineMs, signal));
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
  checkOptions(waitOptionNames, options);
  const { signal, timeoutMs } = options;
  const untilMs = performance.now() + (timeoutMs ?? Number.POSITIVE_INFINITY);
  const deadline = () => replyDeadline(untilMs, signal);
  for (let pollCount = 1; ; pollCount++) {
    const running = (await session.call({ op: "ncores_running" }, deadline())) as WireMap;
    if (running.size >= count) return;
    const hasTimedOut = performance.now() >= untilMs;
    if (hasTimedOut || pollCount % clientLimits.waitForWorkersWhyPolls === 0) {
      const { coming, why, never } = await expectedWorkers(session, deadline());
      if (never && running.size + coming < count) {
        const connectedText = `${running.size} of ${count} workers are connected`;
        throw new WorkersNotStartedError(`${connectedText}, and the others cannot start: ${why}`);
      }
      if (hasTimedOut) {
        const what = `the arrival of ${count} workers (${running.size} connected${why && `; ${why}`})`;
        throw new WaitTimeoutError(what, timeoutMs as number);
      }
    }
    await delay(clientLimits.waitForWorkersPollMs, undefined, { signal });
  }
}

/** Returns the pending workers that cluster managers have announced. Dask's scheduler reports none. */
async function expectedWorkers(session: Session, options: CallOptions) {
  const identity = (await session.call({ op: "identity", n_workers: 0 }, options)) as WireMap;
  const acmeInfo = identity.get("acme");
  const expected = acmeInfo instanceof Map ? acmeInfo.get("expected") : null;
  const fields = expected instanceof Map ? expected : new Map();
  const [coming, reason, never] = ["coming", "why", "never"].map((name) => fields.get(name));
  return { coming: Number(coming ?? 0), why: String(reason ?? ""), never: never === true };
}

/** Versions of all parts, in dask's shape. */
export async function versions(session: Session): Promise<Record<string, unknown>> {
  const request = { op: "versions" };
  // With a timeout, the scheduler omits workers that hang. Dask's scheduler does not accept this option.
  const timeout = session.isDask ? undefined : timeoutSeconds(clientLimits.versionsMs);
  const [scheduler, workers] = await Promise.all([
    query(session, request),
    query(session, { op: "broadcast", msg: request, on_error: "ignore", timeout }),
  ]);
  return { client: hostVersions(), scheduler, workers };
}
