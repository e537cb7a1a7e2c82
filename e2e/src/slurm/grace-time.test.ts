// A call with checkpoints gets its signal while the grace time of a preemption runs, and continues in another job.
import { it, vi } from "vitest";
import { slurmFarm } from "./farm.js";
import { farmShell, UserFolder } from "./login-shell.js";

const graceS = 60;

const files = {
  "train.py": `import os, signal, sys, time
def save(*_):
    open("saved", "w").close()
    sys.exit()
def train(_):
    if os.path.exists("saved"): return open("continued", "w").close()
    signal.signal(signal.SIGUSR1, save)
    with open("job", "w") as file: file.write(os.environ["SLURM_JOB_ID"])
    time.sleep(600)`,
  "train.sh": `#!/bin/bash
#SBATCH --signal=B:USR2@60 --time=30 --mem=200
[ -e saved ] && { touch continued; exit; }
trap 'touch saved; exit' USR2
timeout 30 srun --exact true
echo $SLURM_JOB_ID > job
sleep 600 & wait`,
};

it.for([
  "map train.py#train --input [1] -o out --python python3 --partition grace --checkpoints --detach",
  "sbatch --partition=grace --checkpoints train.sh",
])("warns the call of acme %s", { timeout: 300_000 }, async (words, context) => {
  const farm = await slurmFarm(context);
  const folder = new UserFolder(farmShell(farm));
  const settings = `PriorityTier=1 PreemptMode=REQUEUE GraceTime=${graceS} DefMemPerCPU=500`;
  await folder.run(`scontrol create PartitionName=grace Nodes=node[3-4] ${settings}`);
  context.onTestFinished(async () => {
    await folder.attempt("scancel -p grace; while squeue -h -p grace | grep .; do sleep 1; done");
    await folder.attempt("scontrol delete PartitionName=grace");
  }, 60_000);
  const until = (script: string, seconds: number) =>
    vi.waitUntil(async () => (await folder.attempt(script)).exitCode === 0, {
      timeout: seconds * 1_000,
      interval: 1_000,
    });
  for (const [name, text] of Object.entries(files)) await folder.write(name, text);
  await folder.run(`set -f; acme ${words}`);
  await until("test -s job && squeue -h -s -o %j | grep acme-preemption", 120);
  const node = '"$(squeue -h -j "$(cat job)" -t R -o %N)"';
  await folder.run(`sbatch -p urgent -w ${node} --exclusive --mem=100 -o /dev/null --wrap true`);
  await until("test -e saved", graceS - 5);
  await until("test -e continued", 120);
});
