// Reads this process's rank, role and resources from the environment that `srun` sets. Also defines the
// options of `SLURMRunner`.
import { NotUnderSrunError, WorldTooSmallError } from "../errors.js";

export type Role = "scheduler" | "client" | "worker";

/** The position of a process within a {@link SLURMRunner}. */
export interface RunnerWorld {
  /** Id of the SLURM job. */
  readonly jobId: string;
  /** Id of the job step; each step forms its own cluster. */
  readonly stepId: string;
  /** Number of times the job was requeued. */
  readonly restarts: number;
  /** Rank of this process, starting at 0. */
  readonly rank: number;
  /** Number of processes that were started. */
  readonly size: number;
  /** Whether this process is the scheduler, the client or a worker. */
  readonly role: Role;
  /** Number of worker processes. */
  readonly nWorkers: number;
}

type Environment = Readonly<Record<string, string | undefined>>;

/**
 * @param hasClient - whether one process runs the user's program
 * @throws NotUnderSrunError, WorldTooSmallError
 */
export function readWorld(env: Environment, hasClient: boolean): RunnerWorld {
  const names = ["SLURM_JOB_ID", "SLURM_STEP_ID", "SLURM_PROCID", "SLURM_NTASKS"] as const;
  const missing = names.filter((name) => env[name] === undefined || env[name] === "");
  if (missing.length > 0) throw new NotUnderSrunError(missing);
  const [jobId = "", stepId = "", rank, size] = names.map((name) => env[name]);
  const nonWorkerCount = hasClient ? 2 : 1;
  const world = { rank: Number(rank), size: Number(size), nWorkers: Number(size) - nonWorkerCount };
  if (world.nWorkers < 1) throw new WorldTooSmallError(world.size, nonWorkerCount + 1);
  const restarts = Number(env.SLURM_RESTART_COUNT ?? 0);
  return { ...world, jobId, stepId, restarts, role: roleForRank(world.rank, hasClient) };
}

function roleForRank(rank: number, hasClient: boolean): Role {
  if (rank === 0) return "scheduler";
  return rank === 1 && hasClient ? "client" : "worker";
}

/** Identifies one run. The restart count is needed because a requeued job keeps its id. */
export interface RunIdentity {
  /** The job id and step id, as `job.step`. */
  readonly jobId: string;
  readonly restarts: number;
}

export const runIdentity = ({ jobId, stepId, restarts }: RunnerWorld): RunIdentity => ({
  jobId: `${jobId}.${stepId}`,
  restarts,
});

/** Substitutes `{job_id}` and `{step_id}` in a path. */
export function expandPathTemplate(path: string, { jobId, stepId }: RunnerWorld): string {
  const values = new Map([
    ["job_id", jobId],
    ["step_id", stepId],
  ]);
  return path.replace(/\{(\w+)\}/g, (all, name) => values.get(name) ?? all);
}

/** Returns the cores and memory allocated to each process. The memory is null if SLURM does not allocate it. */
export function processResources(env: Environment): { cores: number; memoryMib: number | null } {
  const cores = Math.max(1, Number(env.SLURM_CPUS_PER_TASK ?? 1));
  const perCpu = Number(env.SLURM_MEM_PER_CPU ?? 0);
  if (perCpu > 0) return { cores, memoryMib: perCpu * cores };
  const perNode = Number(env.SLURM_MEM_PER_NODE ?? 0);
  if (perNode === 0) return { cores, memoryMib: null };
  // The variable looks like `2(x3),1`. Use the node with the most tasks.
  const counts = (env.SLURM_STEP_TASKS_PER_NODE ?? "1").replace(/\(x\d+\)/g, "").split(",");
  return { cores, memoryMib: Math.floor(perNode / Math.max(1, ...counts.map(Number))) };
}

/** Options of {@link SLURMRunner.run}. */
export interface RunnerOptions {
  /**
   * Path of the temporary scheduler file, on a shared file system; `{job_id}` and `{step_id}` are substituted. Default:
   * `scheduler-{job_id}.{step_id}.json` in the working directory.
   */
  readonly schedulerFile?: string | undefined;
  /** Milliseconds to wait for the scheduler file, the workers and the client; default 120,000. */
  readonly timeoutMs?: number | undefined;
  /** Name or address of the scheduler's machine, as the others know it. */
  readonly host?: string | undefined;
  /** Network interface that the scheduler listens on, such as `"ib0"`. */
  readonly schedulerInterface?: string | undefined;
  /** Network interface of workers. */
  readonly interface?: string | undefined;
  /** Tasks that a worker runs at once; default: the cores that SLURM gave to each process. */
  readonly nthreads?: number | undefined;
  /** Memory of a worker, such as `"4 GB"`; default: what SLURM gave to each process, if it did. */
  readonly memoryLimit?: string | number | undefined;
  /** Folder for data spilled to disk. */
  readonly localDirectory?: string | undefined;
  /** Extra arguments for `acme-worker`. */
  readonly workerExtraArgs?: readonly string[] | undefined;
  /** Minimum level of the log messages printed to stderr; default `"warn"`. */
  readonly logLevel?: "info" | "warn" | "error" | "silent" | undefined;
  /** Whether to ignore SIGUSR1, which would otherwise open Node's debugger; default true. */
  readonly handleSignals?: boolean | undefined;
}

export const runnerDefaults = Object.freeze({
  schedulerFile: "scheduler-{job_id}.{step_id}.json",
  timeoutMs: 120_000,
  /** Interval between checks for the scheduler file. */
  pollMs: 200,
  /** Interval at which the scheduler process checks which clients and workers are connected. */
  watchMs: 500,
  /** How long to wait after the scheduler has dropped the client, which it does only after its own delay. */
  clientGoneMs: 2_000,
});
