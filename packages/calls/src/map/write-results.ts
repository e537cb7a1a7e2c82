// The task of a map whose results are files, and the question whether a worker can write them.
// Sent by reference: workers import this module, and return only what was written.

import { access, constants } from "node:fs/promises";
import { hostname } from "node:os";
import {
  closeLog,
  PackedResults,
  ResultFiles,
  type RunIdentity,
  runAt,
  type StorePlace,
} from "@acme/runs/write";
import { existsNow, isGone, systemCodeOf } from "@acme/runtime/files";
import { exportsOf } from "@acme/serialize";
import { type CallsReport, reportOrThrow } from "./calls-report.js";
import { type CallJob, runEach, type SentCalls } from "./make-calls.js";

/**
 * Makes the calls of one task and publishes each result. A file that is there already comes from an
 * earlier try of the same call, whose worker was lost, and stays.
 *
 * @param shared - values that all calls share
 */
export function writeResults(
  job: CallJob & StorePlace,
  sent: SentCalls,
  ...shared: unknown[]
): Promise<CallsReport> {
  if (job.kind === "packed") return reportOrThrow(runPacked(job, sent, shared));
  return reportOrThrow(runEach(job, sent, shared, new ResultFiles(job)));
}

async function runPacked(job: CallJob & StorePlace, sent: SentCalls, shared: readonly unknown[]) {
  try {
    return await runEach(job, sent, shared, new PackedResults(job));
  } finally {
    if (job.context?.logPacks) closeLog(job.context.logPacks);
  }
}

export interface FolderSign extends RunIdentity {
  readonly payload: string;
}

/** What one worker says. */
export interface FolderView {
  readonly host: string;
  /** Undefined if all is well. */
  readonly problem?: string;
}

/**
 * Runs on a worker, which has this module ready for its first call then. It stands here because a function is
 * looked up in the text of its module, and most others of this package are in a large one.
 */
export async function viewFolder(sign: FolderSign): Promise<FolderView> {
  const { payload } = sign;
  const host = hostname();
  try {
    const found = runAt(sign);
    if (found === "none") return { host, problem: "it does not see the folder" };
    if (found === "other") return { host, problem: "it sees another folder of that name" };
    // Refreshes what this host has cached of a folder that was created after `run.json`.
    existsNow(payload);
    await access(payload, constants.W_OK);
    return { host };
  } catch (error) {
    const code = systemCodeOf(error);
    if (isGone(error)) return { host, problem: "it does not see the folder" };
    const problem =
      code === "EACCES" || code === "EROFS" ? "it may not write there" : String(error);
    return { host, problem };
  }
}

exportsOf(import.meta.url, { viewFolder, writeResults });
