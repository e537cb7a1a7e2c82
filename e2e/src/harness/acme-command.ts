// The command `acme` as a user types it in a folder, and what it says of a detached run.
// Asserts nothing itself.
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { RunDescription } from "@acme/client";
import { execa } from "execa";

const program = fileURLToPath(new URL("../../../packages/acme/bin/acme.js", import.meta.url));

export class AcmeCommand {
  readonly cwd: string;
  readonly #env: Readonly<Record<string, string | undefined>>;

  constructor(cwd: string, env: Readonly<Record<string, string | undefined>>) {
    this.cwd = cwd;
    this.#env = env;
  }

  /** In a session of its own, which a test can end as a logout does. */
  run(...words: string[]) {
    const options = { cwd: this.cwd, env: this.#env, reject: false, detached: true } as const;
    return execa(process.execPath, [program, ...words], options);
  }

  async describe(folder: string): Promise<RunDescription> {
    return JSON.parse((await this.run("results", folder, "--json")).stdout);
  }

  async table(folder: string): Promise<Record<string, unknown>[]> {
    const { stdout } = await this.run("results", folder, "--table", "jsonl");
    return stdout.split("\n").map((line) => JSON.parse(line));
  }

  /** None if there is no such file. */
  lines(file: string): string[] {
    const path = join(this.cwd, file);
    return existsSync(path) ? readFileSync(path, "utf8").trim().split("\n") : [];
  }
}
