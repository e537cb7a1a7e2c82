// The command `acme` as a user types it in a folder, and what it says of a detached run.
// Asserts nothing itself.
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { RunDescription } from "@acme/client";
import { execa } from "execa";

export const program = fileURLToPath(
  new URL("../../../packages/acme/bin/acme.js", import.meta.url),
);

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

  /** Kills what a command of `run` has left in its session, as a logout does. */
  endSession({ pid: leader }: { readonly pid?: number | undefined }): void {
    for (const pid of readdirSync("/proc").filter((name) => /^\d+$/.test(name))) {
      try {
        const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
        const [, , , session] = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
        if (Number(session) === leader) process.kill(Number(pid), "SIGKILL");
      } catch {
        // It has just ended.
      }
    }
  }

  /** The supervisor of the run in this folder, by the id that it has recorded; undefined if it has left. */
  supervisorOf(folder: string): number | undefined {
    const { kept } = JSON.parse(this.lines(`${folder}/.acme/detached.json`).join(""));
    const { pid } = JSON.parse(readFileSync(join(kept.folder, "owner-2.json"), "utf8"));
    try {
      // Another process may have got the id since.
      return readFileSync(`/proc/${pid}/cmdline`, "utf8").includes(kept.folder) ? pid : undefined;
    } catch {
      return undefined;
    }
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
