// Tracks how many slots a cluster has for a map, and whether workers of its language are missing.
import { setTimeout as sleep } from "node:timers/promises";
import type { Client } from "@acme/futures";
import { NoClusterError } from "@acme/futures";
import { dispatchLimits } from "./limits.js";
import type { SenderListener } from "./map-cluster.js";

/**
 * Polls the number of slots while a map runs, since the cluster may grow or shrink and the core sends tasks
 * accordingly. Reports once if no worker can run the calls.
 */
export async function watchSlots(
  client: Client,
  { onEvent, onMissing, onFatal }: SenderListener,
  { isPython, signal }: { readonly isPython: boolean; readonly signal: AbortSignal },
): Promise<void> {
  const { slotsMs, firstSlotsMs, noWorkersMs } = dispatchLimits;
  const { session } = client;
  const startMs = performance.now();
  let missingLanguage: MissingLanguage;
  let workerCount: number | undefined;
  let waitMs: number = firstSlotsMs;
  while (!signal.aborted) {
    const threads = await queryThreadCounts(client, isPython ? "py" : "js");
    const isEmpty = threads?.length === 0;
    const pythonFailure = isPython && isEmpty ? session.cluster?.pythonFailure : undefined;
    const failure = session.cluster?.failure ?? pythonFailure;
    if (failure !== undefined) onFatal(new NoClusterError(failure));
    if (missingLanguage === undefined && performance.now() - startMs > noWorkersMs) {
      missingLanguage = await findMissingLanguage(client, isPython, isEmpty);
      if (signal.aborted) return;
      if (missingLanguage !== undefined) onMissing(missingLanguage);
      // Suppress the scheduler's warning about the missing language, since the map has just printed its
      // own.
      if (missingLanguage) session.mapsThatWait += 1;
    }
    if (threads !== null) {
      onEvent({ type: "slots", count: threads.reduce((sum, one) => sum + one, 0) });
    }
    // Poll again soon after a change, since workers usually join in groups.
    waitMs =
      isEmpty || threads?.length !== workerCount ? firstSlotsMs : Math.min(2 * waitMs, slotsMs);
    workerCount = threads?.length;
    await sleep(waitMs, undefined, { ref: false, signal }).catch(() => {});
  }
  if (missingLanguage) session.mapsThatWait -= 1;
}

/** The language of the missing workers. Null if there are no workers at all, and undefined if none are missing. */
type MissingLanguage = "Python" | "JavaScript" | null | undefined;

/** Finds which workers are missing. A Python map also needs JavaScript workers, which store its results. */
async function findMissingLanguage(
  client: Client,
  isPython: boolean,
  isEmpty: boolean,
): Promise<MissingLanguage> {
  if (isPython && isEmpty) return "Python";
  if (isPython)
    return (await queryThreadCounts(client, "js"))?.length === 0 ? "JavaScript" : undefined;
  if (!isEmpty) return undefined;
  return (await queryThreadCounts(client, "py"))?.length === 0 ? null : "JavaScript";
}

/** Returns the thread count of each worker of a language, or null if the scheduler is unreachable. */
async function queryThreadCounts(client: Client, lang: "py" | "js"): Promise<number[] | null> {
  const { session } = client;
  try {
    const threads = session.isDask
      ? await client.ncores()
      : ((await session.call({ op: "ncores_running", lang })) as Map<string, number>);
    return [...threads.values()];
  } catch {
    return null;
  }
}
