// The options of a batch job, and their resolved form `ResolvedJob`. Options may also come from the
// configuration, under dask-jobqueue's names.

/** Options of a cluster's batch jobs. Defaults come from the configuration. */
export interface JobOptions {
  /** Number of cores per job, which is also the number of tasks it runs at once. */
  cores?: number | undefined;
  /** Memory per job, such as `"24 GB"`; false requests none. */
  memory?: string | number | false | undefined;
  /** Number of worker processes per job; default 1. */
  processes?: number | undefined;
  /** Partition or queue to submit to. */
  queue?: string | undefined;
  /** Account to charge the jobs to. */
  account?: string | undefined;
  /** Project for Grid Engine, LSF and OAR; elsewhere an older alias of `account`. */
  project?: string | undefined;
  /**
   * Time limit per job, in seconds or as text: `"02:00:00"`, `"1-12:00"`, `"90 min"`, or the batch system's own format,
   * in which `"90"` may mean minutes. Default: the queue's.
   */
  walltime?: string | number | undefined;
  /** Number of cores to request, if not `cores`. Extra cores go to numeric libraries through `OMP_NUM_THREADS`. */
  jobCpu?: number | undefined;
  /** Memory to request, in the batch system's format, if not `memory`. For LSF, a plain number means bytes. */
  jobMemory?: string | undefined;
  /** @internal Bytes to request on top of `memory`, which the workers may not use. */
  coordinatorBytes?: number | undefined;
  /** @internal The CPUs that each job gets whatever it requests, where nodes are not shared. */
  allocatedCpus?: number | undefined;
  /** Resource request that replaces cores and memory (PBS, Moab, SGE and OAR). */
  resourceSpec?: string | undefined;
  /**
   * Number of GPUs per job, offered as the resource `GPU` and divided among workers and slots through
   * `CUDA_VISIBLE_DEVICES`. On PBS, `resourceSpec` overrides the request.
   */
  gpus?: number | undefined;
  /** Name of the job in the batch system. */
  jobName?: string | undefined;
  /** Extra job directives, without their prefix (such as `#SBATCH`). */
  jobExtraDirectives?: readonly string[] | undefined;
  /** Generated directives to omit, by option name, such as `"-t"` or `"--mem"`. */
  jobDirectivesSkip?: readonly string[] | undefined;
  /** Shell lines to run before the worker starts, such as `module load`. */
  jobScriptPrologue?: readonly string[] | undefined;
  /** Shell lines to run after the worker exits. */
  jobScriptEpilogue?: readonly string[] | undefined;
  /** First line of the job script, which names its interpreter. */
  shebang?: string | undefined;
  /** Shared folder for the job logs, or false for none. PBS and SGE expand node variables in it; SLURM does not. */
  logDirectory?: string | false | undefined;
  /** Folder for data spilled to disk; shell variables in it are expanded on the node. */
  localDirectory?: string | undefined;
  /** Network interface of the workers. */
  interface?: string | undefined;
  /** Environment variables for the workers. */
  env?: Readonly<Record<string, string | number>> | undefined;
  /** Time after which a worker that cannot reach the scheduler exits, in seconds or such as `"2 min"`. */
  deathTimeout?: string | number | undefined;
  /** Whether a nanny restarts crashed workers within a job; default true. */
  nanny?: boolean | undefined;
  /** Extra arguments for `acme-worker`. */
  workerExtraArgs?: readonly string[] | undefined;
  /** Python `dask worker` processes to start in every job, sharing its cores and memory; default: none. */
  python?:
    | {
        /** Worker processes of each job. */
        readonly workers: number;
        /** The interpreter on the nodes, which has `distributed`; default `"python3"`. */
        readonly executable?: string | undefined;
        /** Tasks that each worker runs at once; default 1. */
        readonly threadsPerWorker?: number | undefined;
      }
    | undefined;
  /** Absolute path of the Node executable on the compute nodes; default: that of this process. */
  nodePath?: string | undefined;
  /** Whether the batch system may requeue a job after preemption or node failure. */
  requeue?: boolean | undefined;
  /** Abstract resources of each worker. */
  resources?: Readonly<Record<string, number>> | undefined;
  /** HTCondor: disk space of one job, such as `"10 GB"`. */
  disk?: string | number | undefined;
  /** HTCondor: further arguments of `condor_submit`. */
  submitCommandExtra?: readonly string[] | undefined;
  /** HTCondor: further arguments of `condor_rm`. */
  cancelCommandExtra?: readonly string[] | undefined;
  /** OAR: the property of a node in which the site keeps the memory of each core, in MiB. */
  memoryPerCorePropertyName?: string | undefined;
  /** LSF: the unit of its limits, such as `"mb"`; default: what its own configuration says. */
  lsfUnits?: string | undefined;
  /** LSF: whether `bsub` reads the script from standard input; default true. */
  useStdin?: boolean | undefined;
}

/** `JobOptions` after validation, with the configuration and defaults applied; see resolve-job.ts. */
export interface ResolvedJob {
  readonly jobName: string;
  readonly cores: number;
  readonly processes: number;
  /** Memory of the whole job. If null, none is requested and workers have no limit. */
  readonly memoryBytes: number | null;
  readonly queue: string | null;
  readonly account: string | null;
  readonly project: string | null;
  readonly walltimeMs: number | null;
  /** The time limit as the user wrote it. If null, it is formatted from `walltimeMs`. */
  readonly walltime: string | null;
  readonly jobCpu: number | null;
  readonly jobMemory: string | null;
  /** Memory for the process that drives a detached run. It is added to `memoryBytes`, unless `jobMemory` is set. */
  readonly coordinatorBytes?: number | undefined;
  readonly allocatedCpus?: number | undefined;
  readonly resourceSpec: string | null;
  readonly gpus: number;
  readonly directives: readonly string[];
  readonly skip: readonly string[];
  readonly prologue: readonly string[];
  readonly epilogue: readonly string[];
  readonly shebang: string;
  readonly logDirectory: string | null;
  readonly localDirectory: string | null;
  readonly interface: string | null;
  readonly env: Readonly<Record<string, string>>;
  readonly deathTimeoutMs: number;
  readonly nanny: boolean;
  readonly workerExtraArgs: readonly string[];
  readonly nodePath: string;
  /** Python workers to run alongside acme's, or null for none. */
  readonly python: PythonJob | null;
  readonly requeue: boolean;
  readonly resources: Readonly<Record<string, number>>;
  readonly diskBytes: number | null;
  readonly submitCommandExtra: readonly string[];
  readonly cancelCommandExtra: readonly string[];
  readonly memoryPerCorePropertyName: string | null;
  readonly lsfUnits: string | null;
  readonly useStdin: boolean;
}

/** Unmodified `dask worker`s of a job. */
interface PythonJob {
  readonly workers: number;
  readonly executable: string;
  readonly threadsPerWorker: number;
}

/** Returns the memory to request from the batch system, or null for none. */
export const requestedBytes = ({ memoryBytes, coordinatorBytes = 0 }: ResolvedJob) =>
  memoryBytes === null ? null : memoryBytes + coordinatorBytes;

/** Cores of each worker process of a job. */
export const threadsPerWorker = (job: ResolvedJob): number =>
  Math.max(1, Math.floor(job.cores / job.processes));

/** Returns the cores per task: the requested cores divided by the number of concurrent tasks. */
export const coresPerTask = (job: ResolvedJob): number =>
  Math.max(1, Math.floor((job.jobCpu ?? job.cores) / (job.processes * threadsPerWorker(job))));

/** The Python workers that each additional job provides. */
interface ExpectedPython extends Pick<PythonJob, "workers" | "threadsPerWorker"> {
  /** Whether their names identify their job. If not, any Python worker may belong to this cluster. */
  readonly areNamed: boolean;
}

/**
 * Estimates a job's Python workers. A prologue may start some, which are assumed to match ours in number
 * and size.
 */
export function expectedPython(job: ResolvedJob): ExpectedPython | null {
  if (job.python !== null) return { ...job.python, areNamed: true };
  if (job.prologue.length === 0) return null;
  return { workers: job.processes, threadsPerWorker: threadsPerWorker(job), areNamed: false };
}
