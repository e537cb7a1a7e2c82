// The log files of one call of a batch script. The script writes to them directly, as under SLURM, so
// stdout and stderr keep their order. New output is also copied to the call's log, for `acme log`.
import { closeSync, constants, fstatSync, mkdirSync, openSync, readSync } from "node:fs";
import { dirname } from "node:path";
import { batchScriptLimits } from "../limits.js";
import type { Listener } from "./start-program.js";

export class ScriptLog {
  readonly path: string;
  readonly descriptor: number;
  #copiedBytes: number;

  constructor(path: string, appends: boolean) {
    const { O_RDWR, O_CREAT, O_APPEND, O_TRUNC } = constants;
    mkdirSync(dirname(path), { recursive: true });
    this.path = path;
    this.descriptor = openSync(path, O_RDWR | O_CREAT | O_APPEND | (appends ? 0 : O_TRUNC));
    this.#copiedBytes = fstatSync(this.descriptor).size;
  }

  /** Sends the output appended since the last copy to the listener. If there is too much, sends only its end. */
  copyTo(listener: Listener): void {
    try {
      const { size } = fstatSync(this.descriptor);
      const from = Math.max(this.#copiedBytes, size - batchScriptLimits.copiedBytes);
      if (from > this.#copiedBytes) listener(Buffer.from(`\n… ${this.path} has more\n`));
      this.#copiedBytes = size;
      if (size <= from) return;
      const chunk = Buffer.allocUnsafe(size - from);
      listener(chunk.subarray(0, readSync(this.descriptor, chunk, 0, chunk.length, from)));
    } catch {
      // On NFS, a log that another host has deleted cannot be read. That must not fail the call.
    }
  }

  close(): void {
    try {
      closeSync(this.descriptor);
    } catch {
      // NFS reports a full quota on close. Ignore it: as under sbatch, only the exit code decides success.
    }
  }
}
