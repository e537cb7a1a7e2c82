// Manages the launcher process of one team, a group of MPI processes ("members") that run calls together.
// The members exit when the launcher's standard input closes, so they cannot outlive this process.
import { type ChildProcess, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { deferred, standardError } from "@acme/runtime";
import type { PreparedLaunch } from "../launch-command.js";
import { mpiLimits } from "../limits.js";
import { type MemberOptions, type MemberStatus, statusPrefix } from "./member-options.js";

export interface TeamPlan extends MemberOptions {
  readonly ranks: number;
  readonly launcherArgs: readonly string[];
}

/**
 * `start()` launches the team, and `retire()` or `close()` ends it. `ready` never resolves if the start fails;
 * `unusable` and `ended` always resolve in the end. A team is never restarted: `MPICluster` launches a new one.
 */
export class LaunchedTeam {
  readonly name: string;
  /** Resolves when the team's worker can run tasks. */
  readonly ready: Promise<void>;
  readonly #endReason = deferred<string>();
  /** Resolves to a readable reason once the team can run no more calls. */
  readonly unusable = this.#endReason.promise;
  /** Resolves when the launcher has exited. */
  readonly ended: Promise<void>;
  isReady = false;
  readonly #process: ChildProcess;
  #hasFailed = false;
  #isWanted = true;
  #outputTail = "";
  #killTimer: NodeJS.Timeout | undefined;

  private constructor(name: string, launcher: ChildProcess) {
    this.name = name;
    this.#process = launcher;
    // Ignore write errors, since the launcher's exit status is more informative.
    launcher.stdin?.on("error", () => {});
    launcher.stderr?.on("data", (chunk: Buffer) => this.#forwardOutput(chunk.toString()));
    this.ready = new Promise((resolve) => {
      createInterface({ input: launcher.stdout as NodeJS.ReadableStream }).on("line", (line) => {
        const at = line.indexOf(statusPrefix);
        if (at < 0) this.#forwardOutput(`${line}\n`);
        else this.#onStatus(JSON.parse(line.slice(at + statusPrefix.length)), resolve);
      });
    });
    this.ended = new Promise((resolve) => {
      launcher.once("error", (error) => {
        this.#endReason.resolve(error.message);
        resolve();
      });
      launcher.once("close", (code, signal) => {
        clearTimeout(this.#killTimer);
        const exitText =
          signal === null ? `its launcher ended with exit code ${code}` : `it received ${signal}`;
        if (this.isReady) this.#endReason.resolve(exitText);
        // Members that are still starting leave by killing themselves, which launchers report as a crash.
        else if (!this.#isWanted)
          this.#endReason.resolve("it was no longer wanted before it was ready");
        else this.#endReason.resolve(`${exitText}\n${this.#outputTail.trim()}`);
        resolve();
      });
    });
  }

  static start(plan: TeamPlan, { args, env }: PreparedLaunch): LaunchedTeam {
    const { ranks, launcherArgs, ...options } = plan;
    const main = fileURLToPath(new URL("./member-main.js", import.meta.url));
    const program = [process.execPath, main, JSON.stringify(options satisfies MemberOptions)];
    const launcher = spawn(plan.launcher, [...args, ...program], {
      // Keep Ctrl-C from reaching the launcher, so that the program decides what happens to its teams.
      detached: true,
      env,
      stdio: ["pipe", "pipe", "pipe"],
    });
    return new LaunchedTeam(plan.name, launcher);
  }

  /** Retires the team after its worker has finished its tasks and handed over its results. */
  retire(): void {
    this.#isWanted = false;
    this.#process.stdin?.end("leave\n");
    this.#killAfter(mpiLimits.retireMs + mpiLimits.launcherEndMs);
  }

  /** Shuts the team down without waiting for its tasks. */
  close(): void {
    this.#isWanted = false;
    this.#process.stdin?.end();
    this.#killAfter(mpiLimits.launcherEndMs);
  }

  unref(): void {
    this.#process.unref();
    for (const pipe of this.#process.stdio) (pipe as { unref?(): void } | null)?.unref?.();
  }

  #killAfter(ms: number): void {
    clearTimeout(this.#killTimer);
    this.#killTimer = setTimeout(() => {
      // Try SIGTERM first, on which launchers also stop their processes on other machines.
      this.#process.kill("SIGTERM");
      this.#killTimer = setTimeout(() => this.#process.kill("SIGKILL"), mpiLimits.launcherEndMs);
    }, ms);
  }

  #onStatus(status: MemberStatus, reportReady: () => void): void {
    if ("ready" in status) {
      this.isReady = true;
      reportReady();
    } else {
      this.#hasFailed = true;
      this.#endReason.resolve(status.failed);
    }
  }

  /** Forwards the output of tasks. After a failure, the launcher's messages are dropped, as ours are more precise. */
  #forwardOutput(text: string): void {
    this.#outputTail = (this.#outputTail + text).slice(-mpiLimits.tailCharacters);
    if (this.isReady && !this.#hasFailed) standardError.write(text);
  }
}
