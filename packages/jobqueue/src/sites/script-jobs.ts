// When a map runs a user's batch script, the script's own directives request CPUs, tasks and GPUs. `fitScriptJobs`
// adds memory for acme's processes, and time so that one job can make further calls. It adds them only as far as
// the site's limits allow, and only if SLURM still accepts the job for the same partition.
import { isDeepStrictEqual } from "node:util";
import { type ProvideOptions, workerOverheadBytes } from "@acme/futures";
import { formatWalltime, pluralize } from "@acme/runtime/text";
import { exportScriptJob, exportScriptThreads } from "@acme/runtime/values";
import type { JobQueueOptions } from "../cluster-options.js";
import { isSkipped } from "../drivers/script-text.js";
import { lastMemoryOption, lastValue, requestedGpus } from "../drivers/slurm/sbatch-options.js";
import { type JobSize, partitionText, type SizingContext } from "./job-size.js";
import { siteLimits } from "./limits.js";
import { mib, withCoordinator } from "./memory-request.js";
import { type Partition, parseTimeLimit } from "./partitions/partitions.js";
import type { SubmissionTest, TestAnswer } from "./partitions/test-submission.js";
import type { Setup } from "./setup-options.js";

type ScriptShape = NonNullable<ProvideOptions["script"]>;

interface ScriptContext extends SizingContext {
  readonly partitions: readonly Partition[];
  /** From the configuration. */
  readonly prologue: readonly string[];
  readonly skip: readonly string[];
}

interface ScriptJobs {
  readonly setup: Setup;
  readonly shape: ScriptShape;
  readonly context: ScriptContext;
}

/** What acme may add to the script's own request. */
interface Extras {
  readonly time: boolean;
  readonly memory: boolean;
}

/** In order of preference. Without the memory a call may be killed; without the time it only needs its own job. */
const allExtras: readonly Extras[] = [
  { time: true, memory: true },
  { time: false, memory: true },
  { time: true, memory: false },
];

/** Returns what the script itself asks for. */
export function scriptRequest(setup: Setup, shape: ScriptShape, skip: readonly string[]) {
  const memoryMib = isSkipped("--mem", setup.cluster.jobDirectivesSkip ?? skip)
    ? undefined
    : setup.call?.memoryMib;
  return {
    ...{ processes: 1, cores: setup.coresPerWorker ?? 1 },
    // Only SLURM limits the memory. A nanny would kill the script before it reaches its limit.
    memory: false as const,
    jobDirectivesSkip: [...skip, "-n", "-N", "--cpus-per-task"],
    jobExtraDirectives: [
      ...(setup.cluster.jobExtraDirectives ?? []),
      ...(memoryMib === undefined ? [] : [memoryDirective(memoryMib, shape)]),
    ],
    // The driver recognizes a script's job by this line, and hides the `SBATCH_*` variables from a test too.
    jobScriptPrologue: [exportScriptJob(0, 0)],
  } satisfies JobQueueOptions;
}

/**
 * Returns the size with the most extras that SLURM treats like the script's own request. The limits that we
 * can read do not show a submit plugin's rules, or which nodes a job may use.
 *
 * @param knownAnswer - SLURM's answer to {@link scriptRequest}, if it has been asked
 */
export async function fitScriptJobs(
  jobs: ScriptJobs,
  test: SubmissionTest,
  knownAnswer?: TestAnswer,
): Promise<JobSize> {
  const baseSize = sizeScriptJobs(jobs, { time: false, memory: false });
  const sizes = allExtras.map((extras) => sizeScriptJobs(jobs, extras));
  const [fullSize = baseSize] = sizes;
  if (isDeepStrictEqual(fullSize.options, baseSize.options)) return fullSize;
  const { partition } = knownAnswer ?? (await test(baseSize.options));
  if (partition === undefined) return fullSize;
  const triedSizes = [baseSize];
  for (const size of sizes) {
    if (triedSizes.some(({ options }) => isDeepStrictEqual(options, size.options))) continue;
    triedSizes.push(size);
    const answer = await test(size.options);
    // A busy controller says nothing about the job.
    if (answer.partition === partition || answer.failure?.transient) return size;
  }
  return baseSize;
}

function sizeScriptJobs({ setup, shape, context }: ScriptJobs, extras: Extras): JobSize {
  const { nWorkers, cluster } = setup;
  const { callLimitMs, jobLimitMs: extendedLimitMs } = timeLimits(setup, shape, context);
  const jobLimitMs = extras.time ? extendedLimitMs : callLimitMs;
  const requested = scriptRequest(setup, shape, context.skip);
  const memory = extras.memory ? addedMemory(setup, shape, context) : undefined;
  const extraDirectives = cluster.jobExtraDirectives ?? [];
  const memoryDirectives = memory
    ? [memory.directive]
    : requested.jobExtraDirectives.slice(extraDirectives.length);
  // One call's OOM must not kill the worker, and a coordinator beside it. Releases without `OOMKillStep`
  // reject this option.
  const guardsOom =
    context.endsJobsOnOom && !extraDirectives.some((line) => line.includes("--oom-kill-step"));
  const options = {
    ...{ ...requested, nWorkers },
    ...(jobLimitMs > callLimitMs && { walltime: jobLimitMs / 1_000 }),
    jobExtraDirectives: [
      ...(guardsOom ? ["--oom-kill-step=0"] : []),
      ...extraDirectives,
      ...memoryDirectives,
    ],
    jobScriptPrologue: [
      exportScriptJob(callLimitMs, jobLimitMs),
      ...(memory ? [memory.prologue] : []),
      // `srun` would inherit the 0, and the other tasks of a step would wait for the killed one.
      ...(guardsOom ? ["export SLURM_OOM_KILL_STEP=1"] : []),
      ...[cluster.jobScriptPrologue ?? context.prologue].flat(),
      exportScriptThreads,
    ],
  };
  const isLimited = Number.isFinite(jobLimitMs);
  const sizeFlags = [
    ...memoryDirectives,
    ...(isLimited ? [`--time=${formatWalltime(jobLimitMs / 1_000)}`] : []),
  ];
  const lacksTime = isLimited && jobLimitMs === callLimitMs && !shape.isJobPerCall;
  const text =
    `${pluralize(nWorkers, "job")}${partitionText(context)}` +
    (sizeFlags.length > 0 ? ` with ${sizeFlags.join(" ")}` : "") +
    (lacksTime ? "; no more time is allowed there, so calls cannot share jobs" : "");
  return { options, text, warnings: [] };
}

/** Returns the script's own time limit, which applies to each call, and the job's limit with acme's extra time. */
function timeLimits(
  { cluster }: Setup,
  shape: ScriptShape,
  { partition, partitions, accounting }: ScriptContext,
) {
  // The added time must not exclude a job from any partition of a list.
  const partitionNames = lastValue(cluster.jobExtraDirectives ?? [], ["--partition"])?.split(
    ",",
  ) ?? [partition.name];
  const limits = partitions.flatMap(({ name, maxTimeMs = Infinity }) =>
    partitionNames.includes(name) ? maxTimeMs : [],
  );
  const maxTimeMs = Math.min(...limits, accounting?.timeMs?.amount ?? Infinity);
  const callLimitMs =
    parseTimeLimit(cluster.walltime) ?? Math.min(partition.defaultTimeMs ?? Infinity, maxTimeMs);
  if (shape.isJobPerCall || callLimitMs >= maxTimeMs)
    return { callLimitMs, jobLimitMs: callLimitMs };
  return { callLimitMs, jobLimitMs: Math.min(callLimitMs + siteLimits.scriptExtraMs, maxTimeMs) };
}

const memoryDirective = (
  memoryMib: number,
  { hasMemoryPerCpu, cpusPerNode }: ScriptShape,
): string =>
  hasMemoryPerCpu ? `--mem-per-cpu=${Math.floor(memoryMib / cpusPerNode)}M` : `--mem=${memoryMib}M`;

/**
 * Returns the request that includes memory for acme's processes. Undefined if nothing can be added: if a
 * directive such as `--mem=0` or `--mem-per-gpu` decides, if the site's default is not known, or at a limit.
 */
function addedMemory(setup: Setup, shape: ScriptShape, context: SizingContext) {
  const { cpusPerNode } = shape;
  const { call, cluster } = setup;
  const directives = cluster.jobExtraDirectives ?? [];
  if (context.skipsMemory || (!call && lastMemoryOption(directives))) return undefined;
  const isPerNode = call !== undefined && !shape.hasMemoryPerCpu;
  if (!isPerNode && isSizedBySlurm(directives, context)) return undefined;
  const { defMemPerCpuMib, defMemPerNodeMib } = context.partition;
  const memoryMib = call?.memoryMib ?? (defMemPerCpuMib && defMemPerCpuMib * cpusPerNode);
  // The job must still fit the smallest whole node that the script fits.
  const spareMibByNode = context.wholeNodes.map((node) => node.memoryMib - (memoryMib ?? 0));
  const overheadMib = workerOverheadBytes / mib + (setup.coordinatorMib ?? 0);
  const wantedMib = Math.min(overheadMib, ...spareMibByNode.filter((left) => left >= 0));
  const { jobMib, addedMib } = withCoordinator(
    { memoryMib, cores: cpusPerNode },
    wantedMib,
    context,
  );
  if (jobMib === null || addedMib === 0) return undefined;
  const hasMemoryPerCpu = shape.hasMemoryPerCpu && memoryMib !== null;
  const [variable, divisor] = hasMemoryPerCpu
    ? ["SLURM_MEM_PER_CPU", cpusPerNode]
    : ["SLURM_MEM_PER_NODE", 1];
  const callMib = Math.floor((memoryMib ?? defMemPerNodeMib ?? jobMib) / divisor);
  return {
    directive: memoryDirective(jobMib, { ...shape, hasMemoryPerCpu }),
    // Scripts size heaps and `srun` sizes steps by this variable, so it must not include acme's share.
    prologue: `[ -z "$${variable}" ] || export ${variable}=${callMib}`,
  };
}

/**
 * Whether SLURM works out a job's CPUs or default memory from its nodes or GPUs. It would multiply an
 * addition per CPU by a number that we do not know, and a memory option would replace `DefMemPerGPU`.
 */
function isSizedBySlurm(directives: readonly string[], context: SizingContext): boolean {
  const hasGpus = requestedGpus(directives) ?? lastValue(directives, ["--gpus-per-socket"]);
  return (
    context.wholeNodes.length > 0 ||
    lastValue(directives, ["--cpus-per-gpu", "--ntasks-per-gpu", "--mincpus"]) !== undefined ||
    Boolean(hasGpus && context.hasGpuDefaults)
  );
}
