// The processes of a `SLURMRunner` start at the same time, so the others must wait for the scheduler.
// `awaitScheduler` polls for the contact file with its address. That file names the job and its restart count, so
// one left by an earlier run of the same job is ignored.

import { setTimeout as sleep } from "node:timers/promises";
import { type Contact, readContactFile } from "@acme/credentials";
import { isAcmeError } from "@acme/protocol";
import { existsNow } from "@acme/runtime/files";
import { RunnerTimeoutError } from "../errors.js";
import { type RunIdentity, runnerDefaults } from "./world.js";

export interface Rendezvous {
  readonly path: string;
  /** The run that must have written the file. */
  readonly run: RunIdentity;
  readonly timeoutMs: number;
}

/** Waits for the contact file. @throws RunnerTimeoutError with the reason why the last check failed */
export async function awaitScheduler({ path, run, timeoutMs }: Rendezvous): Promise<Contact> {
  const deadlineMs = performance.now() + timeoutMs;
  for (;;) {
    const contactOrReason = tryReadContact(path, run);
    if (typeof contactOrReason !== "string") return contactOrReason;
    if (performance.now() >= deadlineMs) {
      throw new RunnerTimeoutError(`No scheduler within ${timeoutMs / 1000} s: ${contactOrReason}`);
    }
    await sleep(runnerDefaults.pollMs);
  }
}

/** Returns the contact, or a string that explains why the file cannot be used. */
function tryReadContact(path: string, run: RunIdentity): Contact | string {
  const remedy = "All processes must see its folder: give another one by schedulerFile";
  if (!existsNow(path)) return `there is no ${path}. ${remedy}`;
  try {
    const contact = readContactFile(path);
    const { jobId, restarts } = contact;
    if (jobId !== run.jobId || restarts !== run.restarts) {
      const otherRun = `${jobId ?? "no job"} (restart ${restarts})`;
      return `${path} belongs to ${otherRun}, but this is ${run.jobId} (restart ${run.restarts})`;
    }
    if (contact.folder === null || existsNow(contact.folder)) return contact;
    return (
      `this machine does not see ${contact.folder}, which holds the certificates: set ACME_HOME ` +
      "to a folder that all nodes share"
    );
  } catch (error) {
    if (!isAcmeError(error, "CONTACT_FILE")) throw error;
    return `${error.message} ${remedy}`;
  }
}
