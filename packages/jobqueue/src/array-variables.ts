// Hides the job-array variables of batch systems from user code. Our worker jobs are array elements, and a
// user's program must not mistake their index for the number of its own input.
import type { BatchSystem } from "./drivers/driver.js";
import type { ResolvedJob } from "./options/job-options.js";

const slurmVariables = ["JOB_ID", "TASK_ID", "TASK_COUNT", "TASK_MIN", "TASK_MAX", "TASK_STEP"].map(
  (name) => `SLURM_ARRAY_${name}`,
);
const pbsVariables = ["PBS_ARRAY_INDEX", "PBS_ARRAY_ID", "PBS_ARRAYID"];

const variablesBySystem: Readonly<Record<BatchSystem, readonly string[]>> = {
  // SLURM has a plugin that sets the variables of PBS too, and a `qsub` that submits SLURM jobs.
  slurm: [...slurmVariables, ...pbsVariables],
  pbs: [...slurmVariables, ...pbsVariables],
  // Moab has its jobs started by Torque or SLURM.
  moab: ["MOAB_JOBARRAYINDEX", "MOAB_JOBARRAYRANGE", ...slurmVariables, ...pbsVariables],
  sge: ["SGE_TASK_ID", "SGE_TASK_FIRST", "SGE_TASK_LAST", "SGE_TASK_STEPSIZE"],
  lsf: ["LSB_JOBINDEX", "LSB_JOBINDEX_END", "LSB_JOBINDEX_STEP", "LSB_REMOTEINDEX"],
  oar: ["OAR_ARRAY_ID", "OAR_ARRAYID", "OAR_ARRAY_INDEX", "OAR_ARRAYINDEX"],
  // These systems set no array index, so any such variable comes from the user.
  htcondor: [],
  spark: [],
  local: [],
};

/**
 * Returns a command prefix that runs a program without the job's array variables. The job script itself
 * keeps them, for the worker's name, the prologue and the epilogue.
 *
 * @param program - path of the program that follows the prefix
 */
export function withoutArrayVariables(
  system: BatchSystem,
  { env }: Pick<ResolvedJob, "env">,
  program: string,
): string[] {
  const names = variablesBySystem[system].filter((name) => !(name in env));
  if (names.length === 0) return [];
  // `env` would parse a path with "=" as an assignment, so start it through a no-op `nice`.
  const nicePrefix = program.includes("=") ? ["nice", "-n", "0"] : [];
  return ["/usr/bin/env", ...names.map((name) => `-u ${name}`), ...nicePrefix];
}

/** Returns the array variables of the enclosing job, for a map that runs inside the user's own array job. */
export const enclosingArrayVariables = (env: NodeJS.ProcessEnv): NodeJS.ProcessEnv =>
  Object.fromEntries(
    Object.entries(env).filter(([name]) => variablesBySystem.slurm.includes(name)),
  );
