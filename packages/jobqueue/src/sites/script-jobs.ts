// Sizes the SLURM jobs for a batch script. The script's own directives request CPUs, tasks and GPUs. This
// adds memory for acme's processes, and time for further calls, but only as far as the site's limits allow.
import { mapLimits, type ProvideOptions } from "@acme/client";
import { counted, formatWalltime } from "@acme/runtime/text";
import { exportScriptJob } from "@acme/runtime/values";
import { lastMemoryOption, lastValue } from "../drivers/sbatch-options.js";
import type { JobSize, SizeFacts } from "./job-size.js";
import { siteLimits } from "./limits.js";
import { mib, withCoordinator } from "./memory-request.js";
import { type Partition, parseTimeLimit } from "./partitions.js";
import type { Setup } from "./setup-options.js";

type Shape = NonNullable<ProvideOptions["script"]>;

interface ScriptFacts extends SizeFacts {
  readonly partitions: readonly Partition[];
  /** From the configuration. */
  readonly prologue: readonly string[];
  readonly skip: readonly string[];
}

export function sizeScriptJobs(setup: Setup, shape: Shape, facts: ScriptFacts): JobSize {
  const { nWorkers, cluster } = setup;
  const { callLimitMs, jobLimitMs } = timesOf(setup, shape, facts);
  const memory = memoryOf(setup, shape, facts);
  const options = {
    ...{ nWorkers, processes: 1, cores: setup.coresPerWorker ?? 1 },
    // Only SLURM limits the memory. A nanny would kill the script before it reaches its limit.
    memory: false as const,
    ...(jobLimitMs > callLimitMs && { walltime: jobLimitMs / 1_000 }),
    jobDirectivesSkip: [...facts.skip, "-n", "-N", "--cpus-per-task"],
    jobExtraDirectives: [...(cluster.jobExtraDirectives ?? []), ...memory.directives],
    jobScriptPrologue: [
      exportScriptJob(callLimitMs, jobLimitMs),
      ...memory.prologue,
      ...[cluster.jobScriptPrologue ?? facts.prologue].flat(),
    ],
  };
  const isLimited = Number.isFinite(jobLimitMs);
  const sizes = [
    ...memory.directives,
    ...(isLimited ? [`--time=${formatWalltime(jobLimitMs / 1_000)}`] : []),
  ];
  const lacksTime = isLimited && jobLimitMs === callLimitMs && !shape.isJobPerCall;
  const text =
    `${counted(nWorkers, "job")} in ${facts.partition.name}` +
    (sizes.length > 0 ? ` with ${sizes.join(" ")}` : "") +
    (lacksTime ? "; no more time is allowed there, so calls cannot share jobs" : "");
  return { options, text, warnings: [] };
}

function timesOf(
  { cluster }: Setup,
  shape: Shape,
  { partition, partitions, accounting }: ScriptFacts,
) {
  // The added time must not exclude a job from any partition of a list.
  const listed = lastValue(cluster.jobExtraDirectives ?? [], ["--partition"])?.split(",") ?? [
    partition.name,
  ];
  const limits = partitions.flatMap(({ name, maxTimeMs = Infinity }) =>
    listed.includes(name) ? maxTimeMs : [],
  );
  const maxTimeMs = Math.min(...limits, accounting?.timeMs?.amount ?? Infinity);
  const callLimitMs =
    parseTimeLimit(cluster.walltime) ?? Math.min(partition.defaultTimeMs ?? Infinity, maxTimeMs);
  if (shape.isJobPerCall || callLimitMs >= maxTimeMs)
    return { callLimitMs, jobLimitMs: callLimitMs };
  return { callLimitMs, jobLimitMs: Math.min(callLimitMs + siteLimits.scriptExtraMs, maxTimeMs) };
}

/** Requests nothing if a directive such as `--mem=0` decides, or if the site's default is not known. */
function memoryOf(setup: Setup, { cpusPerNode, hasMemoryPerCpu }: Shape, facts: SizeFacts) {
  const { defMemPerCpuMib, defMemPerNodeMib } = facts.partition;
  const memoryMib = setup.call?.memoryMib ?? (defMemPerCpuMib && defMemPerCpuMib * cpusPerNode);
  const ownMib = mapLimits.workerBytes / mib + (setup.coordinatorMib ?? 0);
  const { jobMib } = withCoordinator({ memoryMib, cores: cpusPerNode }, ownMib, facts);
  const isDirected = !setup.call && lastMemoryOption(setup.cluster.jobExtraDirectives ?? []);
  if (jobMib === null || isDirected || facts.skipsMemory) return { directives: [], prologue: [] };
  const [option, variable, parts] =
    hasMemoryPerCpu && memoryMib !== null
      ? ["--mem-per-cpu", "SLURM_MEM_PER_CPU", cpusPerNode]
      : ["--mem", "SLURM_MEM_PER_NODE", 1];
  const callMib = Math.floor((memoryMib ?? defMemPerNodeMib ?? jobMib) / parts);
  return {
    directives: [`${option}=${Math.floor(jobMib / parts)}M`],
    // Scripts size heaps and `srun` sizes steps by this variable, so it must not include acme's share.
    prologue: [`[ -z "$${variable}" ] || export ${variable}=${callMib}`],
  };
}
