// What is asked of a cluster that is started for somebody who names none.
// Must not know which providers there are.
import type { All } from "./known-options.js";

/** What one call needs of its worker. */
export interface CallNeeds {
  readonly cpus?: number | undefined;
  /** With what the worker itself takes. */
  readonly memoryBytes?: number | undefined;
  readonly gpus?: number | undefined;
}

/** What the jobs of a cluster ask for that is started for a map. */
export interface JobWish {
  /**
   * `"slurm"`, `"pbs"`, `"sge"`, `"lsf"`, `"moab"`, `"htcondor"`, `"oar"`, or the name of another provider.
   * Default: SLURM where it answers, else this machine.
   */
  readonly batchSystem?: string | undefined;
  /** Time limit of each job, such as `"2:00:00"` or `"90 min"`, or seconds; default: the queue's own. */
  readonly walltime?: string | number | undefined;
  /** Calls that are killed at that limit run again in jobs of twice the time, up to this much. */
  readonly maxWalltime?: string | number | undefined;
  /** That the jobs are charged to. */
  readonly account?: string | undefined;
  /** Shell lines that run in each job before its worker, such as `"module load fsl"`. */
  readonly prologue?: string | readonly string[] | undefined;
  /** Further directives of the jobs, such as `"--constraint=avx512"`. */
  readonly jobOptions?: string | readonly string[] | undefined;
}

/** @internal A cluster whose jobs outlive this process, for the next one that starts it under this name. */
export interface KeptCluster {
  readonly name: string;
  /** Where its jobs are recorded. */
  readonly folder: string;
}

/** What a provider is asked for. */
export interface ProvideOptions extends JobWish {
  /** Each worker is to be of this size; undefined: of the usual one. */
  readonly needs?: CallNeeds | undefined;
  /** Workers wanted; undefined leaves it to the provider. */
  readonly workers?: number | undefined;
  /** How many calls there are to make: more workers would have nothing to do. */
  readonly calls?: number | undefined;
  /** Part of a cluster of machines; where there are none, it means nothing. */
  readonly partition?: string | undefined;
  /** Memory of one worker, such as `"8 GB"`. */
  readonly memPerWorker?: string | number | undefined;
  /** Name or address of this machine, as workers on others know it. */
  readonly host?: string | undefined;
  /** Network interface between the machines, such as `"ib0"`. */
  readonly interface?: string | undefined;
  /** Seconds that the first worker may take; undefined: as long as its job waits in the queue. */
  readonly setupTimeout?: number | undefined;
  /** false: nobody is asked what to do when it takes longer, also on a terminal. */
  readonly interactive?: boolean | undefined;
  /** Finds out what memory a worker needs, by a few calls here; undefined: nobody can tell. */
  readonly estimateMemory?: (() => Promise<number | undefined>) | undefined;
  /** @internal */
  readonly kept?: KeptCluster | undefined;
  /** The cluster is closed at once: its jobs are submitted, and not waited for. */
  readonly isTrial?: boolean | undefined;
  /** Print nothing about the start. */
  readonly isQuiet?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
}

export const provideNames = Object.keys({
  needs: true,
  batchSystem: true,
  walltime: true,
  maxWalltime: true,
  kept: true,
  isTrial: true,
  account: true,
  prologue: true,
  jobOptions: true,
  workers: true,
  calls: true,
  partition: true,
  memPerWorker: true,
  host: true,
  interface: true,
  setupTimeout: true,
  interactive: true,
  estimateMemory: true,
  isQuiet: true,
  signal: true,
} satisfies All<ProvideOptions>);
