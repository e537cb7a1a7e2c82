// Runs the unmodified Python Dask workers of a local cluster. A single `dask worker` command supervises all worker
// processes, and is restarted if it exits while the cluster is running. `PythonWorkers.start` starts it and checks
// that the interpreter has Dask, and `close` stops it.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import type { Socket } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Security } from "@acme/comm";
import { isOldDask, oldestDask } from "@acme/protocol";
import { pythonText } from "@acme/python";
import { signalGroup } from "@acme/runtime";
import { clusterLimits } from "./limits.js";
import { checkCount, LocalClusterError, type PythonWorkersOptions } from "./local-shape.js";

interface ClusterContext {
  readonly schedulerAddress: string;
  readonly security: Security | undefined;
  /** A folder that only this cluster uses. */
  readonly localDirectory: string;
}

export class PythonWorkers {
  /** The reason why restarting the workers was given up, if it was. */
  failure: string | undefined;
  readonly #executable: string;
  readonly #args: readonly string[];
  readonly #env: Readonly<Record<string, string | undefined>>;
  #child: ChildProcess | undefined;
  #stderrTail = "";
  #restartCount = 0;
  #isClosing = false;
  #keepsAlive = true;
  readonly #onExit = (): void => void signalGroup(this.#child?.pid, "SIGTERM");

  private constructor(options: PythonWorkersOptions, args: readonly string[], env: object) {
    this.#executable = options.executable ?? "python3";
    this.#args = args;
    this.#env = { ...process.env, ...env, ...options.env };
    process.on("exit", this.#onExit);
  }

  /**
   * Starts the command. Its workers register with the scheduler shortly after this resolves.
   *
   * @throws LocalClusterError if the options are invalid, or the interpreter cannot be started or lacks
   *   Dask
   */
  static async start(
    options: PythonWorkersOptions,
    context: ClusterContext,
  ): Promise<PythonWorkers> {
    checkCount("python.workers", options.workers, 1);
    checkCount("python.threadsPerWorker", options.threadsPerWorker ?? 1, 1);
    const env = await prepareEnvironment(context);
    const workers = new PythonWorkers(options, workerArgs(options, context), env);
    try {
      await workers.#start();
    } catch (error) {
      await workers.close();
      throw error;
    }
    return workers;
  }

  /** Process id of the command, while it runs. */
  get pid(): number | undefined {
    return this.#child?.pid;
  }

  /** Lets this process exit while the command is running. The command then exits too. */
  unref(): void {
    this.#keepsAlive = false;
    this.#child?.unref();
    // Node implements these pipes as sockets.
    (this.#child?.stdin as Socket | null | undefined)?.unref();
    (this.#child?.stderr as Socket | null | undefined)?.unref();
  }

  /** Stops the command and all its workers. Safe to call twice. */
  async close(): Promise<void> {
    this.#isClosing = true;
    process.off("exit", this.#onExit);
    const child = this.#child;
    if (child === undefined || hasEnded(child)) return;
    const exitEvent = once(child, "exit");
    // Signal the whole group. Otherwise the workers would try to retire through a scheduler that has
    // closed.
    signalGroup(child?.pid, "SIGTERM");
    const timer = setTimeout(() => child.kill("SIGKILL"), clusterLimits.pythonCloseMs);
    await exitEvent;
    clearTimeout(timer);
    // Give the remaining helper processes time to clean up and exit on their own.
    const untilMs = performance.now() + clusterLimits.pythonExitMs;
    while (signalGroup(child?.pid, 0) && performance.now() < untilMs) await sleep(10);
    signalGroup(child?.pid, "SIGKILL");
  }

  async #start(): Promise<void> {
    const child = spawn(this.#executable, this.#args, {
      env: this.#env,
      // Inherit stdout, so that the output of tasks outside maps is visible, as it is with acme's workers.
      stdio: ["pipe", "inherit", "pipe"],
      // Use a separate process group, so that all workers can be killed together.
      detached: true,
    });
    const startedMs = performance.now();
    try {
      await once(child, "spawn");
    } catch (cause) {
      throw new LocalClusterError(
        `cannot start ${this.#executable}: ${(cause as Error).message}; name an interpreter as ` +
          `python.executable that has dask (${installCommand("python3")})`,
        { cause },
      );
    }
    this.#child = child;
    child.stdin.on("error", () => {});
    if (!this.#keepsAlive) this.unref();
    child.stderr.setEncoding("utf8");
    child.stderr.on("data", (text: string) => {
      this.#stderrTail = (this.#stderrTail + text).slice(-clusterLimits.pythonTailCharacters);
    });
    const problem = await this.#checkRequirements(child);
    if (problem !== undefined) throw new LocalClusterError(problem);
    const onExit = (code: number | null, signal: string | null) => {
      // Kill any workers that outlive the command, since nothing supervises them now.
      signalGroup(child?.pid, "SIGKILL");
      this.#child = undefined;
      if (!this.#isClosing) void this.#restartAfterExit(String(code ?? signal), startedMs);
    };
    if (hasEnded(child)) onExit(child.exitCode, child.signalCode);
    else child.once("exit", onExit);
  }

  /** Reads the interpreter's version report. Returns why it cannot run workers, or undefined if it can. */
  async #checkRequirements(child: ChildProcess): Promise<string | undefined> {
    this.#stderrTail = "";
    const signal = AbortSignal.timeout(clusterLimits.pythonAnswerMs);
    const closeEvent = once(child, "close", { signal }).catch(() => {});
    // Other output, such as warnings, may precede the report.
    const reportPattern = /^\{"dask".*\n/m;
    while (
      !reportPattern.test(this.#stderrTail) &&
      !child.stderr?.readableEnded &&
      !signal.aborted
    ) {
      await Promise.race([
        once(child.stderr as Socket, "data", { signal }).catch(() => {}),
        closeEvent,
      ]);
    }
    const line = reportPattern.exec(this.#stderrTail)?.[0] ?? this.#stderrTail.trim();
    this.#stderrTail = this.#stderrTail.replace(reportPattern, "");
    return missingRequirement(line, this.#executable);
  }

  async #restartAfterExit(exitText: string, startedMs: number): Promise<void> {
    const wasStable = performance.now() - startedMs > clusterLimits.pythonStableMs;
    this.#restartCount = wasStable ? 1 : this.#restartCount + 1;
    if (this.#restartCount > clusterLimits.pythonRestarts) {
      const output = this.#stderrTail.trim();
      this.#giveUp(
        `The Python workers ended ${this.#restartCount} times (${exitText}) and are not restarted again. ${output}`,
      );
      return;
    }
    await sleep(clusterLimits.pythonRestartPauseMs, undefined, { ref: false });
    if (this.#isClosing) return;
    await this.#start().catch((error: Error) => this.#giveUp(error.message));
  }

  #giveUp(reason: string): void {
    this.failure = reason;
    process.emitWarning(reason, "AcmeWarning");
  }
}

const hasEnded = ({ exitCode, signalCode }: ChildProcess): boolean =>
  exitCode !== null || signalCode !== null;

const installCommand = (executable: string): string =>
  `${executable} -m pip install --upgrade "dask[distributed]"`;

/** @param line - the JSON version report that the `workers` script prints at its start */
function missingRequirement(line: string, executable: string): string | undefined {
  let versions: Readonly<Record<string, string | null>>;
  try {
    versions = JSON.parse(line);
  } catch {
    const output = line === "" ? "no output" : `output: ${line}`;
    return `${executable} is not a Python that can run workers (${output}): name one as python.executable`;
  }
  const fixHint =
    `install it there with: ${installCommand(executable)}\n` +
    "or name another interpreter as python.executable";
  const interpreter = `${executable} (Python ${versions.python})`;
  const missing = ["dask", "distributed"].filter((name) => versions[name] === null);
  if (missing.length > 0) {
    return `Python workers need ${missing.join(" and ")}, which ${interpreter} does not have: ${fixHint}`;
  }
  const { distributed } = versions;
  if (typeof distributed !== "string" || !isOldDask(distributed)) return undefined;
  const minVersionText = `${oldestDask.join(".")} or newer, for which Python must be 3.10 or newer`;
  return `${interpreter} has distributed ${distributed}, and workers need ${minVersionText}: ${fixHint}`;
}

function workerArgs(options: PythonWorkersOptions, context: ClusterContext): string[] {
  const { workers, threadsPerWorker = 1, memoryLimit, args = [] } = options;
  return [
    ...["-c", pythonText("workers"), context.schedulerAddress, "--name", "python"],
    ...["--nworkers", `${workers}`, "--nthreads", `${threadsPerWorker}`, "--host", "127.0.0.1"],
    // Even without a dashboard, a Dask worker serves unauthenticated metrics, so bind them to loopback.
    ...["--no-dashboard", "--dashboard-address", "127.0.0.1:0"],
    ...["--death-timeout", `${clusterLimits.pythonDeathSeconds}`],
    ...["--local-directory", join(context.localDirectory, "python")],
    ...(memoryLimit === undefined ? [] : ["--memory-limit", memoryLimit]),
    ...args,
  ];
}

/** Returns the workers' environment. Writes the certificates to files first, since Dask reads only files. */
async function prepareEnvironment({ schedulerAddress, security, localDirectory }: ClusterContext) {
  const { daskEnvironment, makePrivateFolder, pythonFolderEnvironment, writePrivateFile } =
    await import("@acme/credentials");
  makePrivateFolder(join(localDirectory, "python"));
  const folder = join(localDirectory, "python-tls");
  const writePem = (name: "ca" | "cert" | "key"): string => {
    const path = join(folder, `${name}.pem`);
    writePrivateFile(path, String(security?.[name] ?? ""));
    return path;
  };
  if (security !== undefined) makePrivateFolder(folder);
  const files =
    security === undefined
      ? undefined
      : { ca: writePem("ca"), cert: writePem("cert"), key: writePem("key") };
  const variables = daskEnvironment(schedulerAddress, files);
  const workerEnv = {
    // Show the output of tasks immediately.
    PYTHONUNBUFFERED: "1",
    // Allow tasks to start child processes. These are still killed with the command's process group.
    DASK_DISTRIBUTED__WORKER__DAEMON: "False",
  };
  return { ...workerEnv, ...pythonFolderEnvironment(), ...Object.fromEntries(variables) };
}
