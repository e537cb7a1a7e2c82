// Which MPI launcher started this process, and as which of how many, from the environment alone: what
// a launcher sets is the same before and without any MPI library.
/** What a launcher told one of its processes. */
export interface Launcher {
  /** `openmpi`: its `mpirun`. `pmi`: Hydra of MPICH and Intel MPI, `srun --mpi=pmi2`, and others. `slurm`: `srun`. */
  readonly kind: "openmpi" | "pmi" | "slurm";
  /** This process among all, from 0 on. */
  readonly rank: number;
  readonly size: number;
  /** This process among those on its machine, if the launcher says so. */
  readonly localRank: number | undefined;
}

type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Under `mpirun` in a job of SLURM the variables of SLURM describe the job, not these processes, so
 * that they are asked last.
 */
const sources = [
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
  // Of the step: a script that `sbatch` runs has a rank too, but is one process whatever the job's size.
  {
    kind: "slurm",
    rank: "SLURM_PROCID",
    size: "SLURM_STEP_NUM_TASKS",
    localRanks: ["SLURM_LOCALID"],
  },
] as const;

/** Ranks that come without a size: from Hydra with a PMI port, HPE's PALS, Cray's ALPS, and others. */
const bareRanks = [
  "PMI_ID",
  "PMI_RANK",
  "PALS_RANKID",
  "ALPS_APP_PE",
  "PMIX_RANK",
  "MV2_COMM_WORLD_RANK",
  "FLUX_TASK_RANK",
];

/**
 * Reads which launcher started this process. Ask before MPI is initialised, which sets variables of its own.
 *
 * @returns null if none did
 * @example
 * ```ts
 * const launcher = readLauncher();
 * if (launcher?.rank === 0) console.log(`${launcher.size} processes`);
 * ```
 */
export function readLauncher(env: Environment = process.env): Launcher | null {
  const rank = rankWithoutSize({ ...env, ACME_WORLD_SIZE: undefined })?.rank;
  if (rank === undefined) return knownLauncher(env);
  const size = count(env.ACME_WORLD_SIZE) ?? 0;
  return rank < size ? { kind: "pmi", rank, size, localRank: undefined } : null;
}

/** The rank of this process, if neither its launcher nor `ACME_WORLD_SIZE` says of how many. */
export function rankWithoutSize(env: Environment): { variable: string; rank: number } | undefined {
  const known = knownLauncher(env);
  // In a job, Hydra starts its proxies with srun: SLURM's variables describe those.
  const names = known === null ? bareRanks : known.kind === "slurm" ? ["PMI_ID"] : [];
  const variable = names.find((name) => count(env[name]) !== undefined);
  if (variable === undefined) return undefined;
  const rank = Number(env[variable]);
  return rank < (count(env.ACME_WORLD_SIZE) ?? 0) ? undefined : { variable, rank };
}

/** Which family of MPI libraries to try first: `srun --mpi=pmix` is how OpenMPI is started. */
export const prefersOpenMpi = ({ kind }: Launcher, env: Environment = process.env): boolean =>
  kind === "openmpi" || (kind === "slurm" && env.PMIX_RANK !== undefined);

function knownLauncher(env: Environment): Launcher | null {
  for (const { kind, rank, size, localRanks } of sources) {
    const place = { rank: count(env[rank]), size: count(env[size]) };
    if (place.rank === undefined || place.size === undefined || place.rank >= place.size) continue;
    const localRank = localRanks.map((name) => count(env[name])).find((it) => it !== undefined);
    return { kind, rank: place.rank, size: place.size, localRank };
  }
  return null;
}

const count = (text: string | undefined): number | undefined =>
  text !== undefined && /^\d+$/.test(text) ? Number(text) : undefined;

/** What launchers tell their processes, which would take a launcher in one of them for a part of itself. */
const ofLaunchers = new RegExp(
  "^(?:PMIX?_|PMIX|ORTE_|PRTE_|HYDI?_|HYDRA_|MPI_LOCAL|MPIR_|MPIEXEC_|" +
    `(?:${bareRanks.join("|")}|ACME_WORLD_SIZE)$|` +
    "OMPI_(?:COMM_WORLD_|UNIVERSE_SIZE|APP_CTX|ARGV|COMMAND|FILE_LOCATION|FIRST_RANKS|NUM_APP|" +
    "MCA_(?:orte_|prte_|ess|pmix|plm|rmaps|hwloc|state|schizo|initial_wdir|shmem_RUNTIME|mpi_oversub)))",
);

/**
 * The environment without what a launcher has put into it, so that a program can start another one.
 * What users set for MPI stays.
 */
export const withoutLauncher = (env: Environment): Record<string, string | undefined> =>
  Object.fromEntries(Object.entries(env).filter(([name]) => !ofLaunchers.test(name)));
