// What a user types on the login node of a SLURM cluster, wherever that runs: on this machine, as
// another user, or in a virtual machine. Scenarios that use only this run on any of them.
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { execa } from "execa";
import { expect } from "vitest";
import { repositoryRoot } from "../code-rules/repository.js";
import { program } from "../harness/acme-command.js";
import type { SlurmFarm } from "./farm.js";

export interface ShellOutcome {
  readonly exitCode?: number | undefined;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs a bash script as the user, with SLURM's commands, in a folder that all nodes share. */
export type LoginShell = (script: string) => Promise<ShellOutcome>;

/** The shell of this process's user on the test cluster. */
export function farmShell(farm: SlurmFarm): LoginShell {
  const options = { cwd: farm.shared, env: farm.env, reject: false, stdin: "ignore" } as const;
  return (script) => execa("bash", ["-c", script], options);
}

/** A new folder of the user, whose scripts have the command `acme` and the package `acme_js`. */
export class UserFolder {
  readonly #shell: LoginShell;
  readonly #name = `project-${randomUUID().slice(0, 8)}`;

  constructor(shell: LoginShell) {
    this.#shell = shell;
  }

  /** Runs a script that may fail. It stops at its first failing command. */
  attempt(script: string): Promise<ShellOutcome> {
    return this.#shell(
      [
        "set -e",
        `mkdir -p ${this.#name} && cd ${this.#name}`,
        `acme() { '${process.execPath}' '${program}' "$@"; }`,
        "export -f acme",
        `export ACME_NODE='${process.execPath}' PYTHONPATH='${join(repositoryRoot, "python/src")}'`,
        script,
      ].join("\n"),
    );
  }

  /** Runs a script that must succeed, and returns the lines of its standard output. */
  async run(script: string): Promise<string[]> {
    const { exitCode, stdout, stderr } = await this.attempt(script);
    expect(exitCode, `${script}\n${stdout}\n${stderr}`).toBe(0);
    return stdout.split("\n").filter((line) => line !== "");
  }

  async write(file: string, text: string): Promise<void> {
    await this.run(`cat > ${file} <<'END_OF_FILE'\n${text}\nEND_OF_FILE`);
  }

  /** The rows of the run in the folder `out`. */
  async table(): Promise<Record<string, unknown>[]> {
    return (await this.run("acme results out --table jsonl")).map((line) => JSON.parse(line));
  }

  async values(): Promise<unknown[]> {
    return (await this.table()).map((row) => row.result_0);
  }
}
