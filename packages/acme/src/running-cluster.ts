// A cluster of this user with its scheduler: where it is, and whether it answers.
// Says nothing to people; lists, links and tunnels are made elsewhere.

import { hostname } from "node:os";
import { connect, isLoopback, parseAddress, urlHost } from "@acme/comm";
import {
  type ClusterDirectory,
  type Contact,
  daskDashboardLink,
  daskEnvironment,
  findClusterByAddress,
  listClusters,
  openClusterDirectory,
} from "@acme/credentials";
import { httpHostFrom } from "@acme/credentials/dashboard-link";
import { isAcmeError, UsageError } from "@acme/protocol";
import { shellQuote } from "@acme/runtime/text";
import { NoSchedulerError } from "./errors.js";
import { commandLimits } from "./limits.js";
import { isLocalCopy } from "./remote-cluster.js";
import { linesText } from "./terminal-text.js";

export interface RunningCluster {
  readonly directory: ClusterDirectory;
  readonly contact: Contact;
}

/**
 * @param nameOrAddress - of one of this user's clusters; maps print the address
 * @throws NoSchedulerError, and what is wrong with the directory
 */
export function openRunningCluster(nameOrAddress: string): RunningCluster {
  const directory = openClusterDirectory(nameOf(nameOrAddress));
  const { name } = directory;
  const contact = directory.contact();
  if (contact === null) throw new NoSchedulerError(name, `The cluster ${name} has no scheduler`);
  return { directory, contact };
}

function nameOf(nameOrAddress: string): string {
  if (!/^(\w+:\/\/)?[^/]+:\d+$/.test(nameOrAddress)) return nameOrAddress;
  const found = findClusterByAddress(nameOrAddress);
  if (found !== undefined) return found.folder;
  throw new UsageError(`No cluster of yours is at ${nameOrAddress}; acme list shows all of them`);
}

const isEncrypted = (address: string): boolean => /^(tls|wss):/.test(address);

/** For people, of one that does not answer. */
export function nobodyAnswers({ directory: { name }, contact }: RunningCluster): NoSchedulerError {
  return new NoSchedulerError(name, `Nobody of the cluster ${name} answers at ${contact.address}`);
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

// All clusters of this user, and which of them have a scheduler that answers. Changes nothing:
// what a killed scheduler left is told about, not removed.

/** One line of the list. */
export interface ListedCluster {
  name: string;
  /** `stale`: its contact file is there, but nobody answers. */
  state: "alive" | "stale" | "no scheduler" | "elsewhere" | "unusable";
  address: string | null;
  /** What is wrong, or where it is. */
  note: string;
}

export function listedClusters(): Promise<ListedCluster[]> {
  return Promise.all(listClusters().map(lookAtCluster));
}

/** @param name - of a cluster that has a directory */
export async function lookAtCluster(name: string): Promise<ListedCluster> {
  let cluster: RunningCluster;
  try {
    cluster = openRunningCluster(name);
  } catch (error) {
    if (!isAcmeError(error)) throw error;
    const state = error.code === "NO_SCHEDULER" ? "no scheduler" : "unusable";
    return { name, state, address: null, note: state === "unusable" ? error.message : "" };
  }
  const { address, pid } = cluster.contact;
  const host = elsewhere(cluster.contact);
  if (host !== null) return { name, state: "elsewhere", address, note: `on ${host}` };
  if (await answers(cluster)) return { name, state: "alive", address, note: `process ${pid}` };
  return { name, state: "stale", address, note: `process ${pid} does not answer` };
}

/** As columns. */
export const listText = (clusters: readonly ListedCluster[]): string =>
  linesText(clusters.map(({ name, state, address, note }) => [name, state, address ?? "-", note]));

// What a Python client or worker of dask needs to know of a running cluster, as lines for a shell.
// Which variables those are is known elsewhere.

export function pythonEnvironment({ directory, contact }: RunningCluster): Map<string, string> {
  const { address } = contact;
  const variables = daskEnvironment(address, isEncrypted(address) ? directory.files : undefined);
  const [name, link] = daskDashboardLink(pageOf(contact, isLocalCopy(directory)), directory.token);
  return variables.set(name, link);
}

/**
 * Dask's clients ask the scheduler for its port, so that the link follows one that starts anew; a
 * tunnel has a port of its own.
 */
function pageOf(contact: Contact, isTunnel: boolean): string | null {
  const { httpPort, httpHost } = contact;
  const host = httpHostFrom(hostname(), contact);
  if (httpPort === null || host === null) return null;
  const shown = urlHost(host);
  if (isTunnel) return `${shown}:${httpPort}`;
  const isWhereTheSchedulerIs = httpHost !== null && !isLoopback(httpHost) && !host.includes(":");
  return `${isWhereTheSchedulerIs ? "{host}" : shown}:{port}`;
}

/** Lines for a shell to evaluate. */
export function exportLines(variables: ReadonlyMap<string, string>): string {
  return Array.from(variables, ([name, value]) => `export ${name}=${shellQuote(value)}\n`).join("");
}
