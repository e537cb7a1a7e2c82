// The OAR driver. The script's #OAR lines become options of oarsub, and the rest is passed as the command.
// Each array element has its own job id. States come from `oarstat -J`, which also lists ended jobs.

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
} from "./driver.js";
import { statusDefaults } from "./driver.js";
import { type Fields, numberOrNull, parseJson, stringOrEmpty } from "./json.js";
import { clockText, scriptText } from "./script-text.js";

const prefix = "#OAR";

export const oar: BatchDriver = {
  system: "oar",
  timeForm: { accepts: /^\d+(:\d+){0,2}$/, numberMs: 3_600_000, firstOfTwoMs: 3_600_000 },
  // biome-ignore lint/suspicious/noTemplateCurlyInString: it is for the shell.
  slotExpression: "${OAR_JOB_ID}_0",
  // A restarted job gets a new id.
  restartsExpression: "0",

  script(job, context) {
    const directives = [...job.directives, ...memoryDirectives(job)];
    const prologue = [`${tagCommentPrefix}${context.tag}`, ...job.prologue];
    const taggedJob = { ...job, directives, prologue };
    return scriptText({ prefix, directives: buildDirectives(job), job: taggedJob, context });
  },

  submit(script, count) {
    const [shebang = "", ...lines] = script.split("\n");
    const isOption = (line: string) => line.startsWith(`${prefix} `);
    const body = lines.filter((line) => !isOption(line)).join("\n");
    // Call the interpreter explicitly, or the script would run in the user's login shell.
    const command = `exec ${shebang.replace(/^#!\s*/, "")} -c ${shellQuote(body)}`;
    const options = lines
      .filter(isOption)
      .flatMap((line) => splitDirective(line.slice(prefix.length)));
    return { submitsTo: "queue", argv: ["oarsub", ...options, "--array", `${count}`, command] };
  },

  parseSubmit(stdout, count): JobRef[] {
    const ids = [...stdout.matchAll(/^OAR_JOB_ID=(\d+)$/gm)].map(([, id]) => id as string);
    if (ids.length === count) return ids.map((jobId) => ({ jobId, index: null }));
    throw new BatchOutputError("oarsub", stdout, `${ids.length} lines are ids of ${count} jobs`);
  },

  cancel(refs) {
    const argv = ["oardel", ...refs.map(({ jobId }) => jobId)];
    const forgives = /^Cannot frag \d+ ; This job was already killed/;
    return refs.length === 0 ? [] : [{ argv, forgives }];
  },

  // Without `--format`, field names depend on the site. OAR 2.5 prints all fields only with `-f`.
  poll: (refs): Command => {
    const selection = refs.length === 0 ? ["-u"] : ["--sql", sqlCondition(refs)];
    return { argv: ["oarstat", "-J", "-f", "--format", "2", ...selection] };
  },
  parsePoll: parseOarJson,

  nodeAddresses: { argv: ["oarnodes", "-l"] },
  logFile: ({ logDirectory }, { jobId }) =>
    logDirectory === null ? null : `${logDirectory}/${jobId}.out`,
};

/** Returns an SQL condition for the given jobs, plus active jobs with an acme tag whose ids we may have missed. */
function sqlCondition(refs: readonly JobRef[]): string {
  const ids = refs.map(({ jobId }) => jobId).join(",");
  const live = "state NOT IN ('Terminated','Error')";
  return `job_id IN (${ids}) OR ${live} AND command LIKE '%${tagCommentPrefix}acme:%'`;
}

function buildDirectives(job: ResolvedJob): string[] {
  const { walltimeMs, gpus } = job;
  const cores = job.jobCpu ?? job.cores;
  const walltime = job.walltime ?? (walltimeMs === null ? null : clockText(walltimeMs));
  // Request everything on one node. With GPUs, request the cores that belong to each GPU.
  const nodeResources =
    gpus === 0 ? `core=${cores}` : `gpu=${gpus}/core=${Math.ceil(cores / gpus)}`;
  const resources = job.resourceSpec ?? `/nodes=1/${nodeResources}`;
  const log = job.logDirectory === null ? "/dev/null" : `${job.logDirectory}/%jobid%.out`;
  return [
    `-n ${job.jobName}`,
    ...(job.queue === null ? [] : [`-q ${job.queue}`]),
    ...(job.project === null ? [] : [`--project ${job.project}`]),
    `-l ${resources}${walltime === null ? "" : `,walltime=${walltime}`}`,
    `-O ${log}`,
    `-E ${log}`,
  ];
}

/** Requests memory as a node property, in MiB per core. Includes the user's `-p`, as OAR uses only the last. */
function memoryDirectives(job: ResolvedJob): string[] {
  const { memoryPerCorePropertyName: property } = job;
  const memoryBytes = requestedBytes(job);
  if (property === null || property === "not_applicable" || memoryBytes === null) return [];
  const memory = `${property}>=${Math.ceil(memoryBytes / (job.cores * 1024 ** 2))}`;
  const [, userCondition] =
    job.directives.map(splitDirective).findLast(([option]) => option === "-p") ?? [];
  return [`-p ${userCondition === undefined ? memory : `(${userCondition}) AND ${memory}`}`];
}

/** Splits a directive into option and value, as OAR does. Strips the outer quotes that dask-jobqueue users add. */
function splitDirective(line: string): string[] {
  const [, option = "", value = ""] = /^\s*(\S+)\s*(.*?)\s*$/.exec(line) ?? [];
  const [, , quoted] = /^(["'])((?:(?!\1).)*)\1$/.exec(value) ?? [];
  return value === "" ? [option] : [option, quoted ?? value];
}

// The code below parses `oarstat -J`, which prints an object of jobs by id, or nothing if there are no
// jobs. The names of states and events are from OAR's database.

/** The prefix of the script comment that holds the cluster's tag. OAR has no other field for free text. */
const tagCommentPrefix = "# ";

const states: Readonly<Record<string, BatchState>> = {
  Waiting: "pending",
  Hold: "held",
  toAckReservation: "pending",
  toLaunch: "starting",
  Launching: "starting",
  Running: "running",
  Suspended: "running",
  Resuming: "running",
  Finishing: "ending",
  toError: "ending",
  Terminated: "ended",
  Error: "ended",
};

/** The events that explain why a job ended, in order of priority. */
const endEvents: readonly (readonly [event: string, outcome: BatchOutcome])[] = [
  ["WALLTIME", "timeout"],
  ["BESTEFFORT_KILL", "preempted"],
  ["FRAG_JOB_REQUEST", "cancelled"],
];

/** @throws BatchOutputError */
function parseOarJson(stdout: string): JobStatus[] {
  if (stdout.trim() === "") return [];
  const jobs = parseJson("oarstat -J", stdout) as Record<string, Fields>;
  return Object.entries(jobs).map(([id, job]) => parseStatus(id, job));
}

function parseStatus(jobId: string, job: Fields): JobStatus {
  const word = stringOrEmpty(job.state);
  const state = states[word];
  if (state === undefined) {
    throw new BatchOutputError("oarstat -J", JSON.stringify(job), `job ${jobId} has no state`);
  }
  const events = Array.isArray(job.events) ? (job.events as Fields[]) : [];
  // A raw wait status.
  const waitStatus = state === "ended" ? numberOrNull(job.exit_code) : null;
  const signal = waitStatus === null ? null : waitStatus & 0x7f || null;
  const startS = numberOrNull(job.startTime) || numberOrNull(job.scheduledStart);
  const walltimeS = numberOrNull(job.walltime);
  const nodes = Array.isArray(job.assigned_network_address) ? job.assigned_network_address : [];
  return {
    ...statusDefaults,
    ref: { jobId, index: null },
    state,
    outcome: state === "ended" ? toOutcome(waitStatus, events) : null,
    word,
    reason: state === "ended" ? endReason(events) : pendingReason(stringOrEmpty(job.message)),
    exitCode: waitStatus === null || signal !== null ? null : waitStatus >> 8,
    signal,
    nodes: nodes.join(","),
    startMs: startS === null ? null : startS * 1000,
    endMs: !startS || walltimeS === null ? null : (startS + walltimeS) * 1000,
    comment: /^# (acme:\S+)$/m.exec(stringOrEmpty(job.command))?.[1] ?? "",
  };
}

function toOutcome(waitStatus: number | null, events: readonly Fields[]): BatchOutcome {
  const endEvent = endEvents.find(([event]) => events.some(({ type }) => type === event));
  return endEvent?.[1] ?? (waitStatus === 0 ? "completed" : "failed");
}

/** Describes the event that ended a job, ignoring the routine events that every job has. */
function endReason(events: readonly Fields[]): string {
  const knownEvents = endEvents.flatMap(([event]) => events.filter(({ type }) => type === event));
  const others = events.filter(
    ({ type }) => !/^(SWITCH_INTO|SCHEDULER)_/.test(stringOrEmpty(type)),
  );
  return stringOrEmpty([...knownEvents, ...others][0]?.description);
}

/** Ignores messages such as `R=1,W=0:10:0,J=B (Karma=0.000,quota_ok)`, which only repeat the request. */
const pendingReason = (message: string): string => (/^R=\d+,W=/.test(message) ? "" : message);
