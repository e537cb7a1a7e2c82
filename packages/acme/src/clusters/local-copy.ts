// Keeps a local copy of a remote cluster's directory while its tunnel is open. The copy looks like any
// other cluster directory, so programs can connect by name.

import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import {
  type ClusterDirectory,
  clustersFolder,
  createClusterDirectory,
  writeContactFile,
} from "@acme/credentials";
import { UsageError } from "@acme/protocol";
import { processExists } from "@acme/runtime";
import type { RemoteCluster } from "./remote-cluster.js";

/** Where the tunnel's ends are on this machine. */
interface TunnelEndpoints {
  readonly address: string;
  readonly httpPort: number | null;
}

/** The file that marks a directory as a local copy and records the process that owns the tunnel. */
const markerFile = "tunnel.json";

/** Creates the local copy. Call {@link ensureNameFree} first. @throws UsageError if the name is taken */
export function makeLocalCopy(
  name: string,
  remote: RemoteCluster,
  { address, httpPort }: TunnelEndpoints,
): ClusterDirectory {
  const { certificates, token, contact } = remote;
  const directory = createClusterDirectory(name, { certificates, token });
  const marker = JSON.stringify({ pid: process.pid, host: hostname() });
  writeFileSync(join(directory.folder, markerFile), marker, { mode: 0o600 });
  const { id } = contact;
  const httpEndpoint = { httpPort, httpHost: "127.0.0.1" };
  const localContact = { id, address, addresses: [address], ...httpEndpoint, version: "tunnel" };
  writeContactFile(directory.files.contact, { ...localContact, folder: directory.folder });
  return directory;
}

/** Whether a directory is that of a remote cluster whose tunnel ends on this machine. */
export const isLocalCopy = ({ folder }: ClusterDirectory): boolean =>
  existsSync(join(folder, markerFile));

export function removeLocalCopy({ folder }: ClusterDirectory): void {
  rmSync(folder, { recursive: true, force: true });
}

/**
 * Checks that a name is free for a local copy, and removes a copy left behind by a killed tunnel.
 *
 * @throws UsageError if a cluster or another tunnel has the name
 */
export function ensureNameFree(name: string): void {
  const folder = join(clustersFolder(), name);
  if (!existsSync(folder)) return;
  if (!isAbandoned(join(folder, markerFile))) {
    throw new UsageError(
      `There is a cluster ${name} on this machine already: choose another local name with --as OTHER`,
    );
  }
  rmSync(folder, { recursive: true, force: true });
}

function isAbandoned(path: string): boolean {
  try {
    const { pid, host } = JSON.parse(readFileSync(path, "utf8")) as { pid: number; host: string };
    return host === hostname() && !processExists(pid);
  } catch {
    return false;
  }
}
