// Lists the user's clusters and checks whether their schedulers respond. Files left by a killed scheduler
// are reported but not removed.

import { defaultClusterName, listClusters } from "@acme/credentials";
import { isAcmeError } from "@acme/protocol";
import { commandText } from "@acme/runtime";
import { NoSchedulerError } from "../errors.js";
import { formatTable } from "../terminal-text.js";
import {
  openRunningCluster,
  type RunningCluster,
  remoteLoopbackHost,
  schedulerResponds,
} from "./running-cluster.js";

/** One row of `acme list`. */
export interface ListedCluster {
  name: string;
  /** A cluster is `stale` if its contact file exists but the scheduler does not respond. */
  state: "alive" | "stale" | "no scheduler" | "elsewhere" | "unusable";
  address: string | null;
  /** The scheduler's host or process, or a description of the problem. */
  note: string;
}

export function inspectClusters(): Promise<ListedCluster[]> {
  return Promise.all(listClusters().map(inspectCluster));
}

/** Checks the state of a cluster, whose directory must exist. */
export async function inspectCluster(name: string): Promise<ListedCluster> {
  let cluster: RunningCluster;
  try {
    cluster = openRunningCluster(name);
  } catch (error) {
    if (!isAcmeError(error)) throw error;
    const state = error.code === "NO_SCHEDULER" ? "no scheduler" : "unusable";
    return { name, state, address: null, note: state === "unusable" ? error.message : "" };
  }
  const { address, pid } = cluster.contact;
  const host = remoteLoopbackHost(cluster.contact);
  if (host !== null) return { name, state: "elsewhere", address, note: `on ${host}` };
  if (await schedulerResponds(cluster))
    return { name, state: "alive", address, note: `process ${pid}` };
  return { name, state: "stale", address, note: `process ${pid} does not answer` };
}

/**
 * Chooses a cluster when the user names none: the default cluster, or else the only running one. The
 * fallback is for a map's cluster, whose generated name the user does not know.
 *
 * @throws NoSchedulerError if other clusters are running but the choice is ambiguous
 */
export async function pickDefaultCluster(command: string): Promise<string> {
  const clusters = await inspectClusters();
  const defaultCluster = clusters.find(({ name }) => name === defaultClusterName);
  const runningNames = clusters.filter(({ state }) => state === "alive").map(({ name }) => name);
  const isDefaultDown =
    defaultCluster === undefined ||
    defaultCluster.state === "stale" ||
    defaultCluster.state === "no scheduler";
  const [first] = runningNames;
  if (!isDefaultDown || first === undefined) return defaultClusterName;
  // Fall back only if there is no default cluster, since a script may be waiting for it to start.
  if (defaultCluster === undefined && runningNames.length === 1) return first;
  throw new NoSchedulerError(
    defaultClusterName,
    `The cluster ${defaultClusterName} is not running. Name one that is (${runningNames.join(", ")}), ` +
      `as in ${commandText("acme")} ${command} ${first}`,
  );
}

/** Formats the output of `acme list`. */
export const clusterListText = (clusters: readonly ListedCluster[]): string =>
  formatTable(
    clusters.map(({ name, state, address, note }) => [name, state, address ?? "-", note]),
  );
