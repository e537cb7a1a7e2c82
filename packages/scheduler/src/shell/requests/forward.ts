// Forwards requests unchanged to workers or their nannies (`broadcast` and `proxy`). A broadcast of a
// Python-only op skips acme workers, unless the caller names them.
//
// `selectRecipients` chooses the workers, `broadcast` sends a request to all of them, and `forward` sends it to one
// address. A worker's `acme` field is 0 if it is one of Dask's Python workers.
import { RpcError, type RpcPool } from "@acme/comm";
import {
  AcmeError,
  type PythonException,
  WireFormatError,
  type WireMap,
  type WireValue,
  workerRequest,
} from "@acme/protocol";
import { view } from "../../core/index.js";
import { shellLimits } from "../limits.js";
import type { ShellContext } from "../shell-context.js";
import { messageOf, pythonExceptionName } from "./python-replies.js";

interface WorkerSelection {
  /** Addresses or names. If both this and `hosts` are absent, all workers are selected. */
  workers?: readonly string[] | undefined;
  hosts?: readonly string[] | undefined;
  /** True to send to the workers' nannies instead. Workers without a nanny are skipped. */
  nanny?: boolean | undefined;
}

const acmeWorkerOps: ReadonlySet<string> = new Set(workerRequest.ops);

/** Maps each worker to the address to call, or to null if the named worker does not exist. */
type Recipients = ReadonlyMap<string, string | null>;

export function selectRecipients(
  { state }: Pick<ShellContext, "state">,
  op: string,
  { workers, hosts, nanny = false }: WorkerSelection,
): Recipients {
  const recipients = new Map<string, string | null>();
  const seenAddresses = new Set<string>();
  const add = (name: string, worker: { address: string; nanny: string | null }): void => {
    const address = nanny ? worker.nanny : worker.address;
    if (address === null || seenAddresses.has(address)) return;
    seenAddresses.add(address);
    recipients.set(name, address);
  };
  for (const name of workers ?? []) {
    const matches = view.resolveWorkers(state, [name]);
    if (matches.length === 0) recipients.set(name, null);
    // Keep the caller's spelling of the address, because it looks up the reply by that.
    for (const target of matches)
      add(target.address.endsWith(`://${name}`) ? name : target.address, target);
  }
  const unnamedWorkers =
    workers === undefined && hosts === undefined
      ? [...state.workers.values()].filter(({ acme }) => acme === 0 || acmeWorkerOps.has(op))
      : view.resolveWorkers(state, hosts ?? []);
  for (const target of unnamedWorkers) add(target.address, target);
  return recipients;
}

/** Addresses of the workers that run Python. */
export function pythonWorkers({ state }: Pick<ShellContext, "state">): string[] {
  return [...state.workers.values()].flatMap((target) =>
    target.acme === 0 ? [target.address] : [],
  );
}

/** Thrown when a forwarded request fails. */
class ForwardError extends AcmeError {
  readonly code = "FORWARD_FAILED";
  readonly address: string;
  /** The exception that Dask's scheduler raises in this case. */
  readonly raises: PythonException;

  constructor(address: string, cause: unknown) {
    // If the peer replied with an error, Dask's clients expect exactly its text.
    const text = cause instanceof RpcError ? cause.remoteText : undefined;
    super(text ?? `${address} did not answer the request passed on to it: ${messageOf(cause)}`, {
      cause,
    });
    this.address = address;
    this.raises = text === undefined ? pythonExceptionName(cause) : "Exception";
  }
}

/** Thrown when a request names a worker that is not registered. */
class UnknownWorkerError extends AcmeError {
  readonly code = "UNKNOWN_WORKER";
  /** Dask's scheduler raises OSError here, because it tries to connect. */
  readonly raises: PythonException = "OSError";

  constructor(name: string) {
    super(
      `no worker is registered as ${JSON.stringify(name)}: ` +
        "it has left, or has another address; client.nthreads() lists the connected workers",
    );
  }
}

/** Returns the value that replaces a failed peer's reply. */
type OnForwardError = (error: unknown) => WireValue;

export interface ForwardOptions {
  pool: RpcPool;
  /** Whether a peer's failure fails the whole request, is omitted, or is replaced by a value. */
  onError: "raise" | "ignore" | OnForwardError;
  signal?: AbortSignal | undefined;
  /** The timeout per reply. Defaults to `shellLimits.forwardTimeoutMs`. */
  timeoutMs?: number | undefined;
}

/** Sends a request to all recipients concurrently, and collects their replies. */
export async function broadcast(
  request: unknown,
  addresses: Recipients,
  options: ForwardOptions,
): Promise<Map<string, WireValue>> {
  const { onError } = options;
  const answers = [...addresses].map(
    async ([name, address]): Promise<[string, WireValue] | null> => {
      try {
        if (address === null) throw new UnknownWorkerError(name);
        return [name, await forward(request, address, options)];
      } catch (error) {
        if (onError === "raise") throw error;
        return onError === "ignore" ? null : [name, onError(error)];
      }
    },
  );
  const settled = await Promise.all(answers);
  return new Map(settled.filter((answer) => answer !== null));
}

export async function forward(
  request: unknown,
  address: string,
  { pool, signal, timeoutMs = shellLimits.forwardTimeoutMs }: Omit<ForwardOptions, "onError">,
): Promise<WireValue> {
  const isMap = request instanceof Map && typeof request.get("op") === "string";
  if (!isMap && typeof (request as { op?: unknown } | null)?.op !== "string") {
    throw new WireFormatError("the request to pass on must be a map with an op");
  }
  try {
    return await pool.call(address, request as WireMap, { timeoutMs, signal });
  } catch (error) {
    throw new ForwardError(address, error);
  }
}
