// Manages one `srun` process, whose job step runs the workers of one node.

import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, openSync } from "node:fs";
import type { Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { withInherited } from "@acme/runtime";
import type { Command } from "../drivers/driver.js";
import { allocationLimits } from "./limits.js";
import { stepEnvironment } from "./step-command.js";

export class NodeStep {
  /** Resolves to a description of how srun exited. */
  readonly ended: Promise<string>;
  readonly #srun: ChildProcess;

  /** @param log - path of the file to which its output is appended */
  constructor(command: Command, log: string) {
    const [file = "", ...args] = command.argv;
    const output = openSync(log, "a");
    try {
      // Use a separate session, so that Ctrl-C reaches only the map, which then stops its steps cleanly.
      this.#srun = spawn(file, args, {
        env: stepEnvironment(command, withInherited(process.env)),
        stdio: ["pipe", output, output],
        detached: true,
      });
    } finally {
      closeSync(output);
    }
    // Ignore a broken pipe: nothing is written to it, and `ended` reports srun's exit.
    this.#srun.stdin?.on("error", () => {});
    this.ended = new Promise((resolve) => {
      this.#srun.on("error", (error) => resolve(error.message));
      this.#srun.on("exit", (code, signal) => resolve(signal ?? `exit code ${code}`));
    });
  }

  /** Lets this process exit, which also ends the step. */
  unref(): void {
    this.#srun.unref();
    (this.#srun.stdin as Socket | null)?.unref();
  }

  /**
   * Ends the step by closing its input, and then with signals. SIGTERM makes srun cancel the step. SIGKILL
   * is needed if srun then hangs waiting for a node that is down.
   */
  async end(): Promise<void> {
    this.#srun.ref();
    this.#srun.stdin?.end();
    for (const signal of ["SIGTERM", "SIGKILL"] as const) {
      const timeout = sleep(allocationLimits.stepEndMs, undefined, { ref: false });
      if ((await Promise.race([this.ended, timeout])) !== undefined) return;
      this.#srun.kill(signal);
    }
    await this.ended;
  }
}
