// `readLauncher` detects which MPI launcher started this process, with its rank and the number of ranks. It reads
// only environment variables, so it works without an MPI library. `withoutLauncher` removes those variables, so
// that this process can start a launcher of its own.

/** The information that a launcher gives to each of its processes. */
export interface Launcher {
  /**
   * `openmpi` is Open MPI's `mpirun`. `pmi` covers Hydra (MPICH and Intel MPI), `srun --mpi=pmi2` and
   * others. `slurm` is `srun`.
   */
  readonly kind: "openmpi" | "pmi" | "slurm";
  /** Rank of this process, starting at 0. */
  readonly rank: number;
  readonly size: number;
  /** Rank among the processes on this machine, if the launcher provides it. */
  readonly localRank: number | undefined;
}

type Environment = Readonly<Record<string, string | undefined>>;

/** Each launcher's variables. SLURM's come last: under `mpirun` they describe the job, not these processes. */
const launcherVariables = [
  {
    kind: "openmpi",
    rank: "OMPI_COMM_WORLD_RANK",
    size: "OMPI_COMM_WORLD_SIZE",
    localRanks: ["OMPI_COMM_WORLD_LOCAL_RANK"],
  },
  {
    kind: "pmi",
    rank: "PMI_RANK",
    size: "PMI_SIZE",
    localRanks: ["MPI_LOCALRANKID", "SLURM_LOCALID"],
  },
  // Use the size of the step, not of the job. An `sbatch` script also has SLURM_PROCID set, but is only one
  // process.
  {
    kind: "slurm",
    rank: "SLURM_PROCID",
    size: "SLURM_STEP_NUM_TASKS",
    localRanks: ["SLURM_LOCALID"],
  },
] as const;

/** Rank variables of launchers that set no size: Hydra with a PMI port, HPE's PALS, Cray's ALPS and others. */
const rankOnlyVariables = [
  "PMI_ID",
  "PMI_RANK",
  "PALS_RANKID",
  "ALPS_APP_PE",
  "PMIX_RANK",
  "MV2_COMM_WORLD_RANK",
  "FLUX_TASK_RANK",
];

/**
 * Detects the launcher that started this process. Call it before initializing MPI, which sets more
 * variables.
 *
 * @returns null if the process was not started by a launcher
 * @example
 * ```ts
 * const launcher = readLauncher();
 * if (launcher?.rank === 0) console.log(`${launcher.size} processes`);
 * ```
 */
export function readLauncher(env: Environment = process.env): Launcher | null {
  const rank = rankWithoutSize({ ...env, ACME_WORLD_SIZE: undefined })?.rank;
  if (rank === undefined) return detectLauncher(env);
  const size = parseCount(env.ACME_WORLD_SIZE) ?? 0;
  return rank < size ? { kind: "pmi", rank, size, localRank: undefined } : null;
}

/** Returns this process's rank if neither the launcher nor `ACME_WORLD_SIZE` gives the number of ranks. */
export function rankWithoutSize(env: Environment): { variable: string; rank: number } | undefined {
  const launcher = detectLauncher(env);
  // Inside a job, Hydra starts its proxies with srun, so SLURM's variables describe the proxies.
  const names = launcher === null ? rankOnlyVariables : launcher.kind === "slurm" ? ["PMI_ID"] : [];
  const variable = names.find((name) => parseCount(env[name]) !== undefined);
  if (variable === undefined) return undefined;
  const rank = Number(env[variable]);
  return rank < (parseCount(env.ACME_WORLD_SIZE) ?? 0) ? undefined : { variable, rank };
}

/** Whether to try Open MPI's library first. `srun --mpi=pmix` is the usual way to start Open MPI programs. */
export const prefersOpenMpi = ({ kind }: Launcher, env: Environment = process.env): boolean =>
  kind === "openmpi" || (kind === "slurm" && env.PMIX_RANK !== undefined);

function detectLauncher(env: Environment): Launcher | null {
  for (const { kind, rank, size, localRanks } of launcherVariables) {
    const position = { rank: parseCount(env[rank]), size: parseCount(env[size]) };
    if (
      position.rank === undefined ||
      position.size === undefined ||
      position.rank >= position.size
    )
      continue;
    const localRank = localRanks
      .map((name) => parseCount(env[name]))
      .find((value) => value !== undefined);
    return { kind, rank: position.rank, size: position.size, localRank };
  }
  return null;
}

const parseCount = (text: string | undefined): number | undefined =>
  text !== undefined && /^\d+$/.test(text) ? Number(text) : undefined;

/** Matches the variables that launchers set. A nested launcher that saw them would try to join the outer launch. */
const launcherVariablePattern = new RegExp(
  "^(?:PMIX?_|PMIX|ORTE_|PRTE_|HYDI?_|HYDRA_|MPI_LOCAL|MPIR_|MPIEXEC_|" +
    `(?:${rankOnlyVariables.join("|")}|ACME_WORLD_SIZE)$|` +
    "OMPI_(?:COMM_WORLD_|UNIVERSE_SIZE|APP_CTX|ARGV|COMMAND|FILE_LOCATION|FIRST_RANKS|NUM_APP|" +
    "MCA_(?:orte_|prte_|ess|pmix|plm|rmaps|hwloc|state|schizo|initial_wdir|shmem_RUNTIME|mpi_oversub)))",
);

/**
 * Returns the environment without a launcher's variables, so that it can be used for another launch. The
 * user's own MPI settings are kept.
 */
export const withoutLauncher = (env: Environment): Record<string, string | undefined> =>
  Object.fromEntries(Object.entries(env).filter(([name]) => !launcherVariablePattern.test(name)));
