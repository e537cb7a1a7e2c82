// The options for running under a launcher. Also sets the number of threads per rank, and checks that the
// launcher has bound each rank to enough cores.
import { availableParallelism, cpus } from "node:os";
import type { Launcher } from "@acme/mpi";

/** Options for running under an MPI launcher. The defaults suit a plain `mpirun`. */
export interface RankOptions {
  /** Number of processes that run each call together and communicate through `comm`; default 1. */
  readonly processPerModel?: number | undefined;
  /** Number of threads per rank; sets `OMP_NUM_THREADS`. Default: from the environment. */
  readonly threadsPerRank?: number | undefined;
  /** Shared folder through which the ranks find each other; default: the working directory. */
  readonly sharedFolder?: string | undefined;
  /** Name or address of the machine that runs the program, as other ranks or executors know it. */
  readonly host?: string | undefined;
  /** Network interface for communication between ranks, such as `"ib0"`. */
  readonly interface?: string | undefined;
  /** Milliseconds to wait for all ranks to connect; default 60,000. */
  readonly timeoutMs?: number | undefined;
  /** Whether to delay exit briefly on an unhandled SIGTERM, to report which rank died; default true. */
  readonly handleSignals?: boolean | undefined;
}

/**
 * Sets the thread counts of numerical libraries in the environment, which workers inherit. Workers would
 * otherwise limit each library to one thread. MKL and OpenBLAS prefer their own variables to
 * `OMP_NUM_THREADS`.
 */
export function setThreads(threads: number | undefined): void {
  if (threads === undefined) return;
  process.env.OMP_NUM_THREADS = String(threads);
  process.env.MKL_NUM_THREADS ??= String(threads);
  process.env.OPENBLAS_NUM_THREADS ??= String(threads);
}

const bindingCommands: Readonly<Record<Launcher["kind"], (threads: number) => string>> = {
  openmpi: (threads) => `mpirun --map-by slot:PE=${threads}`,
  pmi: (threads) => `mpiexec -bind-to core:${threads} (srun: --cpus-per-task=${threads})`,
  slurm: (threads) => `srun --cpus-per-task=${threads}`,
};

/** Returns a warning if the rank has fewer cores than threads, and otherwise undefined. */
export function coreBindingWarning(
  { kind, rank }: Launcher,
  threads: number,
  { bound = availableParallelism(), machine = cpus().length } = {},
): string | undefined {
  if (bound >= threads) return undefined;
  const cores = bound === 1 ? "1 core" : `${bound} cores`;
  const shortageText = `rank ${rank} has ${cores} for ${threads} threads`;
  return machine < threads
    ? `${shortageText}, and its machine has only ${machine}: give a smaller threadsPerRank`
    : `${shortageText}, as its launcher bound it: start it with ${bindingCommands[kind](threads)}`;
}
