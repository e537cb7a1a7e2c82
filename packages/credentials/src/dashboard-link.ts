// Builds the URL of a scheduler's dashboard, and the SSH tunnel command for opening it from another
// machine.

import { hostname, userInfo } from "node:os";
import { isLoopback, isWildcard, parseAddress, urlHost } from "@acme/comm";
import { commandText } from "@acme/runtime";
import { orElse } from "@acme/runtime/values";
import type { Contact } from "./contact-file.js";

/** A dashboard's URL and the machine on which that URL works. */
export interface Dashboard {
  /** The URL for a browser on {@link machine}. It contains the token, so keep it out of logs. */
  readonly link: string;
  readonly machine: string;
}

/** Where an HTTP server listens. */
interface HttpEndpoint {
  /** An IP address, or null for loopback. */
  readonly host: string | null;
  readonly port: number;
}

/** @param token - omit it if other users may see the link */
export function dashboardLink({ host, port }: HttpEndpoint, token?: string): string {
  const linkHost = host === null || isWildcard(host) ? "127.0.0.1" : host;
  const query = token === undefined ? "" : `?token=${encodeURIComponent(token)}`;
  return `http://${urlHost(linkHost)}:${port}/status${query}`;
}

/** Returns the dashboard of the scheduler in a contact file, or null if it has none. */
export function getDashboard(contact: Contact, token: string): Dashboard | null {
  const { httpPort: port, host: machine } = contact;
  if (port === null) return null;
  const localHost = hostname();
  const host = httpHostFrom(localHost, contact);
  if (host !== null) return { link: dashboardLink({ host, port }, token), machine: localHost };
  return { link: dashboardLink({ host: null, port }, token), machine: machine as string };
}

/**
 * Returns the host at which a machine can reach the scheduler's HTTP server, or null if it cannot. Do not
 * try other hosts: the same port there may belong to another user, who must not receive the token.
 *
 * @param machine - the host name of the connecting machine
 */
export function httpHostFrom(machine: string, contact: Contact): string | null {
  const { host, httpHost, address } = contact;
  const listenHost = httpHost ?? "127.0.0.1";
  if (host === null || host === machine) return isWildcard(listenHost) ? "127.0.0.1" : listenHost;
  const externalHost = isWildcard(listenHost) ? parseAddress(address).host : listenHost;
  return isLoopback(externalHost) ? null : externalHost;
}

/**
 * Returns an SSH command that forwards the dashboard's port, so that the same link works on another
 * machine.
 *
 * @param machine - the machine on which the link works; default: this one
 * @param jumpHost - a jump host
 */
export function sshTunnelCommand(
  link: string,
  machine: string = hostname(),
  jumpHost?: string,
): string {
  const { hostname: host, port } = new URL(link);
  const jump = jumpHost === undefined ? "" : ` -J ${sshLogin(jumpHost)}`;
  return `ssh${jump} -L ${port}:${host}:${port} ${sshLogin(machine)}`;
}

/**
 * Returns a short hint on how to tunnel to the dashboard, or null if the browser is on the same machine.
 *
 * @param environment - the environment of the user's process, used to detect an SSH session
 */
export function getTunnelHint(
  { link, machine }: Dashboard,
  environment: NodeJS.ProcessEnv = process.env,
): string | null {
  const localHost = hostname();
  const jumpHost = machine === localHost ? undefined : localHost;
  if (environment.SSH_CONNECTION !== undefined) {
    return `to open it on your own computer, run there: ${sshTunnelCommand(link, machine, jumpHost)}`;
  }
  return jumpHost === undefined ? null : `to open it here: ${sshTunnelCommand(link, machine)}`;
}

/**
 * Returns the lines that a long-running program prints about its dashboard.
 *
 * @param cluster - the cluster's name or address
 * @param isTerminal - whether the output is a terminal. If not, the token is omitted, since others may read the
 *   file.
 */
export function dashboardLines(
  dashboard: Dashboard,
  cluster: string,
  isTerminal: boolean,
): string[] {
  const { link } = dashboard;
  const page = link.replace(/\?.*/, "");
  const tokenHint = `${commandText("acme")} status ${cluster} prints the link with the token`;
  const tunnelHint = getTunnelHint(dashboard);
  return [
    `dashboard: ${isTerminal ? link : `${page} (${tokenHint})`}`,
    ...(tunnelHint === null ? [] : [tunnelHint]),
  ];
}

function sshLogin(machine: string): string {
  // A container may run under a user id that has no name.
  return orElse(() => `${userInfo().username}@${machine}`, machine);
}
