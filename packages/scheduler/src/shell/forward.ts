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

/** {worker: address to ask} */
export function workersThatAnswer(
  { state }: Pick<ShellContext, "state">,
  op: string,
  { workers, hosts, nanny = false }: Wanted,
): Map<string, string> {
  const areNamed = workers !== undefined || hosts !== undefined;
  const chosen = areNamed
    ? view.named(state, [...(workers ?? []), ...(hosts ?? [])])
    : [...state.workers.values()].filter(({ acme }) => acme === 0 || ourOps.has(op));
  return new Map(
    chosen.flatMap(({ address, nanny: itsNanny }): [string, string][] => {
      if (!nanny) return [[address, address]];
      return itsNanny === null ? [] : [[address, itsNanny]];
    }),
  );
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
    const text = remoteTextOf(cause);
    super(text ?? `${address} did not answer the request passed on to it: ${messageOf(cause)}`, {
      cause,
    });
    this.address = address;
    this.raises = text === undefined ? pythonName(cause) : "Exception";
  }
}

const remoteTextOf = (cause: unknown): string | undefined =>
  cause instanceof RpcError ? cause.remoteText : undefined;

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
  addresses: ReadonlyMap<string, string>,
  options: ForwardOptions,
): Promise<Map<string, WireValue>> {
  const { onError } = options;
  const answers = [...addresses].map(
    async ([name, address]): Promise<[string, WireValue] | null> => {
      try {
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
