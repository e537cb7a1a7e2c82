// Starts the virtual cluster of e2e/nfs, and runs scripts on its login node. Requests and answers
// are files in a folder that the guest shares with this machine.
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { execa } from "execa";
import type { ShellOutcome } from "../slurm/login-shell.js";

const boot = fileURLToPath(new URL("../../nfs/boot", import.meta.url));
const pollMs = 50;
const haltMs = 10_000;

export type NfsVersion = "3" | "4.2";

export class NfsGuest {
  readonly #folder = mkdtempSync(join(tmpdir(), "acme-nfs-"));
  readonly #kernel;
  #isRunning = true;
  #requests = 0;

  constructor(version: NfsVersion, { hasCgroups = false } = {}) {
    const words = [this.#folder, version, ...(hasCgroups ? ["cgroups"] : [])];
    // In a session of its own, because the guest's kernel signals its whole process group as it ends.
    this.#kernel = execa(boot, words, { reject: false, detached: true });
    void this.#kernel.then(() => {
      this.#isRunning = false;
    });
  }

  /** Runs a script as the ordinary user, in that user's home on NFS. */
  asUser(script: string): Promise<ShellOutcome> {
    return this.#asRoot(`as_user bash -c '${script.replaceAll("'", "'\\''")}'`);
  }

  /** @param kib - how much the user may write beyond what is stored now; undefined for any amount */
  async setQuota(kib: number | undefined): Promise<void> {
    const { exitCode, stderr } = await this.#asRoot(`set_quota_kib ${kib ?? ""}`);
    if (exitCode !== 0) throw new Error(`the quota could not be set: ${stderr}`);
  }

  ready(): Promise<void> {
    return this.#waitFor("ready");
  }

  async halt(): Promise<void> {
    if (this.#isRunning) this.#kernel.stdin.write("halt\n");
    const timer = setTimeout(() => this.#kernel.kill("SIGTERM"), haltMs);
    await this.#kernel;
    clearTimeout(timer);
    rmSync(this.#folder, { recursive: true, force: true });
  }

  async #asRoot(script: string): Promise<ShellOutcome> {
    const name = String(this.#requests++);
    writeFileSync(join(this.#folder, `${name}.sh`), script);
    this.#kernel.stdin.write(`${name}\n`);
    await this.#waitFor(`${name}.code`);
    const exitCode = Number(this.#read(`${name}.code`));
    return { exitCode, stdout: this.#read(`${name}.out`), stderr: this.#read(`${name}.err`) };
  }

  async #waitFor(file: string): Promise<void> {
    while (!existsSync(join(this.#folder, file))) {
      if (!this.#isRunning) {
        const { stderr } = await this.#kernel;
        throw new Error(`the guest has ended: ${stderr || this.#read("console").slice(-2_000)}`);
      }
      await sleep(pollMs);
    }
  }

  #read(file: string): string {
    return readFileSync(join(this.#folder, file), "utf8");
  }
}
