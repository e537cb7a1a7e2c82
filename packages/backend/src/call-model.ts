// Runs one call of a model (a function passed to `Backend.map()`) on a worker. `callModel` fetches the
// broadcast values first, and preserves the class of a thrown error. Workers import this module directly,
// so that they do not load the rest of the package.
import { getTaskContext, type TaskContext } from "@acme/calls/task-context";
import { isAcmeError } from "@acme/protocol";
import { decodeValue, encodeValue } from "@acme/serialize";
import { dropDeletedValues, ensureFetched } from "./broadcast-value.js";
import { recordCall } from "./last-call.js";

/** The data shared by all calls of a map. */
export interface ModelJob {
  readonly model: (item: never, context: TaskContext) => unknown;
  /** Names of the broadcast values that existed when the map was created. */
  readonly broadcasts: readonly string[];
  /** Id of the backend that broadcast the values. */
  readonly backend: string;
  /** False if the second parameter keeps its default. */
  readonly takesContext: boolean;
}

/** The field in which a call returns its error as a value. An error thrown by a task would lose its class. */
const thrownField = "acme.backend.thrown";

let lastJob: ModelJob | undefined;

export async function callModel(job: ModelJob, item: unknown): Promise<unknown> {
  if (job !== lastJob) {
    dropDeletedValues(job.backend, job.broadcasts);
    for (const name of job.broadcasts) await ensureFetched(name);
    lastJob = job;
  }
  const context = getTaskContext();
  recordCall(context.taskId, job.model.name);
  try {
    return await job.model(item as never, (job.takesContext ? context : undefined) as TaskContext);
  } catch (error) {
    // The call has asked to be rescheduled on another worker.
    if (isAcmeError(error, "RESCHEDULE")) throw error;
    const result = { [thrownField]: error };
    // If the error cannot be serialized, rethrow it, so that at least its text reaches the client.
    const packed = await encodeValue(result, { isResult: true }).catch(() => undefined);
    if (packed === undefined) throw error;
    if (context.comm.size === 1) return result;
    // Several MPI ranks run this call together. Throw, so that the other ranks learn of the failure, and
    // attach a serialized copy of the error to preserve its class.
    if (error instanceof Error && Object.isExtensible(error)) {
      Object.assign(error, { [thrownField]: packed.frames });
    }
    throw error;
  }
}

/** Extracts the error that a call returned in place of a result. Returns undefined if the call succeeded. */
export function extractThrown(result: unknown): { readonly error: unknown } | undefined {
  if (typeof result !== "object" || result === null || !Object.hasOwn(result, thrownField)) {
    return undefined;
  }
  return { error: (result as Record<string, unknown>)[thrownField] };
}

/** Restores the original error of a call from its attached serialized copy, if there is one. */
export async function toOriginalError(error: unknown): Promise<unknown> {
  const frames = extractThrown(error)?.error as readonly Uint8Array[] | undefined;
  return frames === undefined ? error : extractThrown(await decodeValue(frames))?.error;
}
