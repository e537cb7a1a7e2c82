// The environment variables of a batch system's command. Queries get settings that fix the form of
// their output. Submissions get none of them, because a job inherits the environment of its submission.
import type { Command } from "../drivers/driver.js";

type Environment = Readonly<Record<string, string | undefined>>;

/** What the output means must not depend on where a user lives, nor on how much there is. */
const querySettings = {
  LC_ALL: "C",
  SLURM_TIME_FORMAT: "%s",
  // LSF's times.
  LSB_DISPLAY_YEAR: "Y",
  // Indices of an array in full length, not shortened with dots.
  SLURM_BITSTR_LEN: "0",
};

/**
 * Variables that users and sites set to configure SLURM's commands. The others describe a job; they are
 * not listed because each release adds some.
 */
const slurmSettings = [
  ...["SLURM_CONF", "SLURM_CONF_SERVER", "SLURM_CLUSTERS", "SLURM_JWT", "SLURM_SACK_*"],
  ...["SLURM_ACCOUNT", "SLURM_PARTITION", "SLURM_QOS", "SLURM_RESERVATION", "SLURM_HINT"],
  ...["SLURM_MPI_TYPE", "SLURM_TIME_FORMAT", "SLURM_BITSTR_LEN", "SLURM_DEBUG_FLAGS"],
  ...["SLURM_EXIT_*", "PMIX_MCA_*"],
];
const ofSlurmJob = ["SLURM_*", "SLURMD_*", "SRUN_CPUS_PER_TASK", "SRUN_DEBUG", "PMI_*", "PMIX_*"];
const ofSlurmGpus = [
  ...["CUDA_VISIBLE_DEVICES", "ROCR_VISIBLE_DEVICES"],
  ...["GPU_DEVICE_ORDINAL", "ZE_AFFINITY_MASK"],
];
/** A single job does not replace these, and would take them for its own index. */
const ofPbsArray = ["PBS_ARRAY_INDEX", "PBS_ARRAY_ID", "PBS_ARRAYID", "MOAB_JOBARRAY*"];

/** The complete environment of a command, given that of this process. */
export function environmentOf({ submitsTo, unset = [] }: Command, own: Environment): Environment {
  const all = submitsTo === undefined ? { ...own, ...querySettings } : own;
  const isHidden = (name: string) =>
    matches(name, unset) || (submitsTo === "queue" && isOfEnclosingJob(name, own));
  return Object.fromEntries(Object.entries(all).filter(([name]) => !isHidden(name)));
}

/**
 * A batch system sets only the variables that apply to the new job and leaves the rest, so that `srun`
 * in it would find, for example, both `SLURM_MEM_PER_CPU` and `SLURM_MEM_PER_NODE`, and refuse to run.
 */
function isOfEnclosingJob(name: string, env: Environment): boolean {
  if (matches(name, ofPbsArray)) return true;
  if ((env.SLURM_JOB_ID ?? env.SLURM_JOBID) === undefined) return false;
  if (matches(name, ofSlurmGpus)) return (env.SLURM_JOB_GPUS ?? env.SLURM_STEP_GPUS) !== undefined;
  return matches(name, ofSlurmJob) && !matches(name, slurmSettings);
}

const matches = (name: string, patterns: readonly string[]): boolean =>
  patterns.some((one) => (one.endsWith("*") ? name.startsWith(one.slice(0, -1)) : name === one));
