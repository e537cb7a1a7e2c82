// Workers write results directly into the run folder, so they must share its file system. `checkFolderAccess`
// checks that they can see and write to the folder. The check is submitted before any call.

import { setImmediate as nextTurn } from "node:timers/promises";
import { type FolderSign, type FolderView, viewFolder } from "@acme/calls";
import { InProcessCluster } from "@acme/cluster";
import type { Client, Future } from "@acme/futures";
import { internalKey } from "@acme/protocol";
import { recordLimits } from "@acme/runs";
import { FolderNotSharedError } from "../errors/map-errors.js";

/** A pending check of the run folder on the workers. */
export interface FolderAccessCheck {
  /** Rejects with a `FolderNotSharedError` that names the hosts without access. */
  readonly checked: Promise<void>;
}

/**
 * Submits the check to all JavaScript workers, or to one per host if there are many. A worker that does not
 * answer in time passes, since its calls would report the same problem. Resolves once the check has been
 * submitted.
 */
export async function checkFolderAccess(
  client: Client,
  folderMarker: FolderSign,
): Promise<FolderAccessCheck> {
  // Workers in this process see what it sees.
  if (client.session.cluster instanceof InProcessCluster) return { checked: Promise.resolve() };
  const { workers } = await client.schedulerInfo();
  // Dask's workers write no results and cannot run the check.
  const probedAddresses = onePerHost(
    Object.entries(workers).filter(([, { lang }]) => lang === "js"),
  );
  const futures = probedAddresses.map((address) => {
    return client.submit(viewFolder, [folderMarker], {
      workers: [address],
      priority: 1_000,
      key: internalKey(`folder-${folderMarker.runId}-${address}-${process.hrtime.bigint()}`),
    });
  });
  const checked = checkViews(futures, folderMarker);
  // Avoid an unhandled rejection if the caller fails before it awaits `checked`.
  checked.catch(() => {});
  await Promise.all(futures.map((future) => future.whenQueued()));
  await nextTurn();
  return { checked };
}

async function checkViews(
  futures: readonly Future<FolderView>[],
  folderMarker: FolderSign,
): Promise<void> {
  try {
    const pendingViews = futures.map((future) => resultOrTimeout(future.result()));
    const failedViews = (await Promise.all(pendingViews)).filter(
      (view) => view?.problem !== undefined,
    );
    if (failedViews.length === 0) return;
    const hosts = [...new Set(failedViews.map((view) => view?.host ?? ""))].sort();
    throw new FolderNotSharedError(folderMarker.payload, hosts, failedViews[0]?.problem ?? "");
  } finally {
    for (const future of futures) future.release();
  }
}

function onePerHost(workers: readonly (readonly [string, Readonly<Record<string, unknown>>])[]) {
  if (workers.length <= recordLimits.workersAsked) return workers.map(([address]) => address);
  const byHost = new Map(workers.map(([address, { host }]) => [String(host), address]));
  return [...byHost.values()];
}

async function resultOrTimeout(future: PromiseLike<FolderView>): Promise<FolderView | undefined> {
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise<undefined>((resolve) => {
    timer = setTimeout(() => resolve(undefined), recordLimits.visibleMs);
  });
  try {
    return await Promise.race([future, timeout]);
  } catch {
    // Losing a worker during the check must not prevent the run from starting.
    return undefined;
  } finally {
    clearTimeout(timer);
  }
}
