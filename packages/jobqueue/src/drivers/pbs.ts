// PBS: jobs through qsub, states from `qstat -f`, for every system that has these commands. Where no
// history is kept, jobs that are over vanish from its answer; what that means is decided elsewhere.

import { shellQuote } from "@acme/runtime/text";
import { BatchOutputError } from "../errors.js";
import { type ResolvedJob, requestedBytes } from "../options/job-options.js";
import type {
  BatchDriver,
  BatchOutcome,
  BatchState,
  Command,
  JobRef,
  JobStatus,
  ScriptContext,
} from "./driver.js";
import { unreported } from "./driver.js";
import { arrayRefs, groupRefs, lastJobId, rangeNames } from "./index-ranges.js";
import { pbsMemory } from "./memory-text.js";
import { clockText, directiveWord, scriptText } from "./script-text.js";

// PBS Pro and OpenPBS, Torque, and a job that is no array; SLURM's qsub has SLURM's names.
const variable = (...names: string[]): string =>
  names.reduceRight((rest, name) => `\${${name}:-${rest}}`, "0");
const slotText = [
  // `12[3].server` is element 3 of job 12.
  `$(expr "${variable("PBS_JOBID", "SLURM_ARRAY_JOB_ID", "SLURM_JOB_ID")}" : "\\([0-9]*\\)")`,
  variable("PBS_ARRAY_INDEX", "PBS_ARRAYID", "SLURM_ARRAY_TASK_ID"),
].join("_");

function pbsDriver(dialect: PbsDialect): BatchDriver {
  const [first = [], second] = dialect.pollOptions;
  const ask = (refs: readonly JobRef[], options: readonly string[]): Command => ({
    argv: ["qstat", ...options, ...jobNames(refs)],
    forgives: dialect.gone,
  });
  const parsePoll = (stdout: string) =>
    parseBlocks(stdout).flatMap((block) => pbsJobs(block, dialect));
  return {
    system: "pbs",
    timeForm: { accepts: /^\d+(:\d+){0,2}$/, numberMs: 1_000, firstOfTwoMs: 60_000 },
    slotExpression: slotText,
    ...(dialect.arrayOption === null && { arraySize: 1 }),
    dialects: {
      question: { argv: ["qsub", "--version"] },
      choose: (stdout, stderr) => pbsDriver(pbsDialect(stdout, stderr)),
    },

    // It does not tell.
    restartsExpression: "0",

    script: (job, context) => pbsScript(job, context, dialect),

    after: (ref) => `-W depend=afterany:${jobNames([ref]).join()}`,

    // An array of one is refused.
    submit: (script, count, job) => ({
      submitsTo: "queue",
      argv: [
        "qsub",
        ...(dialect.arrayOption === null || count === 1
          ? []
          : [dialect.arrayOption, `0-${count - 1}`]),
        ...dialect.submitArguments(job, count),
      ],
      [dialect.wantsFile ? "file" : "stdin"]: script,
    }),
    parseSubmit,

    cancel: (refs) =>
      refs.length === 0 ? [] : [{ argv: ["qdel", ...dialect.names(refs)], forgives: dialect.gone }],

    // Without names it tells of everybody's jobs: not of those that are over too.
    poll: (refs) => ask(refs, refs.length === 0 ? (second ?? first) : first),
    parsePoll(stdout) {
      // Servers without a history refuse to tell of it, and call that a success.
      if (second === undefined || stdout.trim() !== "") return parsePoll(stdout);
      throw new BatchOutputError("qstat", stdout, "not even a job that is over");
    },
    ...(second !== undefined && {
      fallback: { poll: (refs: readonly JobRef[]) => ask(refs, second), parsePoll },
    }),

    logFile: ({ logDirectory, jobName }, ref) =>
      logDirectory === null ? null : `${logDirectory}/${dialect.logName(jobName, ref)}`,
  };
}

/** Of all systems that read `#PBS`. Below Moab there is mostly Torque. */
export const pbsScript = (
  job: ResolvedJob,
  context: ScriptContext,
  dialect: PbsDialect = torque,
): string => scriptText({ prefix: "#PBS", directives: directivesOf(job, dialect), job, context });

function parseSubmit(stdout: string, count: number): JobRef[] {
  const [, jobId = ""] = lastJobId("qsub", stdout, /^(\d+)(?:\[\])?(?:\.\S+)?$/);
  return count === 1 ? [{ jobId, index: null }] : arrayRefs(jobId, count);
}

const jobNames = (refs: readonly JobRef[]): string[] =>
  groupRefs(refs).map(({ jobId, indices }) => (indices === null ? jobId : `${jobId}[]`));

function directivesOf(job: ResolvedJob, { selects }: PbsDialect): string[] {
  const { walltimeMs } = job;
  const memoryBytes = requestedBytes(job);
  const memory = job.jobMemory ?? (memoryBytes === null ? null : pbsMemory(memoryBytes));
  const walltime = job.walltime ?? (walltimeMs === null ? null : clockText(walltimeMs));
  const log = job.logDirectory === null ? "/dev/null" : directiveWord(`${job.logDirectory}/`);
  return [
    `-N ${job.jobName}`,
    ...(job.queue === null ? [] : [`-q ${job.queue}`]),
    ...(job.account === null ? [] : [`-A ${job.account}`]),
    `-l ${job.resourceSpec ?? (selects ? selectionOf(job, memory) : nodeOf(job, memory))}`,
    ...(walltime === null ? [] : [`-l walltime=${walltime}`]),
    `-e ${log}`,
    `-o ${log}`,
    // One file for both, the one that is read when a job has failed.
    "-j oe",
  ];
}

const selectionOf = ({ jobCpu, cores, gpus }: ResolvedJob, memory: string | null): string =>
  [
    `select=1:ncpus=${jobCpu ?? cores}`,
    ...(gpus === 0 ? [] : [`ngpus=${gpus}`]),
    ...(memory === null ? [] : [`mem=${memory}`]),
  ].join(":");

const nodeOf = ({ jobCpu, cores, gpus }: ResolvedJob, memory: string | null): string =>
  [
    `nodes=1:ppn=${jobCpu ?? cores}${gpus === 0 ? "" : `:gpus=${gpus}`}`,
    ...(memory === null ? [] : [`mem=${memory}`]),
  ].join(",");

// What the systems with the commands of PBS do not have in common. Torque is as its documentation
// says; SLURM's qsub is a translation into sbatch, and its qstat knows no elements of arrays.
interface PbsDialect {
  /** Cores, GPUs and memory of a job are one chunk of a selection; else they are those of a node. */
  readonly selects: boolean;
  /** Makes an array of a submission; null: each job is one of its own. */
  readonly arrayOption: "-J" | "-t" | null;
  /** Of qsub, beside the script and the array. */
  submitArguments(job: ResolvedJob, count: number): string[];
  /** The script has to be in a file; otherwise it comes from standard input. */
  readonly wantsFile: boolean;
  /** Of qstat, so that it tells everything of each element; the second ones where it refuses the first. */
  readonly pollOptions: readonly (readonly string[])[];
  /** As qdel takes them. */
  names(refs: readonly JobRef[]): string[];
  /** What is said of jobs that are over. */
  readonly gone: RegExp;
  /** Fields of `qstat -f` that say when a job that runs began, and when it ends at the latest. */
  readonly startField: string;
  readonly endField: string | null;
  /** Exit codes that are no program's. */
  readonly outcomes: Readonly<Record<number, BatchOutcome>>;
  /** Of the output in its folder; `*` stands for what nobody else knows. */
  logName(jobName: string, ref: JobRef): string;
}

/** We start workers again ourselves; twice would be one too many. */
const rerunnable = ({ requeue }: ResolvedJob): string[] => ["-r", requeue ? "y" : "n"];

const unknown = /(unknown|nonexistent) job ?id|has finished|invalid (for )?state/i;

const openPbs: PbsDialect = {
  selects: true,
  arrayOption: "-J",
  // Arrays that may not run again are refused, also if their script says it.
  submitArguments: (job, count) => (count === 1 ? rerunnable(job) : ["-r", "y"]),
  wantsFile: false,
  // Jobs that are over are known only to servers that keep a history.
  pollOptions: [
    ["-x", "-f", "-t"],
    ["-f", "-t"],
  ],
  names: rangeNames,
  gone: unknown,
  startField: "stime",
  endField: null,
  outcomes: { [-29]: "timeout", [-27]: "out-of-memory" },
  // By the whole id where the script names a folder: `12[3].server.OU`.
  logName: (_, { jobId, index }) => `${jobId}${index === null ? "" : `[${index}]`}.*.OU`,
};

const usualLog = (jobName: string, { jobId, index }: JobRef, separator: string): string =>
  `${jobName}.o${jobId}${index === null ? "" : `${separator}${index}`}`;

const torque: PbsDialect = {
  ...openPbs,
  // It would take a selection, and give the job one core.
  selects: false,
  arrayOption: "-t",
  submitArguments: rerunnable,
  names: (refs) => refs.map(({ jobId, index }) => (index === null ? jobId : `${jobId}[${index}]`)),
  pollOptions: [["-f", "-t"]],
  startField: "start_time",
  outcomes: { [-11]: "timeout", [-10]: "out-of-memory" },
  logName: (jobName, ref) => usualLog(jobName, ref, "-"),
};

const slurmQsub: PbsDialect = {
  ...openPbs,
  arrayOption: null,
  // It would take the folder that is named in the script for a file, but what it is told beside the
  // script comes first. That goes through a shell.
  submitArguments(job) {
    const { logDirectory } = job;
    const output = shellQuote(logDirectory === null ? "/dev/null" : `${logDirectory}/%x.o%j`);
    return [...rerunnable(job), "-e", output, "-o", output];
  },
  wantsFile: true,
  pollOptions: [["-f"]],
  names: (refs) => refs.map(({ jobId }) => jobId),
  // It says nothing, and fails.
  gone: /^$/,
  startField: "mtime",
  endField: "ctime",
  logName: (jobName, ref) => usualLog(jobName, ref, "."),
};

/** Which of them printed this when it was asked for its version. */
function pbsDialect(stdout: string, stderr: string): PbsDialect {
  if (/unknown option: version/i.test(stderr)) return slurmQsub;
  return /^\s*version:/im.test(`${stdout}\n${stderr}`) ? torque : openPbs;
}

const states: Readonly<Record<string, BatchState>> = {
  Q: "pending",
  W: "pending",
  T: "pending",
  M: "pending",
  H: "held",
  S: "running",
  U: "running",
  R: "running",
  B: "running",
  E: "ending",
  C: "ended",
  F: "ended",
  X: "ended",
};

/** Limits of what runs at once are among the reasons of others, and pass. */
const never = /^can never run/i;

/** Of a job that runs it is told where, of one that is over that as well, and of an array when it began. */
const noReason = /^(Job (run|array began) at .*?( and |$)|Subjob .*)/i;

/**
 * A server without job history forgets the elements of an array as they end, and describes them by what
 * it knows of the array: its exit code is that of the last one to end, as 0, 1 or 2.
 */
const forgotten = /^subjob (finished|failed|terminated)$/i;

/** @throws BatchOutputError */
function pbsJobs({ id, fields }: QstatBlock, dialect: PbsDialect): JobStatus[] {
  const match = /^(\d+)(?:\[(\d*)\])?/.exec(id);
  if (match === null) throw new BatchOutputError("qstat -f", id, "it is not a job id");
  const [, jobId = "", index] = match;
  const comment = fields.get("comment") ?? "";
  // The array itself is in the answer as well as its elements.
  if (index === "") return [];
  const word = fields.get("job_state") ?? "";
  const state = states[word] ?? "running";
  const isWaiting = state === "pending" || state === "held";
  const isKnown = state === "ended" && !forgotten.test(comment);
  // Elements that wait, or are forgotten, have that of their array.
  const exit = isKnown ? (fields.get("exit_status") ?? fields.get("Exit_status")) : undefined;
  const code = exit === undefined ? null : Number(exit);
  return [
    {
      ...unreported,
      ref: { jobId, index: index === undefined ? null : Number(index) },
      state,
      outcome: isKnown ? outcomeOf(code, comment, dialect) : null,
      word,
      reason: comment.replace(noReason, ""),
      isHopeless: state === "pending" && never.test(comment),
      exitCode: code !== null && code >= 0 && code < 256 ? code : null,
      signal: code !== null && code > 256 ? code - 256 : null,
      nodes: fields.get("exec_host") ?? "",
      ...(isWaiting && index !== undefined ? noTimes : timesOf(fields, dialect)),
      restarts: Math.max(0, Number(fields.get("run_count") ?? 1) - 1),
    },
  ];
}

function outcomeOf(code: number | null, comment: string, { outcomes }: PbsDialect): BatchOutcome {
  // Whatever its program made of it.
  if (code === null || / and terminated\b/.test(comment)) return "cancelled";
  return outcomes[code] ?? (code === 0 ? "completed" : "failed");
}

const noTimes = { startMs: null, endMs: null };

/** OpenPBS expects a start for those that its scheduler has planned. */
const expectedStart = "estimated.start_time";

function timesOf(fields: ReadonlyMap<string, string>, { startField, endField }: PbsDialect) {
  const startMs = timeOf(fields.get(startField));
  if (startMs === null) return { startMs: timeOf(fields.get(expectedStart)), endMs: null };
  if (endField !== null) return { startMs, endMs: timeOf(fields.get(endField)) };
  const limit = /^(\d+):(\d+):(\d+)$/.exec(fields.get("Resource_List.walltime") ?? "");
  if (limit === null) return { startMs, endMs: null };
  const [hours, minutes, seconds] = limit.slice(1).map(Number) as [number, number, number];
  return { startMs, endMs: startMs + ((hours * 60 + minutes) * 60 + seconds) * 1000 };
}

function timeOf(text: string | undefined): number | null {
  const ms = Date.parse(text ?? "");
  return Number.isNaN(ms) ? null : ms;
}

interface QstatBlock {
  readonly id: string;
  readonly fields: ReadonlyMap<string, string>;
}

export function parseBlocks(stdout: string): QstatBlock[] {
  const blocks: { id: string; fields: Map<string, string> }[] = [];
  let last = "";
  for (const line of stdout.split("\n")) {
    const head = /^Job Id:\s*(\S+)/.exec(line);
    const block = blocks.at(-1);
    if (head !== null) {
      blocks.push({ id: head[1] as string, fields: new Map() });
      last = "";
      continue;
    }
    if (block === undefined) continue;
    if (line.startsWith("\t") && last !== "" && !/^\t\s*\S+ = /.test(line)) {
      block.fields.set(last, `${block.fields.get(last)}${line.slice(1)}`);
      continue;
    }
    const field = /^\s+(\S+) = (.*)$/.exec(line);
    if (field === null) continue;
    last = field[1] as string;
    block.fields.set(last, field[2] as string);
  }
  // Not before: a line may have been broken at a blank.
  for (const { fields } of blocks)
    for (const [name, value] of fields) fields.set(name, value.trim());
  return blocks;
}

export const pbs: BatchDriver = pbsDriver(openPbs);
