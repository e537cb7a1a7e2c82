// `acme top`: asks a cluster for its overview each second and shows it, until somebody has seen enough or
// the cluster is gone. What it looks like is decided elsewhere.
import { setTimeout as sleep } from "node:timers/promises";
import { isAcmeError } from "@acme/protocol";
import type { Failures, Status } from "@acme/protocol/dashboard";
import { DashboardReader } from "./dashboard-reader.js";
import { commandLimits } from "./limits.js";
import { openRunningCluster } from "./running-cluster.js";
import { TerminalScreen } from "./terminal-screen.js";
import { cut, visible } from "./terminal-text.js";
import { type Overview, overviewLines } from "./top-text.js";

/** @throws NoSchedulerError, StatusError */
export async function topOnce(name: string): Promise<string> {
  const cluster = openRunningCluster(name);
  const reader = await DashboardReader.open(cluster);
  const overview = await look(cluster.directory.name, reader);
  return overviewLines(overview)
    .map((line) => `${line}\n`)
    .join("");
}

async function look(name: string, reader: DashboardReader): Promise<Overview> {
  const [status, failures] = await Promise.all([
    reader.ask<Status>("status.json"),
    reader.ask<Failures>("failures.json"),
  ]);
  return { name, status, failures };
}

/**
 * Shows the overview on the whole terminal until `stop` is aborted.
 *
 * @returns what to say in the end; empty: nothing
 * @throws NoSchedulerError, StatusError if it cannot be seen at all, or is away for too long
 */
export async function topOnScreen(nameOrAddress: string, stop: AbortController): Promise<string> {
  const { directory } = openRunningCluster(nameOrAddress);
  const { name, folder } = directory;
  let reader: DashboardReader | undefined = await DashboardReader.open(openRunningCluster(folder));
  let overview = await look(name, reader);
  let trouble = "";
  const draw = () => screen.draw(screenLines(overview, trouble, screen.size));
  const { stdin: input, stdout: output } = process;
  const onQuit = () => stop.abort();
  const screen = new TerminalScreen({ input, output, onQuit, onResize: draw });
  try {
    let seenMs = performance.now();
    while (!stop.signal.aborted) {
      draw();
      await sleep(commandLimits.topMs, undefined, { signal: stop.signal }).catch(() => {});
      if (stop.signal.aborted) break;
      try {
        // A scheduler that was started anew is another one.
        reader ??= await DashboardReader.open(openRunningCluster(folder));
        overview = await look(name, reader);
        trouble = "";
        seenMs = performance.now();
      } catch (error) {
        if (isAcmeError(error, "CLUSTER_NOT_FOUND")) return `The cluster ${name} has ended.\n`;
        const isOver = performance.now() - seenMs > commandLimits.topAwayMs;
        if (!isAcmeError(error) || isOver) throw error;
        reader = undefined;
        trouble = error.message;
      }
    }
    return "";
  } finally {
    screen.close();
  }
}

/** The last line says how to get out, or what is wrong. */
function screenLines(
  overview: Overview,
  trouble: string,
  { columns, rows }: TerminalScreen["size"],
): string[] {
  const lines = overviewLines(overview, { columns, rows: rows - 1 });
  const last = trouble === "" ? "press q to quit" : `showing old data: ${trouble}`;
  return [...lines, cut(visible(last), columns)];
}
