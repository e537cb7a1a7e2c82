// Branded id types, which keep ids from being mixed up at no run-time cost, and the mapping from worker
// names to job names. Task keys are in key.ts.
import { assert } from "./errors.js";

declare const idBrand: unique symbol;
type Branded<T, Name extends string> = T & { readonly [idBrand]: Name };

/** Address of a worker, `scheme://host:port`; the canonical name of a worker everywhere. */
export type WorkerAddress = Branded<string, "WorkerAddress">;
/** Name of a client, `Client-<uuid>`. */
export type ClientId = Branded<string, "ClientId">;
/** Names the cause of a change of state, such as `compute-task-1700000000.1`. */
export type StimulusId = Branded<string, "StimulusId">;
/** The id of one attempt to run a task: `incarnation * 2^32 + counter`. The incarnation counts scheduler restarts. */
export type RunId = Branded<number, "RunId">;

/** Brands a worker address. The form is not checked. */
export const workerAddress = (address: string): WorkerAddress => address as WorkerAddress;
/** Brands a client id. */
export const clientId = (id: string): ClientId => id as ClientId;
/** Brands a stimulus id. */
export const stimulusId = (id: string): StimulusId => id as StimulusId;

/** The name prefix of a job's Python workers. */
export const pythonWorkerPrefix = "python-";

/**
 * Returns the job name for a worker name. Workers started by one command are named after their job, with a
 * numeric suffix.
 *
 * @example
 * ```ts
 * jobOfWorker("python-4711_0-2"); // "4711_0"
 * ```
 */
export function jobOfWorker(name: string): string {
  const command = name.replace(/-\d+$/, "");
  return command.startsWith(pythonWorkerPrefix)
    ? command.slice(pythonWorkerPrefix.length)
    : command;
}

const counterLimit = 2 ** 32;
const incarnationLimit = 2 ** 21;

/**
 * Makes a run id. Run ids of a later incarnation of the scheduler are larger than all earlier ones.
 *
 * @param incarnation - how often the scheduler was restored, 0 to 2^21 - 1
 * @param counter - counts attempts within the incarnation, 0 to 2^32 - 1
 * @throws ProgramError if either is out of range
 * @example
 * ```ts
 * runId(1, 5) > runId(0, 4_000_000_000); // true
 * ```
 */
export function runId(incarnation: number, counter: number): RunId {
  assert(
    Number.isInteger(incarnation) && incarnation >= 0 && incarnation < incarnationLimit,
    `incarnation out of range: ${incarnation}`,
  );
  assert(
    Number.isInteger(counter) && counter >= 0 && counter < counterLimit,
    `run counter out of range: ${counter}`,
  );
  return (incarnation * counterLimit + counter) as RunId;
}

/** The incarnation of the scheduler that a run id belongs to. */
export const runIncarnation = (id: RunId): number => Math.floor(id / counterLimit);
/** The counter of a run id within its incarnation. */
export const runCounter = (id: RunId): number => id % counterLimit;
