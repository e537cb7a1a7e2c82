// Finds the scheduler's address and credentials from the command line. It waits for a missing contact file
// or cluster, because batch systems may start workers before their scheduler.

import { resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Security } from "@acme/comm";
import {
  accessByAddress,
  accessByFile,
  accessByName,
  openClusterDirectory,
  readContactFile,
} from "@acme/credentials";
import { isAcmeError, UsageError } from "@acme/protocol";
import { readTextNow } from "@acme/runtime/files";
import { shellLimits } from "./limits.js";
import { SchedulerLostError } from "./shell/scheduler-link.js";

export interface SchedulerFlags {
  address: string | undefined;
  schedulerFile: string | undefined;
  /** Name or folder of a cluster. */
  cluster: string | undefined;
  /** Certificates from the command line, which take precedence. */
  security: Security | undefined;
  /** The scheme for an address that has none. Defaults to the scheme of the cluster with that address. */
  protocol: string | undefined;
  deathTimeoutMs: number | null;
  signal: AbortSignal;
  print: (line: string) => void;
}

/** A scheduler's address and credentials. */
export interface FoundScheduler {
  readonly address: string;
  readonly security: Security | undefined;
  /** The file that has the current address, even after the scheduler moves. */
  readonly contactFile?: string | undefined;
}

/** One attempt to find the scheduler. A string result describes what is still missing. */
type FindAttempt = () => FoundScheduler | string | Promise<FoundScheduler | string>;

/**
 * Polls until the scheduler is found.
 *
 * @throws UsageError, SchedulerLostError after the death timeout, AbortError, or an error for invalid
 *   credentials
 */
export async function findScheduler(flags: SchedulerFlags): Promise<FoundScheduler> {
  const attempt = createFinder(flags);
  const { deathTimeoutMs, signal, print } = flags;
  const startedMs = performance.now();
  for (let attemptCount = 0; ; attemptCount++) {
    const result = await attempt();
    if (typeof result !== "string") return result;
    if (attemptCount === 0) print(`waiting for a scheduler: ${result}`);
    if (performance.now() - startedMs >= (deathTimeoutMs ?? Number.POSITIVE_INFINITY)) {
      throw new SchedulerLostError(`${result}. Is the scheduler running?`);
    }
    await sleep(shellLimits.contactFilePollMs, undefined, { signal });
  }
}

function createFinder(flags: SchedulerFlags): FindAttempt {
  const { schedulerFile, cluster } = flags;
  if (flags.address !== undefined) return addressFinder(flags.address, flags);
  if (cluster !== undefined) return () => findOrExplain(() => findInCluster(cluster));
  if (schedulerFile !== undefined) return () => findInFile(schedulerFile, flags.security);
  throw new UsageError("Give --cluster NAME, the address of a scheduler, or --scheduler-file");
}

function addressFinder(text: string, flags: SchedulerFlags): FindAttempt {
  const { cluster, security, protocol } = flags;
  const scheme = protocol ?? (security === undefined ? undefined : "tls");
  const address = text.includes("://") || scheme === undefined ? text : `${scheme}://${text}`;
  if (security !== undefined) return () => ({ address, security });
  if (cluster === undefined) return () => findOrExplain(() => accessByAddress(address));
  const fullAddress = address.includes("://") ? address : `tls://${address}`;
  return () =>
    findOrExplain(() => ({
      address: fullAddress,
      security: openClusterDirectory(cluster).security,
    }));
}

function findInCluster(name: string): FoundScheduler {
  const { address, security, directory } = accessByName(name);
  return { address, security, contactFile: directory?.files.contact };
}

async function findInFile(
  path: string,
  security: Security | undefined,
): Promise<FoundScheduler | string> {
  const address = await readAddress(path);
  if (address === null) return `No contact file at ${path}`;
  const contactFile = resolve(path);
  if (security !== undefined) return { address, security, contactFile };
  return findOrExplain(() => ({ ...accessByFile(path), contactFile }));
}

/** Returns errors as text if a scheduler that starts later would resolve them, and throws all others. */
function findOrExplain(find: () => FoundScheduler): FoundScheduler | string {
  try {
    return find();
  } catch (error) {
    const mayStartLater =
      isAcmeError(error, "CLUSTER_NOT_FOUND") ||
      isAcmeError(error, "CONTACT_FILE") ||
      isAcmeError(error, "NO_CREDENTIALS");
    if (mayStartLater) return error.message;
    throw error;
  }
}

/** Returns null if the file is missing or empty. Throws if it is invalid, since waiting would not help. */
async function readAddress(path: string): Promise<string | null> {
  let text: string | undefined;
  try {
    text = readTextNow(path);
  } catch (error) {
    throw new UsageError(`--scheduler-file: ${(error as Error).message}`, { cause: error });
  }
  // Dask's scheduler does not write the file atomically, so it may still be empty.
  if (text === undefined || text.trim() === "") return null;
  let file: { address?: unknown } | null;
  try {
    file = JSON.parse(text);
  } catch (cause) {
    const reason = `--scheduler-file: ${path} is not valid JSON; is it a scheduler file?`;
    throw new UsageError(reason, { cause });
  }
  if (typeof file?.address !== "string") {
    throw new UsageError(`--scheduler-file: ${path} names no address; is it a scheduler's file?`);
  }
  // Read it again with `readContactFile`, which checks whether the file can be trusted.
  return readContactFile(path).address;
}
