// One team as its cluster sees it: the launcher's process, what comes out of it, and its end. The
// launcher's standard input is the thread it hangs by: members end when the other end is gone.
import { type ChildProcess, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { deferred, standardError } from "@acme/runtime";
import type { PreparedLaunch } from "../launch-command.js";
import { mpiLimits } from "../limits.js";
import { type MemberOptions, type MemberWord, wordMark } from "./member-options.js";

export interface TeamPlan extends MemberOptions {
  readonly ranks: number;
  readonly launcherArgs: readonly string[];
}

export class LaunchedTeam {
  readonly name: string;
  /** Its worker can run tasks. */
  readonly ready: Promise<void>;
  readonly #end = deferred<string>();
  /** It makes no further calls. Why, in words for people. */
  readonly over = this.#end.promise;
  /** Nothing of it is left. */
  readonly ended: Promise<void>;
  isReady = false;
  readonly #process: ChildProcess;
  #isOver = false;
  #isWanted = true;
  #tail = "";
  #killTimer: NodeJS.Timeout | undefined;

  private constructor(name: string, launcher: ChildProcess) {
    this.name = name;
    this.#process = launcher;
    // Its end tells more than what is written in vain.
    launcher.stdin?.on("error", () => {});
    launcher.stderr?.on("data", (chunk: Buffer) => this.#print(chunk.toString()));
    this.ready = new Promise((resolve) => {
      createInterface({ input: launcher.stdout as NodeJS.ReadableStream }).on("line", (line) => {
        const at = line.indexOf(wordMark);
        if (at < 0) this.#print(`${line}\n`);
        else this.#hear(JSON.parse(line.slice(at + wordMark.length)), resolve);
      });
    });
    this.ended = new Promise((resolve) => {
      launcher.once("error", (error) => {
        this.#end.resolve(error.message);
        resolve();
      });
      launcher.once("close", (code, signal) => {
        clearTimeout(this.#killTimer);
        const how =
          signal === null ? `its launcher ended with exit code ${code}` : `it received ${signal}`;
        if (this.isReady) this.#end.resolve(how);
        // Members that are still starting kill themselves to leave, which launchers tell as a crash.
        else if (!this.#isWanted) this.#end.resolve("it was no longer wanted before it was ready");
        else this.#end.resolve(`${how}\n${this.#tail.trim()}`);
        resolve();
      });
    });
  }

  static start(plan: TeamPlan, { args, env }: PreparedLaunch): LaunchedTeam {
    const { ranks, launcherArgs, ...options } = plan;
    const main = fileURLToPath(new URL("./member-main.js", import.meta.url));
    const program = [process.execPath, main, JSON.stringify(options satisfies MemberOptions)];
    const launcher = spawn(plan.launcher, [...args, ...program], {
      // Ctrl-C is for the program, which decides what becomes of its teams.
      detached: true,
      env,
      stdio: ["pipe", "pipe", "pipe"],
    });
    return new LaunchedTeam(plan.name, launcher);
  }

  /** Lets its worker finish and hand over; then it ends. */
  leave(): void {
    this.#isWanted = false;
    this.#process.stdin?.end("leave\n");
    this.#killAfter(mpiLimits.leaveMs + mpiLimits.launcherEndMs);
  }

  /** Ends it, whatever it does. */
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
      // On SIGTERM launchers end their processes, on other machines too.
      this.#process.kill("SIGTERM");
      this.#killTimer = setTimeout(() => this.#process.kill("SIGKILL"), mpiLimits.launcherEndMs);
    }, ms);
  }

  #hear(word: MemberWord, sayReady: () => void): void {
    if ("ready" in word) {
      this.isReady = true;
      sayReady();
    } else {
      this.#isOver = true;
      this.#end.resolve(word.failed);
    }
  }

  /** What tasks print. A launcher's own words on an end say less than what is known of it. */
  #print(text: string): void {
    this.#tail = (this.#tail + text).slice(-mpiLimits.tailCharacters);
    if (this.isReady && !this.#isOver) standardError.write(text);
  }
}
