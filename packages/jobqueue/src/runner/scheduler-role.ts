// The process of a runner that becomes the scheduler: it lives until the client says that all is
// over, or is gone. Must not know what the client computes.
import { setTimeout as sleep } from "node:timers/promises";
import { formatAddress, RpcPool, type Security } from "@acme/comm";
import {
  type Contact,
  createPassingCluster,
  existsNow,
  type PassingCluster,
  readContactFile,
  removeContactFile,
  writeContactFile,
} from "@acme/credentials";
import { isAcmeError } from "@acme/protocol";
import { hostScheduler, type SchedulerServer } from "@acme/scheduler/host";
import { drivers } from "../drivers/drivers.js";
import { RunnerTimeoutError } from "../errors.js";
import { schedulerHost } from "../scheduler-place.js";
import { Commands } from "../shell/commands.js";
import {
  identityOf,
  type RunIdentity,
  type RunnerOptions,
  type RunnerWorld,
  runnerDefaults,
} from "./world.js";

export interface SchedulerRole {
  readonly world: RunnerWorld;
  readonly options: RunnerOptions;
  /** Where the others look. */
  readonly path: string;
  /** Whether there is to be a client that says when all is over. */
  readonly hasClient: boolean;
  readonly signal: AbortSignal;
  readonly say: (text: string) => void;
}

/** @returns the exit code */
export async function beScheduler(role: SchedulerRole): Promise<number> {
  const directory = createPassingCluster("scheduler");
  try {
    const scheduler = await start(role, directory);
    try {
      return await untilOver(scheduler, role, directory.security);
    } finally {
      removeContactFile(role.path, scheduler);
      await scheduler.close("the runner has ended");
    }
  } finally {
    directory.remove();
  }
}

async function start(role: SchedulerRole, directory: PassingCluster): Promise<SchedulerServer> {
  const { options, path, world } = role;
  const { security, token, folder, files } = directory;
  const host = await schedulerHost(options, drivers.slurm, new Commands());
  const scheduler = await hostScheduler({
    listen: [formatAddress("tls", host, 0)],
    security,
    httpAddress: "127.0.0.1:0",
    httpToken: token,
    logLevel: options.logLevel ?? "warn",
  });
  const { id, address, addresses, httpPort, httpHost } = scheduler;
  const about = { id, address, addresses, httpPort, httpHost, folder };
  try {
    // Its own directory first: whoever finds the other file may look there at once.
    for (const file of [files.contact, path]) {
      writeContactFile(file, { ...about, ...identityOf(world) });
    }
    return scheduler;
  } catch (error) {
    await scheduler.close("the runner could not start");
    throw error;
  }
}

async function untilOver(
  scheduler: SchedulerServer,
  role: SchedulerRole,
  security: Security,
): Promise<number> {
  const { signal, hasClient, say, options, world } = role;
  const asked = new Promise<"asked">((resolve) => {
    signal.addEventListener("abort", () => resolve("asked"), { once: true });
    if (signal.aborted) resolve("asked");
  });
  const { timeoutMs = runnerDefaults.timeoutMs } = options;
  const watch = new WorldWatch(scheduler, security, { nWorkers: world.nWorkers, timeoutMs });
  try {
    const ends = [scheduler.ended, asked, ...(hasClient ? [watch.over()] : [])];
    const end = await Promise.race(ends);
    if (end === "asked") return hasClient ? 143 : 0;
    if (end === "over") return 0;
    if (end !== "client gone") return end.error === undefined ? 0 : 1;
    say("the process of the client is gone: ending all");
    return 1;
  } finally {
    watch.stop();
  }
}

// What the scheduler's process of a runner waits for: the word of the client that all is over, or that
// the client is gone; and before it ends, that no worker comes to a closed door.

/** Where the client says what it does, for all who can reach the scheduler. */
const wordKey = "acme-runner";

export type ClientWord = "begun" | "over";

/** @throws RpcError, ConnectError */
export async function sayWord(
  word: ClientWord,
  address: string,
  security: Security | undefined,
): Promise<void> {
  const pool = new RpcPool({ security });
  try {
    const request = { op: "set_metadata", keys: [wordKey], value: word };
    await pool.call(address, request, { timeoutMs: runnerDefaults.timeoutMs });
  } finally {
    await pool.close();
  }
}

interface Sight {
  readonly clients: number;
  readonly workers: number;
  readonly word: unknown;
}

export interface WatchOptions {
  readonly nWorkers: number;
  /** For workers and client to come. */
  readonly timeoutMs: number;
}

class WorldWatch {
  readonly #scheduler: SchedulerServer;
  readonly #options: WatchOptions;
  readonly #pool: RpcPool;
  readonly #stopped = new AbortController();
  readonly #lateMs: number;
  #mostWorkers = 0;

  constructor(scheduler: SchedulerServer, security: Security, options: WatchOptions) {
    this.#scheduler = scheduler;
    this.#options = options;
    this.#pool = new RpcPool({ security });
    this.#lateMs = performance.now() + options.timeoutMs;
  }

  stop(): void {
    this.#stopped.abort();
    void this.#pool.close();
  }

  /** Resolves when there is nothing to wait for, and every worker has been there once. */
  async over(): Promise<"over" | "client gone"> {
    const end = await this.#clientEnd();
    // A worker that came later would look for a scheduler until its patience is over.
    while (this.#mostWorkers < this.#options.nWorkers && performance.now() < this.#lateMs) {
      if (this.#stopped.signal.aborted) break;
      await this.#look();
    }
    return end;
  }

  async #clientEnd(): Promise<"over" | "client gone"> {
    let seenMs = performance.now();
    let graceMs = this.#options.timeoutMs;
    while (performance.now() - seenMs < graceMs && !this.#stopped.signal.aborted) {
      const { clients, word } = await this.#look();
      if (word === "over") return "over";
      if (word === "begun") graceMs = runnerDefaults.clientGoneMs;
      if (clients > 0) seenMs = performance.now();
    }
    return "client gone";
  }

  async #look(): Promise<Sight> {
    const { signal } = this.#stopped;
    await sleep(runnerDefaults.watchMs, undefined, { signal, ref: false }).catch(() => {});
    if (signal.aborted) return { clients: 0, workers: 0, word: null };
    const { httpPort, httpToken, address } = this.#scheduler;
    const headers = { authorization: `Bearer ${httpToken}` };
    const answer = await fetch(`http://127.0.0.1:${httpPort}/status.json`, { headers, signal });
    const status = (await answer.json()) as { clients: number; workerCount: number };
    this.#mostWorkers = Math.max(this.#mostWorkers, status.workerCount);
    const request = { op: "get_metadata", keys: [wordKey], default: null };
    const word = await this.#pool.call(address, request);
    return { clients: status.clients, workers: status.workerCount, word };
  }
}

// How the processes of a runner meet: a file that holds where the scheduler is and of which run it
// is, so that what an earlier run of the same job has left is not believed. Starts nothing.

export interface Meeting {
  readonly path: string;
  /** Of which run the file has to be. */
  readonly run: RunIdentity;
  readonly timeoutMs: number;
}

/** @throws RunnerTimeoutError, saying what was there instead */
export async function awaitScheduler({ path, run, timeoutMs }: Meeting): Promise<Contact> {
  const endMs = performance.now() + timeoutMs;
  for (;;) {
    const found = lookAt(path, run);
    if (typeof found !== "string") return found;
    if (performance.now() >= endMs) {
      throw new RunnerTimeoutError(`No scheduler within ${timeoutMs / 1000} s: ${found}`);
    }
    await sleep(runnerDefaults.lookMs);
  }
}

/** A text says what is not as it has to be. */
function lookAt(path: string, run: RunIdentity): Contact | string {
  const remedy = "All processes must see its folder: give another one by schedulerFile";
  if (!existsNow(path)) return `there is no ${path}. ${remedy}`;
  try {
    const contact = readContactFile(path);
    const { jobId, restarts } = contact;
    if (jobId !== run.jobId || restarts !== run.restarts) {
      const other = `${jobId ?? "no job"}, started again ${restarts} times`;
      return `${path} is of ${other}, and this is ${run.jobId}, ${run.restarts} times`;
    }
    if (contact.folder === null || existsNow(contact.folder)) return contact;
    return (
      `this machine does not see ${contact.folder}, which holds the certificates: set ACME_HOME ` +
      "to a folder that all nodes share"
    );
  } catch (error) {
    if (!isAcmeError(error, "CONTACT_FILE")) throw error;
    return `${error.message} ${remedy}`;
  }
}
