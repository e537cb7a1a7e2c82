// Warns about jobs that use more cores than their calls requested, or that exceed a limit and so can never
// start. If acme's memory overhead is the cause, the warning gives the largest request that avoids the
// problem.
import { pluralize } from "@acme/runtime/text";
import { atMostText, memoryPerCoreLimit, type PartitionLimits } from "./memory-request.js";
import type { AccountingLimit } from "./partitions/accounting-limits.js";
import type { Setup } from "./setup-options.js";

/** What one job asks for. */
interface RequestedJob {
  readonly cores: number;
  readonly gpus: number;
  /** The worker's memory. Null if no memory is requested. */
  readonly memoryMib: number | null;
}

export function requestWarnings(
  setup: Setup,
  job: RequestedJob,
  limits: PartitionLimits,
): string[] {
  const { cpus, gpus, memoryMib } = limits.accounting ?? {};
  const perCoreMib = memoryPerCoreLimit(limits) ?? Infinity;
  // SLURM adds cores until the memory per core is within its limit.
  const cores = Math.max(job.cores, Math.ceil((job.memoryMib ?? 0) / perCoreMib));
  // The memory safety margin applies only if acme, rather than SLURM, added the extra cores.
  const marginMib = job.cores > (setup.coresPerWorker ?? 1) ? setup.marginMib : 0;
  return [
    addedCoreWarning(setup, { ...job, cores }, perCoreMib, marginMib),
    addedMemoryWarning(setup, job, memoryMib) ??
      overLimitWarning(job.memoryMib ?? 0, memoryMib, (mib) => `${mib} MiB`),
    overLimitWarning(cores, cpus, (count) => pluralize(count, "core")),
    overLimitWarning(job.gpus, gpus, (count) => pluralize(count, "GPU")),
  ].filter((text) => text !== undefined);
}

/** Warns if acme's memory overhead makes a job take more cores than its call alone would. */
function addedCoreWarning(
  setup: Setup,
  job: RequestedJob,
  perCoreMib: number,
  marginMib: number,
): string | undefined {
  const { call, coresPerWorker } = setup;
  if (call === undefined || job.memoryMib === null || perCoreMib === Infinity) return undefined;
  const callCores = Math.max(coresPerWorker ?? 1, Math.ceil(call.memoryMib / perCoreMib));
  if (job.cores <= callCores) return undefined;
  const addedMib = job.memoryMib - call.memoryMib + marginMib;
  const maxCallMib = callCores * perCoreMib - addedMib;
  const advice = maxCallMib > 0 ? `; ${atMostText(maxCallMib, call.spell)} avoids that` : "";
  return (
    `each job takes ${pluralize(job.cores, "core")} instead of ${callCores}, because SLURM allows ` +
    `${perCoreMib} MiB per core here (MaxMemPerCPU), and acme needs ${addedMib} MiB ` +
    `besides the call's ${call.memoryMib} MiB${advice}`
  );
}

/** Warns if the call alone fits the accounting limit on memory, but not together with acme's overhead. */
function addedMemoryWarning(
  { call }: Setup,
  { memoryMib }: RequestedJob,
  limit: AccountingLimit | undefined,
): string | undefined {
  if (call === undefined || memoryMib === null || limit === undefined) return undefined;
  if (memoryMib <= limit.amount || call.memoryMib > limit.amount) return undefined;
  const addedMib = memoryMib - call.memoryMib;
  const maxCallMib = limit.amount - addedMib;
  const advice = maxCallMib > 0 ? `; ${atMostText(maxCallMib, call.spell)} fits` : "";
  return (
    `${limit.owner} allows ${limit.amount} MiB ${limit.scope}, and a job needs ${memoryMib} MiB, ` +
    `because acme adds ${addedMib} MiB for the worker to the call's ${call.memoryMib} MiB${advice}`
  );
}

function overLimitWarning(
  requested: number,
  limit: AccountingLimit | undefined,
  format: (amount: number) => string,
): string | undefined {
  if (limit === undefined || requested <= limit.amount) return undefined;
  return (
    `each job needs ${format(requested)}, and ${limit.owner} allows ${format(limit.amount)} ${limit.scope}: ` +
    "no job can start under this limit, so ask for less"
  );
}
