// The `srun` command that starts the workers of one node, and the script that it runs there.
// Only text: starts nothing.
import { shellQuote } from "@acme/runtime/text";
import { enclosingArrayVariables } from "../array-variables.js";
import type { Command } from "../drivers/driver.js";
import { environmentOf } from "../shell/command-environment.js";
import type { AllocatedNode, Environment } from "./nodes.js";
import type { NodeWorkers } from "./placement.js";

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
      `--gres=${gresOf(node)}`,
      // SLURM 22.05 refuses that request if any node that is not excluded lacks these resources.
      ...(node.unlikeNodes === undefined ? [] : [`--exclude=${node.unlikeNodes}`]),
      // The steps that calls start with srun would otherwise wait for this one to end.
      "--overlap",
      // `sbatch --export=NONE` would apply to this step too.
      ...["--mpi=none", "--export=ALL"],
      ...script,
    ],
    // Like a submission, it must not inherit the allocation's task counts and sizes as its options.
    submitsTo: "queue",
    unset: ["SRUN_*", "SLURM_HINT", "SLURM_CLUSTERS"],
  };
}

/** The environment of that command, given that of this process. */
export const stepEnvironment = (command: Command, own: Environment): Environment => ({
  ...environmentOf(command, own),
  ...enclosingArrayVariables(own),
  // With `OOMKillStep`, one call that exceeds its memory would end all workers of the node. Unlike the
  // option `--oom-kill-step`, the variable is harmless for releases that do not know it.
  SLURM_OOM_KILL_STEP: "0",
});

/**
 * `--whole` covers only CPUs. Without a request of its own, a step repeats that of the job, such as `--gpus=4`
 * for two nodes together or `--gpus-per-task=1`, and it gets none of the GPUs that came with `--exclusive`.
 */
function gresOf({ gpus, otherGres = [] }: AllocatedNode): string {
  return [...(gpus === 0 ? [] : [`gpu:${gpus}`]), ...otherGres].join(",") || "none";
}

/** With these, MPI libraries take a program for a rank that srun has started, and srun takes them for options. */
const ofStep =
  "SLURM_(STEP_?[A-Z_]*|SRUN_COMM_[A-Z]*|CPU_BIND[A-Z_]*|MPI_TYPE|DISTRIBUTION|NTASKS|NPROCS|OOM_KILL_STEP)";

/** What the script does before the prologue. */
export function stepLines({ node, count, cpus, gpus, resources }: NodeWorkers): string[] {
  const name = shellQuote(node.name);
  return [
    // srun's input ends when the map does, also if it is killed. The subshell hides the watcher from
    // a `wait` in the prologue.
    "exec 9<&0 </dev/null",
    "( { cat <&9; kill $$; } >/dev/null 2>&1 & )",
    "exec 9<&-",
    // Calls see a job of one node, as in the jobs that a map submits, so that mpirun stays on it.
    `unset $(env | grep -Eo '^${ofStep}=' | tr -d =)`,
    `export SLURM_JOB_NODELIST=${name} SLURM_NODELIST=${name} SLURM_JOB_NUM_NODES=1 SLURM_NNODES=1`,
    `export SLURM_JOB_CPUS_PER_NODE=${node.cpus} SLURM_TASKS_PER_NODE=${node.cpus}`,
    // Where calls share a worker, no single number is right.
    ...(resources === undefined ? [`export SLURM_CPUS_PER_TASK=${cpus}`] : []),
    // The workers share out all GPUs that they see.
    ...(gpus === 0 ? [] : [keepGpus(count * gpus)]),
  ];
}

const keepGpus = (count: number): string =>
  `[ -z "\${CUDA_VISIBLE_DEVICES-}" ] || ` +
  `CUDA_VISIBLE_DEVICES=$(echo "$CUDA_VISIBLE_DEVICES" | cut -d, -f1-${count})`;
