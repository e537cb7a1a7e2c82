// In a Dask P2P shuffle, workers send each other parts of a data frame or array. The scheduler must assign the
// output partitions to workers, but the shuffle's spec is a pickle, so it has a Python worker plan that.
// `layoutFields` builds the request, and `readLayout` parses the answer. `standardWorkerPlugins` provides the
// plugin that workers need for shuffles.
import {
  decodeMessage,
  encodeMessage,
  isAcmeError,
  Pickled,
  type PlacedShuffle,
  type UnplacedShuffle,
} from "@acme/protocol";
import { PythonError } from "./errors.js";
import { pyCall } from "./pickle/nodes.js";
import { writePickle } from "./pickle/write-pickle.js";
import { type RunFields, runRequest } from "./python-programs.js";

/** Builds the `run` request that plans a shuffle. */
export function layoutFields({ barrier, runId, workers, aligned }: UnplacedShuffle): RunFields {
  const frames = encodeMessage({ barrier, workers, aligned, run_id: runId } as object);
  return runRequest("shuffle", "acme_lay_out", writePickle(new Map([["frames", frames]])).bytes);
}

/** Parses a shuffle plan. @throws PythonError if it is malformed */
export function readLayout(bytes: Uint8Array): PlacedShuffle | { error: string } {
  const fields = decodeDocument(bytes);
  const error = fields.get("error");
  if (typeof error === "string") return { error };
  const runSpec = fields.get("run_spec");
  const workerFor = fields.get("worker_for");
  const participants = fields.get("participants");
  const isComplete =
    runSpec instanceof Uint8Array &&
    workerFor instanceof Uint8Array &&
    Array.isArray(participants) &&
    participants.every((one) => typeof one === "string");
  if (!isComplete) throw malformedError("something is missing");
  return { runSpec: Pickled.of(runSpec), workerFor: workerFor.slice(), participants };
}

function decodeDocument(bytes: Uint8Array): ReadonlyMap<unknown, unknown> {
  let value: unknown;
  try {
    value = decodeMessage([bytes]);
  } catch (cause) {
    if (!isAcmeError(cause)) throw cause;
    throw malformedError(cause.message, cause);
  }
  if (value instanceof Map) return value;
  throw malformedError("it is not a map");
}

function malformedError(reason: string, cause?: unknown): PythonError {
  return new PythonError("PYTHON_FAILED", `Python returned an invalid shuffle plan: ${reason}`, {
    cause,
  });
}

/**
 * Returns the pickled plugins that every Python worker needs, by name. There is only the P2P shuffle
 * plugin, which Dask's own scheduler registers at startup.
 */
export function standardWorkerPlugins(): Map<string, Uint8Array> {
  const plugin = pyCall("distributed.shuffle", "ShuffleWorkerPlugin");
  return new Map([["shuffle", writePickle(plugin).bytes]]);
}
