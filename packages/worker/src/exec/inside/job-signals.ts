// Detects whether a signal to the whole job may have interrupted a task. Batch systems signal each process
// of a job in turn, and a program may then exit with code 0 and a partial result.
//
// The task runner calls `JobSignals.signalDuring` after a task, and reschedules the task if it names a
// signal.

import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { orElse } from "@acme/runtime/values";
import { signalLimits } from "../../limits.js";
import type { JobSignal } from "../messages.js";

/** The signals that one executor knows of. Times are those of `Date.now()`. */
export class JobSignals {
  readonly #queryWorker: () => void;
  readonly #waiters: ((signal: JobSignal | null) => void)[] = [];
  #localSignal: JobSignal | null = null;
  #childFaults = childFaults();

  /** @param queryWorker - requests the worker's latest signal; the reply must be passed to `onAnswer` */
  constructor(queryWorker: () => void) {
    this.#queryWorker = queryWorker;
  }

  /** Records a signal received by this executor process, which the task's own listeners also see. */
  onSignal(name: string): void {
    this.#localSignal = { name, atMs: Date.now() };
  }

  onAnswer(signal: JobSignal | null): void {
    this.#waiters.shift()?.(signal);
  }

  /**
   * Returns the name of a signal that may have reached the task or its child processes. Returns
   * synchronously in the usual case of a task without children.
   *
   * @param elapsedMs - the time since the task began
   */
  signalDuring(elapsedMs: number): Promise<string | undefined> | string | undefined {
    if (elapsedMs < signalLimits.childMs && this.#localSignal === null) return undefined;
    const startMs = Date.now() - elapsedMs;
    const nameIfRecent = (signal: JobSignal | null) => {
      if (signal === null || signal.atMs < startMs - signalLimits.spreadMs) return undefined;
      return signal.atMs < startMs ? nameAfterSpread(signal) : signal.name;
    };
    const localName = nameIfRecent(this.#localSignal);
    if (localName !== undefined) return localName;
    const previousFaults = this.#childFaults;
    this.#childFaults = childFaults();
    const hasChildEnded = this.#childFaults !== previousFaults;
    if (!hasChildEnded && readProc("children") === "") return undefined;
    return this.#query(hasChildEnded ? elapsedMs : 0).then(nameIfRecent);
  }

  /** Asks the worker after a short wait, because the child may have been signalled before the worker. */
  async #query(elapsedMs: number): Promise<JobSignal | null> {
    const waitMs = Math.min(elapsedMs * signalLimits.waitShare, signalLimits.spreadMs);
    if (waitMs >= 1) await sleep(waitMs);
    return new Promise((resolve) => {
      this.#waiters.push(resolve);
      this.#queryWorker();
    });
  }
}

/**
 * Reports a signal from just before a task's start only once it can reach no further task. Otherwise one
 * signal could use up all the retries of a short call.
 */
async function nameAfterSpread({ name, atMs }: JobSignal): Promise<string> {
  await sleep(Math.max(0, atMs + signalLimits.spreadMs - Date.now()));
  return name;
}

/** Reads `cminflt` (see proc(5)), which increases whenever a child exits, however it was started. */
function childFaults(): string | undefined {
  const stat = readProc("stat");
  return stat?.slice(stat.lastIndexOf(")") + 2).split(" ")[8];
}

/** Returns undefined without /proc, in which case the worker is always asked. */
function readProc(name: string): string | undefined {
  return orElse(() => readFileSync(`/proc/thread-self/${name}`, "utf8"), undefined);
}
