// SLURM: one job array per submission, script on standard input, states from `squeue`, which prints JSON
// or, where it cannot, columns of text.

import { type ResolvedJob, requestedBytes } from "../options/job-options.js";
import type { BatchDriver, Command, JobRef, ScriptContext } from "./driver.js";
import { arrayRefs, lastJobId, rangeNames } from "./index-ranges.js";
import { slurmMemory } from "./memory-text.js";
import { clockText, directiveWord, scriptText } from "./script-text.js";
import { parseSqueueJson, parseSqueueText, squeueTextFormat } from "./squeue.js";

/** Seconds before its time is up at which a job is told; SLURM may be a minute early. */
const signalLeadS = 20;
/** Jobs that may run for less are not told: it could be over before it has begun. */
const signalledMs = 180_000;

export const slurm: BatchDriver = {
  system: "slurm",
  timeForm: {
    accepts: /^(\d+-\d+(:\d+){0,2}|\d+(:\d+){0,2}|unlimited|infinite)$/i,
    numberMs: 60_000,
    firstOfTwoMs: 60_000,
  },
  // biome-ignore lint/suspicious/noTemplateCurlyInString: it is for the shell.
  slotExpression: "${SLURM_ARRAY_JOB_ID}_${SLURM_ARRAY_TASK_ID}",

  // biome-ignore lint/suspicious/noTemplateCurlyInString: it is for the shell.
  restartsExpression: "${SLURM_RESTART_COUNT:-0}",

  script: (job, context) =>
    scriptText({ prefix: "#SBATCH", directives: directivesOf(job, context), job, context }),

  after: ({ jobId, index }) => `--dependency=afterany:${jobId}${index === null ? "" : `_${index}`}`,

  submit: (script, count) => ({
    submitsTo: "queue",
    argv: ["sbatch", "--parsable", `--array=0-${count - 1}`],
    stdin: script,
    // With the first one it would not answer before the jobs have ended.
    unset: ["SBATCH_WAIT", ...overriding(script)],
  }),

  parseSubmit(stdout, count): JobRef[] {
    const [, jobId = "", cluster] = lastJobId("sbatch", stdout, /^(\d+)(?:;(\S+))?$/);
    const refs = arrayRefs(jobId, count);
    return cluster === undefined ? refs : refs.map((ref) => ({ ...ref, cluster }));
  },

  cancel: (refs) =>
    [...new Set(refs.map(({ cluster }) => cluster))].map((cluster) => {
      const there = refs.filter((ref) => ref.cluster === cluster);
      const argv = ["scancel", ...clustersOf(there), ...rangeNames(there, "_")];
      return { argv, unset: ["SCANCEL_*"] };
    }),

  poll: (refs) => squeue(refs, "--json"),
  parsePoll: parseSqueueJson,
  fallback: {
    poll: (refs) => squeue(refs, `--format=${squeueTextFormat}`),
    parsePoll: parseSqueueText,
  },

  nodeAddresses: { argv: ["sinfo", "--noheader", "--format=%o"], unset: ["SINFO_*"] },
  logFile: ({ logDirectory }, { jobId, index }) =>
    logDirectory === null ? null : `${logDirectory}/${jobId}_${index ?? 0}.out`,
};

// Jobs that have ended, or whose partition is hidden, are left out unless they are asked for, and
// variables of the user's would leave out others. With `--jobs` it fails when it has forgotten them all,
// and `--array` leaves elements out.
const squeue = (refs: readonly JobRef[], format: string): Command => ({
  argv: ["squeue", "--me", "--all", "--states=all", "--noheader", ...clustersOf(refs), format],
  unset: ["SQUEUE_*"],
});

function clustersOf(refs: readonly JobRef[]): string[] {
  const clusters = new Set(refs.flatMap(({ cluster }) => cluster ?? []));
  return clusters.size === 0 ? [] : [`--clusters=${[...clusters].join(",")}`];
}

// For sbatch a variable of the shell counts for more than a line of the script.
const overrides: readonly (readonly [directive: string, variable: string])[] = [
  ["-p ", "SBATCH_PARTITION"],
  ["-A ", "SBATCH_ACCOUNT"],
  ["-t ", "SBATCH_TIMELIMIT"],
  ["-J ", "SBATCH_JOB_NAME"],
  ["-o ", "SBATCH_OUTPUT"],
  ["--mem=", "SBATCH_MEM_PER_NODE"],
  ["--mem=", "SBATCH_MEM_PER_CPU"],
  ["--mem=", "SBATCH_MEM_PER_GPU"],
  ["--gres=", "SBATCH_GRES"],
  ["--qos=", "SBATCH_QOS"],
  ["--signal=", "SBATCH_SIGNAL"],
  ["--open-mode=", "SBATCH_OPEN_MODE"],
  ["--requeue", "SBATCH_NO_REQUEUE"],
  ["--no-requeue", "SBATCH_REQUEUE"],
];

/** Those that would undo what the script says; what it leaves open is theirs to say. */
const overriding = (script: string): string[] =>
  overrides
    .filter(([directive]) => script.includes(`\n#SBATCH ${directive}`))
    .map(([, variable]) => variable);

function directivesOf(job: ResolvedJob, { tag }: ScriptContext): string[] {
  const { walltimeMs, jobMemory, gpus } = job;
  const memoryBytes = requestedBytes(job);
  const memory = jobMemory ?? (memoryBytes === null ? null : slurmMemory(memoryBytes));
  const walltime = job.walltime ?? (walltimeMs === null ? null : clockText(walltimeMs));
  return [
    `-J ${directiveWord(job.jobName)}`,
    `--comment=${tag}`,
    `-o ${job.logDirectory === null ? "/dev/null" : directiveWord(`${job.logDirectory}/%A_%a.out`)}`,
    ...(job.queue === null ? [] : [`-p ${job.queue}`]),
    ...(job.account === null ? [] : [`-A ${job.account}`]),
    "-n 1",
    "-N 1",
    `--cpus-per-task=${job.jobCpu ?? job.cores}`,
    ...(memory === null ? [] : [`--mem=${memory}`]),
    ...(walltime === null ? [] : [`-t ${walltime}`]),
    ...(gpus === 0 ? [] : [`--gres=gpu:${gpus}`]),
    job.requeue ? "--requeue" : "--no-requeue",
    ...(walltimeMs !== null && walltimeMs < signalledMs ? [] : [`--signal=B:TERM@${signalLeadS}`]),
    "--open-mode=append",
  ];
}
