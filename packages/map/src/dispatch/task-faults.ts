// Converts the error of a whole task to the fault that the map's core acts on.

import type { Client } from "@acme/futures";
import { KilledWorker } from "@acme/futures";
import { PythonException } from "@acme/python";
import { type Fault, mayBeOutOfMemory } from "../core/state.js";
import { getErrorCode } from "../errors/map-errors.js";
import type { FailedCall } from "./map-cluster.js";

export function toFault(error: Error, worker = ""): Fault {
  // Extracts `10.0.0.7` from `tls://10.0.0.7:40001`.
  const host = /^\w+:\/\/(.+):\d+$/.exec(worker)?.[1] ?? "";
  const logTail = error instanceof PythonException ? (error.output?.tail ?? "") : "";
  const payload: FailedCall = { error, worker, host, jobId: "", logTail };
  return { code: getErrorCode(error), death: null, memory: null, payload };
}

/** Converts task errors into faults, adding the workers' memory limits if the task may have run out of memory. */
export class TaskFaults {
  readonly #client: Client;
  #pendingQuery: Promise<ReadonlyMap<string, number>> | undefined;

  constructor(client: Client) {
    this.#client = client;
  }

  async fromError(error: Error): Promise<Fault> {
    const killed = error instanceof KilledWorker ? error : undefined;
    const death = killed?.death ?? null;
    const memory = mayBeOutOfMemory(death) ? await this.#queryMemory(killed as KilledWorker) : null;
    return { ...toFault(error, killed?.lastWorker), death, memory };
  }

  async #queryMemory({ lastWorker, memoryLimitBytes }: KilledWorker): Promise<Fault["memory"]> {
    // Tasks that fail at the same time share one request.
    this.#pendingQuery ??= memoryLimits(this.#client).finally(() => {
      this.#pendingQuery = undefined;
    });
    // A briefly unreachable scheduler must not fail the map.
    const limits = await this.#pendingQuery.catch(() => null);
    if (limits === null) return null;
    const allLimits = [...limits.values()];
    // The dead worker is often no longer listed. Assume that it had as much memory as the smallest
    // remaining worker.
    const smallest = allLimits.length === 0 ? 0 : Math.min(...allLimits);
    const workerBytes = memoryLimitBytes ?? limits.get(lastWorker) ?? smallest;
    return { workerBytes, largestBytes: Math.max(0, ...allLimits) };
  }
}

async function memoryLimits(client: Client): Promise<ReadonlyMap<string, number>> {
  const { workers } = await client.schedulerInfo();
  const limits = Object.entries(workers).map(([address, { memory_limit: bytes }]) => {
    return [address, Number(bytes ?? 0)] as const;
  });
  return new Map(limits);
}
