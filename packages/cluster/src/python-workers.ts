// Unmodified `dask worker`s of a local cluster: one command that looks after its worker processes
// itself, started again if it ends while the cluster lives. Knows what dask's command takes.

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

interface Site {
  readonly schedulerAddress: string;
  readonly security: Security | undefined;
  /** A folder of this cluster alone. */
  readonly localDirectory: string;
}

export class PythonWorkers {
  /** Why they are not started again. */
  failure: string | undefined;
  readonly #executable: string;
  readonly #words: readonly string[];
  readonly #env: Readonly<Record<string, string | undefined>>;
  #child: ChildProcess | undefined;
  #tail = "";
  #restarts = 0;
  #isClosing = false;
  #keepsAlive = true;
  readonly #onExit = (): void => void signalGroup(this.#child?.pid, "SIGTERM");

  private constructor(options: PythonWorkersOptions, words: readonly string[], env: object) {
    this.#executable = options.executable ?? "python3";
    this.#words = words;
    this.#env = { ...process.env, ...env, ...options.env };
    process.on("exit", this.#onExit);
  }

  /**
   * Resolves when the command runs; its workers register a little later.
   *
   * @throws LocalClusterError if the options make no sense, or the interpreter cannot be started or
   *   lacks dask
   */
  static async start(options: PythonWorkersOptions, site: Site): Promise<PythonWorkers> {
    checkCount("python.workers", options.workers, 1);
    checkCount("python.threadsPerWorker", options.threadsPerWorker ?? 1, 1);
    const env = await environmentOf(site);
    const started = new PythonWorkers(options, wordsOf(options, site), env);
    try {
      await started.#start();
    } catch (error) {
      await started.close();
      throw error;
    }
    return started;
  }

  /** Process id of the command, while it runs. */
  get pid(): number | undefined {
    return this.#child?.pid;
  }

  /** This process may end although the command runs, which ends with it. */
  unref(): void {
    this.#keepsAlive = false;
    this.#child?.unref();
    // Node has sockets there.
    (this.#child?.stdin as Socket | null | undefined)?.unref();
    (this.#child?.stderr as Socket | null | undefined)?.unref();
  }

  /** Ends the command and with it all its workers. Safe to call again. */
  async close(): Promise<void> {
    this.#isClosing = true;
    process.off("exit", this.#onExit);
    const child = this.#child;
    if (child === undefined || hasEnded(child)) return;
    const ended = once(child, "exit");
    // To all at once: the command would ask its workers to end, and they a scheduler that is gone.
    signalGroup(child?.pid, "SIGTERM");
    const timer = setTimeout(() => child.kill("SIGKILL"), clusterLimits.pythonCloseMs);
    await ended;
    clearTimeout(timer);
    // What is left clears up behind the others, and ends by itself.
    const untilMs = performance.now() + clusterLimits.pythonGoneMs;
    while (signalGroup(child?.pid, 0) && performance.now() < untilMs) await sleep(10);
    signalGroup(child?.pid, "SIGKILL");
  }

  async #start(): Promise<void> {
    const child = spawn(this.#executable, this.#words, {
      env: this.#env,
      // What functions print that are no calls of a map is seen as that of our workers is.
      stdio: ["pipe", "inherit", "pipe"],
      // A group of its own, which ends as one.
      detached: true,
    });
    const startedMs = performance.now();
    try {
      await once(child, "spawn");
    } catch (cause) {
      throw new LocalClusterError(
        `cannot start ${this.#executable}: ${(cause as Error).message}; name an interpreter as ` +
          `python.executable that has dask (${installing("python3")})`,
        { cause },
      );
    }
    this.#child = child;
    child.stdin.on("error", () => {});
    if (!this.#keepsAlive) this.unref();
    child.stderr.setEncoding("utf8");
    child.stderr.on("data", (text: string) => {
      this.#tail = (this.#tail + text).slice(-clusterLimits.pythonTailCharacters);
    });
    const lack = await this.#lackOf(child);
    if (lack !== undefined) throw new LocalClusterError(lack);
    const ended = (code: number | null, signal: string | null) => {
      // Workers that outlive the command have nobody who looks after them.
      signalGroup(child?.pid, "SIGKILL");
      this.#child = undefined;
      if (!this.#isClosing) void this.#ended(String(code ?? signal), startedMs);
    };
    if (hasEnded(child)) ended(child.exitCode, child.signalCode);
    else child.once("exit", ended);
  }

  /** What keeps the interpreter from running workers, as its first line tells; undefined: nothing. */
  async #lackOf(child: ChildProcess): Promise<string | undefined> {
    this.#tail = "";
    const signal = AbortSignal.timeout(clusterLimits.pythonAnswerMs);
    const ended = once(child, "close", { signal }).catch(() => {});
    // Others may have something to say before it.
    const answer = /^\{"dask".*\n/m;
    while (!answer.test(this.#tail) && !child.stderr?.readableEnded && !signal.aborted) {
      await Promise.race([once(child.stderr as Socket, "data", { signal }).catch(() => {}), ended]);
    }
    const line = answer.exec(this.#tail)?.[0] ?? this.#tail.trim();
    this.#tail = this.#tail.replace(answer, "");
    return lackIn(line, this.#executable);
  }

  async #ended(how: string, startedMs: number): Promise<void> {
    const isSteady = performance.now() - startedMs > clusterLimits.pythonSteadyMs;
    this.#restarts = isSteady ? 1 : this.#restarts + 1;
    if (this.#restarts > clusterLimits.pythonRestarts) {
      const said = this.#tail.trim();
      this.#giveUp(
        `The Python workers ended ${this.#restarts} times (${how}) and are not restarted again. ${said}`,
      );
      return;
    }
    await sleep(clusterLimits.pythonRestartPauseMs, undefined, { ref: false });
    if (this.#isClosing) return;
    await this.#start().catch((error: Error) => this.#giveUp(error.message));
  }

  #giveUp(why: string): void {
    this.failure = why;
    process.emitWarning(why, "AcmeWarning");
  }
}

const hasEnded = ({ exitCode, signalCode }: ChildProcess): boolean =>
  exitCode !== null || signalCode !== null;

const installing = (executable: string): string =>
  `${executable} -m pip install --upgrade "dask[distributed]"`;

/** @param line - what the program `workers` says first */
function lackIn(line: string, executable: string): string | undefined {
  let have: Readonly<Record<string, string | null>>;
  try {
    have = JSON.parse(line);
  } catch {
    const said = line === "" ? "no output" : `output: ${line}`;
    return `${executable} is not a Python that can run workers (${said}): name one as python.executable`;
  }
  const mend =
    `install it there with: ${installing(executable)}\n` +
    "or name another interpreter as python.executable";
  const who = `${executable} (Python ${have.python})`;
  const missing = ["dask", "distributed"].filter((name) => have[name] === null);
  if (missing.length > 0) {
    return `Python workers need ${missing.join(" and ")}, which ${who} does not have: ${mend}`;
  }
  const { distributed } = have;
  if (typeof distributed !== "string" || !isOldDask(distributed)) return undefined;
  const oldest = `${oldestDask.join(".")} or newer, for which Python must be 3.10 or newer`;
  return `${who} has distributed ${distributed}, and workers need ${oldest}: ${mend}`;
}

function wordsOf(options: PythonWorkersOptions, site: Site): string[] {
  const { workers, threadsPerWorker = 1, memoryLimit, args = [] } = options;
  return [
    ...["-c", pythonText("workers"), site.schedulerAddress, "--name", "python"],
    ...["--nworkers", `${workers}`, "--nthreads", `${threadsPerWorker}`, "--host", "127.0.0.1"],
    // It serves metrics without its dashboard too, to everybody who reaches it.
    ...["--no-dashboard", "--dashboard-address", "127.0.0.1:0"],
    ...["--death-timeout", `${clusterLimits.pythonDeathSeconds}`],
    ...["--local-directory", join(site.localDirectory, "python")],
    ...(memoryLimit === undefined ? [] : ["--memory-limit", memoryLimit]),
    ...args,
  ];
}

/** dask reads certificates from files. */
async function environmentOf({ schedulerAddress, security, localDirectory }: Site) {
  const { daskEnvironment, makePrivateFolder, pythonFolderEnvironment, writePrivateFile } =
    await import("@acme/credentials");
  makePrivateFolder(join(localDirectory, "python"));
  const folder = join(localDirectory, "python-tls");
  const file = (name: "ca" | "cert" | "key"): string => {
    const path = join(folder, `${name}.pem`);
    writePrivateFile(path, String(security?.[name] ?? ""));
    return path;
  };
  if (security !== undefined) makePrivateFolder(folder);
  const files =
    security === undefined ? undefined : { ca: file("ca"), cert: file("cert"), key: file("key") };
  const variables = daskEnvironment(schedulerAddress, files);
  const own = {
    // What functions print is to be seen when they print it.
    PYTHONUNBUFFERED: "1",
    // Functions may start processes, which end with the command as everything else does.
    DASK_DISTRIBUTED__WORKER__DAEMON: "False",
  };
  return { ...own, ...pythonFolderEnvironment(), ...Object.fromEntries(variables) };
}
