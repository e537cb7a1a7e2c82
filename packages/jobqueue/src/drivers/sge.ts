// The Grid Engine driver. Arrays use `-t` and are numbered from 1. States come from `qstat -xml`, which
// does not list ended jobs.

import type { XmlElement } from "@rgrove/parse-xml";
import { BatchOutputError } from "../errors.js";
import type { ResolvedJob } from "../options/job-options.js";
import type { BatchDriver, BatchState, Command, JobRef, JobStatus } from "./driver.js";
import { statusDefaults } from "./driver.js";
import { arrayRefs, formatRanges, groupRefs, lastJobId, parseIndices } from "./index-ranges.js";
import { clockText, quoteDirectiveValue, scriptText } from "./script-text.js";
import { childElements, parseXmlRoot } from "./xml.js";

export const sge: BatchDriver = {
  system: "sge",
  timeForm: { accepts: /^(\d+|\d*:\d*:\d*|infinity)$/i, numberMs: 1_000, firstOfTwoMs: null },
  // biome-ignore lint/suspicious/noTemplateCurlyInString: it is for the shell.
  slotExpression: "${JOB_ID}_${SGE_TASK_ID}",

  // biome-ignore lint/suspicious/noTemplateCurlyInString: it is for the shell.
  restartsExpression: "${RESTARTED:-0}",

  script: (job, context) =>
    scriptText({ prefix: "#$", directives: buildDirectives(job), job, context }),

  after: ({ jobId }) => `-hold_jid ${jobId}`,

  submit: (script, count) => ({
    submitsTo: "queue",
    argv: ["qsub", "-terse", "-t", `1-${count}`],
    stdin: script,
  }),

  parseSubmit(stdout, count): JobRef[] {
    const [, jobId = ""] = lastJobId("qsub", stdout, /^(\d+)(?:\.\d+-\d+:\d+)?$/);
    return arrayRefs(jobId, count, 1);
  },

  // `-t` applies to all jobs of a command, so each array needs a separate qdel.
  cancel: (refs): Command[] =>
    groupRefs(refs).map(({ jobId, indices }) => ({
      argv: ["qdel", jobId, ...(indices === null ? [] : ["-t", formatRanges(indices)])],
      forgives: /does not exist|has registered|already in deletion/i,
    })),

  poll: (): Command => ({ argv: ["qstat", "-xml"] }),
  parsePoll: parseQstatXml,

  // Lists the names of the execution hosts.
  nodeAddresses: { argv: ["qconf", "-sel"] },
  logFile: ({ logDirectory, jobName }, { jobId, index }) =>
    logDirectory === null ? null : `${logDirectory}/${jobName}.o${jobId}.${index ?? 1}`,
};

function buildDirectives(job: ResolvedJob): string[] {
  const walltime = job.walltime ?? (job.walltimeMs === null ? null : clockText(job.walltimeMs));
  const log = job.logDirectory === null ? "/dev/null" : quoteDirectiveValue(`${job.logDirectory}/`);
  const shell = parseShellPath(job.shebang);
  return [
    `-N ${job.jobName}`,
    // Many queues ignore the shebang and would use their own default shell.
    ...(shell === null ? [] : [`-S ${shell}`]),
    ...(job.queue === null ? [] : [`-q ${job.queue}`]),
    ...(job.project === null ? [] : [`-P ${job.project}`]),
    ...(job.account === null ? [] : [`-A ${job.account}`]),
    ...(job.resourceSpec === null ? [] : [`-l ${job.resourceSpec}`]),
    ...(job.gpus === 0 ? [] : [`-l gpu=${job.gpus}`]),
    ...(walltime === null ? [] : [`-l h_rt=${walltime}`]),
    `-e ${log}`,
    `-o ${log}`,
    "-cwd",
    "-j y",
    `-r ${job.requeue ? "y" : "n"}`,
    // Request SIGUSR1 before a suspension and SIGUSR2 before a kill. Otherwise jobs get no warning.
    "-notify",
  ];
}

/** Extracts the shell's path from a shebang. Returns null for `env` with any shell but bash. */
function parseShellPath(shebang: string): string | null {
  if (/^#!\s*\S*\/env bash$/.test(shebang)) return "/bin/bash";
  const path = /^#!\s*(\/\S+)/.exec(shebang)?.[1] ?? null;
  return path?.endsWith("/env") === true ? null : path;
}

/** @throws BatchOutputError */
function parseQstatXml(stdout: string): JobStatus[] {
  return childElements(parseXmlRoot("qstat -xml", stdout, "job_info"))
    .flatMap((list) => childElements(list))
    .filter(({ name }) => name === "job_list")
    .flatMap((job) => parseStatuses(job));
}

function parseStatuses(job: XmlElement): JobStatus[] {
  const fields = new Map(childElements(job).map(({ name, text }) => [name, text.trim()]));
  const field = (name: string): string => fields.get(name) ?? "";
  const jobId = field("JB_job_number");
  if (!/^\d+$/.test(jobId)) {
    throw new BatchOutputError("qstat -xml", job.text, "a job has no number");
  }
  const word = field("state");
  const started = Date.parse(field("JAT_start_time"));
  const status = {
    ...statusDefaults,
    state: parseState(word),
    word,
    reason: word.includes("E") ? "the job is in an error state: see qstat -j" : "",
    nodes: field("queue_name").split("@")[1] ?? "",
    startMs: Number.isNaN(started) ? null : started,
    restarts: /R/.test(word) ? 1 : 0,
  };
  const indices = field("tasks") === "" ? [null] : parseIndices("qstat -xml", field("tasks"));
  return indices.map((index) => ({ ...status, ref: { jobId, index } }));
}

// Letters may be combined: `hqw` is held and waiting, `dr` runs and is being deleted.
function parseState(word: string): BatchState {
  if (word.includes("d")) return "ending";
  if (word.includes("h") || word.includes("E")) return "held";
  if (/[rsST]/.test(word)) return "running";
  return word.includes("t") ? "starting" : "pending";
}
