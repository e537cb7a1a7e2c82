// Asks workers whether they see the folder of a run and may write there, before any call is sent.
// Knows nothing of the calls.

import { setImmediate as nextTurn } from "node:timers/promises";
import { type FolderSign, type FolderView, viewFolder } from "@acme/calls";
import { internalKey } from "@acme/protocol";
import { recordLimits } from "@acme/runs";
import type { Client } from "../../client.js";
import type { Future } from "../../future.js";
import { FolderNotSharedError } from "../errors/map-errors.js";

/** What workers say of the folder of a run, once they have been asked. */
export interface FolderViews {
  /** @throws FolderNotSharedError naming the hosts that do not see it */
  readonly checked: Promise<void>;
}

/**
 * Asks the workers that write results, all or one on each host. One that is too busy to answer in
 * time is believed: its calls would say the same.
 *
 * @returns when the questions are on their way
 */
export async function askWhoSees(client: Client, sign: FolderSign): Promise<FolderViews> {
  const { workers } = await client.schedulerInfo();
  // Workers of Python write none, and could not answer.
  const asked = oneEach(Object.entries(workers).filter(([, { lang }]) => lang === "js"));
  const futures = asked.map((address) => {
    return client.submit(viewFolder, [sign], {
      workers: [address],
      priority: 1_000,
      key: internalKey(`folder-${sign.runId}-${address}-${process.hrtime.bigint()}`),
    });
  });
  const checked = checkViews(futures, sign);
  // Whoever waits for it hears of it, unless something else fails before.
  checked.catch(() => {});
  await Promise.all(futures.map((future) => future.handedOver()));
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

function oneEach(workers: readonly (readonly [string, Readonly<Record<string, unknown>>])[]) {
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
    // A worker that was lost meanwhile is no reason not to begin.
    return undefined;
  } finally {
    clearTimeout(timer);
  }
}
