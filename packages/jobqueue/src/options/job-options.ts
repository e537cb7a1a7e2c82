// The options of one job, as users give them. Every one may also come from the configuration,
// under dask-jobqueue's name for it; what they come to is a `ResolvedJob`.

/** Options of the jobs of a cluster. What is not given comes from the configuration. */
export interface JobOptions {
  /** Cores of one job; tasks that one job runs at once. */
  cores?: number | undefined;
  /** Memory of one job, such as `"24 GB"`; false: ask for none. */
  memory?: string | number | false | undefined;
  /** Worker processes that share a job; default 1. */
  processes?: number | undefined;
  /** Partition or queue. */
  queue?: string | undefined;
  account?: string | undefined;
  /** The project of Grid Engine, LSF and OAR; where there are accounts, an older name of theirs. */
  project?: string | undefined;
  /**
   * Seconds, or a text: `"02:00:00"`, `"1-12:00"`, `"90 min"`, or what the batch system takes it for,
   * for which `"90"` may be minutes. Default: the queue's own.
   */
  walltime?: string | number | undefined;
  /**
   * Cores to ask for, if not those that are used. What is more than `cores` is for the threads of
   * numeric libraries: `OMP_NUM_THREADS` and its like are set to it unless you set them.
   */
  jobCpu?: number | undefined;
  /**
   * Memory to ask for, as the batch system writes it, if not `memory`. LSF: bytes, unless there is a
   * unit.
   */
  jobMemory?: string | undefined;
  /** PBS, Moab, SGE and OAR: what to ask for instead of cores and memory. */
  resourceSpec?: string | undefined;
  /**
   * GPUs of one job. Its workers announce them as the resource `GPU`, and each worker and slot sees
   * its share in `CUDA_VISIBLE_DEVICES`. With `resourceSpec` PBS asks for what that says instead.
   */
  gpus?: number | undefined;
  /** Name of the job in the batch system. */
  jobName?: string | undefined;
  /** Further lines for the batch system, without their prefix. */
  jobExtraDirectives?: readonly string[] | undefined;
  /** Names of options whose line is left out, such as `"-t"` or `"--mem"`. */
  jobDirectivesSkip?: readonly string[] | undefined;
  /** Shell lines before the worker. */
  jobScriptPrologue?: readonly string[] | undefined;
  /** Shell lines after the worker. */
  jobScriptEpilogue?: readonly string[] | undefined;
  shebang?: string | undefined;
  /**
   * Where the jobs' own output goes: a folder that nodes see as well. PBS and SGE fill in variables of
   * the node, SLURM does not. False: nowhere.
   */
  logDirectory?: string | false | undefined;
  /** Where workers spill; may hold variables that the node's shell fills in. */
  localDirectory?: string | undefined;
  /** Network interface of the workers. */
  interface?: string | undefined;
  /** Variables for the workers. */
  env?: Readonly<Record<string, string | number>> | undefined;
  /** Seconds, or `"2 min"`, after which a worker that finds no scheduler gives up. */
  deathTimeout?: string | number | undefined;
  /** Whether a nanny restarts crashed workers within a job; default true. */
  nanny?: boolean | undefined;
  /** Further arguments of `acme-worker`. */
  workerExtraArgs?: readonly string[] | undefined;
  /**
   * Unmodified `dask worker`s in every job, beside ours; default: none. They share the job's cores
   * and memory with ours.
   */
  python?:
    | {
        /** Worker processes of each job. */
        readonly workers: number;
        /** The interpreter on the nodes, which has `distributed`; default `"python3"`. */
        readonly executable?: string | undefined;
        /** Default 1. */
        readonly threadsPerWorker?: number | undefined;
      }
    | undefined;
  /** Absolute path of node on the nodes; default: this process's own. */
  nodePath?: string | undefined;
  /** Let the batch system start a job again after preemption or a node's failure. */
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

export interface ResolvedJob {
  readonly jobName: string;
  readonly cores: number;
  readonly processes: number;
  /** Of the whole job; null: no memory is asked for and workers have no limit. */
  readonly memoryBytes: number | null;
  readonly queue: string | null;
  readonly account: string | null;
  readonly project: string | null;
  readonly walltimeMs: number | null;
  /** As it was written; null: made from `walltimeMs`. */
  readonly walltime: string | null;
  readonly jobCpu: number | null;
  readonly jobMemory: string | null;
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
  /** Workers of Python's beside ours; null: none. */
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

/** Cores of each worker process of a job. */
export const threadsPerWorker = (job: ResolvedJob): number =>
  Math.max(1, Math.floor(job.cores / job.processes));

/** Cores that one task may use: those asked for, shared out among all that run at once. */
export const coresPerTask = (job: ResolvedJob): number =>
  Math.max(1, Math.floor((job.jobCpu ?? job.cores) / (job.processes * threadsPerWorker(job))));

/** The Python workers that one job more would bring. */
interface ExpectedPython extends Pick<PythonJob, "workers" | "threadsPerWorker"> {
  /** Their names tell their job; if not, any Python worker may be of this cluster. */
  readonly areNamed: boolean;
}

/** A prologue may start anything: its Python workers are taken to be as many and as large as ours. */
export function expectedPython(job: ResolvedJob): ExpectedPython | null {
  if (job.python !== null) return { ...job.python, areNamed: true };
  if (job.prologue.length === 0) return null;
  return { workers: job.processes, threadsPerWorker: threadsPerWorker(job), areNamed: false };
}
