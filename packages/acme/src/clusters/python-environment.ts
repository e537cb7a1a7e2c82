// Builds the output of `acme env`: the variables that connect a Dask client or worker to a cluster.

import { hostname } from "node:os";
import { isLoopback, urlHost } from "@acme/comm";
import { type Contact, daskDashboardLink, daskEnvironment } from "@acme/credentials";
import { httpHostFrom } from "@acme/credentials/dashboard-link";
import { shellQuote } from "@acme/runtime/text";
import { isLocalCopy } from "./local-copy.js";
import { isEncrypted, type RunningCluster } from "./running-cluster.js";

export function pythonEnvironment({ directory, contact }: RunningCluster): Map<string, string> {
  const { address } = contact;
  const variables = daskEnvironment(address, isEncrypted(address) ? directory.files : undefined);
  const [name, link] = daskDashboardLink(
    dashboardHostPort(contact, isLocalCopy(directory)),
    directory.token,
  );
  return variables.set(name, link);
}

/**
 * Returns the dashboard's `host:port` for Dask's link template, or null if it is unreachable. Dask fills in
 * `{port}` from the scheduler, so the link survives a restart. A tunnel needs its local port instead.
 */
function dashboardHostPort(contact: Contact, isTunnel: boolean): string | null {
  const { httpPort, httpHost } = contact;
  const host = httpHostFrom(hostname(), contact);
  if (httpPort === null || host === null) return null;
  const hostText = urlHost(host);
  if (isTunnel) return `${hostText}:${httpPort}`;
  const usesSchedulerHost = httpHost !== null && !isLoopback(httpHost) && !host.includes(":");
  return `${usesSchedulerHost ? "{host}" : hostText}:{port}`;
}

/** Lines for a shell to evaluate. */
export function exportLines(variables: ReadonlyMap<string, string>): string {
  return Array.from(variables, ([name, value]) => `export ${name}=${shellQuote(value)}\n`).join("");
}
