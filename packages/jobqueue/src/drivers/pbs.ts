// The driver for PBS and other systems with its commands. Jobs are submitted with qsub, and states come from `qstat
// -f`, which lists ended jobs only if the server keeps a history. `pbsDriver` builds the driver for a `PbsDialect`:
// OpenPBS, Torque or SLURM's qsub wrapper. The export `pbs` assumes OpenPBS until `qsub --version` has been
// checked. After the driver come the job script, the dialects, and the parsing of `qstat`.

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
import { statusDefaults } from "./driver.js";
import { arrayRefs, groupRefs, lastJobId, rangeNames } from "./index-ranges.js";
import { pbsMemory } from "./memory-text.js";
import { clockText, quoteDirectiveValue, scriptText } from "./script-text.js";

// Expands to the first variable that is set, or 0. PBS, Torque and SLURM's qsub wrapper use different
// names.
const firstSetVariable = (...names: string[]): string =>
  names.reduceRight((rest, name) => `\${${name}:-${rest}}`, "0");
const pbsSlotExpression = [
  // `12[3].server` is element 3 of job 12.
  `$(expr "${firstSetVariable("PBS_JOBID", "SLURM_ARRAY_JOB_ID", "SLURM_JOB_ID")}" : "\\([0-9]*\\)")`,
  firstSetVariable("PBS_ARRAY_INDEX", "PBS_ARRAYID", "SLURM_ARRAY_TASK_ID"),
].join("_");

function pbsDriver(dialect: PbsDialect): BatchDriver {
  const [primaryOptions = [], fallbackOptions] = dialect.pollOptions;
  const qstatCommand = (refs: readonly JobRef[], options: readonly string[]): Command => ({
    argv: ["qstat", ...options, ...jobNames(refs)],
    forgives: dialect.endedJobPattern,
  });
  const parsePoll = (stdout: string) =>
    parseBlocks(stdout).flatMap((block) => blockToStatuses(block, dialect));
  return {
    system: "pbs",
    timeForm: { accepts: /^\d+(:\d+){0,2}$/, numberMs: 1_000, firstOfTwoMs: 60_000 },
    slotExpression: pbsSlotExpression,
    ...(dialect.arrayOption === null && { arraySize: 1 }),
    dialects: {
      question: { argv: ["qsub", "--version"] },
      choose: (stdout, stderr) => pbsDriver(pbsDialect(stdout, stderr)),
    },

    // PBS does not give a job its restart count.
    restartsExpression: "0",

    script: (job, context) => pbsScript(job, context, dialect),

    after: (ref) => `-W depend=afterany:${jobNames([ref]).join()}`,

    // PBS rejects an array with only one element.
    submit: (script, count, job) => ({
      submitsTo: "queue",
      argv: [
        "qsub",
        ...(dialect.arrayOption === null || count === 1
          ? []
          : [dialect.arrayOption, `0-${count - 1}`]),
        ...dialect.submitArguments(job, count),
      ],
      [dialect.needsScriptFile ? "file" : "stdin"]: script,
    }),
    parseSubmit,

    cancel: (refs) =>
      refs.length === 0
        ? []
        : [{ argv: ["qdel", ...dialect.names(refs)], forgives: dialect.endedJobPattern }],

    // Without job ids, qstat lists all users' jobs, so leave out the history in that case.
    poll: (refs) =>
      qstatCommand(refs, refs.length === 0 ? (fallbackOptions ?? primaryOptions) : primaryOptions),
    parsePoll(stdout) {
      // A server without a job history rejects `-x`, but qstat still exits successfully.
      if (fallbackOptions === undefined || stdout.trim() !== "") return parsePoll(stdout);
      throw new BatchOutputError("qstat", stdout, "it lists no jobs, not even ended ones");
    },
    ...(fallbackOptions !== undefined && {
      fallback: {
        poll: (refs: readonly JobRef[]) => qstatCommand(refs, fallbackOptions),
        parsePoll,
      },
    }),

    logFile: ({ logDirectory, jobName }, ref) =>
      logDirectory === null ? null : `${logDirectory}/${dialect.logName(jobName, ref)}`,
  };
}

/** Builds a script with `#PBS` directives. The default dialect is for Moab, which usually runs on Torque. */
export const pbsScript = (
  job: ResolvedJob,
  context: ScriptContext,
  dialect: PbsDialect = torque,
): string =>
  scriptText({ prefix: "#PBS", directives: buildDirectives(job, dialect), job, context });

function parseSubmit(stdout: string, count: number): JobRef[] {
  const [, jobId = ""] = lastJobId("qsub", stdout, /^(\d+)(?:\[\])?(?:\.\S+)?$/);
  return count === 1 ? [{ jobId, index: null }] : arrayRefs(jobId, count);
}

const jobNames = (refs: readonly JobRef[]): string[] =>
  groupRefs(refs).map(({ jobId, indices }) => (indices === null ? jobId : `${jobId}[]`));

function buildDirectives(job: ResolvedJob, { selects }: PbsDialect): string[] {
  const { walltimeMs } = job;
  const memoryBytes = requestedBytes(job);
  const memory = job.jobMemory ?? (memoryBytes === null ? null : pbsMemory(memoryBytes));
  const walltime = job.walltime ?? (walltimeMs === null ? null : clockText(walltimeMs));
  const log = job.logDirectory === null ? "/dev/null" : quoteDirectiveValue(`${job.logDirectory}/`);
  return [
    `-N ${job.jobName}`,
    ...(job.queue === null ? [] : [`-q ${job.queue}`]),
    ...(job.account === null ? [] : [`-A ${job.account}`]),
    `-l ${job.resourceSpec ?? (selects ? selectSpec(job, memory) : nodesSpec(job, memory))}`,
    ...(walltime === null ? [] : [`-l walltime=${walltime}`]),
    `-e ${log}`,
    `-o ${log}`,
    // Merge stderr into stdout, which is the file that we read when a job fails.
    "-j oe",
  ];
}

const selectSpec = ({ jobCpu, cores, gpus }: ResolvedJob, memory: string | null): string =>
  [
    `select=1:ncpus=${jobCpu ?? cores}`,
    ...(gpus === 0 ? [] : [`ngpus=${gpus}`]),
    ...(memory === null ? [] : [`mem=${memory}`]),
  ].join(":");

const nodesSpec = ({ jobCpu, cores, gpus }: ResolvedJob, memory: string | null): string =>
  [
    `nodes=1:ppn=${jobCpu ?? cores}${gpus === 0 ? "" : `:gpus=${gpus}`}`,
    ...(memory === null ? [] : [`mem=${memory}`]),
  ].join(",");

// The differences between systems that have PBS's commands. The Torque dialect is based on its
// documentation. SLURM's qsub is a wrapper around sbatch, and its qstat does not list array elements.
interface PbsDialect {
  /** Whether resources are requested with `select=` rather than `nodes=`. */
  readonly selects: boolean;
  /** The option that submits an array. Null if jobs must be submitted one by one. */
  readonly arrayOption: "-J" | "-t" | null;
  /** Returns the arguments of qsub other than the script and the array option. */
  submitArguments(job: ResolvedJob, count: number): string[];
  /** Whether the script must be passed as a file rather than on standard input. */
  readonly needsScriptFile: boolean;
  /** The qstat options that list each array element in full. The second set is used if the first is rejected. */
  readonly pollOptions: readonly (readonly string[])[];
  /** Formats job ids for qdel. */
  names(refs: readonly JobRef[]): string[];
  /** Matches the error messages about jobs that have already ended. */
  readonly endedJobPattern: RegExp;
  /** The fields of `qstat -f` with a running job's start time and latest end time. */
  readonly startField: string;
  readonly endField: string | null;
  /** Special exit codes that the batch system itself sets. */
  readonly outcomes: Readonly<Record<number, BatchOutcome>>;
  /** Returns the log's file name, with `*` for a part that only the batch system knows. */
  logName(jobName: string, ref: JobRef): string;
}

/** Disables reruns unless `requeue` is set. We replace lost jobs ourselves, so a rerun would be a duplicate. */
const rerunOptions = ({ requeue }: ResolvedJob): string[] => ["-r", requeue ? "y" : "n"];

const endedJobErrors = /(unknown|nonexistent) job ?id|has finished|invalid (for )?state/i;

const openPbs: PbsDialect = {
  selects: true,
  arrayOption: "-J",
  // OpenPBS rejects arrays that are not rerunnable, so override any `-r n` in the script.
  submitArguments: (job, count) => (count === 1 ? rerunOptions(job) : ["-r", "y"]),
  needsScriptFile: false,
  // `-x` includes ended jobs, but works only on servers that keep a history.
  pollOptions: [
    ["-x", "-f", "-t"],
    ["-f", "-t"],
  ],
  names: rangeNames,
  endedJobPattern: endedJobErrors,
  startField: "stime",
  endField: null,
  outcomes: { [-29]: "timeout", [-27]: "out-of-memory" },
  // If the output path is a folder, the log is named after the full job id, such as `12[3].server.OU`.
  logName: (_, { jobId, index }) => `${jobId}${index === null ? "" : `[${index}]`}.*.OU`,
};

const defaultLogName = (jobName: string, { jobId, index }: JobRef, separator: string): string =>
  `${jobName}.o${jobId}${index === null ? "" : `${separator}${index}`}`;

const torque: PbsDialect = {
  ...openPbs,
  // Torque accepts `select=`, but then gives the job only one core.
  selects: false,
  arrayOption: "-t",
  submitArguments: rerunOptions,
  names: (refs) => refs.map(({ jobId, index }) => (index === null ? jobId : `${jobId}[${index}]`)),
  pollOptions: [["-f", "-t"]],
  startField: "start_time",
  outcomes: { [-11]: "timeout", [-10]: "out-of-memory" },
  logName: (jobName, ref) => defaultLogName(jobName, ref, "-"),
};

const slurmQsub: PbsDialect = {
  ...openPbs,
  arrayOption: null,
  // SLURM would treat the script's log folder as a file, so override it on the command line. The wrapper
  // passes its arguments through a shell, so they need quoting.
  submitArguments(job) {
    const { logDirectory } = job;
    const output = shellQuote(logDirectory === null ? "/dev/null" : `${logDirectory}/%x.o%j`);
    return [...rerunOptions(job), "-e", output, "-o", output];
  },
  needsScriptFile: true,
  pollOptions: [["-f"]],
  names: (refs) => refs.map(({ jobId }) => jobId),
  // The wrappers fail without a message if a job has ended.
  endedJobPattern: /^$/,
  startField: "mtime",
  endField: "ctime",
  logName: (jobName, ref) => defaultLogName(jobName, ref, "."),
};

/** Identifies the dialect from the output of `qsub --version`. */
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

/** Matches the comment of a job that can never run. Temporary limits on concurrent jobs have other comments. */
const neverRunsPattern = /^can never run/i;

/** Matches comments that only say where or when a job or array started, and so are not reasons. */
const nonReasonPattern = /^(Job (run|array began) at .*?( and |$)|Subjob .*)/i;

/**
 * Matches the comment of an ended array element on a server without job history. Such a server reports the
 * array's exit code instead of the element's: 0, 1 or 2, from the last element that ended.
 */
const noHistoryPattern = /^subjob (finished|failed|terminated)$/i;

/** @throws BatchOutputError */
function blockToStatuses({ id, fields }: QstatBlock, dialect: PbsDialect): JobStatus[] {
  const match = /^(\d+)(?:\[(\d*)\])?/.exec(id);
  if (match === null) throw new BatchOutputError("qstat -f", id, "it is not a job id");
  const [, jobId = "", index] = match;
  const comment = fields.get("comment") ?? "";
  // Skip the entry for the array itself, which is listed along with its elements.
  if (index === "") return [];
  const word = fields.get("job_state") ?? "";
  const state = states[word] ?? "running";
  const isWaiting = state === "pending" || state === "held";
  const hasKnownOutcome = state === "ended" && !noHistoryPattern.test(comment);
  // Pending elements, and ended ones without job history, show their array's exit status, so ignore it.
  const exit = hasKnownOutcome
    ? (fields.get("exit_status") ?? fields.get("Exit_status"))
    : undefined;
  const code = exit === undefined ? null : Number(exit);
  return [
    {
      ...statusDefaults,
      ref: { jobId, index: index === undefined ? null : Number(index) },
      state,
      outcome: hasKnownOutcome ? toOutcome(code, comment, dialect) : null,
      word,
      reason: comment.replace(nonReasonPattern, ""),
      isHopeless: state === "pending" && neverRunsPattern.test(comment),
      exitCode: code !== null && code >= 0 && code < 256 ? code : null,
      signal: code !== null && code > 256 ? code - 256 : null,
      nodes: fields.get("exec_host") ?? "",
      ...(isWaiting && index !== undefined ? noTimes : parseTimes(fields, dialect)),
      restarts: Math.max(0, Number(fields.get("run_count") ?? 1) - 1),
    },
  ];
}

function toOutcome(code: number | null, comment: string, { outcomes }: PbsDialect): BatchOutcome {
  // A terminated job counts as cancelled, whatever its exit code.
  if (code === null || / and terminated\b/.test(comment)) return "cancelled";
  return outcomes[code] ?? (code === 0 ? "completed" : "failed");
}

const noTimes = { startMs: null, endMs: null };

/** The field in which OpenPBS estimates a pending job's start time. */
const expectedStartField = "estimated.start_time";

function parseTimes(fields: ReadonlyMap<string, string>, { startField, endField }: PbsDialect) {
  const startMs = parseTime(fields.get(startField));
  if (startMs === null) return { startMs: parseTime(fields.get(expectedStartField)), endMs: null };
  if (endField !== null) return { startMs, endMs: parseTime(fields.get(endField)) };
  const limit = /^(\d+):(\d+):(\d+)$/.exec(fields.get("Resource_List.walltime") ?? "");
  if (limit === null) return { startMs, endMs: null };
  const [hours, minutes, seconds] = limit.slice(1).map(Number) as [number, number, number];
  return { startMs, endMs: startMs + ((hours * 60 + minutes) * 60 + seconds) * 1000 };
}

function parseTime(text: string | undefined): number | null {
  const ms = Date.parse(text ?? "");
  return Number.isNaN(ms) ? null : ms;
}

interface QstatBlock {
  readonly id: string;
  readonly fields: ReadonlyMap<string, string>;
}

/** Splits the output of `qstat -f` into one block of `name = value` fields per job. */
export function parseBlocks(stdout: string): QstatBlock[] {
  const blocks: { id: string; fields: Map<string, string> }[] = [];
  let lastFieldName = "";
  for (const line of stdout.split("\n")) {
    const head = /^Job Id:\s*(\S+)/.exec(line);
    const block = blocks.at(-1);
    if (head !== null) {
      blocks.push({ id: head[1] as string, fields: new Map() });
      lastFieldName = "";
      continue;
    }
    if (block === undefined) continue;
    if (line.startsWith("\t") && lastFieldName !== "" && !/^\t\s*\S+ = /.test(line)) {
      block.fields.set(lastFieldName, `${block.fields.get(lastFieldName)}${line.slice(1)}`);
      continue;
    }
    const field = /^\s+(\S+) = (.*)$/.exec(line);
    if (field === null) continue;
    lastFieldName = field[1] as string;
    block.fields.set(lastFieldName, field[2] as string);
  }
  // Trim only after joining continuation lines, since a line may have been wrapped at a space.
  for (const { fields } of blocks)
    for (const [name, value] of fields) fields.set(name, value.trim());
  return blocks;
}

export const pbs: BatchDriver = pbsDriver(openPbs);
