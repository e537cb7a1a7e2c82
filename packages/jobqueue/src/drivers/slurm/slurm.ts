// The SLURM driver. Each submission is one job array if the site allows arrays, with the script on standard
// input. States come from `squeue`, as JSON if possible and otherwise as text.

import { CommandError } from "../../errors.js";
import { type ResolvedJob, requestedBytes } from "../../options/job-options.js";
import type {
  BatchDriver,
  Command,
  JobRef,
  RefusalResult,
  ScriptContext,
  SubmitCommand,
} from "../driver.js";
import { arrayRefs, lastJobId, rangeNames } from "../index-ranges.js";
import { slurmMemory } from "../memory-text.js";
import {
  clockText,
  isSkipped,
  quoteDirectiveValue,
  runsBatchScript,
  scriptText,
} from "../script-text.js";
import { lastMemoryOption, withOneMemoryOption } from "./sbatch-options.js";
import {
  applyMemoryRule,
  generalAdvice,
  noRules,
  type SiteRules,
  stricterRules,
} from "./sbatch-refusals.js";
import {
  parseSqueueFields,
  parseSqueueJson,
  parseSqueueText,
  squeueFields,
  squeueTextFormat,
} from "./squeue.js";

/** Seconds before its time limit at which a job gets SIGURG as a warning. SLURM may send it a minute early. */
const signalLeadS = 20;
/** Jobs with a shorter time limit get no warning signal, since it might arrive right after they start. */
const minSignalLimitMs = 180_000;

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

  script(originalJob, context) {
    const job = { ...originalJob, directives: withOneMemoryOption(originalJob.directives) };
    const directives = buildDirectives(job, context);
    return scriptText({ prefix: "#SBATCH", directives, job: withoutOpenMode(job), context });
  },

  after: ({ jobId, index }) => `--dependency=afterany:${jobId}${index === null ? "" : `_${index}`}`,

  waitFor: (ref, jobIds, { dropsBeginTime }) => ({
    argv: [
      ...["scontrol", ...clustersOption([ref]), "update"],
      ...[`JobId=${ref.jobId}`, `Dependency=afterany:${jobIds.join(":")}`],
      ...(dropsBeginTime ? ["StartTime=now"] : []),
    ],
  }),

  forSite: ({ skip = [] }) =>
    slurmForSite({ ...noRules, acceptsArrays: !isSkipped("--array", skip) }),
  submit: (script, count) => sbatch(script, [`--array=0-${count - 1}`]),
  parseSubmit: (stdout, count) => submittedRefs(stdout, (jobId) => arrayRefs(jobId, count)),

  cancel: (refs) =>
    [...new Set(refs.map(({ cluster }) => cluster))].map((cluster) => {
      const clusterRefs = refs.filter((ref) => ref.cluster === cluster);
      const argv = ["scancel", ...clustersOption(clusterRefs), ...rangeNames(clusterRefs, "_")];
      return { argv, unset: ["SCANCEL_*"] };
    }),

  poll: (refs) => squeue(refs, "--json"),
  parsePoll: parseSqueueJson,
  narrower: {
    question: { argv: ["squeue", "--version"] },
    // In these releases `--json` ignores `--me`, and fetches the jobs of all users.
    isNeeded: (stdout) => /\b2[12]\.\d\d\./.test(stdout),
    poll: (refs) => squeue(refs, `--Format=${squeueFields}`),
    parsePoll: parseSqueueFields,
  },
  fallback: {
    poll: (refs) => squeue(refs, `--format=${squeueTextFormat}`),
    parsePoll: parseSqueueText,
  },

  nodeAddresses: { argv: ["sinfo", "--noheader", "--format=%o"], unset: ["SINFO_*"] },
  logFile: ({ logDirectory }, { jobId, index }) =>
    logDirectory === null ? null : `${logDirectory}/${jobId}_${index ?? 0}.out`,
  // A backslash in the output path makes SLURM ignore patterns such as `%A`.
  misreadInPaths: /[\\\n\r]/,
};

/** Returns a driver that follows a site's rules, and learns more from rejections. Learned rules are not saved. */
function slurmForSite(initialRules: SiteRules): BatchDriver {
  let rules = initialRules;
  const submit = (script: string, count: number, job: ResolvedJob): SubmitCommand => {
    const usedRules = rules;
    if (!usedRules.acceptsArrays && count > 1) throw arrayRejectedError();
    const lines = applyMemoryRule(usedRules.memory, script.split("\n"), job.allocatedCpus);
    const { unset, ...command } = slurm.submit(script, count, job);
    const text = lines.join("\n");
    const onRefusal = (stderr: string): RefusalResult => {
      // Another rejection has changed the rules in the meantime, so retry with those.
      if (rules !== usedRules) return { instead: submit(script, count, job) };
      const stricter = stricterRules(usedRules, stderr, { lines, count });
      if (stricter === undefined) return { advice: generalAdvice(stderr) };
      rules = stricter;
      const dropsMemory = stricter.memory === "never" && usedRules.memory !== "never";
      return {
        instead: submit(script, count, job),
        warning: dropsMemory ? noMemoryWarning : undefined,
      };
    };
    const submitCommand = usedRules.acceptsArrays
      ? { ...command, stdin: text }
      : sbatch(asPlainJob(text), []);
    return { ...submitCommand, unset, onRefusal };
  };
  const parseSubmit = (stdout: string, count: number): JobRef[] =>
    rules.acceptsArrays || count > 1
      ? slurm.parseSubmit(stdout, count)
      : submittedRefs(stdout, (jobId) => [{ jobId, index: null }]);
  return { ...slurm, submit, parseSubmit };
}

const noMemoryWarning =
  "this site refuses memory options, so jobs get its default memory for their cores; " +
  "if calls need more, ask for more cores";

/** Returns an error that reads like a rejected array, so that the caller retries with fewer jobs per submission. */
function arrayRejectedError(): CommandError {
  const reason = "job arrays are not allowed";
  const failure = { exitCode: null, transient: false, isMissing: false };
  return new CommandError({ argv: ["sbatch"], ...failure, stderr: reason, why: reason });
}

/** Converts a script for a non-array job, naming the job and its log like element 0 of an array. */
const asPlainJob = (script: string): string =>
  script
    // biome-ignore lint/suspicious/noTemplateCurlyInString: it is for the shell.
    .replaceAll(slurm.slotExpression, "${SLURM_JOB_ID}_0")
    .replace(/^(#SBATCH -o .*)\/%A_%a\.out/m, "$1/%j_0.out");

const sbatch = (script: string, options: readonly string[]): SubmitCommand => ({
  submitsTo: "queue",
  argv: ["sbatch", "--parsable", ...options],
  stdin: script,
  // With SBATCH_WAIT, sbatch would not return until the jobs had ended. `acme sbatch` has turned all of the
  // variables into options, and passes them to its calls itself.
  unset: runsBatchScript(script)
    ? ["SBATCH_*"]
    : ["SBATCH_WAIT", "SBATCH_ARRAY_INX", ...overridingVariables(script)],
});

function submittedRefs(stdout: string, toRefs: (jobId: string) => JobRef[]): JobRef[] {
  const [, jobId = "", cluster] = lastJobId("sbatch", stdout, /^(\d+)(?:;(\S+))?$/);
  const refs = toRefs(jobId);
  return cluster === undefined ? refs : refs.map((ref) => ({ ...ref, cluster }));
}

// `--all` and `--states=all` include hidden partitions and ended jobs, and `SQUEUE_*` variables could
// filter jobs out. We avoid `--jobs`, which fails if all the ids are unknown, and `--array`, which omits
// some elements.
const squeue = (refs: readonly JobRef[], format: string): Command => ({
  argv: ["squeue", "--me", "--all", "--states=all", "--noheader", ...clustersOption(refs), format],
  unset: ["SQUEUE_*"],
});

function clustersOption(refs: readonly JobRef[]): string[] {
  const clusters = new Set(refs.flatMap(({ cluster }) => cluster ?? []));
  return clusters.size === 0 ? [] : [`--clusters=${[...clusters].join(",")}`];
}

// Environment variables that take precedence over a script's directives in sbatch.
const overrides: readonly (readonly [directive: string, variable: string])[] = [
  ["-p ", "SBATCH_PARTITION"],
  ["-A ", "SBATCH_ACCOUNT"],
  ["-t ", "SBATCH_TIMELIMIT"],
  ["-J ", "SBATCH_JOB_NAME"],
  ["-o ", "SBATCH_OUTPUT"],
  ["--mem", "SBATCH_MEM_PER_NODE"],
  ["--mem", "SBATCH_MEM_PER_CPU"],
  ["--mem", "SBATCH_MEM_PER_GPU"],
  ["--gres=", "SBATCH_GRES"],
  ["--qos=", "SBATCH_QOS"],
  ["--signal=", "SBATCH_SIGNAL"],
  ["--open-mode=", "SBATCH_OPEN_MODE"],
  ["--requeue", "SBATCH_NO_REQUEUE"],
  ["--no-requeue", "SBATCH_REQUEUE"],
];

/** Returns the variables that would override this script's directives. The user's other variables still apply. */
const overridingVariables = (script: string): string[] =>
  overrides
    .filter(([directive]) => script.includes(`\n#SBATCH ${directive}`))
    .map(([, variable]) => variable);

/**
 * Our `--open-mode` is meant for the worker's log, but SLURM exports it, and `srun --output` in a call would
 * then append to the output of an earlier attempt. A mode that the user has chosen stays.
 */
function withoutOpenMode(job: ResolvedJob): ResolvedJob {
  const isUserSet =
    "SLURM_OPEN_MODE" in job.env ||
    isSkipped("--open-mode=append", job.skip) ||
    job.directives.some((line) => line.includes("--open-mode"));
  return isUserSet ? job : { ...job, prologue: ["unset SLURM_OPEN_MODE", ...job.prologue] };
}

function buildDirectives(job: ResolvedJob, { tag }: ScriptContext): string[] {
  const { walltimeMs, jobMemory, gpus } = job;
  const memoryBytes = requestedBytes(job);
  const memory = jobMemory ?? (memoryBytes === null ? null : slurmMemory(memoryBytes));
  const walltime = job.walltime ?? (walltimeMs === null ? null : clockText(walltimeMs));
  const logs = job.logDirectory?.replaceAll("%", "%%");
  return [
    `-J ${quoteDirectiveValue(job.jobName)}`,
    `--comment=${tag}`,
    `-o ${logs === undefined ? "/dev/null" : quoteDirectiveValue(`${logs}/%A_%a.out`)}`,
    ...(job.queue === null ? [] : [`-p ${job.queue}`]),
    ...(job.account === null ? [] : [`-A ${job.account}`]),
    "-n 1",
    "-N 1",
    `--cpus-per-task=${job.jobCpu ?? job.cores}`,
    ...(memory === null || lastMemoryOption(job.directives) ? [] : [`--mem=${memory}`]),
    ...(walltime === null ? [] : [`-t ${walltime}`]),
    ...(gpus === 0 ? [] : [`--gres=gpu:${gpus}`]),
    job.requeue ? "--requeue" : "--no-requeue",
    ...(walltimeMs !== null && walltimeMs < minSignalLimitMs
      ? []
      : [`--signal=B:URG@${signalLeadS}`]),
    "--open-mode=append",
  ];
}
