// A batch script may assume that it has a job to itself, but acme runs many calls in one job. This file searches
// the script for such assumptions, to give each call its own job or to refuse the script. It uses
// patterns and no shell parser, because the text includes helper scripts in other languages.
import { MapUsageError } from "../errors.js";
import type { Directives } from "./directives.js";

export const jobIdVariables = ["SLURM_JOB_ID", "SLURM_JOBID"];

/** Sites create the scratch folders per job, and clear them only when the job ends. */
const scratchVariables = [
  "SLURM_TMPDIR",
  "SLURM_SCRATCH",
  "TMPDIR",
  "L_SCRATCH_JOB",
  "LOCAL_SCRATCH",
  "SNIC_TMP",
];

/** Returns the variables with a job's scratch folder that the code reads, as `$NAME` or by a quoted name. */
export const scratchVariablesIn = (code: string): string[] =>
  scratchVariables.filter((name) => new RegExp(`[$\\{"']${name}\\b`).test(code));

const perJobPatterns = [
  /\bSLURM_(?:JOB_?ID|RESTART_COUNT|JOB_(?:START|END)_TIME)\b/,
  /(?<=\$\{?)PBS_JOBID\b/,
  /\bscontrol\s+requeue/,
];

/** Returns why each call needs a job of its own, or undefined if calls can share jobs. */
export function jobPerCallReason(code: string, directives: Directives): string | undefined {
  const [perJobUsage] = [
    ...perJobPatterns.flatMap((pattern) => pattern.exec(code) ?? []),
    ...scratchVariablesIn(code),
  ];
  if (perJobUsage !== undefined) return `the script uses ${perJobUsage}`;
  const logs = `${directives.get("output")} ${directives.get("error")}`.replaceAll("%%", "");
  const [pattern] = /%\d*[jJS]/.exec(logs) ?? [];
  if (pattern !== undefined) return `the name of its log has ${pattern}`;
  const jobEndOption = ["signal", "time-min", "deadline"].find((name) => directives.has(name));
  return jobEndOption && `--${jobEndOption} refers to the end of the job`;
}

/** @throws MapUsageError if the script would give SLURM the run's array id, which SLURM does not know */
export function rejectArrayCommands(code: string): void {
  const [, program] =
    /\b(scontrol\s+(?:requeue|update)|scancel|sbatch)[^\n;]*SLURM_ARRAY_JOB_ID/.exec(code) ?? [];
  if (program === undefined) return;
  throw new MapUsageError(
    `${program} cannot be used with SLURM_ARRAY_JOB_ID, which names the run and not a job: use $SLURM_JOB_ID ` +
      "for the call's own job, or --then for a step after all calls",
  );
}

/** Describes what would silently work differently than under sbatch, each with its remedy. */
export function findDifferences(text: string, code: string, directives: Directives): string[] {
  const reasons: string[] = [];
  if (/^#(?:PBS|BSUB)[ \t]+-/m.test(text) && !directives.has("ignore-pbs")) {
    reasons.push(
      "sbatch reads the script's #PBS or #BSUB lines, but acme does not: write them as #SBATCH lines and " +
        "remove them, or give --ignore-pbs if they are only for another system",
    );
  }
  const field = "(?:Command|Std(?:Out|Err))";
  const showsJob = String.raw`\bscontrol\b.*\bshow\W+job`;
  // Many scripts only log their job, and print a heading such as "Command:" elsewhere.
  const asksForScript =
    new RegExp(String.raw`${showsJob}(?:.|[\\|]\n)*\b${field}\b`).test(code) ||
    (new RegExp(showsJob).test(code) &&
      new RegExp(
        String.raw`\b${field}=(?![$\w])|(?:grep|awk|sed)\b.*\b${field}\b|\[["']${field}["']\]`,
      ).test(code));
  if (
    asksForScript ||
    /\bsqueue\b.*(?:%\.?\d*o\b|(?:-O|--Format)\W*(?:command|std(?:out|err)))/i.test(code)
  ) {
    reasons.push(
      "the script asks SLURM for its own path or log, but scontrol show job and squeue describe acme's " +
        "worker (Command=(null)): write the path out instead, or start from $SLURM_SUBMIT_DIR",
    );
  }
  // On the signal, Lightning runs `scontrol requeue` with the array's id and the index, if these are set.
  const requeues =
    (directives.has("signal") && /\b(?:pytorch_)?lightning\b/.test(code)) ||
    (/\brequeue\b/.test(code) && /["']SLURM_ARRAY_JOB_ID/.test(code));
  if (requeues && directives.has("array") && !/\bunset\b.*\bSLURM_ARRAY_JOB_ID/.test(code)) {
    reasons.push(
      "a program that requeues its job by SLURM_ARRAY_JOB_ID, as PyTorch Lightning does, fails to do so, " +
        "since that names the run and not a job: add unset SLURM_ARRAY_JOB_ID to the script, so that " +
        "it uses SLURM_JOB_ID",
    );
  }
  return reasons;
}
