// Parses the output of `squeue`, and interprets SLURM's states and reasons. slurm.ts chooses among three parsers:
// `parseSqueueJson` normally, `parseSqueueFields` in releases whose JSON would list all users' jobs, and
// `parseSqueueText` as the fallback. The JSON of all releases since 21.08 is supported: numbers may be plain or `{
// set, number }`, and states a string or a list. All pending elements of an array share one record.

import { BatchOutputError, CommandError } from "../../errors.js";
import type { BatchState, JobRef, JobStatus } from "../driver.js";
import { activeState, endedState, type StateMapping, statusDefaults } from "../driver.js";
import { parseIndices, parseRanges } from "../index-ranges.js";
import { type Fields, parseJson, stringOrEmpty } from "../json.js";

/** @throws BatchOutputError; CommandError if it could not reach the controller */
export function parseSqueueJson(stdout: string): JobStatus[] {
  // With several clusters, squeue prints one JSON document for each.
  return stdout.split(/(?<=^\})\s*(?=^\{)/m).flatMap(parseDocument);
}

function parseDocument(stdout: string): JobStatus[] {
  const answer = parseJson("squeue --json", stdout) as Fields | null;
  if (Array.isArray(answer?.errors) && answer.errors.length > 0)
    throw unreachableError(answer.errors);
  if (!Array.isArray(answer?.jobs)) {
    throw new BatchOutputError("squeue --json", stdout, "it has no list of jobs");
  }
  return (answer.jobs as Fields[]).flatMap(recordStatuses);
}

// If the controller is unreachable, `squeue --json` still succeeds, with errors and an empty job list.
function unreachableError(errors: readonly unknown[]): CommandError {
  const [{ description, error, source }] = errors as [Fields];
  const reason = [description, error, source].map(stringOrEmpty).filter((text) => text !== "");
  const failure = { exitCode: 0, stderr: reason.join("; "), transient: true, isMissing: false };
  return new CommandError({ argv: ["squeue", "--json"], ...failure, why: failure.stderr });
}

function recordStatuses(job: Fields): JobStatus[] {
  const reason = stringOrEmpty(job.state_reason);
  const words = Array.isArray(job.job_state)
    ? job.job_state.map(String)
    : [stringOrEmpty(job.job_state)];
  const base = {
    ...statusDefaults,
    ...interpretStatus(words, reason),
    word: words.join("+"),
    nodes: stringOrEmpty(job.nodes),
    startMs: parseEpochMs(job.start_time),
    endMs: parseEpochMs(job.end_time),
    comment: parseComment(job.comment),
  };
  return recordRefs(job).map((ref) => withDetails({ ...base, ref }, job));
}

/** Adds the details that the short text format lacks. @param job - the fields, under their JSON names */
function withDetails(status: JobStatus, job: Fields): JobStatus {
  const exit = parseExitStatus(job.exit_code);
  const minutes = parseNumber(job.time_limit);
  return {
    ...status,
    reason: launchAdvice(status.reason, exit.signal),
    // Ignore a preemption time from an earlier run of the same job.
    isPreempted: (parseEpochMs(job.preempt_time) ?? 0) >= (status.startMs ?? Infinity),
    // SLURM reports exit code 0 for running and killed jobs too.
    exitCode: status.state === "ended" && exit.signal === null ? exit.code : null,
    signal: exit.signal,
    restarts: parseNumber(job.restart_cnt) ?? 0,
    ...(minutes ? { limitMs: minutes * 60_000 } : {}),
  };
}

// A running array element has its own job id, but we identify it by the array's id and its index.
function recordRefs(job: Fields): JobRef[] {
  const arrayId = parseNumber(job.array_job_id) ?? 0;
  const id = String(parseNumber(job.job_id) ?? "");
  if (arrayId === 0) return [{ jobId: id, index: null }];
  const jobId = String(arrayId);
  const pendingIndices = stringOrEmpty(job.array_task_string);
  if (pendingIndices === "") return [{ jobId, index: parseNumber(job.array_task_id) ?? 0 }];
  // squeue truncates this list unless SLURM_BITSTR_LEN=0 is set.
  return parseIndices("squeue --json", pendingIndices).map((index) => ({ jobId, index }));
}

/** A plain number, or `{ set, infinite, number }`; null when it is not set. */
function parseNumber(value: unknown): number | null {
  if (typeof value === "number") return value;
  if (typeof value !== "object" || value === null) return null;
  const { set, infinite, number } = value as { set?: boolean; infinite?: boolean; number?: number };
  return set === true && infinite !== true && typeof number === "number" ? number : null;
}

function parseEpochMs(value: unknown): number | null {
  const seconds = parseNumber(value);
  return seconds === null || seconds === 0 ? null : seconds * 1000;
}

/** Reads a comment, which is a string, or `{ administrator, job, system }` in newer releases. */
function parseComment(value: unknown): string {
  if (typeof value !== "object" || value === null) return stringOrEmpty(value);
  return stringOrEmpty((value as { job?: unknown }).job);
}

/** Reads an exit status, which is either a raw wait status or an object with the code and signal. */
function parseExitStatus(value: unknown): { code: number | null; signal: number | null } {
  const raw = parseNumber(value);
  if (raw !== null) return { code: (raw >> 8) & 0xff, signal: raw & 0x7f || null };
  if (typeof value !== "object" || value === null) return { code: null, signal: null };
  const { return_code, signal } = value as { return_code?: unknown; signal?: { id?: unknown } };
  const signalNumber =
    parseNumber(signal?.id) ?? parseNumber((signal as Fields | undefined)?.signal_id);
  return { code: parseNumber(return_code), signal: signalNumber === 0 ? null : signalNumber };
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
      time_limit: parseMinutes(limit),
    };
    return statusesInLine(rest.join("|") || line).map((status) => withDetails(status, details));
  });
}

/** Reads `[[days-]hours:]minutes:seconds`; null for words such as `UNLIMITED`. */
function parseMinutes(limit: string): number | null {
  const [, days = 0, hours = 0, minutes] = /^(?:(?:(\d+)-)?(\d+):)?(\d+):\d+$/.exec(limit) ?? [];
  return minutes === undefined ? null : (Number(days) * 24 + Number(hours)) * 60 + Number(minutes);
}

function statusesInLine(line: string): JobStatus[] {
  const [id = "", word = "", start, end, nodes = "", comment = "", ...rest] = line.split("|");
  const refs = parseRefs(id.trim());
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
    ...interpretStatus([word.trim()], reason),
    word: word.trim(),
    nodes: nodes.trim(),
    startMs: parseEpochText(start),
    endMs: parseEpochText(end),
    comment: comment.trim() === "(null)" ? "" : comment.trim(),
  };
  return refs.map((ref) => ({ ...status, ref }));
}

/** Parses a job id: `7`, `7_3`, or the pending elements of an array, such as `7_[0-3,9%2]`. */
function parseRefs(id: string): JobRef[] | null {
  // A component of a heterogeneous job, such as `7+1`, is never one of ours.
  if (/^\d+\+\d+$/.test(id)) return [];
  const match = /^(\d+)(?:_(\d+|\[(.+)\]))?$/.exec(id);
  if (match === null) return null;
  const [, jobId = "", index, pendingIndices] = match;
  if (index === undefined) return [{ jobId, index: null }];
  const indices = parseRanges(pendingIndices ?? index);
  return indices === null ? null : indices.map((each) => ({ jobId, index: each }));
}

function parseEpochText(text: string | undefined): number | null {
  const seconds = Number(text);
  return Number.isFinite(seconds) && seconds > 0 ? seconds * 1000 : null;
}

/** SLURM's base states, and the flags that override them. Other flags, such as `UPDATE_DB`, are irrelevant. */
const stateMappings: Readonly<Record<string, StateMapping>> = {
  PENDING: activeState("pending"),
  REQUEUED: activeState("pending"),
  REQUEUE_FED: activeState("pending"),
  EXPEDITING: activeState("pending"),
  REQUEUE_HOLD: activeState("held"),
  RESV_DEL_HOLD: activeState("held"),
  SPECIAL_EXIT: activeState("held"),
  CONFIGURING: activeState("starting"),
  POWER_UP_NODE: activeState("starting"),
  RUNNING: activeState("running"),
  SUSPENDED: activeState("running"),
  STAGE_OUT: activeState("ending"),
  COMPLETING: activeState("ending"),
  COMPLETED: endedState("completed"),
  CANCELLED: endedState("cancelled"),
  FAILED: endedState("failed"),
  LAUNCH_FAILED: endedState("failed"),
  RECONFIG_FAIL: endedState("failed"),
  BOOT_FAIL: endedState("node-failed"),
  NODE_FAIL: endedState("node-failed"),
  TIMEOUT: endedState("timeout"),
  DEADLINE: endedState("timeout"),
  OUT_OF_MEMORY: endedState("out-of-memory"),
  PREEMPTED: endedState("preempted"),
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
function interpretStatus(words: readonly string[], reason: string) {
  const { state, outcome } = resolveState(words, reason);
  const advice =
    state === "pending" ? explainPermanentReason(reason.split(",")[0]?.trim() ?? "") : undefined;
  const explained = advice === undefined ? reason : `${reason}: ${advice}`;
  return {
    state,
    outcome,
    isHopeless: advice !== undefined,
    reason: reason === "None" ? "" : explained,
  };
}

function resolveState(words: readonly string[], reason: string): StateMapping {
  // REVOKED means that another cluster of the federation is running the job.
  if (words.includes("REVOKED")) return activeState("running");
  const mappings = words.flatMap((word) => stateMappings[word.toUpperCase()] ?? []);
  const order: BatchState[] = ["ending", "held", "pending", "starting", "running", "ended"];
  const first = order.flatMap((state) => mappings.find((each) => each.state === state) ?? [])[0];
  const meaning = first ?? activeState("running");
  return meaning.state === "pending" && /^JobHeld/.test(reason) ? activeState("held") : meaning;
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

/** @internal Explains a reason that blocks a job permanently. Returns undefined if the job may still start. */
export function explainPermanentReason(reason: string): string | undefined {
  const knownAdvice = permanentReasons.get(reason);
  if (knownAdvice !== undefined) return knownAdvice;
  const [, scope, limit, resource = "", minutes, perUnit] =
    /^(Assoc|QOS)(Max|Min)([A-Za-z]+?)(Minutes)?(?:Per(Job|Node)(?:Limit)?|NotSatisfied)?$/.exec(
      reason,
    ) ?? [];
  if (scope === undefined) return undefined;
  const limitOwner = scope === "Assoc" ? "your account" : "the quality of service";
  if (limit === "Min") return `${limitOwner} does not accept jobs this small (${resource})`;
  // Per-user and per-account limits are temporary, since they free up when other jobs end.
  if (perUnit === undefined) return undefined;
  if (resource === "WallDuration")
    return `${limitOwner} does not allow jobs this long; give a shorter walltime`;
  const amountText = amountPhrases[resource] ?? `much of this (${resource})`;
  const time = minutes === undefined ? "" : " for so long";
  return `${limitOwner} does not allow one ${perUnit.toLowerCase()} this ${amountText}${time}; ask for less`;
}

const amountPhrases: Readonly<Record<string, string>> = {
  Cpu: "many cores",
  Node: "many nodes",
  Mem: "much memory",
  Memory: "much memory",
  GRES: "many GPUs or other devices",
};
