// The environment variables of a batch system's command. Queries get settings that fix the form of
// their output. Submissions get none of them, because a job inherits the environment of its submission.
import { gpuVariableNames } from "@acme/runtime";
import type { Command } from "../drivers/driver.js";

type Environment = Readonly<Record<string, string | undefined>>;

/** Settings that make a query's output independent of the locale, and prevent its truncation. */
const querySettings = {
  LC_ALL: "C",
  SLURM_TIME_FORMAT: "%s",
  // Makes LSF include the year in times.
  LSB_DISPLAY_YEAR: "Y",
  // Stops SLURM from truncating lists of array indices.
  SLURM_BITSTR_LEN: "0",
};

/**
 * Variables that users and sites set to configure SLURM's commands. All other SLURM variables are assumed
 * to describe a job. We list the settings and not the job variables, because each release adds job
 * variables.
 */
const slurmSettings = [
  ...["SLURM_CONF", "SLURM_CONF_SERVER", "SLURM_CLUSTERS", "SLURM_JWT", "SLURM_SACK_*"],
  ...["SLURM_ACCOUNT", "SLURM_PARTITION", "SLURM_QOS", "SLURM_RESERVATION", "SLURM_HINT"],
  ...["SLURM_MPI_TYPE", "SLURM_TIME_FORMAT", "SLURM_BITSTR_LEN", "SLURM_DEBUG_FLAGS"],
  ...["SLURM_EXIT_*", "PMIX_MCA_*"],
];
const slurmJobVariables = [
  "SLURM_*",
  "SLURMD_*",
  "SRUN_CPUS_PER_TASK",
  "SRUN_DEBUG",
  "PMI_*",
  "PMIX_*",
];
/** A non-array job would inherit these variables and mistake them for its own index. */
const pbsArrayVariables = ["PBS_ARRAY_INDEX", "PBS_ARRAY_ID", "PBS_ARRAYID", "MOAB_JOBARRAY*"];

/** Derives a command's environment from that of this process. */
export function commandEnvironment(
  { submitsTo, unset = [] }: Command,
  parentEnv: Environment,
): Environment {
  const variables = submitsTo === undefined ? { ...parentEnv, ...querySettings } : parentEnv;
  const isHidden = (name: string) =>
    matches(name, unset) || (submitsTo === "queue" && isParentJobVariable(name, parentEnv));
  return Object.fromEntries(Object.entries(variables).filter(([name]) => !isHidden(name)));
}

/**
 * Whether a variable describes the job in which this process runs. A new job must not inherit those, since
 * the batch system overwrites only some. For example, `srun` refuses to run if it finds both
 * `SLURM_MEM_PER_CPU` and `SLURM_MEM_PER_NODE`.
 */
function isParentJobVariable(name: string, env: Environment): boolean {
  if (matches(name, pbsArrayVariables)) return true;
  if ((env.SLURM_JOB_ID ?? env.SLURM_JOBID) === undefined) return false;
  if (matches(name, gpuVariableNames))
    return (env.SLURM_JOB_GPUS ?? env.SLURM_STEP_GPUS) !== undefined;
  return matches(name, slurmJobVariables) && !matches(name, slurmSettings);
}

const matches = (name: string, patterns: readonly string[]): boolean =>
  patterns.some((one) => (one.endsWith("*") ? name.startsWith(one.slice(0, -1)) : name === one));
