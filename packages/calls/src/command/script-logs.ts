// The log files of one call of a batch script. The script writes to them directly, as under SLURM, so
// stdout and stderr keep their order. New output is also copied to the call's log, for `acme log`.
import {
  closeSync,
  constants,
  fstatSync,
  mkdirSync,
  openSync,
  readSync,
  renameSync,
  writeSync,
} from "node:fs";
import { dirname } from "node:path";
import { existsNow, statNow } from "@acme/runtime/files";
import { batchScriptLimits } from "../limits.js";
import type { Listener } from "./start-program.js";

export interface LogLocation {
  readonly path: string;
  /** Returns the path for the log of an earlier attempt, counted from 1. Undefined if such logs are overwritten. */
  readonly oldPath: ((attempt: number) => string) | undefined;
}

export class ScriptLog {
  readonly path: string;
  /** The logs of earlier attempts. */
  readonly oldPaths: string[] = [];
  /** The path to which the next attempt would move this log, if any. */
  readonly archivePath: string | undefined;
  readonly descriptor: number;
  #copiedBytes: number;

  /** @param shouldAppend - asked only if the log has content, since the answer may take a query */
  static async open(
    location: LogLocation,
    shouldAppend: () => Promise<boolean>,
  ): Promise<ScriptLog> {
    const stats = statNow(location.path);
    const hasContent = stats?.isFile() === true && stats.size > 0;
    return new ScriptLog(location, hasContent && !(await shouldAppend()));
  }

  private constructor({ path, oldPath }: LogLocation, shouldReplace: boolean) {
    const { O_RDWR, O_CREAT, O_APPEND, O_TRUNC } = constants;
    this.path = path;
    if (oldPath !== undefined) {
      const nextOldPath = () => oldPath(this.oldPaths.length + 1);
      while (existsNow(nextOldPath())) this.oldPaths.push(nextOldPath());
      if (shouldReplace) {
        mkdirSync(dirname(nextOldPath()), { recursive: true });
        renameSync(path, nextOldPath());
        this.oldPaths.push(nextOldPath());
      }
      this.archivePath = nextOldPath();
    }
    mkdirSync(dirname(path), { recursive: true });
    this.descriptor = openSync(path, O_RDWR | O_CREAT | O_APPEND | (shouldReplace ? O_TRUNC : 0));
    this.#copiedBytes = fstatSync(this.descriptor).size;
  }

  write(text: string): void {
    try {
      writeSync(this.descriptor, text);
    } catch {
      // The disk may be full. The call's error has the same information.
    }
  }

  /** Sends the output appended since the last copy to the listener. If there is too much, sends only its end. */
  copyTo(listener: Listener): void {
    try {
      const { size } = fstatSync(this.descriptor);
      const startOffset = Math.max(this.#copiedBytes, size - batchScriptLimits.copiedBytes);
      if (startOffset > this.#copiedBytes) listener(Buffer.from(`\n… ${this.path} has more\n`));
      this.#copiedBytes = size;
      if (size <= startOffset) return;
      const chunk = Buffer.allocUnsafe(size - startOffset);
      listener(chunk.subarray(0, readSync(this.descriptor, chunk, 0, chunk.length, startOffset)));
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
