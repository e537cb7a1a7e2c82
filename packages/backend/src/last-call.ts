// Which call a rank has begun last, in a file that outlives its process: whoever is killed cannot say it any
// more. Written before each call, so that it costs a few microseconds and no more.

import { closeSync, mkdirSync, openSync, readFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import { cleanUpSync } from "@acme/runtime/files";

/** Names the file to the process that makes the calls. */
const variable = "ACME_LAST_CALL";

let file: number | undefined;

/** Does nothing where nobody would read it. */
export function noteCall(index: number, name: string): void {
  const path = process.env[variable];
  if (path === undefined) return;
  file ??= openSync(path, "r+");
  writeSync(file, `call ${index} of ${name || "anonymous"}\n`, 0);
}

/** What was noted by the processes that this one starts from now on. */
export class LastCall {
  readonly #folder: string;
  readonly #path: string;

  /** @param folder - is made; what is left there by who was killed, others remove */
  constructor(folder: string) {
    this.#folder = folder;
    this.#path = join(folder, "last-call");
    mkdirSync(folder, { mode: 0o700 });
    closeSync(openSync(this.#path, "w", 0o600));
    process.env[variable] = this.#path;
  }

  /** Undefined if there was none. */
  read(): string | undefined {
    const [line = ""] = readFileSync(this.#path, "utf8").split("\n");
    return line === "" ? undefined : line;
  }

  remove(): void {
    cleanUpSync(this.#folder);
  }
}
