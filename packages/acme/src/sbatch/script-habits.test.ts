// Which scripts are refused because they would silently work differently than under sbatch.
import { expect, it } from "vitest";
import { readHeader } from "./directives.js";
import { findDifferences } from "./script-habits.js";

const differencesOf = (text: string) => findDifferences(text, text, readHeader(text, "job.sh"));

const lightning = "#SBATCH -a 1-3 --signal=USR1@90\npython -m lightning fit";

it.each([
  ["#PBS -l mem=4gb\nfit", "--ignore-pbs"],
  ["#BSUB -n 4\nfit", "--ignore-pbs"],
  ["me=$(scontrol show job $SLURM_JOB_ID | awk -F= '/Command=/{print $2}')", "own path"],
  ["me=$(scontrol show job $SLURM_JOB_ID \\\n  | grep StdOut)", "own path"],
  ['info=$(scontrol show job $SLURM_JOB_ID)\necho "$info" | grep Command', "own path"],
  ["me=$(squeue -h -j $SLURM_JOB_ID -o %o)", "own path"],
  ['#SBATCH -a 1\ncall(["scontrol", "requeue", os.getenv("SLURM_ARRAY_JOB_ID")])', "requeues"],
  [lightning, "unset SLURM_ARRAY_JOB_ID"],
])("refuses %j", (text, remedy) => {
  expect(differencesOf(text)).toEqual([expect.stringContaining(remedy)]);
});

it.each([
  "#SBATCH --ignore-pbs\n#PBS -l mem=4gb\nfit",
  "#PBS version of this script: job.pbs\nfit",
  'scontrol show job $SLURM_JOB_ID\necho "Command: fit"\nfit',
  "squeue -h -j $SLURM_JOB_ID -o %L",
  lightning.replace("-a 1-3", ""),
  lightning.replace("--signal=USR1@90", ""),
  lightning.replace("python", "unset SLURM_ARRAY_JOB_ID\npython"),
])("accepts %j", (text) => {
  expect(differencesOf(text)).toEqual([]);
});
