// Defines and validates the flags of `acme-worker`, which have the same names as those of `dask worker`.
// Unsupported Dask flags are rejected explicitly.

import type { SecurityFiles } from "@acme/comm";
import { release, UsageError } from "@acme/protocol";
import { Command, InvalidArgumentError, Option } from "commander";

export interface Flags extends SecurityFiles {
  workerPort?: string;
  nannyPort?: string;
  listenAddress?: string;
  contactAddress?: string;
  host?: string;
  interface?: string;
  protocol?: string;
  nthreads?: number;
  nworkers: string;
  name?: string;
  memoryLimit: string;
  nanny: boolean;
  pidFile?: string;
  localDirectory?: string;
  resources?: string;
  gpus?: number;
  schedulerFile?: string;
  cluster?: string;
  deathTimeout?: string;
  finishTasks?: boolean;
  lifetime?: string;
  lifetimeStagger: string;
  logLevel: "debug" | "info" | "warn" | "error";
}

/** Returns the command line parser, which throws UsageError for unsupported arguments. */
export function createCommand(): Command {
  const program = new Command("acme-worker")
    .description("Start workers that run the tasks of a scheduler.")
    .version(release, "--version")
    .argument("[scheduler]", "address of the scheduler, such as tls://10.0.0.1:8786")
    .option("--tls-ca-file <file>", "CA certificate file (PEM)")
    .option("--tls-cert <file>", "certificate of this worker (PEM)")
    .option("--tls-key <file>", "private key of this worker (PEM)")
    .option("--worker-port <port>", "worker port, or a range such as 3000:3026")
    .option("--nanny-port <port>", "nanny port, or a range such as 3000:3026")
    .option("--listen-address <address>", "address to listen on, such as tls://0.0.0.0:9000")
    .option("--contact-address <address>", "address to advertise instead of the listen address")
    .option("--host <host>", "host to listen on; auto: the address that routes to the scheduler")
    .option("--interface <name>", "network interface to listen on, such as ib0")
    .option("--protocol <scheme>", "protocol: tcp, tls, ws or wss (default: the scheduler's)")
    .option("--nthreads <n>", "number of tasks that each worker runs at once", parsePositiveInteger)
    .option("--nworkers <n>", "number of worker processes, auto, or -1 for one per core", "1")
    .option("--name <name>", "worker name, unique in the cluster")
    .option("--memory-limit <size>", "memory per worker: 4GiB, 0.5, auto, or 0 (no limit)", "auto")
    .option("--nanny", "supervise workers and restart them if they crash", true)
    .option("--no-nanny", "run a single worker in this process, without restarts")
    .option("--pid-file <file>", "file to write the process id to")
    .option("--local-directory <folder>", "folder for data spilled to disk")
    .option("--resources <list>", 'abstract resources of each worker, such as "GPU=2 MEM=1e9"')
    .option(
      "--gpus <n>",
      "number of GPUs, unless CUDA_VISIBLE_DEVICES lists them",
      parsePositiveInteger,
    )
    .option("--cluster <name>", "name or directory of the cluster (default: ACME_CLUSTER)")
    .option("--scheduler-file <file>", "read the scheduler's address from this file")
    .option("--death-timeout <time>", "exit if the scheduler is unreachable for this long")
    .option("--finish-tasks", "finish running tasks before exiting on --death-timeout")
    .option("--lifetime <time>", "retire gracefully after this long, handing over results")
    .option("--lifetime-stagger <time>", "vary --lifetime randomly by up to this much", "0 s")
    .addOption(
      new Option("--log-level <level>", "minimum level of log messages")
        .choices(["debug", "info", "warn", "error"])
        .default("info"),
    );
  return addDaskOnlyFlags(program).exitOverride();
}

const daskOnlyValueFlags = [
  "--preload",
  "--preload-nanny",
  "--worker-class",
  "--scheduler-sni",
  "--dashboard-address",
  "--dashboard-prefix",
];

/** Rejects flags that only Dask's worker supports. Their `--no-` forms are accepted. */
function addDaskOnlyFlags(program: Command): Command {
  const refuse = (name: string) => () => {
    throw new UsageError(`${name} is an option of dask worker and is not supported`);
  };
  for (const name of daskOnlyValueFlags) {
    program.addOption(new Option(`${name} <value>`).hideHelp().argParser(refuse(name)));
  }
  for (const name of ["dashboard", "lifetime-restart"]) {
    program.addOption(new Option(`--${name}`).hideHelp());
    program.addOption(new Option(`--no-${name}`).hideHelp());
    program.on(`option:${name}`, refuse(`--${name}`));
  }
  return program
    .argument("[preload_argv...]")
    .configureHelp({ visibleArguments: (cmd) => cmd.registeredArguments.slice(0, 1) })
    .usage("[options] [scheduler]\n       acme-worker doctor [options] [scheduler]")
    .action((_scheduler: string | undefined, preloadArgv: string[]) => {
      if (preloadArgv.length === 0) return;
      throw new UsageError(`unexpected ${JSON.stringify(preloadArgv[0])}: give one scheduler`);
    });
}

function parsePositiveInteger(text: string): number {
  const value = Number(text);
  if (Number.isInteger(value) && value > 0) return value;
  throw new InvalidArgumentError("It must be a whole number above 0.");
}
