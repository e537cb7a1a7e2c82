// Starts and controls the watchdog, a separate process that cancels our jobs if this process dies. Jobs are
// reported to it over a pipe, and it acts when the pipe closes.
import { type ChildProcess, spawn } from "node:child_process";
import { fileURLToPath } from "node:url";
import type { BatchSystem, JobRef, SiteArguments } from "../drivers/driver.js";

/** The cluster that a watchdog is responsible for. */
export interface WatchedCluster extends SiteArguments {
  readonly system: BatchSystem;
  /** The tag that identifies the jobs in the queue. */
  readonly tag: string;
  /** A cluster directory to remove after the last job has ended. */
  readonly folder: string | null;
}

/** A cluster that keeps running without its client. */
export interface DetachedCluster {
  /** The state file, which exists until another process attaches. */
  readonly marker: string;
  /** The cluster's directory, whose contact file tells where the scheduler is. */
  readonly directory: string;
  /** The scheduler's job. */
  readonly scheduler: JobRef | null;
}

/** A message to the watchdog, sent as one line of JSON. */
export type WatchdogLine =
  | ({ type: "hello" } & WatchedCluster)
  | { type: "submitting" }
  | { type: "submitted"; refs: readonly JobRef[] }
  | ({ type: "detached" } & DetachedCluster)
  /** No cleanup is needed. */
  | { type: "over" };

/** The interface of a watchdog, which ensures that jobs do not outlive their cluster. */
export type JobWatch = Pick<
  Watchdog,
  "submitting" | "submitted" | "detach" | "dismiss" | "takeOver"
>;

/** The watchdog always runs from the bundle, even when this package runs from source. */
const entry = new URL("./watchdog-main.js", import.meta.url);
entry.pathname = entry.pathname.replace(/\/src\/shell\/([^/]+)$/, "/dist/bundle/$1");

/**
 * Constructing one starts the process (watchdog-main.ts). Call `submitting()` before each submission and
 * `submitted()` after it, so that the watchdog also expects jobs whose ids are not yet known. Finish with one of
 * `detach()`, `dismiss()` and `takeOver()`.
 */
export class Watchdog {
  readonly #child: ChildProcess;

  constructor({
    job,
    ...watched
  }: Omit<WatchedCluster, keyof SiteArguments> & { job: SiteArguments }) {
    // Use a separate session, so that neither Ctrl-C nor closing the terminal kills it.
    this.#child = spawn(process.execPath, [fileURLToPath(entry)], {
      detached: true,
      stdio: ["pipe", "ignore", "ignore"],
      cwd: "/",
    });
    // Ignore errors. Without a watchdog, jobs still exit by themselves, only later.
    this.#child.on("error", () => {});
    this.#child.stdin?.on("error", () => {});
    this.#child.unref();
    (this.#child.stdin as unknown as { unref(): void } | null)?.unref();
    const { submitCommandExtra = [], cancelCommandExtra = [] } = job;
    this.#send({ type: "hello", ...watched, submitCommandExtra, cancelCommandExtra });
  }

  submitting(): void {
    this.#send({ type: "submitting" });
  }

  submitted(refs: readonly JobRef[]): void {
    this.#send({ type: "submitted", refs });
  }

  /** Lets the cluster outlive this process. The watchdog cleans up once the scheduler is gone. */
  detach(cluster: DetachedCluster): void {
    this.#send({ type: "detached", ...cluster });
    this.#child.stdin?.end();
  }

  /** Tells the watchdog to exit, because all jobs have ended. */
  dismiss(): void {
    this.#send({ type: "over" });
    this.#child.stdin?.end();
  }

  /** Makes the watchdog cancel any remaining jobs now. */
  takeOver(): void {
    this.#child.stdin?.end();
  }

  #send(line: WatchdogLine): void {
    this.#child.stdin?.write(`${JSON.stringify(line)}\n`);
  }
}
