// Defines the subcommands and options of `acme`. The actions are passed in, so that parsing can be tested
// without running them.

import { defaultClusterName } from "@acme/config/names";
import { addSparkCommands, type SparkActions } from "@acme/jobqueue/spark-commands";
import { Command } from "commander";
import { addMapCommands, type MapActions } from "./map/map-options.js";
import { addCallCommands, type CallActions } from "./runs/call-options.js";
import { addSbatchCommand, type SbatchActions } from "./sbatch/sbatch-options.js";

const clusterArgHelp =
  "cluster name or scheduler address " +
  `(default: "${defaultClusterName}", else the only running one)`;

/** What each command does. */
export interface Actions extends MapActions, SbatchActions, CallActions, SparkActions {
  answer(answer: "accept" | "redo", folder: string, options: { name?: string }): Promise<void>;
  runs(options: { json?: boolean; all?: boolean }): Promise<void>;
  serve(options: { fd?: number; lines?: number }): Promise<void>;
  env(name: string): Promise<void>;
  list(options: { json?: boolean }): Promise<void>;
  status(name: string | undefined, options: { json?: boolean }): Promise<void>;
  top(name: string | undefined, options: { once?: boolean }): Promise<void>;
  connect(target: string, name: string, options: ConnectFlags): Promise<void>;
  jobs(options: { json?: boolean }): Promise<void>;
  cleanJobs(cluster: string | undefined, options: { yes?: boolean }): Promise<void>;
}

export interface ConnectFlags {
  as?: string;
  sshConfig?: string;
}

export function createProgram(actions: Actions, version: string): Command {
  const acme = new Command("acme")
    .description("Run functions and programs over many inputs, and monitor clusters.")
    .version(version, "--version")
    .exitOverride();
  addMapCommands(acme, actions);
  addSbatchCommand(acme, actions);
  addAnswerCommands(acme, actions);
  addCallCommands(acme, actions);
  acme
    .command("runs")
    .description("list your recent runs, newest first, with folder, state and progress")
    .option("--all", "list all runs that are remembered, not only the newest 20")
    .option("--json", "print JSON to stdout")
    .action((options) => actions.runs(options));
  acme
    .command("env")
    .description('print the environment for Python Dask clients: eval "$(acme env NAME)"')
    .argument("[name]", "cluster name", defaultClusterName)
    .action((name: string) => actions.env(name));
  acme
    .command("list")
    .description("list your clusters (schedulers); for your maps, see runs")
    .option("--json", "print JSON to stdout")
    .action((options) => actions.list(options));
  acme
    .command("status")
    .description("show one cluster's workers, tasks and dashboard link, once")
    .argument("[name]", clusterArgHelp)
    .option("--json", "print JSON to stdout")
    .action((name: string | undefined, options) => actions.status(name, options));
  acme
    .command("top")
    .description("monitor a cluster live: progress, functions, failures, jobs, workers")
    .argument("[name]", clusterArgHelp)
    .option("--once", "print the overview once to stdout and exit")
    .action((name: string | undefined, options) => actions.top(name, options));
  acme
    .command("connect")
    .description("open an ssh tunnel to a cluster on another machine, until Ctrl-C")
    .argument("<target>", "ssh destination, as user@login-node")
    .argument("[name]", "cluster name on the remote machine", defaultClusterName)
    .option("--as <name>", "local name for the cluster (default: its remote name)")
    .option("--ssh-config <file>", "ssh configuration file to use instead of your own")
    .action((target: string, name: string, options) => actions.connect(target, name, options));
  acme
    .command("serve")
    .description("answer requests in JSON lines on stdin; the Python package uses this")
    .option("--fd <number>", "write the answers to this pipe instead of stdout", Number)
    .option("--lines <number>", "relay the lines of Python processes to this socket", Number)
    .action((options) => actions.serve(options));
  addJobs(acme, actions);
  addSparkCommands(acme, actions);
  groupCommands(acme);
  return acme;
}

const commandGroups = {
  "Compute:": ["map", "sbatch", "resume", "accept", "redo", "cancel"],
  "See results and find errors:": ["results", "log", "debug", "runs"],
  "Watch and share running clusters:": ["env", "list", "status", "top", "connect", "jobs"],
};

function groupCommands(acme: Command): void {
  const fallbackTitle = "Other:";
  for (const command of acme.commands) {
    const [title = fallbackTitle] =
      Object.entries(commandGroups).find(([, names]) => names.includes(command.name())) ?? [];
    command.helpGroup(title);
  }
  acme.commandsGroup(fallbackTitle).helpCommand(true);
}

function addAnswerCommands(acme: Command, actions: Actions): void {
  for (const [answer, description] of [
    ["accept", "keep the results that the last stop named, for just those changes"],
    ["redo", "mark the results that the last stop named for computing"],
  ] as const) {
    acme
      .command(answer)
      .description(description)
      .argument("<folder>", "run folder, or the script of acme sbatch")
      .option("--name <function>", "select a run by function name, if the folder holds several")
      .action((folder: string, options) => actions.answer(answer, folder, options));
  }
}

function addJobs(acme: Command, actions: Actions): void {
  const jobs = acme
    .command("jobs")
    .description("list acme's jobs in the queue of the batch system")
    .option("--json", "print JSON to stdout")
    .action((options) => actions.jobs(options));
  jobs
    .command("clean")
    .description("cancel orphaned jobs, or all jobs of one cluster")
    .argument("[cluster]", "cancel all jobs of this cluster, even if it is still running")
    .option("-y, --yes", "do not ask for confirmation")
    .action((cluster: string | undefined, options) => actions.cleanJobs(cluster, options));
}
