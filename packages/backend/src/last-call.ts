// Records in a file which call a rank started last, so that the call can be reported if the process is
// killed. The file is written before each call, so a write must take only a few microseconds.

import { closeSync, mkdirSync, openSync, readFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import { cleanUpSync } from "@acme/runtime/files";

/** The environment variable that passes the file's path to the process that runs the calls. */
const pathVariable = "ACME_LAST_CALL";

let fd: number | undefined;

/** Records that a call is starting. Does nothing unless a `LastCall` has set up the file. */
export function recordCall(index: number, name: string): void {
  const path = process.env[pathVariable];
  if (path === undefined) return;
  fd ??= openSync(path, "r+");
  writeSync(fd, `call ${index} of ${name || "anonymous"}\n`, 0);
}

/** Sets up and reads the file. Child processes that are started afterwards record their calls in it. */
export class LastCall {
  readonly #folder: string;
  readonly #path: string;

  /** @param folder - the folder to create. If this process is killed, a later process removes it. */
  constructor(folder: string) {
    this.#folder = folder;
    this.#path = join(folder, "last-call");
    mkdirSync(folder, { mode: 0o700 });
    closeSync(openSync(this.#path, "w", 0o600));
    process.env[pathVariable] = this.#path;
  }

  /** Returns a description of the last call, or undefined if no call has started. */
  read(): string | undefined {
    const [line = ""] = readFileSync(this.#path, "utf8").split("\n");
    return line === "" ? undefined : line;
  }

  remove(): void {
    cleanUpSync(this.#folder);
  }
}
