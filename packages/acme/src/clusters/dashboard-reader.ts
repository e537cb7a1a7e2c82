// Fetches JSON from a scheduler's dashboard. The token is sent only after the scheduler has proved that it
// belongs to the cluster.

import { hostname } from "node:os";
import { type Dashboard, getDashboard, sshTunnelCommand } from "@acme/credentials/dashboard-link";
import { commandText } from "@acme/runtime";
import { StatusError } from "../errors.js";
import { commandLimits } from "../limits.js";
import {
  noResponseError,
  type RunningCluster,
  remoteLoopbackHost,
  schedulerResponds,
} from "./running-cluster.js";

export class DashboardReader {
  readonly dashboard: Dashboard;
  readonly #name: string;
  /** The login cookie. It is valid only for this scheduler, not for a later one on the same port. */
  readonly #cookie: string;

  private constructor(dashboard: Dashboard, name: string, cookie: string) {
    this.dashboard = dashboard;
    this.#name = name;
    this.#cookie = cookie;
  }

  /**
   * Logs in to the dashboard.
   *
   * @throws NoSchedulerError if the scheduler does not respond
   * @throws StatusError if the dashboard is disabled or only reachable on another machine
   */
  static async open(cluster: RunningCluster): Promise<DashboardReader> {
    const dashboard = await verifyDashboard(cluster);
    const { name } = cluster.directory;
    const response = await httpGet(dashboard.link, { accept: "text/html" }, name);
    const cookie = response.headers.get("set-cookie")?.split(";", 1)[0];
    if (cookie === undefined) throw await refusalError(response);
    await response.body?.cancel();
    return new DashboardReader(dashboard, name, cookie);
  }

  /** @throws StatusError */
  async fetchPage<T>(page: string): Promise<T> {
    const url = new URL(page, this.dashboard.link).href;
    const response = await httpGet(url, { cookie: this.#cookie }, this.#name);
    if (!response.ok) throw await refusalError(response);
    return (await response.json()) as T;
  }
}

async function httpGet(
  url: string,
  headers: Record<string, string>,
  name: string,
): Promise<Response> {
  const signal = AbortSignal.timeout(commandLimits.statusTimeoutMs);
  try {
    return await fetch(url, { headers, redirect: "manual", signal });
  } catch (cause) {
    throw new StatusError(
      `The dashboard of ${name} does not answer at ${new URL(url).origin}: its scheduler is busy, or a ` +
        "firewall is in between. Try again, or on the machine of the scheduler.",
      { cause },
    );
  }
}

const refusalError = async (response: Response): Promise<StatusError> =>
  new StatusError(`${new URL(response.url).origin} refuses: ${(await response.text()).trim()}`);

/**
 * Returns the dashboard, after checking that it is on this machine and that its scheduler is authentic.
 *
 * @throws the same errors as {@link DashboardReader.open}
 */
async function verifyDashboard(cluster: RunningCluster): Promise<Dashboard> {
  const { directory, contact } = cluster;
  const { name, token } = directory;
  const dashboard = getDashboard(contact, token);
  if (remoteLoopbackHost(contact) !== null && dashboard !== null)
    throw unreachableError(name, dashboard);
  // Another process may have taken over the port, and must not receive the token.
  if (!(await schedulerResponds(cluster))) throw noResponseError(cluster);
  if (dashboard === null) {
    throw new StatusError(`The scheduler of ${name} serves no HTTP (--no-dashboard).`);
  }
  if (dashboard.machine !== hostname()) throw unreachableError(name, dashboard);
  return dashboard;
}

const unreachableError = (name: string, { link, machine }: Dashboard): StatusError =>
  new StatusError(
    `The dashboard of ${name} is only reachable on ${machine}. There, ${commandText("acme")} status ${name} ` +
      `prints its link; to open that here: ${sshTunnelCommand(link, machine)}`,
  );
