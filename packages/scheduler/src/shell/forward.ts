// Passes a request on to workers or their nannies as it came (`broadcast`, `proxy`), and says who is
// asked when all are: what only Python understands goes to Python's alone, unless somebody names a
// worker. Decides nothing else.
import { RpcError, type RpcPool } from "@acme/comm";
import {
  AcmeError,
  type PythonException,
  WireFormatError,
  type WireMap,
  type WireValue,
  workerRequest,
} from "@acme/protocol";
import { view } from "../core/index.js";
import { shellLimits } from "./limits.js";
import { messageOf, pythonName } from "./python-replies.js";
import type { ShellContext } from "./shell-context.js";

interface Wanted {
  /** Addresses or names; absent, with no hosts: all. */
  workers?: readonly string[] | undefined;
  hosts?: readonly string[] | undefined;
  /** Their nannies instead; a worker without one has nobody who could answer for it. */
  nanny?: boolean | undefined;
}

const ourOps: ReadonlySet<string> = new Set(workerRequest.ops);

/** {worker: address to ask}; null: it was named, and there is no such worker. */
type Recipients = ReadonlyMap<string, string | null>;

export function workersThatAnswer(
  { state }: Pick<ShellContext, "state">,
  op: string,
  { workers, hosts, nanny = false }: Wanted,
): Recipients {
  const recipients = new Map<string, string | null>();
  const asked = new Set<string>();
  const add = (name: string, worker: { address: string; nanny: string | null }): void => {
    const address = nanny ? worker.nanny : worker.address;
    if (address === null || asked.has(address)) return;
    asked.add(address);
    recipients.set(name, address);
  };
  for (const name of workers ?? []) {
    const found = view.named(state, [name]);
    if (found.length === 0) recipients.set(name, null);
    // The caller looks the answer up by the address as it wrote it.
    for (const one of found) add(one.address.endsWith(`://${name}`) ? name : one.address, one);
  }
  const others =
    workers === undefined && hosts === undefined
      ? [...state.workers.values()].filter(({ acme }) => acme === 0 || ourOps.has(op))
      : view.named(state, hosts ?? []);
  for (const one of others) add(one.address, one);
  return recipients;
}

/** Addresses of the workers that run Python. */
export function pythonWorkers({ state }: Pick<ShellContext, "state">): string[] {
  return [...state.workers.values()].flatMap((one) => (one.acme === 0 ? [one.address] : []));
}

/** A peer did not answer a request that was passed on. */
class ForwardError extends AcmeError {
  readonly code = "FORWARD_FAILED";
  readonly address: string;
  /** What dask's scheduler raises in such a case. */
  readonly raises: PythonException;

  constructor(address: string, cause: unknown) {
    // Dask's clients are told what the peer said and no more.
    const text = cause instanceof RpcError ? cause.remoteText : undefined;
    super(text ?? `${address} did not answer the request passed on to it: ${messageOf(cause)}`, {
      cause,
    });
    this.address = address;
    this.raises = text === undefined ? pythonName(cause) : "Exception";
  }
}

/** A request names a worker that the scheduler does not know. */
class UnknownWorkerError extends AcmeError {
  readonly code = "UNKNOWN_WORKER";
  /** Dask's scheduler tries to connect, and fails. */
  readonly raises: PythonException = "OSError";

  constructor(name: string) {
    super(
      `no worker is registered as ${JSON.stringify(name)}: ` +
        "it has left, or has another address; client.nthreads() lists those that are there",
    );
  }
}

/** What stands in the answer for a peer that failed. */
type OnForwardError = (error: unknown) => WireValue;

export interface ForwardOptions {
  pool: RpcPool;
  /** What stands in the place of a failed answer; "raise": the whole request fails; "ignore": nothing. */
  onError: "raise" | "ignore" | OnForwardError;
  signal?: AbortSignal | undefined;
  /** For each answer; default `shellLimits.forwardTimeoutMs`. */
  timeoutMs?: number | undefined;
}

/** Asks all addresses at once. */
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
