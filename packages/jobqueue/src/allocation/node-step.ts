// One `srun` process, whose job step runs the workers of one node.
// Must not know why it is started or ended.
import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, openSync } from "node:fs";
import type { Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import type { Command } from "../drivers/driver.js";
import { allocationLimits } from "./limits.js";
import { stepEnvironment } from "./step-command.js";

export class NodeStep {
  /** Resolves with how srun ended, in words. */
  readonly ended: Promise<string>;
  readonly #srun: ChildProcess;

  /** @param log - path of the file to which its output is appended */
  constructor(command: Command, log: string) {
    const [file = "", ...args] = command.argv;
    const output = openSync(log, "a");
    try {
      // In a session of its own, since Ctrl-C is for the map, which then ends its steps in order.
      this.#srun = spawn(file, args, {
        env: stepEnvironment(command, process.env),
        stdio: ["pipe", output, output],
        detached: true,
      });
    } finally {
      closeSync(output);
    }
    // Nothing is written, and a pipe that breaks is reported as the end of srun.
    this.#srun.stdin?.on("error", () => {});
    this.ended = new Promise((resolve) => {
      this.#srun.on("error", (error) => resolve(error.message));
      this.#srun.on("exit", (code, signal) => resolve(signal ?? `exit code ${code}`));
    });
  }

  /** The process may exit, which ends the step. */
  unref(): void {
    this.#srun.unref();
    (this.#srun.stdin as Socket | null)?.unref();
  }

  /** On SIGTERM srun has SLURM kill the step; it may then wait in vain for a node that is down. */
  async end(): Promise<void> {
    this.#srun.ref();
    this.#srun.stdin?.end();
    for (const signal of ["SIGTERM", "SIGKILL"] as const) {
      const late = sleep(allocationLimits.stepEndMs, undefined, { ref: false });
      if ((await Promise.race([this.ended, late])) !== undefined) return;
      this.#srun.kill(signal);
    }
    await this.ended;
  }
}
