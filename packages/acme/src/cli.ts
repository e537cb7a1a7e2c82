// The entry point of the `acme` command. Messages for people go to stderr, and output for shells and programs to
// stdout. No other file of this package may handle signals or exit the process. Each action imports its own code,
// so that a command does not wait for the others to load. `actions` has one method per subcommand; `main`
// below it parses the command line (see program.ts) and runs one.

import { createRequire } from "node:module";
import { sparkActions } from "@acme/jobqueue/spark-commands";
import { CommanderError } from "commander";
import type { MapOutcome } from "./map/map-command.js";
import { type Actions, createProgram } from "./program.js";

const print = (text: string): void => void process.stderr.write(text);

function printOutcome({ lines, exitCode }: MapOutcome): void {
  for (const line of lines) process.stdout.write(`${line}\n`);
  process.exitCode = exitCode;
}

/** The signals that end a command, besides Ctrl-C. */
const terminationSignals = new Set<NodeJS.Signals>(["SIGTERM", "SIGHUP"]);

/**
 * Ignores SIGHUP under `nohup` for the whole command. A map installs its own handler, but that is not
 * active while inputs are read or results are printed.
 */
async function ignoreSighupUnderNohup(): Promise<void> {
  const { isUnderNohup } = await import("@acme/runtime");
  if (!isUnderNohup()) return;
  terminationSignals.delete("SIGHUP");
  process.on("SIGHUP", () => {});
}

function abortOnSignals(): AbortController {
  const controller = new AbortController();
  for (const signal of ["SIGINT", "SIGUSR2", ...terminationSignals] as const) {
    process.on(signal, () => controller.abort());
  }
  return controller;
}

/**
 * Returns a signal for stopping a child process that shares the terminal. Ctrl-C does not abort the signal,
 * because the child receives Ctrl-C directly and its debugger may want to continue.
 */
function childStopSignal(): AbortSignal {
  const { isatty } = process.getBuiltinModule("node:tty");
  const controller = new AbortController();
  process.on("SIGINT", () => isatty(0) || controller.abort());
  for (const signal of terminationSignals) {
    process.on(signal, () => controller.abort());
  }
  return controller.signal;
}

/** Importing the package registers the batch systems, which every command that starts or inspects a run needs. */
async function registerBatchSystems(): Promise<void> {
  await import("@acme/jobqueue");
}

const resolveRunFolder = async (folderOrScript: string): Promise<string> =>
  (await import("./sbatch/run-folders.js")).resolveRunFolder(folderOrScript);

const actions: Actions = {
  async map(target, flags) {
    await ignoreSighupUnderNohup();
    await registerBatchSystems();
    const { mapCommand } = await import("./map/map-command.js");
    printOutcome(await mapCommand(target, flags));
  },

  async resume(folder, flags) {
    await ignoreSighupUnderNohup();
    await registerBatchSystems();
    const { resumeCommand } = await import("./map/map-command.js");
    printOutcome(await resumeCommand(folder, flags));
  },

  async sbatch(args) {
    await ignoreSighupUnderNohup();
    await registerBatchSystems();
    const { sbatchCommand } = await import("./sbatch/sbatch-command.js");
    process.exitCode = await sbatchCommand(args);
  },

  async results(folderOrScript, flags) {
    await registerBatchSystems();
    const folder = await resolveRunFolder(folderOrScript);
    const { waitForExitCode, resultsCommand } = await import("./runs/results-report.js");
    const { printRows } = await import("./runs/results-rows.js");
    const waitExitCode = flags.wait ? await waitForExitCode(folder, flags) : 0;
    if ((flags.table ?? flags.frame ?? flags.sort ?? flags.head) !== undefined)
      await printRows(folder, flags, print);
    else printOutcome(await resultsCommand(folder, flags, print, folderOrScript));
    process.exitCode ||= waitExitCode;
  },

  async cancel(folderOrScript, { name }) {
    await registerBatchSystems();
    const { cancelRun } = await import("@acme/map");
    const { detached, done, calls, fromScript } = await cancelRun(
      await resolveRunFolder(folderOrScript),
      {
        name,
      },
    );
    const state = detached?.state === "died" ? "has died" : `is ${detached?.state}`;
    const [singular, plural] = fromScript ? ["index is", "indices are"] : ["call is", "calls are"];
    const progressText = `${done} of ${calls} ${calls === 1 ? singular : plural} done`;
    print(`acme: the run ${state} and has no jobs; ${progressText}\n`);
  },

  async answer(answer, folderOrScript, { name }) {
    await registerBatchSystems();
    const { answerStop } = await import("@acme/map");
    print(`acme: ${await answerStop(await resolveRunFolder(folderOrScript), answer, { name })}\n`);
  },

  async log(folder, call, flags) {
    await registerBatchSystems();
    const { logCommand } = await import("./runs/call-commands.js");
    await logCommand(folder, call, flags);
  },

  async debug(folder, call, flags) {
    await ignoreSighupUnderNohup();
    await registerBatchSystems();
    const { debugCommand } = await import("./runs/call-commands.js");
    const exitCode = await debugCommand(folder, call, flags, childStopSignal);
    // The function may have left timers or sockets open.
    process.stdout.write("", () => process.exit(exitCode));
  },

  async runs({ json, all }) {
    await registerBatchSystems();
    const { listRuns } = await import("@acme/map");
    const { commandText } = await import("@acme/runtime");
    const { runsText } = await import("./runs/run-list.js");
    const runs = await listRuns({ limit: all ? Number.POSITIVE_INFINITY : undefined });
    if (json) process.stdout.write(`${JSON.stringify(runs, null, 2)}\n`);
    else if (runs.length > 0) print(runsText(runs));
    else print(`There are no runs. ${commandText("acme")} map starts one.\n`);
  },

  async serve({ fd, lines }) {
    await ignoreSighupUnderNohup();
    const { serve } = await import("./serve/serve.js");
    const { signal } = abortOnSignals();
    await serve({ fd, lines, version, signal });
    // Exiting is the only way to cancel a wait for a run or for the first workers.
    process.exit();
  },

  async env(name) {
    const { envCommand } = await import("./clusters/cluster-commands.js");
    await envCommand(name);
  },

  async list(flags) {
    const { listCommand } = await import("./clusters/cluster-commands.js");
    await listCommand(flags);
  },

  async status(name, flags) {
    const { statusCommand } = await import("./clusters/cluster-commands.js");
    await statusCommand(name, flags);
  },

  async top(name, flags) {
    await ignoreSighupUnderNohup();
    const { topCommand } = await import("./clusters/cluster-commands.js");
    await topCommand(name, flags, abortOnSignals);
  },

  async connect(target, name, flags) {
    await ignoreSighupUnderNohup();
    const { connectCommand } = await import("./clusters/cluster-commands.js");
    await connectCommand(target, name, flags, abortOnSignals().signal);
  },

  async jobs({ json }) {
    const { jobsText, listJobs } = await import("./clusters/jobs.js");
    const jobs = await listJobs();
    if (json) process.stdout.write(`${JSON.stringify(jobs, null, 2)}\n`);
    else print(jobs.length > 0 ? jobsText(jobs) : "None of your clusters has jobs in the queue.\n");
  },

  async cleanJobs(cluster, { yes = false }) {
    const { cleanJobs } = await import("./clusters/clean-jobs.js");
    const wasConfirmed = await cleanJobs({ cluster, skipsConfirmation: yes, print });
    if (!wasConfirmed) process.exitCode = 1;
  },

  ...sparkActions,
};

const require = createRequire(import.meta.url);
const { version } = require("@acme/acme/package.json") as { version: string };

/** Launchers await this. The joined script, which has this module too, cannot await at the top level. */
export const finished = main();

async function main(): Promise<void> {
  try {
    // The flags of this command are not meant for the user's code.
    const hideFlags = async () => (await import("@acme/runtime")).setProgramArguments({ args: [] });
    await createProgram(actions, version).hook("preAction", hideFlags).parseAsync();
  } catch (error) {
    // Commander also throws for `--help`, with exit code 0.
    if (error instanceof CommanderError) process.exitCode = error.exitCode === 0 ? 0 : 2;
    else await reportError(error);
    if (error instanceof CommanderError && error.code === "commander.missingArgument")
      await printHiddenRunsHint();
  }
}

/** The user of `acme sbatch` may not know that there is a run folder to name. */
async function printHiddenRunsHint(): Promise<void> {
  if (!["results", "accept", "redo", "cancel", "log", "debug"].includes(process.argv[2] ?? ""))
    return;
  const text = await (await import("./sbatch/run-folders.js")).hiddenRunsText();
  if (text !== undefined) print(`acme: ${text}\n`);
}

/** Prints an expected error and sets the exit code. Rethrows programming errors. */
async function reportError(error: unknown): Promise<void> {
  const { isAcmeError } = await import("@acme/protocol");
  if (isAcmeError(error)) {
    print(`acme: ${error.message}\n`);
    process.exitCode = ["MAP_USAGE", "BAD_ARGUMENT", "AMBIGUOUS"].includes(error.code) ? 2 : 1;
  } else if (error instanceof Error && "code" in error && error.code === "disk-full") {
    print(
      `acme: ${error.message}. The container is a copy, so writing it needs room for all results\n`,
    );
    process.exitCode = 1;
  } else throw error;
}
