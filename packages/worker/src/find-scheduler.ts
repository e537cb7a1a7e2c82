// From the command line to a scheduler and the credentials for it. What is not there yet (a contact
// file, a cluster, an address that nobody has announced) is waited for, because batch systems may
// start workers before their scheduler. Connects to nobody.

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
  /** Certificates of the command line; they win. */
  security: Security | undefined;
  /** For addresses without a scheme; undefined: that of the cluster which has the address. */
  protocol: string | undefined;
  deathTimeoutMs: number | null;
  signal: AbortSignal;
  say: (line: string) => void;
}

/** A scheduler and what it takes to get in. */
export interface FoundScheduler {
  readonly address: string;
  readonly security: Security | undefined;
  /** Says where it is, also after it has moved. */
  readonly contactFile?: string | undefined;
}

/** Looks once; a text says what is not there yet. */
type Look = () => FoundScheduler | string | Promise<FoundScheduler | string>;

/**
 * @throws UsageError, SchedulerLostError after the death timeout, AbortError, and what is wrong
 *   with credentials that are there
 */
export async function findScheduler(flags: SchedulerFlags): Promise<FoundScheduler> {
  const look = lookFor(flags);
  const { deathTimeoutMs, signal, say } = flags;
  const startedMs = performance.now();
  for (let looks = 0; ; looks++) {
    const found = await look();
    if (typeof found !== "string") return found;
    if (looks === 0) say(`waiting for a scheduler: ${found}`);
    if (performance.now() - startedMs >= (deathTimeoutMs ?? Number.POSITIVE_INFINITY)) {
      throw new SchedulerLostError(`${found}. Is the scheduler running?`);
    }
    await sleep(shellLimits.contactFilePollMs, undefined, { signal });
  }
}

function lookFor(flags: SchedulerFlags): Look {
  const { schedulerFile, cluster } = flags;
  if (flags.address !== undefined) return lookForAddress(flags.address, flags);
  if (cluster !== undefined) return () => orMissing(() => inCluster(cluster));
  if (schedulerFile !== undefined) return () => lookInFile(schedulerFile, flags.security);
  throw new UsageError("Give --cluster NAME, the address of a scheduler, or --scheduler-file");
}

function lookForAddress(text: string, flags: SchedulerFlags): Look {
  const { cluster, security, protocol } = flags;
  const scheme = protocol ?? (security === undefined ? undefined : "tls");
  const address = text.includes("://") || scheme === undefined ? text : `${scheme}://${text}`;
  if (security !== undefined) return () => ({ address, security });
  if (cluster === undefined) return () => orMissing(() => accessByAddress(address));
  const full = address.includes("://") ? address : `tls://${address}`;
  return () =>
    orMissing(() => ({ address: full, security: openClusterDirectory(cluster).security }));
}

function inCluster(name: string): FoundScheduler {
  const { address, security, directory } = accessByName(name);
  return { address, security, contactFile: directory?.files.contact };
}

async function lookInFile(
  path: string,
  security: Security | undefined,
): Promise<FoundScheduler | string> {
  const address = await addressIn(path);
  if (address === null) return `No contact file at ${path}`;
  const contactFile = resolve(path);
  if (security !== undefined) return { address, security, contactFile };
  return orMissing(() => ({ ...accessByFile(path), contactFile }));
}

/** What a scheduler that starts later would bring. */
function orMissing(find: () => FoundScheduler): FoundScheduler | string {
  try {
    return find();
  } catch (error) {
    const mayCome =
      isAcmeError(error, "CLUSTER_NOT_FOUND") ||
      isAcmeError(error, "CONTACT_FILE") ||
      isAcmeError(error, "NO_CREDENTIALS");
    if (mayCome) return error.message;
    throw error;
  }
}

/** Null while there is none; a file that is something else will not become one. */
async function addressIn(path: string): Promise<string | null> {
  let text: string | undefined;
  try {
    text = readTextNow(path);
  } catch (error) {
    throw new UsageError(`--scheduler-file: ${(error as Error).message}`, { cause: error });
  }
  // dask's scheduler writes in place, so a reader may come too early.
  if (text === undefined || text.trim() === "") return null;
  let file: { address?: unknown } | null;
  try {
    file = JSON.parse(text);
  } catch (cause) {
    const why = `--scheduler-file: ${path} is not valid JSON; is it a scheduler file?`;
    throw new UsageError(why, { cause });
  }
  if (typeof file?.address !== "string") {
    throw new UsageError(`--scheduler-file: ${path} names no address; is it a scheduler's file?`);
  }
  // Those who read it know whose word to take.
  return readContactFile(path).address;
}
