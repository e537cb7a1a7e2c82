// The task that runs calls and writes their results to the run folder, and a check that a worker can write
// there. Workers import this module by reference, and send back only a description of what they wrote.

import { access, constants } from "node:fs/promises";
import { hostname } from "node:os";
import {
  checkRunIdentity,
  closeLog,
  PackedResults,
  ResultFiles,
  type RunIdentity,
  type StorePlace,
} from "@acme/runs/write";
import { existsNow, isGone, systemErrorCode } from "@acme/runtime/files";
import { exportsOf } from "@acme/serialize";
import type { CallJob, SentCalls } from "./call-job.js";
import { type CallsReport, reportOrThrow } from "./calls-report.js";
import { runTaskCalls } from "./make-calls.js";
import { runAsStart } from "./run-start.js";

/**
 * Runs the calls of one task and publishes each result. An existing result file is kept, because it comes
 * from an earlier attempt of the same call whose worker was lost.
 *
 * @param shared - values that all calls share
 */
export function writeResults(
  job: CallJob & StorePlace,
  sent: SentCalls,
  ...shared: unknown[]
): Promise<CallsReport> {
  const run = (one: CallJob & StorePlace, missedResult?: unknown) =>
    one.kind === "packed"
      ? runPacked(one, sent, shared, missedResult)
      : runTaskCalls(one, sent, shared, new ResultFiles(one));
  return reportOrThrow(job.checkpoints ? runAsStart(job, sent, run) : run(job));
}

/** @param missedResult - a result that the task's only call already has; packs are not searched for one */
async function runPacked(
  job: CallJob & StorePlace,
  sent: SentCalls,
  shared: readonly unknown[],
  missedResult: unknown,
) {
  try {
    const store = Object.assign(new PackedResults(job), { find: () => missedResult });
    return await runTaskCalls(job, sent, shared, store);
  } finally {
    if (job.context?.logPacks) closeLog(job.context.logPacks);
  }
}

export interface FolderSign extends RunIdentity {
  readonly payload: string;
}

/** One worker's report on its access to the run folder. */
export interface FolderView {
  readonly host: string;
  /** Undefined if the worker can write to the folder. */
  readonly problem?: string;
}

/**
 * Checks that this worker can write to the run folder, which also preloads this module for the first call.
 * The function is in this small module because serializing it involves searching its module's source.
 */
export async function viewFolder(sign: FolderSign): Promise<FolderView> {
  const { payload } = sign;
  const host = hostname();
  try {
    const found = checkRunIdentity(sign);
    if (found === "none") return { host, problem: "it does not see the folder" };
    if (found === "other") return { host, problem: "it sees another folder of that name" };
    // Refresh this host's NFS cache, which may not show the folder yet because it was created after
    // `run.json`.
    existsNow(payload);
    await access(payload, constants.W_OK);
    return { host };
  } catch (error) {
    const code = systemErrorCode(error);
    if (isGone(error)) return { host, problem: "it does not see the folder" };
    const problem =
      code === "EACCES" || code === "EROFS" ? "it may not write there" : String(error);
    return { host, problem };
  }
}

exportsOf(import.meta.url, { viewFolder, writeResults });
