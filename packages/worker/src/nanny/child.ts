// The worker process as its nanny sees it: started and signalled. When that happens, the nanny decides;
// how much memory it takes, `ProcessTree` finds out.
import { type ChildProcess, fork } from "node:child_process";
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
  /** A process that waits to be used, for the first start. */
  spare?: ChildProcess | undefined;
  options: WorkerServerOptions;
  onEvent: (event: NannyEvent) => void;
  onMessage: (message: FromWorkerProcess) => void;
}

export class Child {
  readonly #options: ChildOptions;
  #process: ChildProcess | undefined;
  #spare: ChildProcess | undefined;
  #keepsAlive = true;
  /** The last process that has registered: it listens to messages, and may have tasks. */
  #isOnStandby = false;
  #registered: ChildProcess | undefined;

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
    const started = () => onEvent({ type: "started", pid: child.pid ?? 0 });
    if (spare === undefined) child.once("spawn", started);
    else queueMicrotask(started);
    child.once("error", (error) => {
      if (child.pid === undefined) onEvent({ type: "start-failed", message: error.message });
    });
    child.once("exit", (code, signal) => {
      this.#process = undefined;
      // What its tasks have started does not outlive it.
      if (child.pid !== undefined) kill(-child.pid, "SIGKILL");
      onEvent({ type: "exited", code, signal });
    });
    child.on("message", (message: FromWorkerProcess) => {
      if (message.type === "registered") this.#registered = child;
      onMessage(message);
    });
    const { scheduler, ...known } = options;
    tell(child, { type: "start", options: known });
    if (this.#isOnStandby) tell(child, { type: "standby", isOn: true });
    void Promise.resolve(scheduler).then(
      (address) => tell(child, { type: "scheduler", address }),
      // Whoever starts the scheduler knows, and ends this nanny.
      () => {},
    );
  }

  /** This process may end although the child runs, or one that is started later. */
  unref(): void {
    this.#keepsAlive = false;
    this.#process?.unref();
    this.#process?.channel?.unref();
  }

  /** The process that was started ahead, if it is still there; once. */
  #takeSpare(): ChildProcess | undefined {
    const spare = this.#spare;
    this.#spare = undefined;
    return spare?.connected && spare.pid !== undefined ? spare : undefined;
  }

  /** Ends a process that the child has started, and has it know why. */
  endForMemory(pid: number): void {
    const child = this.#process;
    const end = () => kill(pid, "SIGKILL");
    if (child?.connected !== true) end();
    else child.send({ type: "ends-for-memory", pid } satisfies ToWorkerProcess, end);
  }

  /** Lets a registered worker finish its running tasks and exit. */
  finish(): void {
    const child = this.#process;
    if (child !== undefined && child === this.#registered) tell(child, { type: "finish" });
  }

  setStandby(isOn: boolean): void {
    this.#isOnStandby = isOn;
    if (this.#process !== undefined) tell(this.#process, { type: "standby", isOn });
  }

  signal(signal: "SIGTERM" | "SIGKILL"): void {
    const child = this.#process;
    if (child?.pid === undefined) return;
    if (signal === "SIGKILL") kill(-child.pid, signal);
    else if (child === this.#registered && child.connected) tell(child, { type: "leave" });
    else kill(child.pid, signal);
  }
}

function tell(child: ChildProcess, message: ToWorkerProcess): void {
  if (child.connected) child.send(message, () => {});
}

/** Signals a process or, if negative, a group; one that is gone is no error. */
function kill(pid: number, signal: "SIGTERM" | "SIGKILL"): void {
  try {
    // Windows has no groups: there the worker alone is ended.
    process.kill(process.platform === "win32" ? Math.abs(pid) : pid, signal);
  } catch (error) {
    // macOS answers EPERM for a group of zombies.
    const { code } = error as NodeJS.ErrnoException;
    if (code !== "ESRCH" && code !== "EPERM") throw error;
  }
}

/**
 * Starts a process for `startNanny({ spare })`. One that is not used ends with its channel
 * (`disconnect()`).
 *
 * @param entry - the file of a worker process
 * @example
 * ```ts
 * const spare = spawnWorker(require.resolve("@acme/worker/worker-process"));
 * ```
 */
export function spawnWorker(entry: string): ChildProcess {
  const options = inheritedExecArgv();
  // Its own thread runs no code of users: it gets tsx as arguments, to pass on to its executors.
  const [execArgv, forExecutors] = tsxIn(options) === "alone" ? [[], options] : [options, []];
  // Its own process group, so that what a task started dies with it.
  const child = fork(entry, forExecutors, {
    detached: true,
    env: childEnvironment(process.env),
    execArgv,
    stdio: ["ignore", "inherit", "inherit", "ipc"],
  });
  // Whoever uses it listens for this as well; until then nobody does.
  child.on("error", () => {});
  return child;
}

/** One thread per task. */
const defaults = Object.fromEntries(threadVariables.map((name) => [name, "1"]));

/**
 * The environment of a worker process.
 *
 * @param own - the nanny's own; what the user has set wins
 */
export function childEnvironment(own: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return { ...defaults, ...own, ...mallocVariables(own) };
}
