// Makes a cluster behind a login node usable like a local one. Forwards the scheduler and HTTP ports over
// one ssh connection, and copies the cluster directory.

import { isLoopback, parseAddress } from "@acme/comm";
import { httpHostFrom } from "@acme/credentials/dashboard-link";
import { commandText } from "@acme/runtime";
import { TunnelError } from "../errors.js";
import { ensureNameFree, makeLocalCopy, removeLocalCopy } from "./local-copy.js";
import type { RemoteCluster } from "./remote-cluster.js";
import { type SshOptions, SshSession } from "./ssh-session.js";

interface TunnelOptions extends SshOptions {
  /** The cluster's name on the remote machine. */
  readonly name: string;
  /** The cluster's name on this machine. */
  readonly localName: string;
}

/** An open tunnel. */
interface Tunnel {
  readonly address: string;
  /** The dashboard's local port. Null if the dashboard is not reachable from the ssh host. */
  readonly httpPort: number | null;
  /** Resolves with the exit code when ssh exits for any reason. */
  readonly ended: Promise<number | null>;
  /** Stops ssh and removes the local copy of the cluster directory. */
  close(): Promise<void>;
}

/** @throws TunnelError, UsageError */
export async function openTunnel(options: TunnelOptions): Promise<Tunnel> {
  ensureNameFree(options.localName);
  const session = new SshSession(options);
  try {
    const remote = await session.readCluster(options.name);
    const { address, httpPort } = await forwardPorts(session, remote, options);
    const directory = makeLocalCopy(options.localName, remote, { address, httpPort });
    const close = async () => {
      removeLocalCopy(directory);
      await session.close();
    };
    return { address, httpPort, ended: session.ended, close };
  } catch (error) {
    await session.close();
    throw error;
  }
}

async function forwardPorts(
  session: SshSession,
  { contact, host }: RemoteCluster,
  { name, target }: TunnelOptions,
): Promise<{ address: string; httpPort: number | null }> {
  const { scheme, host: schedulerHost, port } = parseAddress(contact.address);
  const sameMachine = contact.host === null || contact.host === host;
  if (isLoopback(schedulerHost) && !sameMachine) {
    const user = target.includes("@") ? `${target.split("@", 1)[0]}@` : "";
    throw new TunnelError(
      `The scheduler of ${name} is only reachable on ${contact.host}, not from ${host}: start ` +
        `it with --host, or ${commandText("acme")} connect ${user}${contact.host} ${name}`,
    );
  }
  const localPort = await session.forward(schedulerHost, port);
  const { httpPort } = contact;
  const webHost = httpHostFrom(host, contact);
  const localHttpPort =
    httpPort === null || webHost === null ? null : await session.forward(webHost, httpPort);
  return { address: `${scheme}://127.0.0.1:${localPort}`, httpPort: localHttpPort };
}
