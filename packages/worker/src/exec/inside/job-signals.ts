// Tells whether a signal to the whole job may have cut a task short. Batch systems signal every
// process of a job, one after the other, and a program may answer with exit code 0 and half a result.
// Knows nothing of what becomes of such a task.

import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { orElse } from "@acme/runtime/values";
import { signalLimits } from "../../limits.js";
import type { JobSignal } from "../messages.js";

/** The signals that one executor knows of. Times are those of `Date.now()`. */
export class JobSignals {
  readonly #askWorker: () => void;
  readonly #askers: ((signal: JobSignal | null) => void)[] = [];
  #own: JobSignal | null = null;
  #childFaults = childFaults();

  /** @param askWorker - asks for the worker's latest signal, which comes to `answered` */
  constructor(askWorker: () => void) {
    this.#askWorker = askWorker;
  }

  /** This executor is a process, and got a signal that the task's own listeners get too. */
  received(name: string): void {
    this.#own = { name, atMs: Date.now() };
  }

  answered(signal: JobSignal | null): void {
    this.#askers.shift()?.(signal);
  }

  /**
   * The name of a signal that may have reached the task or its processes. No promise for the usual
   * task, which has no child process and sees no signals in its thread.
   *
   * @param elapsedMs - since the task began
   */
  during(elapsedMs: number): Promise<string | undefined> | string | undefined {
    if (elapsedMs < signalLimits.childMs && this.#own === null) return undefined;
    const sinceMs = Date.now() - elapsedMs - signalLimits.spreadMs;
    const nameOf = (signal: JobSignal | null) =>
      signal !== null && signal.atMs >= sinceMs ? signal.name : undefined;
    if (nameOf(this.#own) !== undefined) return nameOf(this.#own);
    const before = this.#childFaults;
    this.#childFaults = childFaults();
    const hasChildEnded = this.#childFaults !== before;
    if (!hasChildEnded && readProc("children") === "") return undefined;
    return this.#ask(hasChildEnded ? elapsedMs : 0).then(nameOf);
  }

  /** The child may have got its signal first, so the worker is given time to get its own. */
  async #ask(elapsedMs: number): Promise<JobSignal | null> {
    const waitMs = Math.min(elapsedMs * signalLimits.waitShare, signalLimits.spreadMs);
    if (waitMs >= 1) await sleep(waitMs);
    return new Promise((resolve) => {
      this.#askers.push(resolve);
      this.#askWorker();
    });
  }
}

/** `cminflt` of proc(5): it grows with every child that has ended, however that was started. */
function childFaults(): string | undefined {
  const stat = readProc("stat");
  return stat?.slice(stat.lastIndexOf(")") + 2).split(" ")[8];
}

/** Undefined without /proc; then the worker is always asked. */
function readProc(name: string): string | undefined {
  return orElse(() => readFileSync(`/proc/thread-self/${name}`, "utf8"), undefined);
}
