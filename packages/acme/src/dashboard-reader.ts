// Asks the dashboard of a scheduler for its numbers. The token goes to a scheduler that has proved to be the
// cluster's own, nowhere else. Must not know what the numbers mean.

import { hostname } from "node:os";
import { type Dashboard, dashboardOf, tunnelTo } from "@acme/credentials/dashboard-link";
import { commandText } from "@acme/runtime";
import { StatusError } from "./errors.js";
import { commandLimits } from "./limits.js";
import { answers, elsewhere, nobodyAnswers, type RunningCluster } from "./running-cluster.js";

export class DashboardReader {
  readonly dashboard: Dashboard;
  readonly #name: string;
  /** Opens the pages of this scheduler, and of none that has its port after it. */
  readonly #cookie: string;

  private constructor(dashboard: Dashboard, name: string, cookie: string) {
    this.dashboard = dashboard;
    this.#name = name;
    this.#cookie = cookie;
  }

  /** @throws NoSchedulerError if nobody answers, StatusError if HTTP is off or elsewhere */
  static async open(cluster: RunningCluster): Promise<DashboardReader> {
    const dashboard = await reachDashboard(cluster);
    const { name } = cluster.directory;
    const answer = await get(dashboard.link, { accept: "text/html" }, name);
    const cookie = answer.headers.get("set-cookie")?.split(";", 1)[0];
    if (cookie === undefined) throw await refusal(answer);
    await answer.body?.cancel();
    return new DashboardReader(dashboard, name, cookie);
  }

  /** @throws StatusError */
  async ask<T>(page: string): Promise<T> {
    const url = new URL(page, this.dashboard.link).href;
    const answer = await get(url, { cookie: this.#cookie }, this.#name);
    if (!answer.ok) throw await refusal(answer);
    return (await answer.json()) as T;
  }
}

async function get(url: string, headers: Record<string, string>, name: string): Promise<Response> {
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

const refusal = async (answer: Response): Promise<StatusError> =>
  new StatusError(`${new URL(answer.url).origin} refuses: ${(await answer.text()).trim()}`);

/**
 * The dashboard of a scheduler that has proved to be the cluster's own, on this machine.
 *
 * @throws as {@link DashboardReader.open}
 */
async function reachDashboard(cluster: RunningCluster): Promise<Dashboard> {
  const { directory, contact } = cluster;
  const { name, token } = directory;
  const dashboard = dashboardOf(contact, token);
  if (elsewhere(contact) !== null && dashboard !== null) throw seenFrom(name, dashboard);
  // Its port may belong to somebody else by now, who must not get the token.
  if (!(await answers(cluster))) throw nobodyAnswers(cluster);
  if (dashboard === null) {
    throw new StatusError(`The scheduler of ${name} serves no HTTP (--no-dashboard).`);
  }
  if (dashboard.machine !== hostname()) throw seenFrom(name, dashboard);
  return dashboard;
}

const seenFrom = (name: string, { link, machine }: Dashboard): StatusError =>
  new StatusError(
    `The dashboard of ${name} is only reachable on ${machine}. There, ${commandText("acme")} status ${name} ` +
      `prints its link; to open that here: ${tunnelTo(link, machine)}`,
  );
