// Implements `acme top`: refreshes a cluster's overview every second, until the user quits or the cluster
// shuts down. top-text.ts does the layout.
import { setTimeout as sleep } from "node:timers/promises";
import { isAcmeError } from "@acme/protocol";
import type { Failures, Status } from "@acme/protocol/dashboard";
import { commandLimits } from "../limits.js";
import { escapeControlChars, truncateToWidth } from "../terminal-text.js";
import { DashboardReader } from "./dashboard-reader.js";
import { openRunningCluster } from "./running-cluster.js";
import { TerminalScreen } from "./terminal-screen.js";
import { type Overview, overviewLines } from "./top-text.js";

/** @throws NoSchedulerError, StatusError */
export async function topOnce(name: string): Promise<string> {
  const cluster = openRunningCluster(name);
  const reader = await DashboardReader.open(cluster);
  const overview = await fetchOverview(cluster.directory.name, reader);
  return overviewLines(overview)
    .map((line) => `${line}\n`)
    .join("");
}

async function fetchOverview(name: string, reader: DashboardReader): Promise<Overview> {
  const [status, failures] = await Promise.all([
    reader.fetchPage<Status>("status.json"),
    reader.fetchPage<Failures>("failures.json"),
  ]);
  return { name, status, failures };
}

/**
 * Shows the overview full-screen until `controller` is aborted.
 *
 * @returns a message to print afterwards, which may be empty
 * @throws NoSchedulerError, StatusError if the cluster is unreachable at the start, or later for too long
 */
export async function topOnScreen(
  nameOrAddress: string,
  controller: AbortController,
): Promise<string> {
  const { directory } = openRunningCluster(nameOrAddress);
  const { name, folder } = directory;
  let reader: DashboardReader | undefined = await DashboardReader.open(openRunningCluster(folder));
  let overview = await fetchOverview(name, reader);
  let problem = "";
  const draw = () => screen.draw(screenLines(overview, problem, screen.size));
  const { stdin: input, stdout: output } = process;
  const onQuit = () => controller.abort();
  const screen = new TerminalScreen({ input, output, onQuit, onResize: draw });
  try {
    let lastSuccessMs = performance.now();
    while (!controller.signal.aborted) {
      draw();
      await sleep(commandLimits.topMs, undefined, { signal: controller.signal }).catch(() => {});
      if (controller.signal.aborted) break;
      try {
        // Log in again after a failure, because the scheduler may have been restarted.
        reader ??= await DashboardReader.open(openRunningCluster(folder));
        overview = await fetchOverview(name, reader);
        problem = "";
        lastSuccessMs = performance.now();
      } catch (error) {
        if (isAcmeError(error, "CLUSTER_NOT_FOUND")) return `The cluster ${name} has ended.\n`;
        const hasTimedOut = performance.now() - lastSuccessMs > commandLimits.topUnreachableMs;
        if (!isAcmeError(error) || hasTimedOut) throw error;
        reader = undefined;
        problem = error.message;
      }
    }
    return "";
  } finally {
    screen.close();
  }
}

/** Returns the overview with a last line that shows how to quit, or the current error. */
function screenLines(
  overview: Overview,
  problem: string,
  { columns, rows }: TerminalScreen["size"],
): string[] {
  const lines = overviewLines(overview, { columns, rows: rows - 1 });
  const footer = problem === "" ? "press q to quit" : `showing old data: ${problem}`;
  return [...lines, truncateToWidth(escapeControlChars(footer), columns)];
}
