// The HTCondor driver. The job script is a submit description, and `Jobs=4` queues four copies. States come
// from `condor_q -json`, and `-better-analyze` shows whether a pending job can ever run. Ended jobs
// disappear from the queue, except that failed ones stay for a minute.

import { threadVariables } from "@acme/runtime/text";
import { BatchOutputError, JobOptionError } from "../errors.js";
import { type ResolvedJob, requestedBytes } from "../options/job-options.js";
import type {
  BatchDriver,
  BatchOutcome,
  Command,
  JobRef,
  JobStatus,
  ScriptContext,
  SiteArguments,
} from "./driver.js";
import { activeState, endedState, type StateMapping } from "./driver.js";
import { arrayRefs } from "./index-ranges.js";
import { type Fields, numberOrNull, parseJson, stringOrEmpty } from "./json.js";
import { isSkipped, shellLines } from "./script-text.js";

/** Builds the driver for a site's extra command arguments. The export `htcondor`, at the end, has none. */
function htcondorDriver({
  submitCommandExtra = [],
  cancelCommandExtra = [],
}: SiteArguments): BatchDriver {
  const queueOptions = extractQueueOptions([...submitCommandExtra, ...cancelCommandExtra]);
  const otherCancelOptions = cancelCommandExtra.filter((word) => !queueOptions.includes(word));
  return {
    system: "htcondor",
    forSite: htcondorDriver,
    timeForm: { accepts: /^\d+$/, numberMs: 1000, firstOfTwoMs: null },
    shebang: "#!/usr/bin/env condor_submit",
    // `bashArguments` passes the job's name to bash as `$0`.
    slotExpression: "$0",
    restartsExpression: `$(sed -n 's/^NumJobStarts = //p' "$_CONDOR_JOB_AD")`,

    script,
    submit: (script, count) => ({
      submitsTo: "queue",
      argv: ["condor_submit", ...submitCommandExtra, "-terse", `Jobs=${count}`, "-"],
      stdin: script,
    }),

    parseSubmit,

    cancel(refs) {
      const argv = ["condor_rm", ...queueOptions, ...otherCancelOptions, ...refs.map(condorJobId)];
      return refs.length === 0 ? [] : [{ argv, forgives: /not found|Couldn't find/ }];
    },

    // Without job ids, condor_q lists this user's jobs.
    poll: (): Command => ({
      argv: ["condor_q", ...queueOptions, "-json", "-attributes", condorAttributes],
    }),
    parsePoll: parseCondorJson,

    prospects: {
      question: (ref): Command => ({
        argv: ["condor_q", ...queueOptions, "-better-analyze", condorJobId(ref)],
      }),
      whyNever: neverRunsReason,
    },

    nodeAddresses: { argv: ["condor_status", "-limit", "3", "-autoformat", "Machine"] },
    logFile: ({ logDirectory }, ref) =>
      logDirectory === null ? null : `${logDirectory}/worker-${condorJobId(ref)}.out`,
  };
}

function script(job: ResolvedJob, context: ScriptContext): string {
  if (job.queue !== null) {
    const advice = 'say where jobs may run by jobExtraDirectives, as in ["Requirements = …"]';
    throw new JobOptionError("queue", `HTCondor has no queues: ${advice}`);
  }
  return [
    job.shebang,
    "",
    ...descriptionLines(job, context),
    "",
    `Arguments = ${bashArguments(job, context)}`,
    "Executable = /bin/bash",
    // Use the node's own bash, even if file transfer is enabled.
    "transfer_executable = False",
    "",
    "Queue $(Jobs:1)",
    "",
  ].join("\n");
}

function parseSubmit(stdout: string, count: number): JobRef[] {
  const jobId = /^(\d+)\.0 - \d+\.\d+$/m.exec(stdout)?.[1];
  if (jobId === undefined) {
    throw new BatchOutputError("condor_submit", stdout, "no line is a range of jobs");
  }
  return arrayRefs(jobId, count);
}

/** Extracts the `-pool` and `-name` options, which every command needs at a site with several queues. */
function extractQueueOptions(extra: readonly string[]): string[] {
  return ["-pool", "-name"].flatMap((option) => {
    const at = extra.lastIndexOf(option);
    return at < 0 ? [] : extra.slice(at, at + 2);
  });
}

const condorJobId = ({ jobId, index }: JobRef): string => `${jobId}.${index ?? 0}`;

/** Returns the description's lines. As in dask-jobqueue, a repeated key keeps its first position and last value. */
function descriptionLines(job: ResolvedJob, { tag }: ScriptContext): string[] {
  const lines = [
    ...requestLines(job),
    ...logLines(job),
    ...removalPolicy(job),
    `MY.AcmeCluster = "${tag}"`,
  ];
  const keptLines = lines.filter((line) => !isSkipped(line, job.skip));
  const byName = new Map([...keptLines, ...job.directives].map((line) => [lineKey(line), line]));
  return [...byName.values()];
}

const lineKey = (line: string): string => line.split("=", 1)[0]?.trim() ?? line;

function requestLines(job: ResolvedJob): string[] {
  const { diskBytes, walltimeMs } = job;
  const memoryBytes = requestedBytes(job);
  const memory = job.jobMemory ?? "floor(MY.DaskWorkerMemory / 1048576)";
  return [
    `batch_name = ${job.jobName}`,
    // Without a description, job listings would show the whole script.
    `description = ${job.jobName}`,
    `RequestCpus = ${job.jobCpu ?? "MY.DaskWorkerCores"}`,
    ...(memoryBytes === null && job.jobMemory === null ? [] : [`RequestMemory = ${memory}`]),
    ...(diskBytes === null ? [] : ["RequestDisk = floor(MY.DaskWorkerDisk / 1024)"]),
    'MY.JobId = "$(ClusterId).$(ProcId)"',
    `MY.DaskWorkerCores = ${job.cores}`,
    ...(memoryBytes === null ? [] : [`MY.DaskWorkerMemory = ${memoryBytes}`]),
    ...(diskBytes === null ? [] : [`MY.DaskWorkerDisk = ${diskBytes}`]),
    ...(job.gpus === 0 ? [] : [`RequestGpus = ${job.gpus}`]),
    ...(job.account === null ? [] : [`accounting_group = ${job.account}`]),
    ...(walltimeMs === null ? [] : [`allowed_execute_duration = ${Math.ceil(walltimeMs / 1000)}`]),
  ];
}

/** Returns the logging lines. `$F` strips the quotes from the job id for use in the file name. */
function logLines({ logDirectory }: ResolvedJob): string[] {
  if (logDirectory === null) return [];
  return [
    `LogDirectory = ${logDirectory}`,
    "Output = $(LogDirectory)/worker-$F(MY.JobId).out",
    "Log = $(LogDirectory)/worker-$(ClusterId).log",
    // Without streaming, the output of a removed job would be lost.
    "Stream_Output = True",
  ];
}

/** Returns lines that remove a started job once it is held, or once it is evicted unless `requeue` is set. */
const removalPolicy = ({ requeue }: ResolvedJob): string[] => [
  `MY.AcmeRequeue = ${requeue ? "True" : "False"}`,
  "Requirements = MY.AcmeRequeue || NumJobStarts == 0",
  // `JobStatus` is 1 for idle, 4 for completed and 5 for held.
  "periodic_remove = NumJobStarts > 0 && (JobStatus == 5 || JobStatus == 1 && !MY.AcmeRequeue)",
  "leave_in_queue = JobStatus == 4 && ExitCode =!= 0 && time() < CompletionDate + 60",
];

/** Fixes the environment: HTCondor sets neither HOME nor PATH, and sets thread limits to the whole job's cores. */
const environmentLines = ["exec 2>&1", "export HOME=~ PATH", `unset ${threadVariables.join(" ")}`];

/** Passes each script line to bash as an argument, since arguments cannot contain newlines. Bash rejoins them. */
function bashArguments(job: ResolvedJob, context: ScriptContext): string {
  const bootstrap = 'printf -v lines "%s\\n" "$@"; set --; eval "$lines"';
  const lines = [...environmentLines, ...shellLines(job, context)].flatMap((one) =>
    one.split("\n"),
  );
  return `"-c ${quoteArgument(bootstrap)} $(ClusterId)_$(ProcId) ${lines.map(quoteArgument).join(" ")}"`;
}

/** Quotes an argument by doubling its quotes, and escapes any `$` that HTCondor would expand as a macro. */
const quoteArgument = (text: string): string =>
  `'${text.replace(/['"]/g, "$&$&").replace(/\$(?=\$?\w*[([])/g, "$(DOLLAR)")}'`;

/** Parses `condor_q -better-analyze`, which lists how many slots meet each of the job's conditions. */
function neverRunsReason(stdout: string): string | null {
  // Newer releases count slots instead of machines, and also report busy slots that would match once free.
  const summary =
    /Of (\d+) (?:slots on \d+ )?machines,\s+(\d+) (?:slots )?are rejected by your job's/;
  const [, machines, rejected] = summary.exec(stdout) ?? [];
  if (/^ *[1-9]\d* slots would match if drained/m.test(stdout)) return null;
  if (machines === undefined || machines === "0" || machines !== rejected) return null;
  const row = /If\s+Step +Matched +Drained/.test(stdout)
    ? /^\[\d+\] +0 +0 +(.+)$/gm
    : /^\[\d+\] +0 +(.+)$/gm;
  const unmet = [...stdout.matchAll(row)].map(([, condition]) => condition);
  const unmetText = unmet.length === 0 ? "" : `: none has ${unmet.join(", ")}`;
  return `no machine matches the job's requirements${unmetText}`;
}

// The code below parses `condor_q -json`, which prints each job's attributes, or nothing if there are no
// jobs. The numeric codes are from HTCondor's manual.

/** The job attributes to query. */
const condorAttributes = [
  ...["ClusterId", "ProcId", "JobStatus", "NumJobStarts", "AcmeCluster", "AcmeRequeue"],
  ...["HoldReason", "HoldReasonCode", "ExitCode", "ExitSignal", "RemoteHost"],
  ...["JobCurrentStartDate", "AllowedExecuteDuration"],
].join(",");

const stateNames = [
  "",
  "IDLE",
  "RUNNING",
  "REMOVED",
  "COMPLETED",
  "HELD",
  "TRANSFERRING",
  "SUSPENDED",
];
const [idle, removed, completed, held] = [1, 3, 4, 5];
const heldByUserCode = 1;

/** @throws BatchOutputError */
function parseCondorJson(stdout: string): JobStatus[] {
  if (stdout.trim() === "") return [];
  const jobs = parseJson("condor_q -json", stdout);
  if (!Array.isArray(jobs)) {
    throw new BatchOutputError("condor_q -json", stdout, "it is not a list of jobs");
  }
  return jobs.map(parseStatus);
}

function parseStatus(job: Fields): JobStatus {
  const code = numberOrNull(job.JobStatus) ?? 0;
  const restarts = numberOrNull(job.NumJobStarts) ?? 0;
  const holdCode = numberOrNull(job.HoldReasonCode);
  const { state, outcome } = interpretState(job, code, restarts);
  const startS =
    state === "pending" || state === "held" ? null : numberOrNull(job.JobCurrentStartDate);
  const limitS = numberOrNull(job.AllowedExecuteDuration);
  const hasEnded = code === completed;
  return {
    ref: { jobId: String(job.ClusterId), index: numberOrNull(job.ProcId) },
    state,
    outcome,
    word: stateNames[code] ?? String(code),
    reason: code === held ? stringOrEmpty(job.HoldReason) : "",
    isHopeless: state === "held" && holdCode !== heldByUserCode,
    isPreempted: false,
    exitCode: hasEnded ? numberOrNull(job.ExitCode) : null,
    signal: hasEnded ? numberOrNull(job.ExitSignal) : null,
    nodes: stringOrEmpty(job.RemoteHost).replace(/^.*@/, ""),
    startMs: startS === null ? null : startS * 1000,
    endMs: startS === null || limitS === null ? null : (startS + limitS) * 1000,
    restarts,
    comment: stringOrEmpty(job.AcmeCluster),
  };
}

/** Interprets a status. A job that ran and is now held, or idle without `requeue`, is about to be removed. */
function interpretState(job: Fields, code: number, startCount: number): StateMapping {
  const hasRun = startCount > 0;
  if (code === idle)
    return hasRun && job.AcmeRequeue !== true ? endedState("preempted") : activeState("pending");
  if (code === held)
    return hasRun ? endedState(heldOutcome(numberOrNull(job.HoldReasonCode))) : activeState("held");
  if (code === removed) return activeState("ending");
  if (code !== completed) return activeState("running");
  return endedState(job.ExitCode === 0 ? "completed" : "failed");
}

function heldOutcome(code: number | null): BatchOutcome {
  if (code === heldByUserCode) return "cancelled";
  // These codes mean that `allowed_job_duration` or `allowed_execute_duration` was exceeded.
  if (code === 46 || code === 47) return "timeout";
  return code === 34 ? "out-of-memory" : "failed";
}

export const htcondor: BatchDriver = htcondorDriver({});
