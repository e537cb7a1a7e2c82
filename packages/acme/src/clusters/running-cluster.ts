// Finds one of the user's clusters by name or address, and checks whether its scheduler responds.

import { existsSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { connect, isLoopback, parseAddress } from "@acme/comm";
import {
  type ClusterDirectory,
  type Contact,
  findClusterByAddress,
  listClusters,
  openClusterDirectory,
} from "@acme/credentials";
import { isAcmeError, UsageError } from "@acme/protocol";
import { commandText } from "@acme/runtime";
import { shellQuote } from "@acme/runtime/text";
import { NoSchedulerError } from "../errors.js";
import { commandLimits } from "../limits.js";

export interface RunningCluster {
  readonly directory: ClusterDirectory;
  readonly contact: Contact;
}

/**
 * Opens a cluster's directory and reads its contact file.
 *
 * @param nameOrAddress - the cluster name, or the scheduler address that a map prints
 * @throws NoSchedulerError, or any error from opening the directory
 */
export function openRunningCluster(nameOrAddress: string): RunningCluster {
  rejectRunFolder(nameOrAddress);
  const directory = openClusterDirectory(resolveClusterName(nameOrAddress));
  const { name } = directory;
  const contact = directory.contact();
  if (contact === null) throw new NoSchedulerError(name, `The cluster ${name} has no scheduler`);
  return { directory, contact };
}

/** Rejects a run folder given in place of a cluster, unless a cluster has the same name. */
function rejectRunFolder(nameOrAddress: string): void {
  if (
    !existsSync(join(nameOrAddress, ".acme", "run.json")) ||
    listClusters().includes(nameOrAddress)
  )
    return;
  throw new UsageError(
    `${nameOrAddress} is a run folder, but this command takes a cluster. For the state of the run: ` +
      `${commandText("acme")} results ${shellQuote(nameOrAddress)}`,
  );
}

function resolveClusterName(nameOrAddress: string): string {
  if (!/^(\w+:\/\/)?[^/]+:\d+$/.test(nameOrAddress)) return nameOrAddress;
  const cluster = findClusterByAddress(nameOrAddress);
  if (cluster !== undefined) return cluster.folder;
  throw new UsageError(
    `No cluster of yours is at ${nameOrAddress}; ${commandText("acme")} list shows all of them`,
  );
}

export const isEncrypted = (address: string): boolean => /^(tls|wss):/.test(address);

/** Creates the error for a scheduler that does not respond. */
export function noResponseError({
  directory: { name },
  contact,
}: RunningCluster): NoSchedulerError {
  return new NoSchedulerError(
    name,
    `The scheduler of cluster ${name} does not answer at ${contact.address}`,
  );
}

/** Whether the scheduler is reachable and, if it uses TLS, has the cluster's certificate. */
export async function schedulerResponds({ directory, contact }: RunningCluster): Promise<boolean> {
  const { address } = contact;
  const security = isEncrypted(address) ? directory.security : undefined;
  const timeoutMs = commandLimits.aliveTimeoutMs;
  try {
    const connection = await connect(address, { security, timeoutMs });
    await connection.close({ reason: "only asked whether it runs" });
    return true;
  } catch (error) {
    if (!isAcmeError(error)) throw error;
    return false;
  }
}

/** Returns the scheduler's host if it listens on another machine's loopback interface, and otherwise null. */
export function remoteLoopbackHost({ host, address }: Contact): string | null {
  return host !== null && host !== hostname() && isLoopback(hostOf(address)) ? host : null;
}

const hostOf = (address: string): string => parseAddress(address).host;
