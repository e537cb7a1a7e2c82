// What a program writes while it runs: kept as far as its call needs it, and all of it in its log.
// What it means is not known here.

import { appendFileSync, closeSync, fstatSync, mkdirSync, openSync } from "node:fs";
import { dirname } from "node:path";
import type { Wording } from "@acme/runtime/text";
import { placeText, programLimits } from "./command-errors.js";
import type { ProgramCall } from "./program-result.js";
import type { ProgramStart } from "./start-program.js";

export class ProgramOutput {
  readonly #call: ProgramCall;
  readonly #keeps: boolean;
  readonly #log: number | undefined;
  readonly #output: Uint8Array[] = [];
  readonly #errors = new TextTail(programLimits.errorTailBytes);
  readonly #outputTail = new TextTail(programLimits.errorTailBytes);
  readonly #toCallLog: (chunk: Uint8Array) => void;
  #outputBytes = 0;
  #fault: Wording | undefined;
  #stop: (() => void) | undefined;

  /** @param toCallLog - gets its standard error */
  constructor(call: ProgramCall, toCallLog: (chunk: Uint8Array) => void) {
    this.#toCallLog = toCallLog;
    this.#call = call;
    this.#keeps = call.spec.output !== "none";
    this.#log = call.log === undefined ? undefined : openLog(call, call.log);
  }

  /** For whoever starts the program. */
  get listeners(): Pick<ProgramStart, "onOutput" | "onError"> {
    return {
      onOutput: (chunk) => this.#onOutput(chunk),
      onError: (chunk) => {
        this.#write(chunk);
        this.#toCallLog(chunk);
        this.#errors.push(chunk);
      },
    };
  }

  /** @param stop - is called as soon as there is no use in going on */
  whenUseless(stop: () => void): void {
    this.#stop = stop;
    if (this.#fault !== undefined) stop();
  }

  #onOutput(chunk: Uint8Array): void {
    this.#write(chunk);
    this.#outputTail.push(chunk);
    if (!this.#keeps || this.#fault !== undefined) return;
    this.#output.push(chunk);
    this.#outputBytes += chunk.byteLength;
    if (this.#outputBytes > programLimits.outputBytes) this.#fail(tooLong);
  }

  #write(chunk: Uint8Array): void {
    if (this.#log === undefined || this.#fault !== undefined) return;
    try {
      appendFileSync(this.#log, chunk);
    } catch (error) {
      this.#fail(`could not write its log ${this.#call.log}: ${(error as Error).message}`);
    }
  }

  #fail(fault: Wording): void {
    this.#fault = fault;
    this.#stop?.();
  }

  get fault(): Wording | undefined {
    return this.#fault;
  }

  get text(): string {
    return Buffer.concat(this.#output).toString("utf8");
  }

  /** Fortran and MATLAB write why they fail to standard output. */
  get errorTail(): string {
    const { errorTailLines } = programLimits;
    return this.#errors.lines(errorTailLines) || this.#outputTail.lines(errorTailLines);
  }

  close(): void {
    if (this.#log !== undefined) closeSync(this.#log);
  }
}

/** Below what an earlier call or attempt wrote, which may be why there is another one. */
function openLog(call: ProgramCall, path: string): number {
  mkdirSync(dirname(path), { recursive: true });
  const log = openSync(path, "a");
  const there = fstatSync(log);
  // A pipe or a terminal has no earlier calls.
  if (there.isFile() && there.size > 0) {
    appendFileSync(log, `\n--- ${new Date().toISOString()} ${placeText(call)} ---\n`);
  }
  return log;
}

const tooLong: Wording = (spell) =>
  `wrote more than ${programLimits.outputBytes / 2 ** 20} MiB to its standard output: let it write a ` +
  `file, and give ${spell('output: "none"', "--reads none")}`;

/** The end of a long text that comes in pieces. */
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

  /** The last lines of what is kept, without line breaks around them. */
  lines(count: number): string {
    const text = Buffer.concat(this.#chunks).subarray(-this.#maxBytes).toString("utf8").trim();
    return text.split(/\r?\n/).slice(-count).join("\n");
  }
}
