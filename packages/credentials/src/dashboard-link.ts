// The link that opens the dashboard of a scheduler, and the way there for those who sit at another
// machine. Opens nothing, and must not know what the dashboard shows.

import { hostname, userInfo } from "node:os";
import { isLoopback, isWildcard, parseAddress, urlHost } from "@acme/comm";
import { commandText } from "@acme/runtime";
import { orElse } from "@acme/runtime/values";
import type { Contact } from "./contact-file.js";

/** The dashboard of a scheduler, for people. */
export interface Dashboard {
  /** Opens it in a browser of {@link machine}; the token is part of it, so it is nothing for logs. */
  readonly link: string;
  readonly machine: string;
}

/** Where an HTTP server listens. */
interface HttpPlace {
  /** In digits; null: loopback. */
  readonly host: string | null;
  readonly port: number;
}

/** @param token - left out where the link is for others to read too */
export function dashboardLink({ host, port }: HttpPlace, token?: string): string {
  const shown = host === null || isWildcard(host) ? "127.0.0.1" : host;
  const query = token === undefined ? "" : `?token=${encodeURIComponent(token)}`;
  return `http://${urlHost(shown)}:${port}/status${query}`;
}

/**
 * The dashboard of the scheduler that a contact file tells of.
 *
 * @returns null: it has none
 */
export function dashboardOf(contact: Contact, token: string): Dashboard | null {
  const { httpPort: port, host: machine } = contact;
  if (port === null) return null;
  const own = hostname();
  const host = httpHostFrom(own, contact);
  if (host !== null) return { link: dashboardLink({ host, port }, token), machine: own };
  return { link: dashboardLink({ host: null, port }, token), machine: machine as string };
}

/**
 * Where a machine finds the scheduler's HTTP server; null: not from there. At any other address the same
 * port may be another user's, who must not get the token.
 *
 * @param machine - its host name
 */
export function httpHostFrom(machine: string, contact: Contact): string | null {
  const { host, httpHost, address } = contact;
  const listens = httpHost ?? "127.0.0.1";
  if (host === null || host === machine) return isWildcard(listens) ? "127.0.0.1" : listens;
  const outside = isWildcard(listens) ? parseAddress(address).host : listens;
  return isLoopback(outside) ? null : outside;
}

/**
 * The command that brings a dashboard to another machine, where the same link then opens it.
 *
 * @param machine - where the link opens; default: this one
 * @param through - a machine on the way there
 */
export function tunnelTo(link: string, machine: string = hostname(), through?: string): string {
  const { hostname: host, port } = new URL(link);
  const jump = through === undefined ? "" : ` -J ${login(through)}`;
  return `ssh${jump} -L ${port}:${host}:${port} ${login(machine)}`;
}

/**
 * What to do before a link opens, in few words; null: nothing, since the browser is on its machine.
 *
 * @param environment - of the process that people look at
 */
export function wayToDashboard(
  { link, machine }: Dashboard,
  environment: NodeJS.ProcessEnv = process.env,
): string | null {
  const own = hostname();
  const through = machine === own ? undefined : own;
  if (environment.SSH_CONNECTION !== undefined) {
    return `to open it on your own computer, run there: ${tunnelTo(link, machine, through)}`;
  }
  return through === undefined ? null : `to open it here: ${tunnelTo(link, machine)}`;
}

/**
 * What a program that goes on says of its dashboard.
 *
 * @param cluster - its name or address
 * @param isSeen - what is said goes to a terminal; files may be read by others, who must not get the token
 */
export function dashboardLines(dashboard: Dashboard, cluster: string, isSeen: boolean): string[] {
  const { link } = dashboard;
  const page = link.replace(/\?.*/, "");
  const token = `${commandText("acme")} status ${cluster} prints the link with the token`;
  const way = wayToDashboard(dashboard);
  return [`dashboard: ${isSeen ? link : `${page} (${token})`}`, ...(way === null ? [] : [way])];
}

function login(machine: string): string {
  // A container may run under a number that has no name.
  return orElse(() => `${userInfo().username}@${machine}`, machine);
}
