// The commands for running clusters: `acme env`, `list`, `status`, `top` and `connect`.
// Signal handlers are installed by cli.ts.

import { plaintextWarning } from "@acme/comm";
import { checkClusterName } from "@acme/credentials";
import { getTunnelHint } from "@acme/credentials/dashboard-link";
import { commandText } from "@acme/runtime";
import type { ConnectFlags } from "../program.js";
import {
  clusterListText,
  inspectCluster,
  inspectClusters,
  pickDefaultCluster,
} from "./cluster-list.js";
import { DashboardReader } from "./dashboard-reader.js";
import { exportLines, pythonEnvironment } from "./python-environment.js";
import { noResponseError, openRunningCluster } from "./running-cluster.js";
import { type StatusSummary, statusText } from "./status-report.js";
import { topOnce, topOnScreen } from "./top.js";

const print = (text: string): void => void process.stderr.write(text);

export async function envCommand(name: string): Promise<void> {
  const cluster = openRunningCluster(name);
  process.stdout.write(exportLines(pythonEnvironment(cluster)));
  // Warn if the scheduler is down, because a Dask client would retry for 30 s and fail without naming the
  // cluster. This is not an error, since the scheduler may still be starting.
  const { state } = await inspectCluster(name);
  if (state === "stale") print(`acme: ${noResponseError(cluster).message}\n`);
}

export async function listCommand({ json }: { json?: boolean }): Promise<void> {
  const clusters = await inspectClusters();
  if (json) process.stdout.write(`${JSON.stringify(clusters, null, 2)}\n`);
  else if (clusters.length > 0) print(clusterListText(clusters));
  else print(`There are no clusters. ${commandText("acme-scheduler")} --name NAME starts one.\n`);
}

export async function statusCommand(
  nameArg: string | undefined,
  { json }: { json?: boolean },
): Promise<void> {
  const name = nameArg ?? (await pickDefaultCluster("status"));
  const reader = await DashboardReader.open(openRunningCluster(name));
  const status = await reader.fetchPage<StatusSummary>("status.json");
  const { dashboard } = reader;
  const { link } = dashboard;
  if (json) process.stdout.write(`${JSON.stringify({ ...status, link }, null, 2)}\n`);
  else {
    print(statusText(status));
    process.stdout.write(`${link}\n`);
    const tunnelHint = getTunnelHint(dashboard);
    if (tunnelHint !== null) print(`${tunnelHint}\n`);
  }
}

export async function topCommand(
  nameArg: string | undefined,
  { once }: { once?: boolean },
  abortOnSignals: () => AbortController,
): Promise<void> {
  const name = nameArg ?? (await pickDefaultCluster("top"));
  const isTerminal = process.stdout.isTTY === true && process.env.TERM !== "dumb";
  if (once || !isTerminal) process.stdout.write(await topOnce(name));
  else print(await topOnScreen(name, abortOnSignals()));
}

export async function connectCommand(
  target: string,
  name: string,
  { as, sshConfig }: ConnectFlags,
  signal: AbortSignal,
): Promise<void> {
  const localName = as ?? name;
  for (const clusterName of [name, localName]) checkClusterName(clusterName);
  // Imported lazily, because loading execa would slow down the other commands in this file.
  const { openTunnel } = await import("./tunnel.js");
  const tunnel = await openTunnel({ target, configFile: sshConfig, signal, name, localName });
  print(
    `The cluster ${name} of ${target} is now available as ${localName}, at ${tunnel.address}.\n` +
      `JavaScript: Client.connect({ name: "${localName}" })\n` +
      `Python:     eval "$(${commandText("acme")} env ${localName})"\n` +
      (tunnel.httpPort === null ? "" : `Browser:    ${commandText("acme")} status ${localName}\n`) +
      "Press Ctrl-C to close the tunnel.\n",
  );
  // Every user of this machine can connect to the local end of the tunnel.
  const warning = plaintextWarning(tunnel.address);
  if (warning !== undefined) print(`WARNING: ${warning}\n`);
  const code = await tunnel.ended;
  await tunnel.close();
  print(signal.aborted ? "The tunnel is closed.\n" : `ssh ended with code ${code}.\n`);
  process.exitCode = signal.aborted ? 0 : 1;
}
