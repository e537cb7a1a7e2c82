// Builds the `srun` command that starts the workers of one node, and the beginning of the script that it
// runs.
import { gpuVariableNames } from "@acme/runtime";
import { shellQuote } from "@acme/runtime/text";
import { enclosingArrayVariables } from "../array-variables.js";
import type { Command } from "../drivers/driver.js";
import { commandEnvironment } from "../shell/command-environment.js";
import type { AllocatedNode, Environment } from "./nodes.js";
import { type NodeWorkers, usedGpus } from "./placement.js";

/** @param script - the command that runs a script which begins with {@link stepLines} */
export function stepCommand(
  { node }: NodeWorkers,
  name: string,
  script: readonly string[],
): Command {
  return {
    argv: [
      "srun",
      ...[`--jobid=${node.jobId}`, `--job-name=${name}`, `--nodelist=${node.name}`],
      ...(node.component === null ? [] : [`--het-group=${node.component}`]),
      // One task with everything that the allocation has on this node.
      ...["--nodes=1", "--ntasks=1", "--whole", "--mem=0", "--cpu-bind=none"],
      `--gres=${gresOption(node)}`,
      // SLURM 22.05 rejects `--gres` unless all nodes that lack these resources are excluded.
      ...(node.unlikeNodes === undefined ? [] : [`--exclude=${node.unlikeNodes}`]),
      // The steps that calls start with srun would otherwise wait for this one to end.
      "--overlap",
      // Without `--export=ALL`, this step would inherit the job's `sbatch --export=NONE`.
      ...["--mpi=none", "--export=ALL"],
      ...script,
    ],
    // As with a submission, srun must not inherit the allocation's task counts and sizes as options.
    submitsTo: "queue",
    unset: ["SRUN_*", "SLURM_HINT", "SLURM_CLUSTERS"],
  };
}

/** Derives the environment of a step's command from the environment of this process. */
export const stepEnvironment = (command: Command, parentEnv: Environment): Environment => ({
  ...commandEnvironment(command, parentEnv),
  ...enclosingArrayVariables(parentEnv),
  // With `OOMKillStep`, one call that exceeds its memory would end all workers of the node. Unlike the
  // option `--oom-kill-step`, the variable is harmless for releases that do not know it.
  SLURM_OOM_KILL_STEP: "0",
});

/**
 * Returns the step's `--gres` value, since `--whole` covers only CPUs. Without it, a step inherits the
 * job's request, such as `--gpus=4` across two nodes or `--gpus-per-task=1`, and gets none of the GPUs that
 * came with `--exclusive`.
 */
function gresOption({ gpus, otherGres = [] }: AllocatedNode): string {
  return [...(gpus === 0 ? [] : [`gpu:${gpus}`]), ...otherGres].join(",") || "none";
}

/**
 * Step variables to unset. MPI libraries would treat a call as a rank of this step, and a nested srun would
 * use them as options.
 */
const stepVariablePattern =
  "SLURM_(STEP_?[A-Z_]*|SRUN_COMM_[A-Z]*|CPU_BIND[A-Z_]*|MPI_TYPE|DISTRIBUTION|NTASKS|NPROCS|OOM_KILL_STEP)";

/** Returns the script lines that precede the prologue. */
export function stepLines(workers: NodeWorkers): string[] {
  const { node, cpus, gpus, resources } = workers;
  const name = shellQuote(node.name);
  return [
    // Exit when srun's input closes, which happens when the map exits or is killed. The subshell hides the
    // watcher from a `wait` in the prologue.
    "exec 9<&0 </dev/null",
    "( { cat <&9; kill $$; } >/dev/null 2>&1 & )",
    "exec 9<&-",
    // Make calls see a single-node job, like the jobs that a map submits, so that mpirun stays on this
    // node.
    `unset $(env | grep -Eo '^${stepVariablePattern}=' | tr -d =)`,
    `export SLURM_JOB_NODELIST=${name} SLURM_NODELIST=${name} SLURM_JOB_NUM_NODES=1 SLURM_NNODES=1`,
    `export SLURM_JOB_CPUS_PER_NODE=${node.cpus} SLURM_TASKS_PER_NODE=${node.cpus}`,
    // Leave the CPU count unset if calls of different sizes share a worker, since no single value is right.
    ...(resources === undefined ? [`export SLURM_CPUS_PER_TASK=${cpus}`] : []),
    // Hide surplus GPUs, because the workers divide all visible GPUs among themselves.
    ...(gpus === 0 ? [] : gpuVariableNames.map((name) => shortenList(name, usedGpus(workers)))),
  ];
}

const shortenList = (variable: string, count: number): string =>
  `[ -z "\${${variable}-}" ] || ${variable}=$(echo "$${variable}" | cut -d, -f1-${count})`;
