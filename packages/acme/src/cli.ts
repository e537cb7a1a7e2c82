// The command `acme`. What it tells people goes to stderr; stdout has only what shells and programs
// read. The only file of this package that may use signals and process exit.

import { createRequire } from "node:module";
import { isatty } from "node:tty";
import { cancelRun, listRuns } from "@acme/client";
import { plaintextWarning } from "@acme/comm";
import { checkClusterName } from "@acme/credentials";
import { wayToDashboard } from "@acme/credentials/dashboard-link";
import { sparkActions } from "@acme/jobqueue/spark-commands";
import { isAcmeError } from "@acme/protocol";
import { commandText, isUnderNohup } from "@acme/runtime";
import { CommanderError } from "commander";
import { debugCommand, logCommand } from "./call-commands.js";
import { cleanJobs } from "./clean-jobs.js";
import { listedClusters, listText, lookAtCluster, unnamedCluster } from "./cluster-list.js";
import { DashboardReader } from "./dashboard-reader.js";
import { jobsText, listedJobs } from "./jobs.js";
import { type MapOutcome, mapCommand, resumeCommand } from "./map-command.js";
import { type Actions, program } from "./program.js";
import { exportLines, pythonEnvironment } from "./python-environment.js";
import { exitCodeAtEnd, resultsCommand } from "./results-report.js";
import { printRows } from "./results-rows.js";
import { runsText } from "./run-list.js";
import { nobodyAnswers, openRunningCluster } from "./running-cluster.js";
import { type StatusNumbers, statusText } from "./status-report.js";
import { topOnce, topOnScreen } from "./top.js";

const tell = (text: string): void => void process.stderr.write(text);

function give({ lines, exitCode }: MapOutcome): void {
  for (const line of lines) process.stdout.write(`${line}\n`);
  process.exitCode = exitCode;
}

/** Also while inputs are read and results are printed, when no map listens. */
function heedNohup(): void {
  if (isUnderNohup()) process.on("SIGHUP", () => {});
}

function stoppedBySignals(): AbortController {
  heedNohup();
  const stop = new AbortController();
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP", "SIGUSR2"] as const) {
    if (signal !== "SIGHUP" || !isUnderNohup()) process.on(signal, () => stop.abort());
  }
  return stop;
}

/** Ctrl-C reaches a process that shares the terminal by itself, and a debugger in it goes on afterwards. */
function handOverTerminal(): AbortSignal {
  const stop = new AbortController();
  process.on("SIGINT", () => isatty(0) || stop.abort());
  for (const signal of ["SIGTERM", "SIGHUP"] as const) {
    if (signal !== "SIGHUP" || !isUnderNohup()) process.on(signal, () => stop.abort());
  }
  return stop.signal;
}

const actions: Actions = {
  async map(target, flags) {
    heedNohup();
    give(await mapCommand(target, flags));
  },

  async resume(folder, flags) {
    heedNohup();
    give(await resumeCommand(folder, flags));
  },

  async results(folder, flags) {
    const waited = flags.wait ? await exitCodeAtEnd(folder, flags) : 0;
    if ((flags.table ?? flags.sort ?? flags.head) !== undefined)
      await printRows(folder, flags, tell);
    else give(await resultsCommand(folder, flags, tell));
    process.exitCode ||= waited;
  },

  async cancel(folder, { name }) {
    const { detached, done, calls } = await cancelRun(folder, { name });
    const state = detached?.state === "died" ? "has died" : `is ${detached?.state}`;
    const ended = `${done} of ${calls} ${calls === 1 ? "call is" : "calls are"} done`;
    tell(`acme: the run ${state} and has no jobs; ${ended}\n`);
  },

  log: logCommand,

  async debug(folder, call, flags) {
    heedNohup();
    const exitCode = await debugCommand(folder, call, flags, handOverTerminal);
    // The function may have left timers or sockets open.
    process.stdout.write("", () => process.exit(exitCode));
  },

  async runs({ json, all }) {
    const runs = await listRuns({ limit: all ? Number.POSITIVE_INFINITY : undefined });
    if (json) process.stdout.write(`${JSON.stringify(runs, null, 2)}\n`);
    else if (runs.length > 0) tell(runsText(runs));
    else tell(`There are no runs. ${commandText("acme")} map starts one.\n`);
  },

  async serve({ fd }) {
    const { signal } = stoppedBySignals();
    const { serve } = await import("./serve/serve.js");
    await serve({ fd, version, signal });
    // Waiting for a run, or for the first workers, cannot be cancelled in any other way.
    process.exit();
  },

  async env(name) {
    const cluster = openRunningCluster(name);
    process.stdout.write(exportLines(pythonEnvironment(cluster)));
    // Dask's clients would try for half a minute, and say nothing of the cluster. It may be starting.
    const { state } = await lookAtCluster(name);
    if (state === "stale") tell(`acme: ${nobodyAnswers(cluster).message}\n`);
  },

  async list({ json }) {
    const clusters = await listedClusters();
    if (json) process.stdout.write(`${JSON.stringify(clusters, null, 2)}\n`);
    else if (clusters.length > 0) tell(listText(clusters));
    else tell(`There are no clusters. ${commandText("acme-scheduler")} --name NAME starts one.\n`);
  },

  async status(given, { json }) {
    const name = given ?? (await unnamedCluster("status"));
    const reader = await DashboardReader.open(openRunningCluster(name));
    const numbers = await reader.ask<StatusNumbers>("status.json");
    const { dashboard } = reader;
    const { link } = dashboard;
    if (json) process.stdout.write(`${JSON.stringify({ ...numbers, link }, null, 2)}\n`);
    else {
      tell(statusText(numbers));
      process.stdout.write(`${link}\n`);
      const way = wayToDashboard(dashboard);
      if (way !== null) tell(`${way}\n`);
    }
  },

  async top(given, { once = false }) {
    const name = given ?? (await unnamedCluster("top"));
    const isScreen = process.stdout.isTTY === true && process.env.TERM !== "dumb";
    if (once || !isScreen) process.stdout.write(await topOnce(name));
    else tell(await topOnScreen(name, stoppedBySignals()));
  },

  async connect(target, name, { as, sshConfig }) {
    const localName = as ?? name;
    for (const one of [name, localName]) checkClusterName(one);
    const stop = stoppedBySignals();
    const { signal } = stop;
    // It loads execa, which would slow down the start of every other command.
    const { openTunnel } = await import("./tunnel.js");
    const tunnel = await openTunnel({ target, configFile: sshConfig, signal, name, localName });
    tell(
      `The cluster ${name} of ${target} is now available as ${localName}, at ${tunnel.address}.\n` +
        `JavaScript: Client.connect({ name: "${localName}" })\n` +
        `Python:     eval "$(${commandText("acme")} env ${localName})"\n` +
        (tunnel.httpPort === null
          ? ""
          : `Browser:    ${commandText("acme")} status ${localName}\n`) +
        "Press Ctrl-C to close the tunnel.\n",
    );
    // The tunnel ends on this machine, for all of its users.
    const warning = plaintextWarning(tunnel.address);
    if (warning !== undefined) tell(`WARNING: ${warning}\n`);
    const code = await tunnel.ended;
    await tunnel.close();
    tell(signal.aborted ? "The tunnel is closed.\n" : `ssh ended with code ${code}.\n`);
    process.exitCode = signal.aborted ? 0 : 1;
  },

  async jobs({ json }) {
    const jobs = await listedJobs();
    if (json) process.stdout.write(`${JSON.stringify(jobs, null, 2)}\n`);
    else tell(jobs.length > 0 ? jobsText(jobs) : "None of your clusters has jobs in the queue.\n");
  },

  async cleanJobs(cluster, { yes = false }) {
    const wasDone = await cleanJobs({ cluster, isSure: yes, tell });
    if (!wasDone) process.exitCode = 1;
  },

  ...sparkActions,
};

const require = createRequire(import.meta.url);
const { version } = require("@acme/acme/package.json") as { version: string };

try {
  await program(actions, version).parseAsync();
} catch (error) {
  // Help that was asked for ends with 0.
  if (error instanceof CommanderError) process.exitCode = error.exitCode === 0 ? 0 : 2;
  else if (isAcmeError(error)) {
    tell(`acme: ${error.message}\n`);
    process.exitCode = ["MAP_USAGE", "BAD_ARGUMENT"].includes(error.code) ? 2 : 1;
  } else if (error instanceof Error && "code" in error && error.code === "disk-full") {
    tell(
      `acme: ${error.message}. The container is a copy, so writing it needs room for all results\n`,
    );
    process.exitCode = 1;
  } else throw error;
}
