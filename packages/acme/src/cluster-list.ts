// All clusters of this user, and which of them have a scheduler that answers. Changes nothing:
// what a killed scheduler left is told about, not removed.

import { defaultClusterName, listClusters } from "@acme/credentials";
import { isAcmeError } from "@acme/protocol";
import { commandText } from "@acme/runtime";
import { NoSchedulerError } from "./errors.js";
import { answers, elsewhere, openRunningCluster, type RunningCluster } from "./running-cluster.js";
import { linesText } from "./terminal-text.js";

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

/**
 * The cluster that is meant where none is named. That of a map has a generated name, which nobody knows.
 *
 * @throws NoSchedulerError if others are running, but it is not clear that one of them is meant
 */
export async function unnamedCluster(command: string): Promise<string> {
  const clusters = await listedClusters();
  const usual = clusters.find(({ name }) => name === defaultClusterName);
  const running = clusters.filter(({ state }) => state === "alive").map(({ name }) => name);
  const isDown = usual === undefined || usual.state === "stale" || usual.state === "no scheduler";
  const [first] = running;
  if (!isDown || first === undefined) return defaultClusterName;
  // A script may be waiting for its default cluster, and must not take another one for it.
  if (usual === undefined && running.length === 1) return first;
  throw new NoSchedulerError(
    defaultClusterName,
    `The cluster ${defaultClusterName} is not running. Name one that is (${running.join(", ")}), ` +
      `as in ${commandText("acme")} ${command} ${first}`,
  );
}

/** As columns. */
export const listText = (clusters: readonly ListedCluster[]): string =>
  linesText(clusters.map(({ name, state, address, note }) => [name, state, address ?? "-", note]));
