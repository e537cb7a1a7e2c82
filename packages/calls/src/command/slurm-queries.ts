// Asks SLURM, from inside a job, for the job's time and the site's settings. These queries are rare, because
// thousands of jobs may make them: a call that ends in time and has a new log makes none.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { batchScriptLimits } from "../limits.js";

/** Returns the command's output, or an empty string if it fails. */
async function query(program: string, ...args: string[]): Promise<string> {
  // These could filter the job out, or send the query to another cluster.
  const isExcluded = (name: string) => /^(?:SQUEUE_|SCONTROL_|SLURM_CLUSTERS$)/.test(name);
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !isExcluded(name)));
  return promisify(execFile)(program, args, { env, timeout: batchScriptLimits.queryMs }).then(
    ({ stdout }) => stdout,
    () => "",
  );
}

interface JobTime {
  /** Infinity if there is no limit. */
  readonly limitMs: number;
  /** SLURM does not count the time during which the job was suspended. */
  readonly remainingMs: number;
  readonly partition: string;
}

/** Returns undefined if SLURM does not answer. */
export async function queryJobTime(): Promise<JobTime | undefined> {
  const id = process.env.SLURM_JOB_ID;
  const rows = await query("squeue", "--noheader", "--all", `--jobs=${id}`, "--format=%A %l %L %P");
  // One element of an array has the array's id, for which squeue lists all elements.
  const row = rows.split("\n").find((line) => line.startsWith(`${id} `));
  const [, limit = "", timeLeft = "", partition = ""] = row?.split(" ") ?? [];
  const limitMs = parseDuration(limit);
  if (limitMs === undefined) return undefined;
  // Beyond the limit, the time left is INVALID.
  return { limitMs, remainingMs: parseDuration(timeLeft) ?? 0, partition };
}

/** Returns a job's state, such as `RUNNING`. Undefined if SLURM does not answer, or has forgotten the job. */
export async function queryJobState(id: string): Promise<string | undefined> {
  const options = ["--noheader", "--all", "--states=all", `--jobs=${id}`, "--format=%A %T"];
  const rows = (await query("squeue", ...options)).split("\n");
  return rows.find((row) => row.startsWith(`${id} `))?.split(" ")[1];
}

/** Whether this job runs in the grace time of a preemption. Undefined if SLURM does not answer. */
export async function queryPreemption(): Promise<boolean | undefined> {
  const id = `${process.env.SLURM_JOB_ID}`;
  const jobs = await query("scontrol", "--all", "show", "job", id);
  // For the element that has an array's id, all elements are listed.
  const own = jobs.split(/^JobId=/m).find((one) => one.startsWith(`${id} `));
  return own === undefined ? undefined : /\bJobState=RUNNING\b.*\bPreemptTime=(?!None)/s.test(own);
}

function parseDuration(text: string): number | undefined {
  if (text === "UNLIMITED") return Number.POSITIVE_INFINITY;
  const [, days = 0, hours = 0, minutes, seconds] =
    /^(?:(?:(\d+)-)?(\d+):)?(\d+):(\d+)$/.exec(text) ?? [];
  if (minutes === undefined) return undefined;
  const totalHours = Number(days) * 24 + Number(hours);
  return ((totalHours * 60 + Number(minutes)) * 60 + Number(seconds)) * 1_000;
}

let cachedConfig = "";

async function querySetting(name: string): Promise<string | undefined> {
  cachedConfig ||= await query("scontrol", "show", "config");
  return new RegExp(`^${name} *= *(\\S+)`, "m").exec(cachedConfig)?.[1];
}

/** Returns how long jobs in the partition may exceed their limit. Its own setting overrides the cluster's. */
export async function queryOvertimeLimitMs(partition: string): Promise<number> {
  const partitionInfo = await query("scontrol", "--all", "show", "partition", partition);
  const minutes =
    /\bOverTimeLimit=(\d+|UNLIMITED)/.exec(partitionInfo)?.[1] ??
    (await querySetting("OverTimeLimit"));
  return minutes === "UNLIMITED" ? Number.POSITIVE_INFINITY : (Number(minutes) || 0) * 60_000;
}

/** Whether the site appends to the logs of jobs that have no `--open-mode`. */
export const queryFileAppend = async (): Promise<boolean> =>
  /^(?:1|yes)$/i.test((await querySetting("JobFileAppend")) ?? "");
