// The locations and naming rules of cluster directories.

import { basename, join, resolve } from "node:path";
import { homeFolder } from "@acme/config";
import { entriesIn } from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import { ClusterNameError } from "./errors.js";
import { credentialLimits } from "./limits.js";

/** The files of a cluster directory. */
export const fileNames = Object.freeze({
  ca: "ca.pem",
  cert: "cert.pem",
  key: "key.pem",
  token: "token",
  contact: "scheduler.json",
});

/** The folder of the user's own records: `ACME_HOME`, which is `~/.acme` unless it is set. */
export const acmeHome = (): string => process.env.ACME_HOME || join(homeFolder(), ".acme");

/**
 * The folder that holds one directory per cluster: `clusters` in `ACME_HOME`, which is `~/.acme`
 * unless it is set.
 */
export function clustersFolder(): string {
  return join(acmeHome(), "clusters");
}

/** @throws ClusterNameError if it would be a hidden file, a path, or hard to type */
export function checkClusterName(name: string): void {
  const { nameLength } = credentialLimits;
  if (name.length <= nameLength && /^[A-Za-z0-9][A-Za-z0-9._-]*$/.test(name)) return;
  throw new ClusterNameError(
    `${JSON.stringify(name)} cannot be the name of a cluster: use letters, digits, "-", "_" and ` +
      `".", at most ${nameLength}, beginning with a letter or digit`,
  );
}

/** Returns the directory for a cluster name or a path. Any string with a slash is a path. */
export function resolveClusterFolder(nameOrFolder: string): string {
  if (nameOrFolder.includes("/")) return resolve(nameOrFolder);
  checkClusterName(nameOrFolder);
  return join(clustersFolder(), nameOrFolder);
}

export const clusterNameFromFolder = (folder: string): string => basename(folder);

/** Lists the names of the user's clusters, running or not. Works even if a directory cannot be opened. */
export function listClusters(): string[] {
  const entries = orElse(() => entriesIn(clustersFolder()), []);
  return entries
    .filter((entry) => entry.isDirectory() && !entry.name.startsWith("."))
    .map(({ name }) => name)
    .sort();
}
