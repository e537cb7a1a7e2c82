// Captures the output of a running program. Keeps the parts needed for the result or an error message, and
// writes everything to the program's log file.

import { appendFileSync, closeSync, fstatSync, mkdirSync, openSync } from "node:fs";
import { dirname } from "node:path";
import type { Wording } from "@acme/runtime/text";
import { locationText, programLimits } from "./command-errors.js";
import type { ProgramCall } from "./program-result.js";
import type { ProgramStart } from "./start-program.js";

export class ProgramOutput {
  readonly #call: ProgramCall;
  readonly #keepsOutput: boolean;
  readonly #logFd: number | undefined;
  readonly #stdoutChunks: Uint8Array[] = [];
  readonly #stderrTail = new TextTail(programLimits.errorTailBytes);
  readonly #stdoutTail = new TextTail(programLimits.errorTailBytes);
  readonly #toCallLog: (chunk: Uint8Array) => void;
  #outputBytes = 0;
  #fault: Wording | undefined;
  #stop: (() => void) | undefined;

  /** @param toCallLog - receives the program's standard error */
  constructor(call: ProgramCall, toCallLog: (chunk: Uint8Array) => void) {
    this.#toCallLog = toCallLog;
    this.#call = call;
    this.#keepsOutput = call.spec.output !== "none";
    this.#logFd = call.log === undefined ? undefined : openLog(call, call.log);
  }

  /** The listeners to pass when starting the program. */
  get listeners(): Pick<ProgramStart, "onOutput" | "onError"> {
    return {
      onOutput: (chunk) => this.#onOutput(chunk),
      onError: (chunk) => {
        this.#write(chunk);
        this.#toCallLog(chunk);
        this.#stderrTail.push(chunk);
      },
    };
  }

  /** @param stop - called as soon as the output is too large or the log cannot be written */
  onUnusable(stop: () => void): void {
    this.#stop = stop;
    if (this.#fault !== undefined) stop();
  }

  #onOutput(chunk: Uint8Array): void {
    this.#write(chunk);
    this.#stdoutTail.push(chunk);
    if (!this.#keepsOutput || this.#fault !== undefined) return;
    this.#stdoutChunks.push(chunk);
    this.#outputBytes += chunk.byteLength;
    if (this.#outputBytes > programLimits.outputBytes) this.#fail(outputTooLongText);
  }

  #write(chunk: Uint8Array): void {
    if (this.#logFd === undefined || this.#fault !== undefined) return;
    try {
      appendFileSync(this.#logFd, chunk);
    } catch (error) {
      this.#fail(`could not write its log ${this.#call.log}: ${(error as Error).message}`);
    }
  }

  #fail(fault: Wording): void {
    this.#fault = fault;
    this.#stop?.();
  }

  /** The size of the result so far. */
  get resultBytes(): number {
    return this.#outputBytes;
  }

  get fault(): Wording | undefined {
    return this.#fault;
  }

  get text(): string {
    return Buffer.concat(this.#stdoutChunks).toString("utf8");
  }

  /** The end of standard error. Falls back to standard output, where Fortran and MATLAB report errors. */
  get errorTail(): string {
    const { errorTailLines } = programLimits;
    return this.#stderrTail.lines(errorTailLines) || this.#stdoutTail.lines(errorTailLines);
  }

  close(): void {
    if (this.#logFd !== undefined) closeSync(this.#logFd);
  }
}

/** Opens the log for appending, because the output of an earlier attempt may explain why it was retried. */
function openLog(call: ProgramCall, path: string): number {
  mkdirSync(dirname(path), { recursive: true });
  const log = openSync(path, "a");
  const stats = fstatSync(log);
  // Only a regular file can contain earlier output; a pipe or terminal needs no separator.
  if (stats.isFile() && stats.size > 0) {
    appendFileSync(log, `\n--- ${new Date().toISOString()} ${locationText(call)} ---\n`);
  }
  return log;
}

const outputTooLongText: Wording = (spell) =>
  `wrote more than ${programLimits.outputBytes / 2 ** 20} MiB to its standard output: let it write a ` +
  `file, and give ${spell('output: "none"', "--reads none")}`;

/** Keeps the last bytes of a stream of text. */
class TextTail {
  readonly #maxBytes: number;
  #chunks: Uint8Array[] = [];
  #bytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  push(chunk: Uint8Array): void {
    this.#chunks.push(chunk);
    this.#bytes += chunk.byteLength;
    while (this.#bytes - (this.#chunks[0] as Uint8Array).byteLength >= this.#maxBytes) {
      this.#bytes -= (this.#chunks.shift() as Uint8Array).byteLength;
    }
  }

  /** Returns the last `count` lines, without surrounding whitespace. */
  lines(count: number): string {
    const text = Buffer.concat(this.#chunks).subarray(-this.#maxBytes).toString("utf8").trim();
    return text.split(/\r?\n/).slice(-count).join("\n");
  }
}
