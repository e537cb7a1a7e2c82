// The first steps of a cluster of a detached run: a new one submits its jobs and records its options, and a
// coordinator waits for the workers of its predecessor.
import { setTimeout as sleep } from "node:timers/promises";
import type { KeptCluster } from "@acme/client";
import type { JobQueueOptions } from "../cluster-options.js";
import type { ClusterParts, KeptParts } from "../cluster-parts.js";
import { slotName } from "../core/index.js";
import { WorkersNotStartedError } from "../errors.js";
import type { JobQueueCluster } from "../job-queue-cluster.js";
import { shellLimits } from "../shell/limits.js";
import { QueuePoll } from "../shell/queue-poll.js";
import { recordedOptions, recordOptions } from "./job-records.js";

/** @throws SubmitError, WorkersNotStartedError if the queue does not take its first jobs, or never runs them */
export async function startKept(
  cluster: JobQueueCluster,
  parts: ClusterParts,
  options: JobQueueOptions,
): Promise<void> {
  const { keeper, returning } = parts.kept as KeptParts;
  const run = (options.scheduler as { readonly kept: KeptCluster }).kept;
  const isNew = recordedOptions(run) === undefined;
  if (isNew || !keeper.coordinates) await cluster.scale(options.nWorkers ?? 0);
  if (isNew) {
    await refuseHopeless(cluster, parts);
    recordOptions(run, options);
  }
  // Until they are back, the calls that they run would be started again elsewhere.
  const isAway = () =>
    cluster
      .jobs()
      .some(
        ({ name, phase, workers }) =>
          returning.includes(name ?? "") && phase !== "over" && workers === 0,
      );
  const untilMs = performance.now() + (returning.length === 0 ? 0 : shellLimits.comeBackMs);
  while (performance.now() < untilMs) {
    await sleep(shellLimits.schedulerFileMs);
    if (!isAway()) return;
  }
}

async function refuseHopeless(cluster: JobQueueCluster, parts: ClusterParts): Promise<void> {
  const refs = cluster.jobs().flatMap(({ ref }) => ref ?? []);
  const names = new Set(refs.map(slotName));
  // Without an answer the jobs stay, and the state of the run tells what they wait for.
  const statuses = await new QueuePoll(parts.driver, parts.commands).ask(refs).catch(() => []);
  const never = statuses.find(({ ref, isHopeless }) => isHopeless && names.has(slotName(ref)));
  if (never === undefined) return;
  throw new WorkersNotStartedError(`its jobs can never run: the queue says ${never.reason}`);
}
