// Lets ranks find rank 0 through a contact file in a shared folder. The file must have this run's id and
// name a scheduler that responds, so files left by killed runs are ignored.

import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { formatAddress, RpcPool, type Security } from "@acme/comm";
import { accessByFile, type Contact, readContactFile } from "@acme/credentials";
import { isAcmeError } from "@acme/protocol";
import { existsNow } from "@acme/runtime/files";
import { RanksApartError } from "../errors.js";
import { backendLimits } from "../limits.js";

/** The contact file through which the ranks of a run find rank 0. */
export interface Rendezvous {
  readonly path: string;
  /** See `runIdentity`. */
  readonly run: string;
  readonly timeoutMs: number;
}

export const rendezvousPath = (folder: string, run: string): string =>
  join(folder, `acme-ranks-${run}.json`);

export const isRendezvousFile = (name: string): boolean =>
  /^acme-ranks-[0-9a-f]+\.json$/.test(name);

/** The address and credentials with which this rank can reach the scheduler. */
interface FoundScheduler {
  readonly address: string;
  readonly security: Security | undefined;
}

/**
 * Waits until rank 0 is reachable.
 *
 * @throws RanksApartError on timeout, with the reason why the last check failed
 */
export async function findRankZero({ path, run, timeoutMs }: Rendezvous): Promise<FoundScheduler> {
  const deadlineMs = performance.now() + timeoutMs;
  for (;;) {
    const result = await readSchedulerFile(path, run);
    if (typeof result !== "string") return result;
    if (performance.now() >= deadlineMs) {
      throw new RanksApartError(
        `rank 0 was not found within ${timeoutMs / 1000} s: ${result}. All ranks must see the folder of ` +
          "that file: start the program in a shared one, or give openBackend({ sharedFolder })",
      );
    }
    await sleep(backendLimits.pollMs);
  }
}

/**
 * Checks that the contact file is free for rank 0 to write.
 *
 * @throws RanksApartError if another active run has the same id
 */
export async function assertContactFileFree({ path, run }: Rendezvous): Promise<void> {
  if (typeof (await readSchedulerFile(path, run)) === "string") return;
  throw new RanksApartError(
    `another run uses ${path}, and the launcher gives nothing to tell their ranks apart: start ` +
      "each run in a folder of its own, or give each its own openBackend({ sharedFolder })",
  );
}

/** Returns the scheduler that the file names, or a string that explains why it cannot be used. */
async function readSchedulerFile(path: string, run: string): Promise<FoundScheduler | string> {
  if (!existsNow(path)) return `there is no ${path}`;
  try {
    const contact = readContactFile(path);
    if (contact.jobId !== run) return `${path} belongs to another run`;
    if (contact.folder !== null && !existsNow(contact.folder)) {
      return (
        `this machine does not see ${contact.folder}, which holds the certificates: set ACME_HOME to a ` +
        "folder that all machines share"
      );
    }
    const { security } = accessByFile(path);
    const address = await findLiveAddress(contact, security);
    return address === undefined
      ? `no scheduler responds at ${contact.addresses.join(", ")}, which ${path} names`
      : { address, security };
  } catch (error) {
    if (!isAcmeError(error)) throw error;
    return error.message;
  }
}

/** Returns the first address at which the scheduler responds. Only one of its networks may be reachable. */
async function findLiveAddress(
  { id, addresses }: Contact,
  security: Security | undefined,
): Promise<string | undefined> {
  const timeoutMs = backendLimits.aliveMs;
  const pool = new RpcPool({ security, connectTimeoutMs: timeoutMs });
  const probe = async (address: string) => {
    const request = { op: "identity", n_workers: 0 };
    const identity = await pool.call(address, request, { timeoutMs });
    if (!(identity instanceof Map) || identity.get("id") !== id) throw new TypeError("another one");
    return address;
  };
  try {
    return await Promise.any(addresses.map(probe));
  } catch {
    return undefined;
  } finally {
    await pool.close();
  }
}

/** Addresses under which other machines may reach this port. */
export function externalAddresses(port: number): string[] {
  const localAddresses = Object.values(networkInterfaces()).flatMap((each) => each ?? []);
  return localAddresses
    .filter(({ internal, address }) => !internal && !address.startsWith("fe80:"))
    .map(({ address }) => formatAddress("tls", address, port));
}
