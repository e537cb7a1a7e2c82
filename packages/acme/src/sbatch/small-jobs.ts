// Finds the options with which the site runs acme's small jobs: the outcome job, and those that send mail.
//
// SLURM accepts some jobs that it never starts, such as one below the minimum of a QOS, and so does
// `sbatch --test-only`. Only the pending reason shows this, and only once the job is due, when no process
// of the run may be left. So an empty trial job that is due at once is submitted in its place.
import { setTimeout as sleep } from "node:timers/promises";
import { loadConfig } from "@acme/config";
import { explainPermanentReason } from "@acme/jobqueue";
import { sbatchLimits } from "../limits.js";
import type { Directives } from "./directives.js";
import { callSize, usesGpus } from "./resources.js";
import { cancelJob, errorOutputOf, queryJob, submitJob } from "./slurm-commands.js";

/** The options by which a script reaches a site's minimum for a job. */
const sizeOptions = [
  ...["nodes", "ntasks", "ntasks-per-node", "cpus-per-task", "cpus-per-gpu", "exclusive"],
  ...["mem", "mem-per-cpu", "mem-per-gpu", "licenses"],
  ...["gres", "gpus", "gpus-per-node", "gpus-per-task"],
];

/** Returns the options to try in turn, from the smallest job to one of the script's size. */
export function smallJobChoices(directives: Directives): string[][] {
  const config = loadConfig();
  const configured: Readonly<Record<string, unknown>> = {
    account: config.get("jobqueue.slurm.account", undefined),
    partition: config.get("jobqueue.slurm.queue", undefined),
  };
  const flagsFor = (...names: string[]) =>
    names.flatMap((name) => {
      const value = directives.get(name) ?? configured[name];
      if (value === "") return directives.has(name) ? `--${name}` : [];
      return value ? `--${name}=${value}` : [];
    });
  const { smallJobMinutes, smallJobMib } = sbatchLimits;
  const anywhere = flagsFor("account", "clusters", "wckey");
  const inPartition = [...anywhere, ...flagsFor("partition", "qos", "constraint")];
  const small = [`--time=${smallJobMinutes}`, "--ntasks=1"];
  const memory = `--mem=${smallJobMib}M`;
  // A site may refuse that memory, or allow no more time than the script asks for.
  const { minutes = smallJobMinutes } = callSize(directives);
  const time = `--time=${Math.min(smallJobMinutes, minutes)}`;
  const fallbacks = [
    [time, "--ntasks=1"],
    ...(usesGpus(directives) ? [[time, "--ntasks=1", "--gres=gpu:1"]] : []),
    [time, ...flagsFor(...sizeOptions)],
  ];
  // Outside the reservation, no node may be free while it lasts. The job must also fit in just before its end.
  const reserved = [...inPartition, ...flagsFor("reservation"), "--time-min=1"];
  const choices = [
    ...(directives.has("reservation")
      ? [[...small, memory], ...fallbacks].map((size) => [...reserved, ...size])
      : []),
    [...inPartition, ...small, memory],
    [...anywhere, ...small, memory],
    [...inPartition, ...small],
    [...anywhere, ...small],
    ...fallbacks.map((size) => [...inPartition, ...size]),
  ];
  return [...new Map(choices.map((options) => [options.join(), options])).values()];
}

export interface SmallJob {
  readonly options: readonly string[];
  /** Set if no options work: what SLURM says to the last, which has the script's size. */
  readonly obstacle?: string | undefined;
}

/** Submits a trial job with each of `smallJobChoices` in turn, and returns the first options that work. */
export async function findSmallJob(directives: Directives): Promise<SmallJob> {
  const choices = smallJobChoices(directives);
  let obstacle: string | undefined;
  for (const options of choices) {
    obstacle = await tryOptions(options).catch(errorOutputOf);
    if (obstacle === undefined) return { options };
  }
  return { options: choices[0] ?? [], obstacle };
}

/** @returns why a job with these options would never start @throws if it is refused */
async function tryOptions(options: readonly string[]): Promise<string | undefined> {
  const fixedOptions = ["--job-name=acme-trial", "--output=/dev/null"];
  const job = await submitJob([...fixedOptions, ...options], "#!/bin/sh\n");
  const reason = await pendingReason(job);
  // It may have ended already.
  await cancelJob(job).catch(() => {});
  const explanation = explainPermanentReason(reason);
  return explanation && `it would never start (${reason}: ${explanation})`;
}

/** Waits until SLURM has examined a job. Returns an empty text if the job has started, or has no reason. */
async function pendingReason(job: string): Promise<string> {
  const untilMs = performance.now() + sbatchLimits.trialMs;
  for (; ; await sleep(sbatchLimits.trialPollMs)) {
    const [state, reason = ""] = (await queryJob(job, "%T|%r"))?.split(/[|,]/) ?? [];
    if (state !== "PENDING" || performance.now() > untilMs) return "";
    if (reason !== "None") return reason;
  }
}
