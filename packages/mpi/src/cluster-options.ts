// How a cluster of teams is to be, and whether that makes sense.
// Starts nothing, and asks no launcher.
import { parseBytes } from "@acme/config";
import { ArgumentError, checkOptions } from "@acme/protocol";

/** How to start an {@link MPICluster}. */
export interface MPIClusterOptions {
  /** How many teams there are; each makes one call at a time that asks for all of it. Default 1. */
  readonly teams?: number | undefined;
  /** Processes of each team; default 2. */
  readonly ranks?: number | undefined;
  /** What starts a team: `"mpirun"` (default), `"srun"`, or the path of another one. */
  readonly launcher?: string | undefined;
  /** Further words for it, such as `["--mpi=pmi2"]` or `["--host", "node1,node2"]`. */
  readonly launcherArgs?: readonly string[] | undefined;
  /** MPI library to load; default: the one that belongs to the launcher. */
  readonly library?: string | undefined;
  /**
   * Name or address of this machine, as the teams' machines know it. Default: this machine alone, or in
   * a job of a batch system its address in the network.
   */
  readonly host?: string | undefined;
  /** Of each team's results, such as `"4 GiB"`; default: an equal share of the machine; 0: no limit. */
  readonly memoryLimit?: string | number | undefined;
  /** Where results go that do not fit in memory. */
  readonly localDirectory?: string | undefined;
  /** Default `"warn"`. */
  readonly logLevel?: "debug" | "info" | "warn" | "error" | "silent" | undefined;
}

const known: Readonly<Record<keyof MPIClusterOptions, true>> = {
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
  checkOptions(Object.keys(known), options);
  const { teams = 1, ranks = 2, launcherArgs = [] } = options;
  checkTeams(teams);
  if (!Number.isSafeInteger(ranks) || ranks < 1) {
    throw new ArgumentError(`ranks is ${ranks}: give the number of processes of a team, from 1 on`);
  }
  if (!Array.isArray(launcherArgs) || launcherArgs.some((arg) => typeof arg !== "string")) {
    throw new ArgumentError('launcherArgs is a list of texts, such as ["--mpi=pmi2"]');
  }
}

/** @throws ArgumentError */
export function checkTeams(teams: number): void {
  if (Number.isSafeInteger(teams) && teams >= 0) return;
  throw new ArgumentError(`there cannot be ${teams} teams: give a whole number from 0 on`);
}

/** Bytes for each team; null: no limit. */
export function memoryOfTeam(
  { memoryLimit, teams = 1 }: MPIClusterOptions,
  machineBytes: number,
): number | null {
  if (memoryLimit === undefined) return Math.floor(machineBytes / Math.max(1, teams));
  const bytes = parseBytes(memoryLimit);
  return bytes === 0 ? null : bytes;
}
