// Spawns one of acme's Python programs and exchanges messages with it. Each request and answer is a length
// followed by a list of byte strings ("pieces"), in the format of wire.py.
import { type ChildProcessByStdio, spawn } from "node:child_process";
import type { Socket } from "node:net";
import {
  getDefaultHighWaterMark,
  type Readable,
  setDefaultHighWaterMark,
  type Writable,
} from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { PythonError } from "../errors.js";
import { pythonLimits } from "../limits.js";
import { type PythonRole, pythonArguments } from "../python-programs.js";

interface ChildOptions {
  /** A path, or a command of the PATH. */
  readonly executable: string;
  readonly role: PythonRole;
  readonly env?: NodeJS.ProcessEnv | undefined;
  /** Set for a process that runs user code: it starts in `cwd` and, unless attached, in its own process group. */
  readonly group?: { readonly cwd: string } | undefined;
  /** Whether the child shares the terminal. It then gets this process's stdin and stdout as fds 3 and 4. */
  readonly isAttached?: boolean | undefined;
  readonly onAnswer: (answer: Uint8Array) => void;
  /** Receives the frames of a line, whose kind is the highest byte of their length. */
  readonly onLineFrame?: ((kind: number, data: Uint8Array) => void) | undefined;
  /** Returns a buffer for the next answer, or undefined to allocate one. */
  readonly memoryFor?: (() => Uint8Array | undefined) | undefined;
  /** Called when the child fails to start, exits or sends malformed data. May be called more than once. */
  readonly onEnd: (reason: string) => void;
  /** Receives the child's stderr, which is otherwise inherited. */
  readonly onStderr?: ((bytes: Buffer) => void) | undefined;
}

type Child = ChildProcessByStdio<Writable, Readable, Readable | null>;

/** A paused stream goes on reading up to its high-water mark, for which `spawn` has no option. */
function withoutReadAhead(start: () => Child): Child {
  const usualBytes = getDefaultHighWaterMark(false);
  setDefaultHighWaterMark(false, 1);
  try {
    return start();
  } finally {
    setDefaultHighWaterMark(false, usualBytes);
  }
}

/** A running process. */
export class PythonChild {
  readonly #child: Child;
  #pauseCount = 0;

  constructor(options: ChildOptions) {
    const { executable, role, env, group, onAnswer, memoryFor, onEnd, onStderr } = options;
    const args = pythonArguments(role);
    const stderrMode = onStderr === undefined ? "inherit" : "pipe";
    const spawnOptions = group && { ...group, detached: !options.isAttached };
    const stdio = ["pipe", "pipe", stderrMode, ...(options.isAttached ? [0, 1] : [])] as const;
    this.#child = withoutReadAhead(
      () => spawn(executable, args, { ...spawnOptions, stdio: [...stdio], env }) as Child,
    );
    const reader = new AnswerReader(onAnswer, memoryFor, options.onLineFrame);
    this.#child.stdout.on("data", (bytes: Buffer) => {
      try {
        reader.push(bytes);
      } catch (error) {
        this.kill();
        onEnd(String(error));
      }
    });
    this.#child.stderr?.on("data", (bytes: Buffer) => onStderr?.(bytes));
    this.#child.stdin.on("error", () => {});
    this.#child.on("error", ({ message }) => onEnd(`cannot be started: ${message}`));
    // Do not wait for "close" with user code, whose subprocesses may keep the streams open.
    const endEvent = group === undefined ? "close" : "exit";
    this.#child.on(endEvent, (code, signal) => onEnd(`has ended (${signal ?? code})`));
  }

  get pid(): number | undefined {
    return this.#child.pid;
  }

  /** Sets whether the child keeps this process alive. */
  keepAlive(shouldKeepAlive: boolean): void {
    const { stdin, stdout, stderr } = this.#child;
    // Node implements these pipes as sockets.
    for (const handle of [this.#child, ...([stdin, stdout, stderr] as (Socket | null)[])]) {
      handle?.[shouldKeepAlive ? "ref" : "unref"]();
    }
  }

  /** Reads nothing for a while, so that what the child writes meanwhile is then read at once. */
  restFor(ms: number): Promise<void> {
    return this.pauseUntil(sleep(ms));
  }

  async pauseUntil(end: Promise<void>): Promise<void> {
    const { stdout, stderr } = this.#child;
    this.#pauseCount += 1;
    stdout.pause();
    stderr?.pause();
    await end;
    this.#pauseCount -= 1;
    if (this.#pauseCount > 0) return;
    stderr?.resume();
    stdout.resume();
  }

  /** Sends one request. Large pieces are not copied. */
  write(pieces: readonly Uint8Array[]): void {
    const head = encodePiecesHeader(pieces);
    const size = Buffer.alloc(8);
    const bytes = pieces.reduce((sum, { byteLength }) => sum + byteLength, head.byteLength);
    size.writeBigUInt64LE(BigInt(bytes));
    this.#child.stdin.cork();
    let small = [size, head];
    for (const piece of pieces) {
      if (piece.byteLength < pythonLimits.joinedBytes) small.push(piece);
      else {
        this.#child.stdin.write(Buffer.concat(small));
        this.#child.stdin.write(piece);
        small = [];
      }
    }
    this.#child.stdin.write(Buffer.concat(small));
    this.#child.stdin.uncork();
  }

  writeToLine(kind: number, data: Uint8Array): void {
    const head = Buffer.alloc(8);
    head.writeUIntLE(data.length, 0, 6);
    head[7] = kind;
    this.#child.stdin.cork();
    this.#child.stdin.write(head);
    this.#child.stdin.write(data);
    this.#child.stdin.uncork();
  }

  /** Calls `then` once the child can read all that was written, or never will. */
  afterWrites(then: () => void): void {
    if (this.#child.stdin.writableLength === 0) then();
    else this.#child.stdin.write("", () => then());
  }

  /** Closes the child's stdin, to signal that there are no more requests. */
  end(): void {
    this.#child.stdin.end();
  }

  kill(signal: NodeJS.Signals = "SIGKILL"): void {
    this.#child.kill(signal);
  }
}

/** Splits a byte stream into answers, copying each once into its own buffer. */
export class AnswerReader {
  readonly #onAnswer: (answer: Uint8Array) => void;
  readonly #memoryFor: ChildOptions["memoryFor"];
  readonly #onLineFrame: ChildOptions["onLineFrame"];
  #kind = 0;
  readonly #head = Buffer.alloc(8);
  #headBytes = 0;
  #answer: Uint8Array | undefined;
  #filledBytes = 0;

  constructor(
    onAnswer: (answer: Uint8Array) => void,
    memoryFor?: ChildOptions["memoryFor"],
    onLineFrame?: ChildOptions["onLineFrame"],
  ) {
    this.#onLineFrame = onLineFrame;
    this.#memoryFor = memoryFor;
    this.#onAnswer = onAnswer;
  }

  /** @throws PythonError if an answer has an invalid length */
  push(bytes: Uint8Array): void {
    let at = 0;
    while (at < bytes.byteLength) {
      const rest = bytes.subarray(at);
      at += this.#answer === undefined ? this.#readHead(rest) : this.#readBody(rest, this.#answer);
    }
  }

  #readHead(bytes: Uint8Array): number {
    const copiedBytes = Math.min(8 - this.#headBytes, bytes.byteLength);
    this.#head.set(bytes.subarray(0, copiedBytes), this.#headBytes);
    this.#headBytes += copiedBytes;
    if (this.#headBytes < 8) return copiedBytes;
    this.#kind = this.#onLineFrame ? (this.#head[7] as number) : 0;
    if (this.#kind !== 0) this.#head[7] = 0;
    const size = this.#head.readUInt32LE(0) + this.#head.readUInt32LE(4) * 2 ** 32;
    const memory = this.#kind === 0 ? this.#memoryFor?.() : undefined;
    if (size > pythonLimits.answerBytes || (memory !== undefined && memory.length !== size)) {
      throw new PythonError("PYTHON_FAILED", `an answer claims to have ${size} bytes`);
    }
    this.#headBytes = 0;
    this.#filledBytes = 0;
    this.#answer = memory ?? new Uint8Array(size);
    if (size === 0) this.#finish(this.#answer);
    return copiedBytes;
  }

  #readBody(bytes: Uint8Array, answer: Uint8Array): number {
    const copiedBytes = Math.min(answer.byteLength - this.#filledBytes, bytes.byteLength);
    answer.set(bytes.subarray(0, copiedBytes), this.#filledBytes);
    this.#filledBytes += copiedBytes;
    if (this.#filledBytes === answer.byteLength) this.#finish(answer);
    return copiedBytes;
  }

  #finish(answer: Uint8Array): void {
    this.#answer = undefined;
    if (this.#kind === 0) this.#onAnswer(answer);
    else this.#onLineFrame?.(this.#kind, answer);
  }
}

/** The size of the header, which holds the number of pieces and their lengths. */
const headBytes = (count: number): number => 4 + 8 * count;

/**
 * Splits a message into its pieces, without copying.
 *
 * @throws PythonError if the message is malformed
 */
export function splitPieces(bytes: Uint8Array): Uint8Array[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (bytes.byteLength < 4) throw malformedError("it is too short");
  const count = view.getUint32(0, true);
  if (count > pythonLimits.pieces) throw malformedError(`it claims to have ${count} pieces`);
  let at = headBytes(count);
  if (bytes.byteLength < at) throw malformedError("its head is cut off");
  const pieces: Uint8Array[] = [];
  for (let i = 0; i < count; i++) {
    const end = at + Number(view.getBigUint64(4 + 8 * i, true));
    if (end > bytes.byteLength) throw malformedError("its pieces are cut off");
    pieces.push(bytes.subarray(at, end));
    at = end;
  }
  return pieces;
}

/** Returns the header to write before the pieces. */
export function encodePiecesHeader(pieces: readonly Uint8Array[]): Uint8Array {
  const head = new Uint8Array(headBytes(pieces.length));
  const view = new DataView(head.buffer);
  view.setUint32(0, pieces.length, true);
  for (const [i, { byteLength }] of pieces.entries()) {
    view.setBigUint64(4 + 8 * i, BigInt(byteLength), true);
  }
  return head;
}

function malformedError(reason: string): PythonError {
  return new PythonError("PYTHON_FAILED", `Python's answer cannot be read: ${reason}`);
}
