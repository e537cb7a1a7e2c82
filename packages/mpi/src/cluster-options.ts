// The options of `MPICluster` and their validation.
import { parseBytes } from "@acme/config";
import { ArgumentError, checkOptions } from "@acme/protocol";

/** Options of {@link MPICluster.start}. */
export interface MPIClusterOptions {
  /** Number of teams (groups of MPI processes that run a call together); default 1. */
  readonly teams?: number | undefined;
  /** Number of processes per team; default 2. */
  readonly ranks?: number | undefined;
  /** MPI launcher: `"mpirun"` (default), `"srun"` or a path. */
  readonly launcher?: string | undefined;
  /** Extra launcher arguments, such as `["--mpi=pmi2"]` or `["--host", "node1,node2"]`. */
  readonly launcherArgs?: readonly string[] | undefined;
  /** MPI library to load; default: the one that belongs to the launcher. */
  readonly library?: string | undefined;
  /** Name or address under which teams reach this machine. Default: loopback, or the node's address in a batch job. */
  readonly host?: string | undefined;
  /** Memory limit for each team's results, such as `"4 GiB"`, or 0 for none; default: an equal share. */
  readonly memoryLimit?: string | number | undefined;
  /** Folder for data spilled to disk. */
  readonly localDirectory?: string | undefined;
  /** Minimum level of the log messages printed to stderr; default `"warn"`. */
  readonly logLevel?: "debug" | "info" | "warn" | "error" | "silent" | undefined;
}

const optionNames: Readonly<Record<keyof MPIClusterOptions, true>> = {
  teams: true,
  ranks: true,
  launcher: true,
  launcherArgs: true,
  library: true,
  host: true,
  memoryLimit: true,
  localDirectory: true,
  logLevel: true,
};

/** @throws ArgumentError */
export function checkClusterOptions(options: MPIClusterOptions): void {
  checkOptions(Object.keys(optionNames), options);
  const { teams = 1, ranks = 2, launcherArgs = [] } = options;
  checkTeams(teams);
  if (!Number.isSafeInteger(ranks) || ranks < 1) {
    throw new ArgumentError(
      `ranks is ${ranks}: give the number of processes of a team, at least 1`,
    );
  }
  if (!Array.isArray(launcherArgs) || launcherArgs.some((arg) => typeof arg !== "string")) {
    throw new ArgumentError('launcherArgs must be a list of strings, such as ["--mpi=pmi2"]');
  }
}

/** @throws ArgumentError */
export function checkTeams(teams: number): void {
  if (Number.isSafeInteger(teams) && teams >= 0) return;
  throw new ArgumentError(`there cannot be ${teams} teams: give a whole number of at least 0`);
}

/** Returns each team's memory limit in bytes, or null for no limit. */
export function teamMemoryLimit(
  { memoryLimit, teams = 1 }: MPIClusterOptions,
  machineBytes: number,
): number | null {
  if (memoryLimit === undefined) return Math.floor(machineBytes / Math.max(1, teams));
  const bytes = parseBytes(memoryLimit);
  return bytes === 0 ? null : bytes;
}
