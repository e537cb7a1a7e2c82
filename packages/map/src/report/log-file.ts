// Chooses the path of a run's log file, and writes to it without blocking the run.
import { appendFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { statOf } from "@acme/changes";
import { formatStamp } from "@acme/config";
import { ArgumentError } from "@acme/protocol";
import { isPrivateOption, privateFile } from "@acme/runs";
import { namesInSync, tryLstat } from "@acme/runtime/files";

export type LogLevel = "DEBUG" | "INFO" | "ANNOUNCE" | "WARNING" | "ERROR";

/** Where the log of a run goes. */
export interface LogLocation {
  /** The `logfile` option. By default, a log is written only if there is a run folder. */
  readonly logfile: boolean | string | undefined;
  /** The run folder, or undefined if results are not stored in files. */
  readonly folder: string | undefined;
  /** The function's name in file names. */
  readonly name: string;
  /** For a packed run, which saves files by continuing its last log: the map's options. */
  readonly continuesWith?: object | undefined;
}

/**
 * Validates the `logfile` option. Call this before creating any files.
 *
 * @throws ArgumentError if the path is a folder
 */
export async function checkLogfile(logfile: LogLocation["logfile"]): Promise<void> {
  if (typeof logfile !== "string") return;
  const path = resolve(logfile);
  const stats = statOf(path);
  if (stats?.isDirectory()) throw new ArgumentError(`logfile ${path} is a folder: name a file`);
}

/** Returns the path of the log, or undefined if no log should be written. */
export function logPath(location: LogLocation): string | undefined {
  const { logfile, folder, name } = location;
  if (typeof logfile === "string") return resolve(logfile);
  if (logfile === false || (logfile === undefined && folder === undefined)) return undefined;
  const file = `ACME_${name}_${formatStamp(new Date())}.log`;
  return logToContinue(location) ?? join(folder ?? resolve("."), file);
}

/** Returns the last log, unless it is another user's, or others could read private options in it. */
function logToContinue({ folder, name, continuesWith }: LogLocation): string | undefined {
  if (folder === undefined || continuesWith === undefined) return undefined;
  const isLog = (file: string) => file.replace(/\d{8}-\d{6}\.log$/, "") === `ACME_${name}_`;
  const last = namesInSync(folder).filter(isLog).sort().at(-1);
  const path = last && join(folder, last);
  const stats = path ? tryLstat(path) : undefined;
  if (!stats?.isFile() || stats.uid !== process.getuid?.()) return undefined;
  return hasPrivateOption(continuesWith) && (stats.mode & 0o077) !== 0 ? undefined : path;
}

const hasPrivateOption = (options: object): boolean =>
  Object.entries(options).some((entry) => isPrivateOption(...entry));

/** Buffers lines until `startWriting` is called. Write errors are ignored. */
export class LogFile {
  readonly #path: string;
  readonly #mode: number | undefined;
  #buffered = "";
  #pendingWrite: Promise<void> | undefined;
  #isBuffering = true;

  /** @param options - the map's. Messages may quote them, so the log is private if one of them is. */
  constructor(path: string, options: object = {}) {
    this.#path = path;
    this.#mode = hasPrivateOption(options) ? privateFile.mode : undefined;
  }

  /** Queues a line. Lines are written asynchronously, in order. */
  line(level: LogLevel, text: string): void {
    this.#buffered += `${new Date().toISOString()} ${level.padEnd(8)} ${text}\n`;
    if (!this.#isBuffering) this.#pendingWrite ??= this.#write();
  }

  /** Starts writing. Lines are buffered until then, so that a run that fails to start leaves no file. */
  startWriting(): void {
    this.#isBuffering = false;
    if (this.#buffered !== "") this.#pendingWrite ??= this.#write();
  }

  /** Resolves when pending writes have finished. */
  async written(): Promise<void> {
    await this.#pendingWrite;
  }

  async #write(): Promise<void> {
    // Wait one turn, so that lines logged together share a write.
    await new Promise((done) => setImmediate(done));
    while (this.#buffered !== "") {
      const text = this.#buffered;
      this.#buffered = "";
      await appendFile(this.#path, text, { mode: this.#mode }).catch(() => {});
    }
    this.#pendingWrite = undefined;
  }
}
