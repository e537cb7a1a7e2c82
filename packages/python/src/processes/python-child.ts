// A Python process beside a scheduler or worker that runs one of our programs, and how both speak: each request
// and each answer is a length, then pieces of bytes joined as in wire.py. Must not know what they mean,
// nor when a process is started and what follows from its end.
import { type ChildProcessByStdio, spawn } from "node:child_process";
import type { Socket } from "node:net";
import type { Readable, Writable } from "node:stream";
import { PythonError } from "../errors.js";
import { pythonLimits } from "../limits.js";
import { type PythonRole, pythonArguments } from "../python-programs.js";

interface ChildOptions {
  /** A path, or a command of the PATH. */
  readonly executable: string;
  readonly role: PythonRole;
  readonly env?: NodeJS.ProcessEnv | undefined;
  /** It runs a user's function in this folder, and leads a process group of its own unless it is attached. */
  readonly group?: { readonly cwd: string } | undefined;
  /** It shares our terminal, and gets our standard input and output as descriptors 3 and 4. */
  readonly isAttached?: boolean | undefined;
  readonly onAnswer: (answer: Uint8Array) => void;
  /** Memory for the answer that begins, if that is not to be new. */
  readonly memoryFor?: (() => Uint8Array | undefined) | undefined;
  /** It cannot be started, has ended, or says what makes no sense; maybe more than once. */
  readonly onEnd: (why: string) => void;
  /** What it writes to standard error; without this it is shown where the scheduler was started. */
  readonly onSaid?: ((bytes: Buffer) => void) | undefined;
}

type Child = ChildProcessByStdio<Writable, Readable, Readable | null>;

/** A running process. */
export class PythonChild {
  readonly #child: Child;

  constructor(options: ChildOptions) {
    const { executable, role, env, group, onAnswer, memoryFor, onEnd, onSaid } = options;
    const args = pythonArguments(role);
    const errors = onSaid === undefined ? "inherit" : "pipe";
    const place = group && { ...group, detached: !options.isAttached };
    const stdio = ["pipe", "pipe", errors, ...(options.isAttached ? [0, 1] : [])] as const;
    this.#child = spawn(executable, args, { ...place, stdio: [...stdio], env }) as Child;
    const reader = new AnswerReader(onAnswer, memoryFor);
    this.#child.stdout.on("data", (bytes: Buffer) => {
      try {
        reader.push(bytes);
      } catch (error) {
        this.kill();
        onEnd(String(error));
      }
    });
    this.#child.stderr?.on("data", (bytes: Buffer) => onSaid?.(bytes));
    this.#child.stdin.on("error", () => {});
    this.#child.on("error", ({ message }) => onEnd(`cannot be started: ${message}`));
    // Others of its group may keep its streams open.
    const ending = group === undefined ? "close" : "exit";
    this.#child.on(ending, (code, signal) => onEnd(`has ended (${signal ?? code})`));
  }

  get pid(): number | undefined {
    return this.#child.pid;
  }

  /** False: this process may end although that one runs. */
  keepAlive(keeps: boolean): void {
    const { stdin, stdout, stderr } = this.#child;
    // Node has sockets there.
    for (const handle of [this.#child, ...([stdin, stdout, stderr] as (Socket | null)[])]) {
      handle?.[keeps ? "ref" : "unref"]();
    }
  }

  /** Sends one request; nothing is copied. */
  write(pieces: readonly Uint8Array[]): void {
    const head = headOfPieces(pieces);
    const size = Buffer.alloc(8);
    const bytes = pieces.reduce((sum, { byteLength }) => sum + byteLength, head.byteLength);
    size.writeBigUInt64LE(BigInt(bytes));
    this.#child.stdin.cork();
    for (const part of [size, head, ...pieces]) this.#child.stdin.write(part);
    this.#child.stdin.uncork();
  }

  /** Says that there are no more requests. */
  end(): void {
    this.#child.stdin.end();
  }

  kill(signal: NodeJS.Signals = "SIGKILL"): void {
    this.#child.kill(signal);
  }
}

/** Cuts what a process writes into answers; copies each once into memory of its own. */
export class AnswerReader {
  readonly #onAnswer: (answer: Uint8Array) => void;
  readonly #memoryFor: ChildOptions["memoryFor"];
  readonly #head = Buffer.alloc(8);
  #headBytes = 0;
  #answer: Uint8Array | undefined;
  #filled = 0;

  constructor(onAnswer: (answer: Uint8Array) => void, memoryFor?: ChildOptions["memoryFor"]) {
    this.#memoryFor = memoryFor;
    this.#onAnswer = onAnswer;
  }

  /** @throws PythonError if what comes cannot be an answer */
  push(bytes: Uint8Array): void {
    let at = 0;
    while (at < bytes.byteLength) {
      const rest = bytes.subarray(at);
      at += this.#answer === undefined ? this.#takeHead(rest) : this.#takeBody(rest, this.#answer);
    }
  }

  #takeHead(bytes: Uint8Array): number {
    const taken = Math.min(8 - this.#headBytes, bytes.byteLength);
    this.#head.set(bytes.subarray(0, taken), this.#headBytes);
    this.#headBytes += taken;
    if (this.#headBytes < 8) return taken;
    const size = Number(this.#head.readBigUInt64LE());
    const memory = this.#memoryFor?.();
    if (size > pythonLimits.answerBytes || (memory !== undefined && memory.length !== size)) {
      throw new PythonError("PYTHON_FAILED", `an answer claims to have ${size} bytes`);
    }
    this.#headBytes = 0;
    this.#filled = 0;
    this.#answer = memory ?? new Uint8Array(size);
    if (size === 0) this.#finish(this.#answer);
    return taken;
  }

  #takeBody(bytes: Uint8Array, answer: Uint8Array): number {
    const taken = Math.min(answer.byteLength - this.#filled, bytes.byteLength);
    answer.set(bytes.subarray(0, taken), this.#filled);
    this.#filled += taken;
    if (this.#filled === answer.byteLength) this.#finish(answer);
    return taken;
  }

  #finish(answer: Uint8Array): void {
    this.#answer = undefined;
    this.#onAnswer(answer);
  }
}

/** Bytes of the head of so many pieces: their number, then their lengths. */
const headBytes = (count: number): number => 4 + 8 * count;

/**
 * Takes joined pieces apart, without copying.
 *
 * @throws PythonError if the bytes are no joined pieces
 */
export function splitPieces(bytes: Uint8Array): Uint8Array[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (bytes.byteLength < 4) throw malformed("it is too short");
  const count = view.getUint32(0, true);
  if (count > pythonLimits.pieces) throw malformed(`it claims to have ${count} pieces`);
  let at = headBytes(count);
  if (bytes.byteLength < at) throw malformed("its head is cut off");
  const pieces: Uint8Array[] = [];
  for (let i = 0; i < count; i++) {
    const end = at + Number(view.getBigUint64(4 + 8 * i, true));
    if (end > bytes.byteLength) throw malformed("its pieces are cut off");
    pieces.push(bytes.subarray(at, end));
    at = end;
  }
  return pieces;
}

/** The head that makes pieces one when they are written after it. */
export function headOfPieces(pieces: readonly Uint8Array[]): Uint8Array {
  const head = new Uint8Array(headBytes(pieces.length));
  const view = new DataView(head.buffer);
  view.setUint32(0, pieces.length, true);
  for (const [i, { byteLength }] of pieces.entries()) {
    view.setBigUint64(4 + 8 * i, BigInt(byteLength), true);
  }
  return head;
}

function malformed(why: string): PythonError {
  return new PythonError("PYTHON_FAILED", `Python's answer cannot be read: ${why}`);
}
