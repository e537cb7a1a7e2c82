// Checks that workers can see and write to the run folder. The check is submitted before any call.

import { setImmediate as nextTurn } from "node:timers/promises";
import { type FolderSign, type FolderView, viewFolder } from "@acme/calls";
import { internalKey } from "@acme/protocol";
import { recordLimits } from "@acme/runs";
import type { Client } from "../../client.js";
import type { Future } from "../../future.js";
import { FolderNotSharedError } from "../errors/map-errors.js";

/** A pending check of the run folder on the workers. */
export interface FolderViews {
  /** Rejects with a `FolderNotSharedError` that names the hosts without access. */
  readonly checked: Promise<void>;
}

/**
 * Submits the check to all JavaScript workers, or to one per host if there are many. A worker that does not
 * answer in time passes, since its calls would report the same problem. Resolves once the check has been
 * submitted.
 */
export async function checkFolderAccess(client: Client, sign: FolderSign): Promise<FolderViews> {
  const { workers } = await client.schedulerInfo();
  // Dask's workers write no results and cannot run the check.
  const probed = onePerHost(Object.entries(workers).filter(([, { lang }]) => lang === "js"));
  const futures = probed.map((address) => {
    return client.submit(viewFolder, [sign], {
      workers: [address],
      priority: 1_000,
      key: internalKey(`folder-${sign.runId}-${address}-${process.hrtime.bigint()}`),
    });
  });
  const checked = checkViews(futures, sign);
  // Avoid an unhandled rejection if the caller fails before it awaits `checked`.
  checked.catch(() => {});
  await Promise.all(futures.map((future) => future.whenQueued()));
  await nextTurn();
  return { checked };
}

async function checkViews(futures: readonly Future<FolderView>[], sign: FolderSign): Promise<void> {
  try {
    const waiting = futures.map((future) => answer(future.result()));
    const views = (await Promise.all(waiting)).filter((view) => view?.problem !== undefined);
    if (views.length === 0) return;
    const hosts = [...new Set(views.map((view) => view?.host ?? ""))].sort();
    throw new FolderNotSharedError(sign.payload, hosts, views[0]?.problem ?? "");
  } finally {
    for (const future of futures) future.release();
  }
}

function onePerHost(workers: readonly (readonly [string, Readonly<Record<string, unknown>>])[]) {
  if (workers.length <= recordLimits.workersAsked) return workers.map(([address]) => address);
  const byHost = new Map(workers.map(([address, { host }]) => [String(host), address]));
  return [...byHost.values()];
}

async function answer(future: PromiseLike<FolderView>): Promise<FolderView | undefined> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<undefined>((resolve) => {
    timer = setTimeout(() => resolve(undefined), recordLimits.visibleMs);
  });
  try {
    return await Promise.race([future, late]);
  } catch {
    // Losing a worker during the check must not prevent the run from starting.
    return undefined;
  } finally {
    clearTimeout(timer);
  }
}
