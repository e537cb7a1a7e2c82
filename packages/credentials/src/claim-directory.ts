// Gives a scheduler the directory of its cluster: a new one, or that of a scheduler that is gone.
// Whether one is gone is not guessed from process numbers: whoever holds the name can prove it.

import { existsSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { connect, isLoopback, parseAddress } from "@acme/comm";
import { isAcmeError } from "@acme/protocol";
import { processExists } from "@acme/runtime";
import { removeFileSync } from "@acme/runtime/files";
import type { Certificates } from "./certificates.js";
import { checkCertificates, givenFor, inFolder, validityOf } from "./check-certificates.js";
import {
  type ClusterDirectory,
  createClusterDirectory,
  readClusterDirectory,
  renewClusterDirectory,
} from "./cluster-directory.js";
import type { Contact } from "./contact-file.js";
import { ClusterNameError } from "./errors.js";
import { credentialLimits } from "./limits.js";
import { checkClusterName, folderOf, nameOf } from "./places.js";
import { writePrivateFile } from "./private-files.js";

/** A batch job, and how often it was started again. */
export interface JobLife {
  readonly id: string;
  readonly restarts: number;
}

export interface ClaimOptions {
  readonly certificates?: Certificates | undefined;
  readonly job?: JobLife | undefined;
  /** The scheduler that runs there may go on until another one has announced itself. */
  readonly takesOver?: boolean | undefined;
}

/**
 * Makes the directory of a cluster, or takes over that of a scheduler that has ended. Certificates
 * that end soon are made anew, and so are those that an earlier scheduler was given when this one is
 * given none; the token stays.
 *
 * @param nameOrFolder - a name below the user's clusters, or a path
 * @param options - `certificates` to use instead of such that are made here; `job`: that of the
 *   scheduler which claims it, whose own earlier life is over; `takesOver`: leaves everything as it is
 *   for the scheduler that runs there
 * @throws ClusterNameError if a scheduler that runs has the name, LooseCredentialsError,
 *   ContactFileError
 * @example
 * ```ts
 * const { security, files } = await claimClusterDirectory("analysis");
 * ```
 */
export async function claimClusterDirectory(
  nameOrFolder: string,
  { certificates: given, job, takesOver = false }: ClaimOptions = {},
): Promise<ClusterDirectory> {
  const folder = folderOf(nameOrFolder);
  checkClusterName(nameOf(folder));
  // Before anything is replaced by them.
  if (given !== undefined) checkCertificates(given, givenFor(folder), Date.now());
  if (!existsSync(folder)) {
    return remember(given, createClusterDirectory(folder, { certificates: given }));
  }
  const found = readClusterDirectory(folder);
  const contact = found.contact();
  // Its peers know no other certificates.
  if (contact !== null && takesOver) return found;
  if (contact !== null) {
    if (!isEarlierLife(contact, job)) await assertGone(contact, found);
    removeFileSync(found.files.contact);
  }
  // Whoever leaves the certificates out that were given before wants a cluster for one user alone.
  const wereGiven = existsSync(join(folder, givenMark));
  if (given === undefined && !wereGiven && isUsable(found)) return found;
  return remember(given, renewClusterDirectory(folder, given));
}

/** In a directory whose certificates a scheduler brought along; others may have such too. */
const givenMark = "given";

function remember(given: Certificates | undefined, directory: ClusterDirectory): ClusterDirectory {
  if (given !== undefined) writePrivateFile(join(directory.folder, givenMark), "");
  return directory;
}

/** A job runs once at a time: what it announced before it was started again is gone. */
const isEarlierLife = (contact: Contact, job: JobLife | undefined): boolean =>
  job !== undefined && contact.jobId === job.id && contact.restarts < job.restarts;

function isUsable({ security, folder }: ClusterDirectory): boolean {
  const nowMs = Date.now();
  try {
    checkCertificates(security, inFolder(folder), nowMs);
    return validityOf(security, inFolder(folder)).untilMs - nowMs > credentialLimits.renewBeforeMs;
  } catch (error) {
    if (isAcmeError(error, "CREDENTIALS_UNUSABLE")) return false;
    throw error;
  }
}

/** @throws ClusterNameError */
async function assertGone(contact: Contact, directory: ClusterDirectory): Promise<void> {
  const { name, files } = directory;
  const elsewhere = contact.host !== null && contact.host !== hostname();
  const who = `process ${contact.pid ?? "?"}${elsewhere ? ` on ${contact.host}` : ""}`;
  const other = "give this one another name with --name";
  if (elsewhere && contact.addresses.every((address) => isLoopback(parseAddress(address).host))) {
    throw new ClusterNameError(
      `The cluster ${name} belongs to a scheduler on another machine (${who}), and from here ` +
        `it is unknown whether it still runs: ${other}, or, if it is gone, rm ${files.contact}`,
    );
  }
  const answers = await Promise.all(
    contact.addresses.map((address) => answerAt(address, directory, contact)),
  );
  const holds = `The cluster ${name} has a scheduler already, at ${contact.address} (${who})`;
  if (answers.includes("yes")) {
    throw new ClusterNameError(`${holds}: stop that one, or ${other}`);
  }
  if (answers.includes("silence")) {
    throw new ClusterNameError(
      `${holds}, which does not answer: ${other}, or, if it is gone, rm ${files.contact}`,
    );
  }
}

/** Only a scheduler of this cluster can shake hands with its certificates. */
async function answerAt(
  address: string,
  { security }: ClusterDirectory,
  contact: Contact,
): Promise<"yes" | "no" | "silence"> {
  const timeoutMs = credentialLimits.holderTimeoutMs;
  const sinceMs = performance.now();
  try {
    const connection = await connect(address, { security, timeoutMs });
    await connection.close({ reason: "only asked whether it runs" });
    return "yes";
  } catch (error) {
    if (!isAcmeError(error)) throw error;
    // One that is there but too busy to answer still holds its name.
    const isSilent = performance.now() - sinceMs >= timeoutMs && !hasEnded(contact);
    return isSilent ? "silence" : "no";
  }
}

/** Whether it was a process of this machine that is no more: then it was this one that was busy. */
function hasEnded({ host, pid }: Contact): boolean {
  return host === hostname() && pid !== null && !processExists(pid);
}
