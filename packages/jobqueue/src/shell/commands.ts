// `Commands` runs batch system commands such as `sbatch` and `squeue`, without a shell and with a timeout. All
// users of a site share its controller, so the concurrency and rate of commands are limited, and the rate is
// reduced while the batch system is busy.

import { mkdtemp, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { standardError, withInherited } from "@acme/runtime";
import { cleanUp } from "@acme/runtime/files";
import type { Command } from "../drivers/driver.js";
import { CommandError } from "../errors.js";
import { commandEnvironment } from "./command-environment.js";
import { shellLimits } from "./limits.js";
import { isTransient } from "./transient.js";

/** Runs the commands that a driver builds. */
export interface CommandRunner {
  /** Runs a command and returns its standard output. @throws CommandError */
  run(command: Command): Promise<string>;
}

export class Commands implements CommandRunner {
  #runningCount = 0;
  readonly #waitQueue: (() => void)[] = [];
  /** The rate limiter's clock: when the latest command would start if commands were evenly spaced. */
  #nextStartMs = 0;
  #spacingMs: number = shellLimits.commandSpacingMs;
  /** Commands started so far. */
  started = 0;

  /** Runs a command and returns its standard output. @throws CommandError */
  async run(command: Command, timeoutMs: number = shellLimits.commandTimeoutMs): Promise<string> {
    await this.#acquireSlot();
    try {
      command.onStart?.();
      const output = await execute(command, timeoutMs);
      this.#spacingMs = shellLimits.commandSpacingMs;
      return output;
    } catch (error) {
      if (error instanceof CommandError && error.transient) {
        this.#spacingMs = Math.min(this.#spacingMs * 2, shellLimits.busySpacingMaxMs);
      }
      throw error;
    } finally {
      this.#runningCount -= 1;
      this.#waitQueue.shift()?.();
    }
  }

  async #acquireSlot(): Promise<void> {
    while (this.#runningCount >= shellLimits.commandsAtOnce) {
      await new Promise<void>((resolve) => this.#waitQueue.push(resolve));
    }
    this.#runningCount += 1;
    this.started += 1;
    const nowMs = performance.now();
    this.#nextStartMs = Math.max(this.#nextStartMs, nowMs) + this.#spacingMs;
    const pauseMs = this.#nextStartMs - this.#spacingMs * shellLimits.commandBurst - nowMs;
    if (pauseMs > 0) await sleep(pauseMs);
  }
}

/** Runs a command. If it has a `file`, writes that text to a temporary file and appends the path to the arguments. */
async function execute(command: Command, timeout: number): Promise<string> {
  if (command.file === undefined) return spawnCommand(command, timeout);
  const folder = await mkdtemp(join(tmpdir(), "acme-job-"));
  try {
    const path = join(folder, "script");
    await writeFile(path, command.file);
    return await spawnCommand({ ...command, argv: [...command.argv, path] }, timeout);
  } finally {
    await cleanUp(folder);
  }
}

/** Runs the process. If the batch system refuses the command, `onRefusal` may supply another one to run instead. */
async function spawnCommand(command: Command, timeout: number): Promise<string> {
  const { argv, stdin, forgives } = command;
  const [file = "", ...args] = argv;
  // Load execa on demand, since it takes longer to load than the rest of this package.
  const { execa } = await import("execa");
  const result = await execa(file, args, {
    ...(stdin === undefined ? { stdin: "ignore" as const } : { input: stdin }),
    env: commandEnvironment(command, command.submitsTo ? withInherited(process.env) : process.env),
    extendEnv: false,
    timeout,
    maxBuffer: shellLimits.commandOutputBytes,
    stripFinalNewline: false,
    reject: false,
  });
  const { stderr, stdout, timedOut, exitCode = null, code } = result;
  // Some commands print their errors to stdout.
  const errorOutput = stderr.trim() === "" ? stdout : stderr;
  if (
    !result.failed ||
    isIgnorableError(stderr, forgives) ||
    isIgnorableError(errorOutput, forgives)
  ) {
    return command.answersOnStderr ? stderr : stdout;
  }
  const output = stderr.trim() || stdout.trim().slice(0, 1_000);
  const exitText = exitCode === null ? "it was ended" : `exit code ${exitCode}`;
  let reason = output === "" ? exitText : `${exitText}: ${output}`;
  if (code === "ENOENT") reason = "there is no such command on this machine";
  if (timedOut) reason = `no answer within ${timeout / 1000} s`;
  // SIGHUP is transient: under nohup, closing the terminal kills the running command but not this process.
  const transient = timedOut || result.signal === "SIGHUP" || isTransient(stderr);
  const isRefused = !transient && exitCode !== null;
  const { instead, warning, advice } =
    (isRefused && command.onRefusal?.(`${stdout}\n${stderr}`)) || {};
  if (warning !== undefined) standardError.write(`acme: warning: ${warning}\n`);
  if (instead !== undefined) return execute({ ...command, ...instead }, timeout);
  if (advice !== undefined) reason += `\n${advice}`;
  // Omit execa's error as the cause. Its page of fields would bury the batch system's message.
  throw new CommandError({
    argv,
    exitCode,
    stderr,
    transient,
    isMissing: code === "ENOENT",
    timedOut: timedOut || /timed out/i.test(output),
    why: reason,
  });
}

/** Whether every line of a failed command's error output matches `forgives`, the pattern of harmless errors. */
function isIgnorableError(stderr: string, forgives: RegExp | undefined): boolean {
  const lines = stderr.split("\n").filter((line) => line.trim() !== "");
  if (forgives === undefined) return false;
  return lines.length === 0 ? forgives.test("") : lines.every((line) => forgives.test(line));
}
