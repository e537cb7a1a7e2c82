// Reads `squeue --json` of every release since 21.08: numbers plain or as `{ set, number }`, states
// as one word or a list. A pending array is one record for many elements.

import { BatchOutputError, CommandError } from "../errors.js";
import type { BatchState, JobRef, JobStatus } from "./driver.js";
import { ended, type Meaning, now, unreported } from "./driver.js";
import { indicesIn, parseRanges } from "./index-ranges.js";
import { type Fields, parseJson, textOf } from "./json.js";

/** @throws BatchOutputError; CommandError if it could not reach the controller */
export function parseSqueueJson(stdout: string): JobStatus[] {
  // Of several clusters there is one answer each.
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

// It succeeds even without a controller, and then its list of jobs is empty.
function noAnswer(errors: readonly unknown[]): CommandError {
  const [{ description, error, source }] = errors as [Fields];
  const why = [description, error, source].map(textOf).filter((text) => text !== "");
  const failure = { exitCode: 0, stderr: why.join("; "), transient: true, isMissing: false };
  return new CommandError({ argv: ["squeue", "--json"], ...failure, why: failure.stderr });
}

function statusesOf(job: Fields): JobStatus[] {
  const reason = textOf(job.state_reason);
  const words = Array.isArray(job.job_state) ? job.job_state.map(String) : [textOf(job.job_state)];
  const base = {
    ...unreported,
    ...slurmMeaning(words, reason),
    word: words.join("+"),
    nodes: textOf(job.nodes),
    startMs: timeOf(job.start_time),
    endMs: timeOf(job.end_time),
    comment: commentOf(job.comment),
  };
  return refsOfRecord(job).map((ref) => withDetails({ ...base, ref }, job));
}

/** Adds what the short text format lacks. @param job - has the fields under their names in JSON */
function withDetails(status: JobStatus, job: Fields): JobStatus {
  const exit = exitOf(job.exit_code);
  const minutes = numberOf(job.time_limit);
  return {
    ...status,
    reason: launchAdvice(status.reason, exit.signal),
    // Of an earlier run of the same job it says nothing.
    isPreempted: (timeOf(job.preempt_time) ?? 0) >= (status.startMs ?? Infinity),
    // A job that runs has the exit status 0, and one that was killed has it as well.
    exitCode: status.state === "ended" && exit.signal === null ? exit.code : null,
    signal: exit.signal,
    restarts: numberOf(job.restart_cnt) ?? 0,
    ...(minutes ? { limitMs: minutes * 60_000 } : {}),
  };
}

// An element that runs has an id of its own; only with the array's does it have our name.
function refsOfRecord(job: Fields): JobRef[] {
  const arrayId = numberOf(job.array_job_id) ?? 0;
  const id = String(numberOf(job.job_id) ?? "");
  if (arrayId === 0) return [{ jobId: id, index: null }];
  const jobId = String(arrayId);
  const waiting = textOf(job.array_task_string);
  if (waiting === "") return [{ jobId, index: numberOf(job.array_task_id) ?? 0 }];
  // squeue shortens it with dots, unless SLURM_BITSTR_LEN=0 is in its environment.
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

/** One text, or `{ administrator, job, system }` in newer releases. */
function commentOf(value: unknown): string {
  if (typeof value !== "object" || value === null) return textOf(value);
  return textOf((value as { job?: unknown }).job);
}

/** A raw wait status, or an object that has it taken apart. */
function exitOf(value: unknown): { code: number | null; signal: number | null } {
  const raw = numberOf(value);
  if (raw !== null) return { code: (raw >> 8) & 0xff, signal: raw & 0x7f || null };
  if (typeof value !== "object" || value === null) return { code: null, signal: null };
  const { return_code, signal } = value as { return_code?: unknown; signal?: { id?: unknown } };
  const signalNumber = numberOf(signal?.id) ?? numberOf((signal as Fields | undefined)?.signal_id);
  return { code: numberOf(return_code), signal: signalNumber === 0 ? null : signalNumber };
}

// Reads `squeue` as text, for releases without JSON. The format is ours; `SLURM_TIME_FORMAT=%s` in
// the environment makes times numbers.

/** Job or element, state, start, end, nodes, comment, reason; the reason last, it may hold `|`. */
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
  // Some releases add which signal it was.
  const reason = rest
    .join("|")
    .trim()
    .replace(/^(RaisedSignal):.*/, "$1");
  const status = {
    ...unreported,
    ...slurmMeaning([word.trim()], reason),
    word: word.trim(),
    nodes: nodes.trim(),
    startMs: timeInText(start),
    endMs: timeInText(end),
    comment: comment.trim() === "(null)" ? "" : comment.trim(),
  };
  return refs.map((ref) => ({ ...status, ref }));
}

/** `7`, `7_3`, or the elements of an array that wait: `7_[0-3,9%2]`. */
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

/**
 * Base states, and the flags that change what these mean. Others, such as `UPDATE_DB`, say nothing of
 * where a job stands.
 */
const meanings: Readonly<Record<string, Meaning>> = {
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

/** What SLURM gives as the signal of a job whose output it could not open. */
const noOutputSignal = 53;

/** Jobs that end so have not begun, and leave no output that could say why. */
const launchAdvice = (reason: string, signal: number | null): string =>
  signal === noOutputSignal
    ? `${reason}: the node cannot write to the folder of the job's output, which is below ACME_HOME ` +
      "(default: ~/.acme) unless logDirectory is set; choose one that all nodes can write, as with " +
      "export ACME_HOME=$SCRATCH/.acme"
    : reason;

/** Several words at once are a base state with flags; the flag that keeps a job alive wins. */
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

function meaningOf(words: readonly string[], reason: string): Meaning {
  // In a federation another cluster runs it, and this one knows no more.
  if (words.includes("REVOKED")) return now("running");
  const all = words.flatMap((word) => meanings[word.toUpperCase()] ?? []);
  const order: BatchState[] = ["ending", "held", "pending", "starting", "running", "ended"];
  const first = order.flatMap((state) => all.find((each) => each.state === state) ?? [])[0];
  const meaning = first ?? now("running");
  return meaning.state === "pending" && /^JobHeld/.test(reason) ? now("held") : meaning;
}

// Of these reasons SLURM's own documentation says that nothing but a change of the request, or of
// the cluster's configuration, will end the wait. The words alone tell few people what to change.
const hopeless: ReadonlyMap<string, string> = new Map([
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

/** Undefined: the wait may end by itself. */
function adviceFor(reason: string): string | undefined {
  const known = hopeless.get(reason);
  if (known !== undefined) return known;
  const [, who, limit, what = "", minutes, each] =
    /^(Assoc|QOS)(Max|Min)([A-Za-z]+?)(Minutes)?(?:Per(Job|Node)(?:Limit)?|NotSatisfied)?$/.exec(
      reason,
    ) ?? [];
  if (who === undefined) return undefined;
  const giver = who === "Assoc" ? "your account" : "the quality of service";
  if (limit === "Min") return `${giver} does not accept jobs this small (${what})`;
  // Limits of a user or an account leave room again when other jobs end.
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
