// Forms a cluster from a program that `srun -n N` starts N times. The first process becomes the scheduler,
// the second runs the user's code, and the others become workers. world.ts assigns the roles.

import { resolve } from "node:path";
import { accessByFile, type Contact } from "@acme/credentials";
import { Client, setCurrentClient } from "@acme/futures";
import { expectKind, isAcmeError } from "@acme/protocol";
import { standardError } from "@acme/runtime";
import { unknownOption } from "@acme/runtime/text";
import { JobOptionError } from "../errors.js";
import { awaitScheduler } from "./meeting.js";
import { runWorker } from "./worker-role.js";
import {
  expandPathTemplate,
  type RunnerOptions,
  type RunnerWorld,
  readWorld,
  runIdentity,
  runnerDefaults,
} from "./world.js";
import { sendClientStatus } from "./world-watch.js";

/** The function that {@link SLURMRunner.run} calls once, in the client process. */
export type RunnerMain<T> = (client: Client, world: RunnerWorld) => T | Promise<T>;

/** Runs scheduler, client and workers as the processes of one `srun`. */
export class SLURMRunner {
  private constructor() {}

  /**
   * Forms a cluster from all processes that run this program, and calls `main` in rank 1 with the current client. Only
   * that process returns, with the result of `main`; the others exit when it ends.
   *
   * @throws NotUnderSrunError; WorldTooSmallError with fewer than three processes; RunnerTimeoutError if no scheduler
   *   was found; what `main` throws, after which `srun` fails
   * @example
   * ```ts
   * // srun -n 6 node program.mjs
   * const values = await SLURMRunner.run({}, async (client) => {
   *   const map = new ParallelMap((x: number) => x ** 2, [1, 2, 3, 4]);
   *   return map.compute({ output: "memory" });
   * });
   * console.log(values); // printed once
   * ```
   */
  static run<T>(
    options: RunnerOptions & { readonly client?: true | undefined },
    main: RunnerMain<T>,
  ): Promise<T>;
  /** Runs only a scheduler (rank 0) and workers, for clients that use `Client.connect({ schedulerFile })`. */
  static run(options: RunnerOptions & { readonly client: false }): Promise<never>;
  static async run<T>(
    options: RunnerOptions & { readonly client?: boolean | undefined },
    main?: RunnerMain<T>,
  ): Promise<T> {
    const example = "SLURMRunner.run({}, async (client) => { … })";
    expectKind(["the options of SLURMRunner.run()", options], "object", example);
    const hasClient = options.client !== false;
    if (hasClient) expectKind(["the program of SLURMRunner.run()", main], "function", example);
    const unknown = unknownOption(options, ["client", ...Object.keys(runnerOptions)]);
    if (unknown !== undefined) throw new JobOptionError(unknown.name, unknown.why);
    const world = readWorld(process.env, hasClient);
    // Jobs may receive SIGUSR1 before they end (`--signal`). Without a handler, Node would open its
    // debugger, through which any user of this node could run code as this user.
    if (options.handleSignals !== false || world.role !== "client") process.on("SIGUSR1", () => {});
    const { schedulerFile = runnerDefaults.schedulerFile } = options;
    const path = resolve(expandPathTemplate(schedulerFile, world));
    const run = new RoleRunner(world, options, path);
    if (world.role === "client") return run.client(main as RunnerMain<T>);
    process.exit(await run.runServiceRole(hasClient));
  }
}

/** Runs this process's role: `client` for the user's code, or `runServiceRole` for the scheduler or a worker. */
class RoleRunner {
  readonly #world: RunnerWorld;
  readonly #options: RunnerOptions;
  readonly #path: string;

  constructor(world: RunnerWorld, options: RunnerOptions, path: string) {
    this.#world = world;
    this.#options = options;
    this.#path = path;
  }

  async client<T>(main: RunnerMain<T>): Promise<T> {
    await this.#awaitContact();
    const { address, security } = accessByFile(this.#path);
    const client = await Client.connect(address, { security });
    try {
      await sendClientStatus("begun", address, security);
      setCurrentClient(client);
      return await main(client, this.#world);
    } finally {
      // Report completion before disconnecting, which would otherwise look like a crash. Ignore the error
      // if the scheduler has already exited.
      await sendClientStatus("over", address, security).catch(() => {});
      await client.close();
    }
  }

  /** Runs the scheduler or worker role, and returns the process's exit code. */
  async runServiceRole(hasClient: boolean): Promise<number> {
    const shutdown = new AbortController();
    for (const signal of ["SIGINT", "SIGTERM", "SIGUSR2"] as const) {
      process.on(signal, () => shutdown.abort());
    }
    try {
      if (this.#world.role === "worker") {
        return await runWorker(await this.#awaitContact(), this.#world, this.#options);
      }
      const { runScheduler } = await import("./scheduler-role.js");
      const { signal } = shutdown;
      const roleOptions = { world: this.#world, options: this.#options, path: this.#path };
      return await runScheduler({
        ...roleOptions,
        hasClient,
        signal,
        print: (text) => this.#print(text),
      });
    } catch (error) {
      if (!isAcmeError(error)) throw error;
      this.#print(error.message);
      return 1;
    }
  }

  #awaitContact(): Promise<Contact> {
    const { timeoutMs = runnerDefaults.timeoutMs } = this.#options;
    return awaitScheduler({ path: this.#path, run: runIdentity(this.#world), timeoutMs });
  }

  #print(text: string): void {
    standardError.write(`SLURMRunner: ${this.#world.role} ${this.#world.rank}: ${text}\n`);
  }
}

/** The names of all options. `satisfies` ensures that none is missing. */
const runnerOptions = {
  schedulerFile: true,
  timeoutMs: true,
  host: true,
  schedulerInterface: true,
  interface: true,
  nthreads: true,
  memoryLimit: true,
  localDirectory: true,
  workerExtraArgs: true,
  logLevel: true,
  handleSignals: true,
} satisfies Record<keyof RunnerOptions, true>;
