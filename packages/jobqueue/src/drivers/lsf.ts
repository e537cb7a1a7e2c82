// The IBM Spectrum LSF driver. Arrays are requested through the job name, and states come from `bjobs -o`.
// The unit of memory limits varies by site, and is read from `lsf.conf`.

import { BatchOutputError, JobOptionError } from "../errors.js";
import { type ResolvedJob, requestedBytes } from "../options/job-options.js";
import type {
  BatchDriver,
  BatchOutcome,
  BatchState,
  Command,
  JobRef,
  JobStatus,
} from "./driver.js";
import { statusDefaults } from "./driver.js";
import { arrayRefs, groupRefs, rangeNames } from "./index-ranges.js";
import { clockText, quoteDirectiveValue, scriptText } from "./script-text.js";

/** Powers of a thousand, as dask-jobqueue counts them. */
const units = "KMGTPEZ";

/** Builds the driver for a site's memory unit. The export `lsf`, at the end, assumes kB until `lsf.conf` is read. */
function lsfDriver(unit: string): BatchDriver {
  return {
    system: "lsf",
    after: ({ jobId, index }) => `-w "ended(${jobId}${index === null ? "" : `[${index}]`})"`,
    timeForm: { accepts: /^\d+(:\d+)?(\/\S+)?$/, numberMs: 60_000, firstOfTwoMs: 3_600_000 },
    // biome-ignore lint/suspicious/noTemplateCurlyInString: it is for the shell.
    slotExpression: "${LSB_JOBID}_${LSB_JOBINDEX}",
    dialects: {
      question: {
        // biome-ignore lint/suspicious/noTemplateCurlyInString: it is for the shell.
        argv: ["sh", "-c", 'cat "${LSF_ENVDIR:-${LSF_CONFDIR:-/etc}}/lsf.conf"'],
      },
      choose: (stdout) => lsfDriver(parseMemoryUnit(stdout) ?? unit),
    },
    restartsExpression: "0",

    script: (job, context) =>
      scriptText({ prefix: "#BSUB", directives: buildDirectives(job, unit), job, context }),

    submit: (script, count, { jobName, useStdin }) => ({
      submitsTo: "queue",
      argv: ["bsub", "-J", `${jobName}[1-${count}]`],
      [useStdin ? "stdin" : "file"]: script,
      // With this variable set, bsub would not print the job id.
      unset: ["BSUB_QUIET"],
    }),
    parseSubmit(stdout, count): JobRef[] {
      const jobId = /^Job <(\d+)> is submitted/m.exec(stdout)?.[1];
      if (jobId === undefined) throw new BatchOutputError("bsub", stdout, "no line names a job");
      return arrayRefs(jobId, count, 1);
    },

    cancel(refs) {
      const forgives = /already finished|no matching|not found/i;
      return refs.length === 0 ? [] : [{ argv: ["bkill", ...rangeNames(refs)], forgives }];
    },

    poll: (refs) => bjobsCommand(refs, lsfFields),
    parsePoll: parseBjobs,
    // Versions before 10.1 have no `pend_reason` field.
    fallback: { poll: (refs) => bjobsCommand(refs, lsfFields.slice(0, -1)), parsePoll: parseBjobs },

    logFile: ({ logDirectory }, { jobId, index }) =>
      logDirectory === null ? null : `${logDirectory}/${jobId}_${index ?? 0}.out`,
  };
}

const bjobsCommand = (refs: readonly JobRef[], fields: readonly string[]): Command => ({
  argv: [
    ...["bjobs", "-a", "-noheader", "-o", `${fields.join(" ")} delimiter='^'`],
    ...groupRefs(refs).map(({ jobId }) => jobId),
  ],
  forgives: /is not found|no (unfinished|matching) job/i,
});

/** Reads the memory unit from `lsf.conf`. If it is set more than once, the last value wins. */
const parseMemoryUnit = (configuration: string): string | undefined =>
  [...configuration.matchAll(/^\s*LSF_UNIT_FOR_LIMITS\s*=\s*"?(\w+)/gm)].at(-1)?.[1];

function buildDirectives(job: ResolvedJob, unit: string): string[] {
  const cores = job.jobCpu ?? job.cores;
  const memory = formatMemoryLimit(job, job.lsfUnits ?? unit);
  const walltime = job.walltime ?? (job.walltimeMs === null ? null : hourMinute(job.walltimeMs));
  const log = job.logDirectory === null ? "/dev/null" : `${job.logDirectory}/%J_%I.out`;
  return [
    `-J ${job.jobName}`,
    // Without `-e`, stderr goes to this file too.
    `-o ${quoteDirectiveValue(log)}`,
    ...(job.queue === null ? [] : [`-q ${job.queue}`]),
    ...(job.project === null ? [] : [`-P "${job.project}"`]),
    `-n ${cores}`,
    ...(cores === 1 ? [] : ['-R "span[hosts=1]"']),
    ...(memory === null ? [] : [`-M ${memory}`]),
    ...(walltime === null ? [] : [`-W ${walltime}`]),
    ...(job.gpus === 0 ? [] : [`-gpu "num=${job.gpus}"`]),
    job.requeue ? "-r" : "-rn",
  ];
}

/** Formats the memory limit. A bare `jobMemory` is in bytes, as in dask-jobqueue; one with a unit is passed on. */
function formatMemoryLimit(job: ResolvedJob, unit: string): string | null {
  const { jobMemory } = job;
  if (jobMemory !== null && !/^\d+$/.test(jobMemory)) return jobMemory;
  const bytes = jobMemory === null ? requestedBytes(job) : Number(jobMemory);
  if (bytes === null) return null;
  const letter = /^(\w)b?$/i.exec(unit)?.[1]?.toUpperCase() ?? "?";
  const power = units.indexOf(letter) + 1;
  if (power > 0) return String(Math.ceil(bytes / 1000 ** power));
  throw new JobOptionError("lsfUnits", `${JSON.stringify(unit)} is not a unit such as "mb"`);
}

/** `HH:MM`, rounded up. */
const hourMinute = (ms: number): string => clockText(Math.ceil(ms / 60_000) * 60_000).slice(0, -3);

/** The fields to query, in order. `pend_reason` is last because it may contain the delimiter. */
const lsfFields = [
  "jobid",
  "stat",
  "exit_code",
  "exec_host",
  "start_time",
  "finish_time",
  "exit_reason",
  "job_name",
  "pend_reason",
] as const;

const states: Readonly<Record<string, BatchState>> = {
  PEND: "pending",
  WAIT: "pending",
  PSUSP: "held",
  PROV: "starting",
  RUN: "running",
  USUSP: "running",
  SSUSP: "running",
  // The job's host is unreachable. The scheduler reports whether its workers are still connected.
  UNKWN: "running",
  DONE: "ended",
  EXIT: "ended",
  ZOMBI: "ended",
};

const outcomes: readonly (readonly [reason: RegExp, outcome: BatchOutcome])[] = [
  [/^TERM_RUNLIMIT|^TERM_DEADLINE/, "timeout"],
  [/^TERM_(MEM|SWAP)LIMIT/, "out-of-memory"],
  [/^TERM_PREEMPT/, "preempted"],
  [/^TERM_(FORCE_)?(OWNER|ADMIN)/, "cancelled"],
  [/^TERM_(ZOMBIE|REMOVE_HUNG_JOB|RC_)/, "node-failed"],
];

/** @throws BatchOutputError */
const parseBjobs = (stdout: string, nowMs?: number): JobStatus[] =>
  stdout
    .split("\n")
    .filter((line) => line.includes("^"))
    .map((line) => parseStatus(line, nowMs));

function parseStatus(line: string, nowMs: number | undefined): JobStatus {
  const [id = "", word = "", exit = "", ...rest] = line.split("^").map(fieldValue);
  const [nodes = "", start = "", end = "", exitReason = "", name = "", ...reason] = rest;
  const jobId = /^\d+/.exec(id)?.[0];
  if (jobId === undefined) throw new BatchOutputError("bjobs", line, "a job has no number");
  // An array element's index follows its name, and in some versions its job id.
  const index = /\[(\d+)\]$/.exec(id)?.[1] ?? /\[(\d+)\]$/.exec(name)?.[1];
  const state = states[word] ?? "running";
  const code = exit === "" ? null : Number(exit);
  return {
    ...statusDefaults,
    ref: { jobId, index: index === undefined ? null : Number(index) },
    state,
    outcome: state === "ended" ? toOutcome(word, exitReason) : null,
    word,
    reason: state === "ended" ? exitReason : reason.join("^"),
    exitCode: code !== null && code <= 128 ? code : null,
    signal: code !== null && code > 128 ? code - 128 : null,
    nodes,
    startMs: parseTime(start, nowMs),
    endMs: parseTime(end, nowMs),
  };
}

const fieldValue = (field: string): string => (field.trim() === "-" ? "" : field.trim());

function toOutcome(word: string, reason: string): BatchOutcome {
  if (word === "DONE") return "completed";
  if (word === "ZOMBI") return "node-failed";
  return outcomes.find(([pattern]) => pattern.test(reason))?.[1] ?? "failed";
}

/**
 * Parses a time such as `Feb  8 10:31`, with optional seconds and year. Ignores the trailing letter that
 * says how a running job's end was estimated. A missing year is chosen so that the time is closest to now.
 */
function parseTime(text: string, nowMs = Number.NaN): number | null {
  const [, time, year] = /^(\w{3} +\d+ +[\d:]+)(?: +(\d{4}))?(?: +[A-Z])?$/.exec(text) ?? [];
  if (time === undefined) return null;
  const thisYear = new Date(nowMs).getFullYear();
  const years = year === undefined ? [thisYear - 1, thisYear, thisYear + 1] : [Number(year)];
  const times = years.map((each) => Date.parse(`${time} ${each}`)).filter(Number.isFinite);
  return times.sort((a, b) => Math.abs(a - nowMs) - Math.abs(b - nowMs))[0] ?? null;
}

export const lsf: BatchDriver = lsfDriver("kb");
