// The first process of each job of a detached run. It starts the job's worker and watches the heartbeat of
// the coordinator, the process that sends the run's calls. `core/launcher.ts` decides when to start a new
// coordinator. The launcher stays small, since every job has one.

import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, mkdirSync, openSync } from "node:fs";
import { constants, hostname } from "node:os";
import { join } from "node:path";
import { startedCallsFolder, startedCallsVariable } from "@acme/calls/begun-calls";
import { readHeartbeat } from "@acme/runs/heartbeat";
import { isGone } from "@acme/runtime/files";
import { timeLimitSignal } from "@acme/runtime/values";
import { detachLimits } from "../core/detach-limits.js";
import {
  coordinatorLogMode,
  coordinatorLogPath,
  coordinatorProgram,
  type DetachRequest,
  isMissing,
  requestPath,
} from "../status/records.js";
import {
  type CoordinatorExit,
  type LauncherEvent,
  LauncherOutbox,
  LauncherState,
  type StartCause,
  stepLauncher,
} from "./core/launcher.js";
import { type CoordinatorOrigin, exitCodes } from "./job-place.js";

/** The signals that batch systems send before they end or suspend a job. */
const signals = ["SIGTERM", "SIGINT", "SIGHUP", "SIGUSR1", "SIGUSR2", "SIGXCPU"] as const;

/**
 * Runs the launcher until the job is finished.
 *
 * @param command - the worker's command line, or empty for a job that only coordinates
 * @returns the exit code of the job, which is the worker's exit code
 */
export function launch(
  run: DetachRequest,
  job: string,
  command: readonly string[],
): Promise<number> {
  return new Promise((resolve) => new Launcher(run, job, command, resolve).start());
}

/** Passes signals, heartbeats and the exits of its children to the core as events, and carries out its actions. */
class Launcher {
  readonly #run: DetachRequest;
  readonly #job: string;
  readonly #command: readonly string[];
  readonly #onExit: (code: number) => void;
  readonly #state: LauncherState;
  #worker: ChildProcess | undefined;
  #coordinator: ChildProcess | undefined;
  #exitCode = 0;
  /** The last owner that was seen to release the run, and the heartbeat to report to the core for it. */
  #lastRelease: { readonly owner: number; readonly beat: string | null } | undefined;
  /** A pending release of the run, which must finish before the job exits. */
  #pendingRelease: Promise<unknown> = Promise.resolve();

  constructor(
    run: DetachRequest,
    job: string,
    command: readonly string[],
    onExit: (code: number) => void,
  ) {
    this.#run = run;
    this.#job = job;
    this.#command = command;
    this.#onExit = onExit;
    const spreadMs = Math.min((run.jobs ?? 1) * detachLimits.spreadPerJobMs, detachLimits.queueMs);
    this.#state = new LauncherState(command.length > 0, Math.random() * spreadMs);
  }

  start(): void {
    for (const signal of signals) {
      process.on(signal, () => {
        this.#worker?.kill(signal);
        this.#coordinator?.kill(signal);
        if (signal !== "SIGHUP") this.#post({ type: "signal" });
      });
    }
    process.on(timeLimitSignal, () => {
      this.#worker?.kill(timeLimitSignal);
      this.#coordinator?.kill(timeLimitSignal);
      this.#post({ type: "warned" });
    });
    const [program, ...args] = this.#command;
    if (program !== undefined) {
      const notesEnv = {
        [startedCallsVariable]: startedCallsFolder(this.#run.kept.folder, this.#job),
      };
      this.#worker = spawn(program, args, {
        stdio: "inherit",
        env: { ...process.env, ...notesEnv },
      });
      onChildExit(this.#worker, (code) => {
        this.#exitCode ||= code;
        this.#post({ type: "worker-ended" });
      });
    }
    void this.#poll();
  }

  async #poll(): Promise<void> {
    const { records, kept, folder } = this.#run;
    try {
      const { owner, beat } = await readHeartbeat(records);
      const hasEnded = isMissing(requestPath(kept.folder));
      this.#post(
        hasEnded
          ? { type: "run-gone" }
          : { type: "looked", beat: beat ?? this.#releasedHeartbeat(owner) },
      );
    } catch (error) {
      // Other errors are treated as temporary, such as those during a file server restart.
      if (isGone(error)) {
        const text = `acme: ${folder} was moved or deleted, or cannot be seen on ${hostname()}\n`;
        if (this.#exitCode === 0) process.stderr.write(text);
        this.#exitCode = 1;
        this.#post({ type: "run-gone" });
      }
    }
    setTimeout(() => void this.#poll(), detachLimits.launcherPollMs);
  }

  /**
   * Returns the heartbeat to report for a released run. The first job to see the release gets null, and
   * starts a coordinator at once. Other jobs get a constant value, which looks like an owner that has
   * stopped responding. They therefore try later, in case the first job fails.
   */
  #releasedHeartbeat(owner: number): string | null {
    if (this.#state.isEnding || this.#state.isWarned) return null;
    if (this.#lastRelease?.owner !== owner) {
      const isFirst = tryCreateFolder(join(this.#run.kept.folder, `after-owner-${owner}`));
      this.#lastRelease = { owner, beat: isFirst ? null : `${owner}` };
    }
    return this.#lastRelease.beat;
  }

  #post(event: LauncherEvent): void {
    const out = new LauncherOutbox();
    stepLauncher(this.#state, [event], performance.now(), out);
    if (out.releaseRun) {
      const owner = { host: hostname(), pid: this.#coordinator?.pid as number };
      this.#pendingRelease = import("@acme/runs")
        .then(({ releaseDead }) => releaseDead(this.#run.records, owner))
        .catch(() => {});
    }
    if (out.stopWorker) this.#worker?.kill("SIGTERM");
    if (out.reportWorkerEnded) this.#coordinator?.stdin?.end();
    if (out.startCoordinator !== null) this.#startCoordinator(out.startCoordinator);
    if (out.exit) void this.#pendingRelease.then(() => this.#onExit(this.#exitCode));
  }

  #startCoordinator(cause: StartCause): void {
    const origin: CoordinatorOrigin = {
      job: { name: this.#job, hasWorker: this.#state.hasWorker },
      cause,
    };
    const argv = [coordinatorProgram(), this.#run.kept.folder, "process", JSON.stringify(origin)];
    const log = openLog(coordinatorLogPath(this.#run));
    // The coordinator learns that the worker or this launcher has exited when its stdin closes.
    this.#coordinator = spawn(process.execPath, argv, { stdio: ["pipe", log ?? 2, log ?? 2] });
    if (log !== undefined) closeSync(log);
    this.#coordinator.stdin?.on("error", () => {});
    onChildExit(this.#coordinator, (code) =>
      this.#post({ type: "coordinator-ended", how: toCoordinatorExit(code) }),
    );
  }
}

/** Calls `listener` with the child's exit code as a shell would report it, even if the child failed to start. */
function onChildExit(child: ChildProcess, listener: (code: number) => void): void {
  child.once("exit", (code, signal) =>
    listener(code ?? 128 + constants.signals[signal ?? "SIGKILL"]),
  );
  child.on("error", (error) => {
    process.stderr.write(`acme: ${error.message}\n`);
    if (child.pid === undefined) listener(127);
  });
}

function toCoordinatorExit(code: number): CoordinatorExit {
  if (code === exitCodes.left) return "left";
  return code === exitCodes["not-owner"] ? "not-owner" : "crashed";
}

/** Creates a folder. Returns false if it already exists or cannot be created. */
function tryCreateFolder(folder: string): boolean {
  try {
    mkdirSync(folder);
    return true;
  } catch {
    return false;
  }
}

/** Opens the run's log. Returns undefined on failure, as on a full disk; the job's stderr is then used instead. */
function openLog(path: string): number | undefined {
  try {
    return openSync(path, "a", coordinatorLogMode);
  } catch {
    return undefined;
  }
}
