// Tracks whether any calls were killed for exceeding memory or time limits. Killed calls leave no
// measurements, so the other calls' figures understate what the run needs.
import type { LargerRetryEntry } from "../records/journal.js";

// Match error messages, because they are the only evidence that the journals of all releases contain.
const memoryKillPatterns = [
  /^(?:CallKilledError|ExecutorDiedError|KilledWorker|PythonCrashError): .*memory/s,
  /^CommandFailedError: .*(?:killed by SIGKILL|exit code 137,)/s,
  /^(?:\w+: )?\w*MemoryError\b/,
];
const timeKillPattern = /^C(?:all|ommand)TimeoutError: |^CallKilledError: .*time limit/;

/** `JournalIndex` reports each `failed`, `larger` and `done` entry to this, in order. */
export class CallKills {
  /** A call was killed for memory or time, even if it has succeeded since. */
  any = false;
  /** The most memory that a killed call was given for another attempt. */
  grownBytes = 0;
  /** The calls that were killed for memory and have not succeeded since. */
  readonly lackMemory = new Set<number>();

  /** @param error - the error's name and message */
  failed(id: number, error: string): void {
    const isTimeKill = timeKillPattern.test(error);
    const isMemoryKill = !isTimeKill && memoryKillPatterns.some((words) => words.test(error));
    if (isMemoryKill) this.lackMemory.add(id);
    if (isMemoryKill || isTimeKill) this.any = true;
  }

  /** Records that a call was killed, and is retried in a job of this size. */
  grown(id: number, { memoryBytes = 0 }: LargerRetryEntry["size"] = {}): void {
    this.any = true;
    this.grownBytes = Math.max(this.grownBytes, memoryBytes);
    if (memoryBytes > 0) this.lackMemory.add(id);
  }

  done(id: number): void {
    this.lackMemory.delete(id);
  }
}
