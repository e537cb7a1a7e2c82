// A scheduler and two workers as commands, for runs that kill them one after the other; what is
// killed is there again for the next run. Which process dies when is decided elsewhere.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { execa } from "execa";
import {
  childrenOf,
  command,
  freePort,
  type Running,
  startMs,
  workersAt,
} from "../cluster-processes/processes.js";

const fixture = (name: string) =>
  fileURLToPath(new URL(`../../src/map/fixtures/${name}`, import.meta.url));
const preload = `--import=${fixture("crash-points.mjs")}`;

export class ChaosSite implements AsyncDisposable {
  readonly root: string;
  readonly address: string;
  readonly #port: number;
  #scheduler: Running;
  #worker: Running;
  /** The last words of both, for who asks why. */
  readonly #output: string[] = [];

  private constructor(port: number) {
    this.root = mkdtempSync(join(tmpdir(), "acme-chaos-"));
    // Where credentials are that must outlive schedulers.
    process.env.ACME_HOME ??= join(this.root, "home");
    this.#port = port;
    this.address = `tls://127.0.0.1:${port}`;
    this.#scheduler = this.#startScheduler();
    this.#worker = this.#startWorkers();
  }

  static async start(): Promise<ChaosSite> {
    const site = new ChaosSite(await freePort());
    await site.ready();
    return site;
  }

  /** Both workers are registered. */
  async ready(): Promise<void> {
    const untilMs = Date.now() + 3 * startMs;
    while ((await workersAt(this.address)).length < 2) {
      if (Date.now() > untilMs) {
        const { exitCode = "none" } = this.#scheduler;
        const output = this.#output.join("");
        throw new Error(
          `two workers did not register; scheduler's exit code: ${exitCode}\n${output}`,
        );
      }
      await sleep(50);
    }
  }

  /** The program of a user, with or without a point to die at. */
  program(folder: string, count: number) {
    return execa("node", [fixture("chaos-program.mjs"), this.address, folder, `${count}`], {
      reject: false,
      all: true,
      timeout: 120_000,
      env: this.#env("client"),
    });
  }

  /** Another is started once it is gone, since two of one name are refused. */
  async killScheduler(): Promise<void> {
    this.#scheduler.kill("SIGKILL");
    await this.#scheduler;
    this.#scheduler = this.#startScheduler();
  }

  /** One of the two, whose nanny starts it again. */
  killWorker(turn: number): void {
    const pids = childrenOf(this.#worker.pid ?? -1);
    const pid = pids[turn % pids.length];
    if (pid !== undefined) process.kill(pid, "SIGKILL");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#worker.kill("SIGTERM");
    await this.#worker;
    this.#scheduler.kill("SIGTERM");
    await this.#scheduler;
    rmSync(this.root, { recursive: true, force: true });
  }

  #startScheduler(): Running {
    // By its name it finds its own credentials again, beside those of another site.
    const name = `chaos-${this.#port}`;
    const args = ["--port", `${this.#port}`, "--name", name, "--no-dashboard"];
    return this.#heard(command("scheduler", args, [], { buffer: false }));
  }

  #startWorkers(): Running {
    const args = [`127.0.0.1:${this.#port}`, "--nworkers", "2", "--nthreads", "1"];
    return this.#heard(command("worker", args, [], { buffer: false, env: this.#env("worker") }));
  }

  /** Somebody has to read what it says: a full pipe would stop it. */
  #heard(running: Running): Running {
    running.all?.on("data", (words: Buffer) => {
      this.#output.push(`${words}`);
      this.#output.splice(0, this.#output.length - 40);
    });
    return running;
  }

  #env(role: "client" | "worker"): Record<string, string> {
    return { NODE_OPTIONS: preload, CHAOS_ROOT: this.root, CHAOS_ROLE: role };
  }
}
