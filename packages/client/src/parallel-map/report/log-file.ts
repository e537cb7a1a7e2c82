// The log file of a run: where it is, and writing to it without holding up the run.
// Must not know what is logged.
import { appendFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { formatStamp } from "@acme/config";
import { ArgumentError } from "@acme/protocol";
import { statOf } from "@acme/runs";

export type LogLevel = "DEBUG" | "INFO" | "ANNOUNCE" | "WARNING" | "ERROR";

/** Where the log of a run goes. */
export interface LogPlace {
  /** The option: default is a log beside results in files. */
  readonly logfile: boolean | string | undefined;
  /** Folder of the results; undefined where there is none. */
  readonly folder: string | undefined;
  /** The function's name in file names. */
  readonly name: string;
}

/** To be asked before anything is made. @throws ArgumentError for a path that is a folder */
export async function checkLogfile(logfile: LogPlace["logfile"]): Promise<void> {
  if (typeof logfile !== "string") return;
  const path = resolve(logfile);
  const found = statOf(path);
  if (found?.isDirectory()) throw new ArgumentError(`logfile ${path} is a folder: name a file`);
}

/** The path of the log; undefined if there is to be none. */
export function logPath({ logfile, folder, name }: LogPlace): string | undefined {
  if (typeof logfile === "string") return resolve(logfile);
  if (logfile === false || (logfile === undefined && folder === undefined)) return undefined;
  return join(folder ?? resolve("."), `ACME_${name}_${formatStamp(new Date())}.log`);
}

export class LogFile {
  readonly #path: string;
  #waiting = "";
  #writing: Promise<void> | undefined;
  #isHeld = true;

  constructor(path: string) {
    this.#path = path;
  }

  /** Costs no I/O; lines are written in their order. */
  line(level: LogLevel, text: string): void {
    this.#waiting += `${new Date().toISOString()} ${level.padEnd(8)} ${text}\n`;
    if (!this.#isHeld) this.#writing ??= this.#write();
  }

  /** Lines are kept back until now: a run that cannot begin leaves nothing behind. */
  begin(): void {
    this.#isHeld = false;
    if (this.#waiting !== "") this.#writing ??= this.#write();
  }

  /** Everything is written. */
  async written(): Promise<void> {
    await this.#writing;
  }

  async #write(): Promise<void> {
    // Lines that are said together are written together.
    await new Promise((done) => setImmediate(done));
    while (this.#waiting !== "") {
      const text = this.#waiting;
      this.#waiting = "";
      await appendFile(this.#path, text).catch(() => {});
    }
    this.#writing = undefined;
  }
}
