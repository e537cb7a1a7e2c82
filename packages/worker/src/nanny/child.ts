// `Child` is the nanny's handle on its worker process: it starts the process, exchanges messages with it and
// signals it. core/nanny.ts decides when. `spawnWorker` creates the process, and may be called ahead of time.

import { type ChildProcess, fork } from "node:child_process";
import { describeInherited, inheritedVariable } from "@acme/runtime";
import { threadVariables, tsxIn } from "@acme/runtime/text";
import { inheritedExecArgv } from "../exec/start.js";
import { mallocVariables } from "../shell/process-memory.js";
import type {
  FromWorkerProcess,
  ToWorkerProcess,
  WorkerServerOptions,
} from "../shell/worker-options.js";
import type { NannyEvent } from "./core/nanny.js";

export type { ToWorkerProcess };

interface ChildOptions {
  entry: string;
  /** A pre-started process to use for the first start. */
  spare?: ChildProcess | undefined;
  options: WorkerServerOptions;
  onEvent: (event: NannyEvent) => void;
  onMessage: (message: FromWorkerProcess) => void;
}

/** Lives as long as the nanny. It has at most one process at a time, and each `start` provides a new one. */
export class Child {
  readonly #options: ChildOptions;
  #process: ChildProcess | undefined;
  #spare: ChildProcess | undefined;
  #keepsAlive = true;
  /** The last process that has registered. It listens for messages, and may have tasks. */
  #registeredProcess: ChildProcess | undefined;

  constructor(options: ChildOptions) {
    this.#options = options;
    this.#spare = options.spare;
  }

  /** Undefined while there is no process. */
  get pid(): number | undefined {
    return this.#process?.pid;
  }

  start(): void {
    const { entry, options, onEvent, onMessage } = this.#options;
    const spare = this.#takeSpare();
    const child = spare ?? spawnWorker(entry);
    this.#process = child;
    if (!this.#keepsAlive) this.unref();
    const emitStarted = () => onEvent({ type: "started", pid: child.pid ?? 0 });
    if (spare === undefined) child.once("spawn", emitStarted);
    else queueMicrotask(emitStarted);
    child.once("error", (error) => {
      if (child.pid === undefined) onEvent({ type: "start-failed", message: error.message });
    });
    child.once("exit", (code, signal) => {
      this.#process = undefined;
      // Kill any processes that the worker's tasks left behind.
      if (child.pid !== undefined) kill(-child.pid, "SIGKILL");
      onEvent({ type: "exited", code, signal });
    });
    child.on("message", (message: FromWorkerProcess) => {
      if (message.type === "registered") this.#registeredProcess = child;
      onMessage(message);
    });
    const { scheduler, ...startOptions } = options;
    send(child, { type: "start", options: startOptions });
    void Promise.resolve(scheduler).then(
      (address) => send(child, { type: "scheduler", address }),
      // The code that starts the scheduler handles this failure, and stops the nanny.
      () => {},
    );
  }

  /** Lets this process exit while the child, or a later replacement, is still running. */
  unref(): void {
    this.#keepsAlive = false;
    this.#process?.unref();
    this.#process?.channel?.unref();
  }

  /** Returns the pre-started process if it is still alive. It can be taken only once. */
  #takeSpare(): ChildProcess | undefined {
    const spare = this.#spare;
    this.#spare = undefined;
    return spare?.connected && spare.pid !== undefined ? spare : undefined;
  }

  /** Kills one of the worker's descendants for its memory use, after telling the worker why. */
  killForMemory(pid: number): void {
    const child = this.#process;
    const killDescendant = () => kill(pid, "SIGKILL");
    if (child?.connected !== true) killDescendant();
    else child.send({ type: "ends-for-memory", pid } satisfies ToWorkerProcess, killDescendant);
  }

  /** Lets a registered worker finish its running tasks and exit. */
  finish(): void {
    const child = this.#process;
    if (child !== undefined && child === this.#registeredProcess) send(child, { type: "finish" });
  }

  /** SIGKILL goes to the whole process group. A registered worker gets a `leave` message in place of SIGTERM. */
  signal(signal: "SIGTERM" | "SIGKILL"): void {
    const child = this.#process;
    if (child?.pid === undefined) return;
    if (signal === "SIGKILL") kill(-child.pid, signal);
    else if (child === this.#registeredProcess && child.connected) send(child, { type: "leave" });
    else kill(child.pid, signal);
  }
}

function send(child: ChildProcess, message: ToWorkerProcess): void {
  if (child.connected) child.send(message, () => {});
}

/** Signals a process, or a group if `pid` is negative. Ignores processes that have exited. */
export function kill(pid: number, signal: "SIGTERM" | "SIGKILL"): void {
  try {
    // Windows has no process groups, so only the worker itself is killed there.
    process.kill(process.platform === "win32" ? Math.abs(pid) : pid, signal);
  } catch (error) {
    // macOS answers EPERM for a group of zombies.
    const { code } = error as NodeJS.ErrnoException;
    if (code !== "ESRCH" && code !== "EPERM") throw error;
  }
}

/**
 * Starts a process for `startNanny({ spare })`. To discard an unused process, call its `disconnect()`.
 *
 * @param entry - the entry file of a worker process
 * @example
 * ```ts
 * const spare = spawnWorker(require.resolve("@acme/worker/worker-process"));
 * ```
 */
export function spawnWorker(entry: string): ChildProcess {
  const options = inheritedExecArgv();
  // The worker's main thread runs no user code, so it gets the tsx options only as arguments for its
  // executors.
  const [execArgv, executorArgs] = tsxIn(options) === "alone" ? [[], options] : [options, []];
  // Create a new process group, so that processes started by tasks can be killed with the worker.
  const child = fork(entry, executorArgs, {
    detached: true,
    env: childEnvironment(callEnvironment()),
    execArgv,
    stdio: ["ignore", "inherit", "inherit", "ipc"],
  });
  // Prevents an unhandled error before the nanny adds its own listener.
  child.on("error", () => {});
  return child;
}

/** Limits numeric libraries to one thread per task. */
const threadLimitEnv = Object.fromEntries(threadVariables.map((name) => [name, "1"]));

/** Returns the environment with which the tasks of a worker that this process starts begin. */
export const callEnvironment = (): NodeJS.ProcessEnv => ({
  ...threadLimitEnv,
  [inheritedVariable]: describeInherited(process.env),
  ...process.env,
});

/**
 * Returns the environment of a worker process.
 *
 * @param extraEnv - the nanny's environment, which overrides the defaults
 */
export function childEnvironment(extraEnv: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return { ...threadLimitEnv, ...extraEnv, ...mallocVariables(extraEnv) };
}
