// Parses the output of `squeue`, as JSON or text, and interprets SLURM's states and reasons. Supports the
// JSON of all releases since 21.08: numbers may be plain or `{ set, number }`, and states a string or a
// list. All pending elements of an array share one record.

import { BatchOutputError, CommandError } from "../errors.js";
import type { BatchState, JobRef, JobStatus } from "./driver.js";
import { ended, now, type StateMapping, statusDefaults } from "./driver.js";
import { indicesIn, parseRanges } from "./index-ranges.js";
import { type Fields, parseJson, textOf } from "./json.js";

/** @throws BatchOutputError; CommandError if it could not reach the controller */
export function parseSqueueJson(stdout: string): JobStatus[] {
  // With several clusters, squeue prints one JSON document for each.
  return stdout.split(/(?<=^\})\s*(?=^\{)/m).flatMap(parseAnswer);
}

function parseAnswer(stdout: string): JobStatus[] {
  const answer = parseJson("squeue --json", stdout) as Fields | null;
  if (Array.isArray(answer?.errors) && answer.errors.length > 0) throw noAnswer(answer.errors);
  if (!Array.isArray(answer?.jobs)) {
    throw new BatchOutputError("squeue --json", stdout, "it has no list of jobs");
  }
  return (answer.jobs as Fields[]).flatMap(statusesOf);
}

// If the controller is unreachable, `squeue --json` still succeeds, with errors and an empty job list.
function noAnswer(errors: readonly unknown[]): CommandError {
  const [{ description, error, source }] = errors as [Fields];
  const reason = [description, error, source].map(textOf).filter((text) => text !== "");
  const failure = { exitCode: 0, stderr: reason.join("; "), transient: true, isMissing: false };
  return new CommandError({ argv: ["squeue", "--json"], ...failure, why: failure.stderr });
}

function statusesOf(job: Fields): JobStatus[] {
  const reason = textOf(job.state_reason);
  const words = Array.isArray(job.job_state) ? job.job_state.map(String) : [textOf(job.job_state)];
  const base = {
    ...statusDefaults,
    ...slurmMeaning(words, reason),
    word: words.join("+"),
    nodes: textOf(job.nodes),
    startMs: timeOf(job.start_time),
    endMs: timeOf(job.end_time),
    comment: commentOf(job.comment),
  };
  return refsOfRecord(job).map((ref) => withDetails({ ...base, ref }, job));
}

/** Adds the details that the short text format lacks. @param job - the fields, under their JSON names */
function withDetails(status: JobStatus, job: Fields): JobStatus {
  const exit = exitOf(job.exit_code);
  const minutes = numberOf(job.time_limit);
  return {
    ...status,
    reason: launchAdvice(status.reason, exit.signal),
    // Ignore a preemption time from an earlier run of the same job.
    isPreempted: (timeOf(job.preempt_time) ?? 0) >= (status.startMs ?? Infinity),
    // SLURM reports exit code 0 for running and killed jobs too.
    exitCode: status.state === "ended" && exit.signal === null ? exit.code : null,
    signal: exit.signal,
    restarts: numberOf(job.restart_cnt) ?? 0,
    ...(minutes ? { limitMs: minutes * 60_000 } : {}),
  };
}

// A running array element has its own job id, but we identify it by the array's id and its index.
function refsOfRecord(job: Fields): JobRef[] {
  const arrayId = numberOf(job.array_job_id) ?? 0;
  const id = String(numberOf(job.job_id) ?? "");
  if (arrayId === 0) return [{ jobId: id, index: null }];
  const jobId = String(arrayId);
  const waiting = textOf(job.array_task_string);
  if (waiting === "") return [{ jobId, index: numberOf(job.array_task_id) ?? 0 }];
  // squeue truncates this list unless SLURM_BITSTR_LEN=0 is set.
  return indicesIn("squeue --json", waiting).map((index) => ({ jobId, index }));
}

/** A plain number, or `{ set, infinite, number }`; null when it is not set. */
function numberOf(value: unknown): number | null {
  if (typeof value === "number") return value;
  if (typeof value !== "object" || value === null) return null;
  const { set, infinite, number } = value as { set?: boolean; infinite?: boolean; number?: number };
  return set === true && infinite !== true && typeof number === "number" ? number : null;
}

function timeOf(value: unknown): number | null {
  const seconds = numberOf(value);
  return seconds === null || seconds === 0 ? null : seconds * 1000;
}

/** Reads a comment, which is a string, or `{ administrator, job, system }` in newer releases. */
function commentOf(value: unknown): string {
  if (typeof value !== "object" || value === null) return textOf(value);
  return textOf((value as { job?: unknown }).job);
}

/** Reads an exit status, which is either a raw wait status or an object with the code and signal. */
function exitOf(value: unknown): { code: number | null; signal: number | null } {
  const raw = numberOf(value);
  if (raw !== null) return { code: (raw >> 8) & 0xff, signal: raw & 0x7f || null };
  if (typeof value !== "object" || value === null) return { code: null, signal: null };
  const { return_code, signal } = value as { return_code?: unknown; signal?: { id?: unknown } };
  const signalNumber = numberOf(signal?.id) ?? numberOf((signal as Fields | undefined)?.signal_id);
  return { code: numberOf(return_code), signal: signalNumber === 0 ? null : signalNumber };
}

// The code below parses squeue's text output, for releases without usable JSON. Times are epoch seconds,
// because we set `SLURM_TIME_FORMAT=%s`.

/** The columns are id, state, start, end, nodes, comment and reason. The reason is last as it may contain `|`. */
export const squeueTextFormat = "%i|%T|%S|%e|%N|%k|%r";

/** @throws BatchOutputError naming the line */
export function parseSqueueText(stdout: string): JobStatus[] {
  return stdout
    .split("\n")
    .filter((line) => line.trim() !== "")
    .flatMap((line) => statusesInLine(line));
}

/** For `--Format`: four details that the short format lacks, followed by the columns of that format. */
export const squeueFields =
  "exit_code:|,RestartCnt:|,PreemptTime:|,TimeLimit:|," +
  "JobArrayID:|,State:|,StartTime:|,EndTime:|,NodeList:|,Comment:|,Reason:";

/** @throws BatchOutputError naming the line */
export function parseSqueueFields(stdout: string): JobStatus[] {
  return stdout.split("\n").flatMap((line) => {
    const [exit, restarts, preempted, limit = "", ...rest] = line.split("|");
    if (line.trim() === "") return [];
    const details = {
      exit_code: Number(exit) || 0,
      restart_cnt: Number(restarts) || 0,
      preempt_time: Number(preempted) || 0,
      time_limit: minutesIn(limit),
    };
    return statusesInLine(rest.join("|") || line).map((status) => withDetails(status, details));
  });
}

/** Reads `[[days-]hours:]minutes:seconds`; null for words such as `UNLIMITED`. */
function minutesIn(limit: string): number | null {
  const [, days = 0, hours = 0, minutes] = /^(?:(?:(\d+)-)?(\d+):)?(\d+):\d+$/.exec(limit) ?? [];
  return minutes === undefined ? null : (Number(days) * 24 + Number(hours)) * 60 + Number(minutes);
}

function statusesInLine(line: string): JobStatus[] {
  const [id = "", word = "", start, end, nodes = "", comment = "", ...rest] = line.split("|");
  const refs = refsIn(id.trim());
  if (refs === null || rest.length === 0) {
    throw new BatchOutputError("squeue", line, "a line has other fields than those asked for");
  }
  // Some releases append the signal to `RaisedSignal`.
  const reason = rest
    .join("|")
    .trim()
    .replace(/^(RaisedSignal):.*/, "$1");
  const status = {
    ...statusDefaults,
    ...slurmMeaning([word.trim()], reason),
    word: word.trim(),
    nodes: nodes.trim(),
    startMs: timeInText(start),
    endMs: timeInText(end),
    comment: comment.trim() === "(null)" ? "" : comment.trim(),
  };
  return refs.map((ref) => ({ ...status, ref }));
}

/** Parses a job id: `7`, `7_3`, or the pending elements of an array, such as `7_[0-3,9%2]`. */
function refsIn(id: string): JobRef[] | null {
  // A component of a heterogeneous job, such as `7+1`, is never one of ours.
  if (/^\d+\+\d+$/.test(id)) return [];
  const match = /^(\d+)(?:_(\d+|\[(.+)\]))?$/.exec(id);
  if (match === null) return null;
  const [, jobId = "", index, waiting] = match;
  if (index === undefined) return [{ jobId, index: null }];
  const indices = parseRanges(waiting ?? index);
  return indices === null ? null : indices.map((each) => ({ jobId, index: each }));
}

function timeInText(text: string | undefined): number | null {
  const seconds = Number(text);
  return Number.isFinite(seconds) && seconds > 0 ? seconds * 1000 : null;
}

/** SLURM's base states, and the flags that override them. Other flags, such as `UPDATE_DB`, are irrelevant. */
const meanings: Readonly<Record<string, StateMapping>> = {
  PENDING: now("pending"),
  REQUEUED: now("pending"),
  REQUEUE_FED: now("pending"),
  EXPEDITING: now("pending"),
  REQUEUE_HOLD: now("held"),
  RESV_DEL_HOLD: now("held"),
  SPECIAL_EXIT: now("held"),
  CONFIGURING: now("starting"),
  POWER_UP_NODE: now("starting"),
  RUNNING: now("running"),
  SUSPENDED: now("running"),
  STAGE_OUT: now("ending"),
  COMPLETING: now("ending"),
  COMPLETED: ended("completed"),
  CANCELLED: ended("cancelled"),
  FAILED: ended("failed"),
  LAUNCH_FAILED: ended("failed"),
  RECONFIG_FAIL: ended("failed"),
  BOOT_FAIL: ended("node-failed"),
  NODE_FAIL: ended("node-failed"),
  TIMEOUT: ended("timeout"),
  DEADLINE: ended("timeout"),
  OUT_OF_MEMORY: ended("out-of-memory"),
  PREEMPTED: ended("preempted"),
};

/** The signal number that SLURM reports when it cannot open a job's output file. */
const noOutputSignal = 53;

/** Adds advice if the output file could not be opened, since such a job leaves no log to explain its failure. */
const launchAdvice = (reason: string, signal: number | null): string =>
  signal === noOutputSignal
    ? `${reason}: the node cannot write to the folder of the job's output, which is below ACME_HOME ` +
      "(default: ~/.acme) unless logDirectory is set; choose one that all nodes can write, as with " +
      "export ACME_HOME=$SCRATCH/.acme"
    : reason;

/** Interprets a base state and its flags. Any flag that shows the job as still active overrides a final state. */
function slurmMeaning(words: readonly string[], reason: string) {
  const { state, outcome } = meaningOf(words, reason);
  const advice = state === "pending" ? adviceFor(reason.split(",")[0]?.trim() ?? "") : undefined;
  const explained = advice === undefined ? reason : `${reason}: ${advice}`;
  return {
    state,
    outcome,
    isHopeless: advice !== undefined,
    reason: reason === "None" ? "" : explained,
  };
}

function meaningOf(words: readonly string[], reason: string): StateMapping {
  // REVOKED means that another cluster of the federation is running the job.
  if (words.includes("REVOKED")) return now("running");
  const all = words.flatMap((word) => meanings[word.toUpperCase()] ?? []);
  const order: BatchState[] = ["ending", "held", "pending", "starting", "running", "ended"];
  const first = order.flatMap((state) => all.find((each) => each.state === state) ?? [])[0];
  const meaning = first ?? now("running");
  return meaning.state === "pending" && /^JobHeld/.test(reason) ? now("held") : meaning;
}

// Pending reasons that, according to SLURM's documentation, last until the request or the site's
// configuration changes. Each has an explanation, since few users understand the reason codes.
const permanentReasons: ReadonlyMap<string, string> = new Map([
  [
    "PartitionConfig",
    "the job exceeds the partition's cores, memory or time limit (see scontrol show partition); ask for less",
  ],
  ["PartitionNodeLimit", "the job exceeds the partition's node limit"],
  [
    "PartitionTimeLimit",
    "the job exceeds the partition's time limit (see sinfo -s); give a shorter walltime",
  ],
  ["MaxMemPerLimit", "the job exceeds the memory limit per core or node; ask for less"],
  ["BadConstraints", "no node satisfies the job's constraints"],
  ["AccountNotAllowed", "the account may not use the partition"],
  ["QOSNotAllowed", "the quality of service may not be used there"],
  ["InvalidAccount", "the account does not exist, or is not yours"],
  ["InvalidQOS", "the quality of service does not exist, or is not yours"],
  ["ReservationDeleted", "the reservation does not exist any more"],
  ["ReservationInvalid", "the reservation does not exist, or is not for you"],
  ["DependencyNeverSatisfied", "a job that it depends on has failed"],
]);

/** Explains a reason that blocks a job permanently. Returns undefined if the job may still start. */
function adviceFor(reason: string): string | undefined {
  const known = permanentReasons.get(reason);
  if (known !== undefined) return known;
  const [, scope, limit, what = "", minutes, each] =
    /^(Assoc|QOS)(Max|Min)([A-Za-z]+?)(Minutes)?(?:Per(Job|Node)(?:Limit)?|NotSatisfied)?$/.exec(
      reason,
    ) ?? [];
  if (scope === undefined) return undefined;
  const giver = scope === "Assoc" ? "your account" : "the quality of service";
  if (limit === "Min") return `${giver} does not accept jobs this small (${what})`;
  // Per-user and per-account limits are temporary, since they free up when other jobs end.
  if (each === undefined) return undefined;
  if (what === "WallDuration")
    return `${giver} does not allow jobs this long; give a shorter walltime`;
  const much = amounts[what] ?? `much of this (${what})`;
  const time = minutes === undefined ? "" : " for so long";
  return `${giver} does not allow one ${each.toLowerCase()} this ${much}${time}; ask for less`;
}

const amounts: Readonly<Record<string, string>> = {
  Cpu: "many cores",
  Node: "many nodes",
  Mem: "much memory",
  Memory: "much memory",
  GRES: "many GPUs or other devices",
};
