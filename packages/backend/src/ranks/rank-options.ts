// What may be said about the processes of a launcher, how many threads their models use, and whether the launcher
// has left them the cores for it. Must not know what the processes do.
import { availableParallelism, cpus } from "node:os";
import type { Launcher } from "@acme/mpi";

/** What may be said about the processes of a launcher: all defaults suit a plain `mpirun`. */
export interface RankOptions {
  /** Processes that make each call together, and talk through `comm`; default 1. */
  readonly processPerModel?: number | undefined;
  /** Threads that a model uses: sets `OMP_NUM_THREADS` for it. Default: what the environment says. */
  readonly threadsPerRank?: number | undefined;
  /** Folder that all ranks see, through which they find each other; default: the working folder. */
  readonly sharedFolder?: string | undefined;
  /** Name or address of the machine that runs the program, as other ranks or executors know it. */
  readonly host?: string | undefined;
  /** Network interface for what ranks say to each other, such as `"ib0"`. */
  readonly interface?: string | undefined;
  /** Milliseconds for all ranks to come; default 60 000. */
  readonly timeoutMs?: number | undefined;
  /**
   * true (default): on SIGTERM the program waits a moment, to name a rank that has died, unless it listens
   * for that signal itself. false: its signals are left alone.
   */
  readonly handleSignals?: boolean | undefined;
}

/**
 * For the processes that run models, which have the environment of this one. Workers would otherwise allow
 * libraries one thread each; those that have a setting of their own go by that first.
 */
export function setThreads(threads: number | undefined): void {
  if (threads === undefined) return;
  process.env.OMP_NUM_THREADS = String(threads);
  process.env.MKL_NUM_THREADS ??= String(threads);
  process.env.OPENBLAS_NUM_THREADS ??= String(threads);
}

const optionFor: Readonly<Record<Launcher["kind"], (threads: number) => string>> = {
  openmpi: (threads) => `mpirun --map-by slot:PE=${threads}`,
  pmi: (threads) => `mpiexec -bind-to core:${threads} (srun: --cpus-per-task=${threads})`,
  slurm: (threads) => `srun --cpus-per-task=${threads}`,
};

/** What to tell people; undefined: there are enough cores. */
export function boundTooTightly(
  { kind, rank }: Launcher,
  threads: number,
  { bound = availableParallelism(), machine = cpus().length } = {},
): string | undefined {
  if (bound >= threads) return undefined;
  const cores = bound === 1 ? "1 core" : `${bound} cores`;
  const has = `rank ${rank} has ${cores} for ${threads} threads`;
  return machine < threads
    ? `${has}, and its machine has only ${machine}: give a smaller threadsPerRank`
    : `${has}, as its launcher bound it: start it with ${optionFor[kind](threads)}`;
}
