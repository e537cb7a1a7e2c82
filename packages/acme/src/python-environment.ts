// What a Python client or worker of dask needs to know of a running cluster, as lines for a shell.
// Which variables those are is known elsewhere.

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
