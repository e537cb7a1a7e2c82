// `claimClusterDirectory` claims a cluster directory, which holds a cluster's credentials and address, for a
// starting scheduler. The directory is created, or reused if its previous scheduler has died. That is checked by
// connecting to the scheduler, since process ids are unreliable.

import { existsSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { connect, isLoopback, parseAddress } from "@acme/comm";
import { isAcmeError } from "@acme/protocol";
import { processExists } from "@acme/runtime";
import { removeFileSync } from "@acme/runtime/files";
import type { Certificates } from "./check-certificates.js";
import {
  checkCertificates,
  commandLineOrigin,
  inFolder,
  validityOf,
} from "./check-certificates.js";
import {
  type ClusterDirectory,
  createClusterDirectory,
  readClusterDirectory,
  renewClusterDirectory,
} from "./cluster-directory.js";
import type { Contact } from "./contact-file.js";
import { ClusterNameError } from "./errors.js";
import { credentialLimits } from "./limits.js";
import { checkClusterName, clusterNameFromFolder, resolveClusterFolder } from "./places.js";
import { writePrivateFile } from "./private-files.js";

/** A batch job's id and restart count. */
export interface JobLife {
  readonly id: string;
  readonly restarts: number;
}

export interface ClaimOptions {
  readonly certificates?: Certificates | undefined;
  readonly job?: JobLife | undefined;
  /** Whether to take over from a running scheduler, which keeps serving until the new one announces itself. */
  readonly takesOver?: boolean | undefined;
}

/**
 * Creates a cluster's directory, or reuses that of a scheduler that has exited. Regenerates the
 * certificates if they expire soon, or if they were supplied by the user last time but not this time. The
 * token is kept.
 *
 * @param nameOrFolder - a cluster name, or the path of its directory
 * @param options - `certificates` replaces the generated ones. `job` is this scheduler's batch job, whose
 *   earlier incarnations count as dead. `takesOver` leaves the directory unchanged for a running scheduler.
 * @throws ClusterNameError if a running scheduler has the name, LooseCredentialsError, ContactFileError
 * @example
 * ```ts
 * const { security, files } = await claimClusterDirectory("analysis");
 * ```
 */
export async function claimClusterDirectory(
  nameOrFolder: string,
  { certificates: userCertificates, job, takesOver = false }: ClaimOptions = {},
): Promise<ClusterDirectory> {
  const folder = resolveClusterFolder(nameOrFolder);
  checkClusterName(clusterNameFromFolder(folder));
  // Validate the given certificates before they replace existing ones.
  if (userCertificates !== undefined)
    checkCertificates(userCertificates, commandLineOrigin(folder), Date.now());
  if (!existsSync(folder)) {
    return markIfUserSupplied(
      userCertificates,
      createClusterDirectory(folder, { certificates: userCertificates }),
    );
  }
  const existingDirectory = readClusterDirectory(folder);
  const contact = existingDirectory.contact();
  // Keep the certificates, because the running scheduler's workers and clients have no others.
  if (contact !== null && takesOver) return existingDirectory;
  if (contact !== null) {
    if (!isFromEarlierStart(contact, job)) await assertSchedulerGone(contact, existingDirectory);
    removeFileSync(existingDirectory.files.contact);
  }
  // A user who no longer supplies certificates expects a private cluster, so do not reuse the supplied
  // ones.
  const wereUserSupplied = existsSync(join(folder, userSuppliedMarker));
  if (userCertificates === undefined && !wereUserSupplied && isUsable(existingDirectory))
    return existingDirectory;
  return markIfUserSupplied(userCertificates, renewClusterDirectory(folder, userCertificates));
}

/** A marker file that says the certificates were supplied by the user, so other people may have matching ones. */
const userSuppliedMarker = "given";

function markIfUserSupplied(
  userCertificates: Certificates | undefined,
  directory: ClusterDirectory,
): ClusterDirectory {
  if (userCertificates !== undefined)
    writePrivateFile(join(directory.folder, userSuppliedMarker), "");
  return directory;
}

/** Whether this job wrote the contact file before it was restarted, in which case that scheduler is dead. */
const isFromEarlierStart = (contact: Contact, job: JobLife | undefined): boolean =>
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
async function assertSchedulerGone(contact: Contact, directory: ClusterDirectory): Promise<void> {
  const { name, files } = directory;
  const isOtherHost = contact.host !== null && contact.host !== hostname();
  const owner = `process ${contact.pid ?? "?"}${isOtherHost ? ` on ${contact.host}` : ""}`;
  const renameHint = "give this one another name with --name";
  if (isOtherHost && contact.addresses.every((address) => isLoopback(parseAddress(address).host))) {
    throw new ClusterNameError(
      `The cluster ${name} belongs to a scheduler on another machine (${owner}), and from here ` +
        `it is unknown whether it still runs: ${renameHint}, or, if it is gone, rm ${files.contact}`,
    );
  }
  const probeResults = await Promise.all(
    contact.addresses.map((address) => probeScheduler(address, directory, contact)),
  );
  const inUseText = `The cluster ${name} has a scheduler already, at ${contact.address} (${owner})`;
  if (probeResults.includes("yes")) {
    throw new ClusterNameError(`${inUseText}: stop that one, or ${renameHint}`);
  }
  if (probeResults.includes("silence")) {
    throw new ClusterNameError(
      `${inUseText}, which does not answer: ${renameHint}, or, if it is gone, rm ${files.contact}`,
    );
  }
}

/** Probes an address. Only this cluster's scheduler can complete a handshake with its certificates. */
async function probeScheduler(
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
    // A scheduler that is alive but too busy to answer keeps its name.
    const isSilent = performance.now() - sinceMs >= timeoutMs && !hasEnded(contact);
    return isSilent ? "silence" : "no";
  }
}

/**
 * Whether the scheduler ran on this machine and has exited. If so, a probe that timed out does not mean
 * that the scheduler is busy, only that this process was stalled.
 */
function hasEnded({ host, pid }: Contact): boolean {
  return host === hostname() && pid !== null && !processExists(pid);
}
