// A cluster of this user with its scheduler: where it is, and whether it answers.
// Says nothing to people; lists, links and tunnels are made elsewhere.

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
import { NoSchedulerError } from "./errors.js";
import { commandLimits } from "./limits.js";

export interface RunningCluster {
  readonly directory: ClusterDirectory;
  readonly contact: Contact;
}

/**
 * @param nameOrAddress - of one of this user's clusters; maps print the address
 * @throws NoSchedulerError, and what is wrong with the directory
 */
export function openRunningCluster(nameOrAddress: string): RunningCluster {
  refuseRunFolder(nameOrAddress);
  const directory = openClusterDirectory(nameOf(nameOrAddress));
  const { name } = directory;
  const contact = directory.contact();
  if (contact === null) throw new NoSchedulerError(name, `The cluster ${name} has no scheduler`);
  return { directory, contact };
}

/** A cluster of the same name has precedence. */
function refuseRunFolder(given: string): void {
  if (!existsSync(join(given, ".acme", "run.json")) || listClusters().includes(given)) return;
  throw new UsageError(
    `${given} is a run folder, but this command takes a cluster. For the state of the run: ` +
      `${commandText("acme")} results ${shellQuote(given)}`,
  );
}

function nameOf(nameOrAddress: string): string {
  if (!/^(\w+:\/\/)?[^/]+:\d+$/.test(nameOrAddress)) return nameOrAddress;
  const found = findClusterByAddress(nameOrAddress);
  if (found !== undefined) return found.folder;
  throw new UsageError(
    `No cluster of yours is at ${nameOrAddress}; ${commandText("acme")} list shows all of them`,
  );
}

export const isEncrypted = (address: string): boolean => /^(tls|wss):/.test(address);

/** For people, of one that does not answer. */
export function nobodyAnswers({ directory: { name }, contact }: RunningCluster): NoSchedulerError {
  return new NoSchedulerError(
    name,
    `The scheduler of cluster ${name} does not answer at ${contact.address}`,
  );
}

/** Whether its scheduler can be reached, and has the cluster's certificates if it encrypts. */
export async function answers({ directory, contact }: RunningCluster): Promise<boolean> {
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

/** The machine whose loopback the scheduler listens on, if it is not this one; else null. */
export function elsewhere({ host, address }: Contact): string | null {
  return host !== null && host !== hostname() && isLoopback(hostOf(address)) ? host : null;
}

const hostOf = (address: string): string => parseAddress(address).host;
