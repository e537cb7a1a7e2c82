// Which texts of scripts and functions get a warning or an error for a habit from batch scripts, and which do not.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { pythonFromText } from "@acme/futures";
import { expect, onTestFinished, test, vi } from "vitest";
import { command, commandSpec } from "../command/command.js";
import { temporaryFolder } from "../fixtures/temporary-folder.js";
import { zipInputs } from "../inputs/inputs.js";
import type { MapDefinition } from "../options/compute-options.js";
import { findBatchHabits } from "./batch-habits.js";

const warningsOf = (fn: MapDefinition["fn"], cwd = process.cwd(), options = {}) =>
  findBatchHabits({
    fn,
    inputs: zipInputs(fn, [[1, 2]]),
    options: { advice: "shell", ...options },
    cwd,
  }).map(({ text, stops }) => (stops ? `${text} STOP` : text));

function ofScript(name: string, text: string, { env = {}, local = false, observe = true } = {}) {
  const cwd = temporaryFolder();
  writeFileSync(join(cwd, name), text);
  writeFileSync(join(cwd, "inner.R"), 'i <- Sys.getenv("SGE_TASK_ID")');
  return warningsOf(command(`./${name}`, ["{0}"], { cwd, env }), cwd, { local, observe });
}

test.each([
  [
    "job.sh",
    "sed -n $SLURM_ARRAY_TASK_ID list",
    /^job.sh reads SLURM_ARRAY_TASK_ID.*--env SLURM_ARRAY_TASK_ID=\{0\} STOP$/,
  ],
  ["job.sh", "SLURM_ARRAY_TASK_ID=$SLURM_ARRAY_TASK_ID ./fit", /reads SLURM_ARRAY_TASK_ID/],
  ["job.sh", "fit --of $SLURM_ARRAY_TASK_COUNT", /reads SLURM_ARRAY_TASK_COUNT, which is not set/],
  ["job.sh", "echo $SLURM_ARRAY_TASK_MAX", /reads SLURM_ARRAY_TASK_MAX/],
  ["job.sh", "fit $((1 + SLURM_ARRAY_TASK_ID))", /reads SLURM_ARRAY_TASK_ID/],
  ["job.sh", "fit $" + "{1:-a} $SLURM_ARRAY_TASK_ID", /reads SLURM_ARRAY_TASK_ID/],
  ["job.sh", "Rscript inner.R", /^inner.R reads SGE_TASK_ID/],
  ["job.py", "i = int(os.environ.get('PBS_ARRAY_INDEX', 0))", /reads PBS_ARRAY_INDEX/],
  ["job.sh", "mkdir /scratch/$SLURM_JOB_ID", /reads SLURM_JOB_ID, but calls share jobs/],
  ["job.sh", "echo 1 > out.$PBS_JOBID", /reads PBS_JOBID/],
  [
    "job.sh",
    "#!/bin/sh\n#SBATCH --mem=4G",
    /^the #SBATCH lines of job.sh are not read.*--mem-per-call/,
  ],
  ["job.sh", "#$ -l h_vmem=4G", /^the #\$ lines/],
])("warns about %s with %j", (name, text, warning) => {
  expect(ofScript(name, text)).toEqual([expect.stringMatching(warning)]);
});

test.each([
  "# was $SLURM_ARRAY_TASK_ID\n##SBATCH --mem=4G",
  "SLURM_ARRAY_TASK_ID=$1\nfit $SLURM_ARRAY_TASK_ID",
  'echo "job $SLURM_JOB_ID has started"',
  "JOB_ID=$1; fit $JOB_ID",
  'echo "job $SLURM_JOB_ID" >&2',
  "fit $" + "{1:-$SLURM_ARRAY_TASK_ID}",
  "fit $" + "{SLURM_ARRAY_TASK_ID:-$1}",
])("no warning for %j", (text) => {
  expect(ofScript("job.sh", text)).toEqual([]);
});

test.each([
  ["fit $1 $SLURM_ARRAY_TASK_COUNT", true],
  ['echo "subject $SLURM_ARRAY_TASK_ID"', true],
  ["echo $1 $SLURM_ARRAY_TASK_ID", true],
  ['echo "task $SLURM_ARRAY_TASK_ID"\nfit $1', false],
  ['if [ "$1" ]; then i=$1; else i=$SLURM_ARRAY_TASK_ID; fi', false],
  ["fit $1 --group $SLURM_ARRAY_JOB_ID", false],
  ["mkdir /scratch/$SLURM_JOB_ID", true],
  ["cp $1 $SLURM_TMPDIR", true],
  ["job=$SLURM_JOB_ID\nfit $1 > $job.txt", true],
  ["mkdir /scratch/$SLURM_JOB_ID.$1", false],
  ["dir=$(mktemp -d /scratch/$SLURM_JOB_ID.XXXX)\ncd $dir", false],
  ["fit $1 --tag $SLURM_JOB_ID", false],
  ["echo $SLURM_JOB_ID >> logs/jobs.txt", false],
])("%j stops a map whose calls are not observed: %s", (text, stops) => {
  const [message] = ofScript("job.sh", text, { observe: false });
  expect(message?.endsWith("STOP")).toBe(stops);
});

test("no warning about the job's id once the program gets the number of its call", () => {
  expect(ofScript("job.sh", "mkdir $SLURM_JOB_ID.$N", { env: { N: "{taskId}" } })).toEqual([]);
});

test("no warning for an index that the user provides", () => {
  const text = "fit $SLURM_ARRAY_TASK_ID";
  expect(ofScript("job.sh", text, { env: { SLURM_ARRAY_TASK_ID: "{0}" } })).toEqual([]);
  vi.stubEnv("SLURM_ARRAY_TASK_ID", "3");
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(ofScript("job.sh", text, { local: true })).toEqual([]);
  expect(ofScript("job.sh", text)).toHaveLength(1);
});

test("each variable that is not set gets a warning, also if another is set", () => {
  const text = "echo $SLURM_ARRAY_TASK_ID $SLURM_ARRAY_TASK_COUNT $SLURM_ARRAY_TASK_MIN";
  expect(ofScript("job.sh", text, { env: { SLURM_ARRAY_TASK_ID: "{0}" } })).toEqual([
    expect.stringContaining("reads SLURM_ARRAY_TASK_COUNT"),
    expect.stringContaining("reads SLURM_ARRAY_TASK_MIN"),
  ]);
});

test("functions and command lines are searched too", () => {
  const source = { text: 'os.environ["LSB_JOBINDEX"]', filename: "f.py", name: "f" };
  const pickled = {
    parts: {},
    folder: "",
    files: [],
    positional: [],
    path: [],
    variableNames: ["LSB_JOBINDEX"],
  };
  for (const fn of [
    (x: number) => x + Number(process.env.LSB_JOBINDEX),
    pythonFromText(source),
    pythonFromText({ ...source, text: "", pickled }),
    command("sh", ["-c", "fit {0} $LSB_JOBINDEX"]),
  ]) {
    const ending = commandSpec(fn) ? "STOP" : "as an argument";
    expect(warningsOf(fn)).toEqual([expect.stringMatching(`reads LSB_JOBINDEX.*${ending}$`)]);
  }
});
