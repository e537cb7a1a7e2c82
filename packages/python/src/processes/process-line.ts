// The slot's part of a line (see `line-frames.ts`): relays frames between one Python process and the user's program.
// Messages and log records travel on the process's wire. Its stdout and stderr are two named pipes that it creates,
// since a wrapper script may pass on no further descriptors. `line.py` is the other side.
import { randomInt } from "node:crypto";
import { constants, openSync } from "node:fs";
import { Socket } from "node:net";
import { constants as osConstants } from "node:os";
import { type LineFrame, lineKinds } from "@acme/protocol";
import { deferred, signalGroup } from "@acme/runtime";
import { pythonLimits } from "../limits.js";
import type { PythonChild } from "./python-child.js";

/** Passes frames towards the program. Returns a promise if the sender must wait for it before it sends more. */
export type LineSender = (frames: readonly LineFrame[]) => Promise<void> | undefined;

/** Where the lines of one program meet. */
export interface LineHub {
  /** @param receive - gets the program's frames for this line, until an `end` is sent */
  connect(line: number, receive: (frame: LineFrame) => void): LineSender;
}

/** Connects the line of a process to its surroundings. */
export interface LineOptions {
  readonly hub: LineHub;
  readonly hasOutput: boolean;
  /** Whether the process may have cached a file that has changed before this round. */
  readonly isOutdatedIn: (round: number) => boolean;
  /** Called when the map has no further calls. */
  readonly onClose: () => void;
  /** Called if the program can no longer be reached. */
  readonly onLost: () => void;
}

const noData = new Uint8Array(0);
const newline = 10;

/** Calls `then` once everything that is now in a pipe has been read. This turn may have polled it already. */
const afterFullPoll = (then: () => void): void => void setImmediate(() => setImmediate(then));

export class ProcessLine {
  /** Until then SIGINT is dropped, since it would end the process or fail its initializer. */
  isLoaded = false;
  readonly #opened = deferred<void>();
  /** Resolves once the program's hub knows the line, and so will wait for its end, or once the line is lost. */
  readonly opened = this.#opened.promise;
  /** Random, since the processes of a program are on several machines. */
  readonly #id = randomInt(1, 2 ** 48);
  readonly #child: PythonChild;
  readonly #options: LineOptions;
  readonly #log: (bytes: Buffer) => void;
  readonly #sender: LineSender;
  #pipes: Socket[] = [];
  readonly #outputs = [lineKinds.stdout, lineKinds.stderr].map(
    (kind) => new WholeLines((data) => this.#send([{ kind, line: this.#id, data }])),
  ) as [WholeLines, WholeLines];
  /** Frames from the wire that wait for the output which was printed before them. */
  #waiting: LineFrame[] = [];
  #isPassing = false;
  /** Set while the program is behind, and nothing is read. */
  #blocked: Promise<void> | undefined;
  #resting: Promise<void> | undefined;
  /** The messages since `sinceMs` that the program has not replied to. */
  #rush = { sinceMs: 0, count: 0 };
  #ended: Promise<void> | undefined;
  #hasSentEnd = false;

  /** @param log - also gets the output, for the message of a crash */
  constructor(child: PythonChild, options: LineOptions, log: (bytes: Buffer) => void) {
    this.#child = child;
    this.#options = options;
    this.#log = log;
    this.#sender = options.hub.connect(this.#id, (frame) => this.#fromProgram(frame));
    this.#send([{ kind: lineKinds.open, line: this.#id, data: noData }]);
  }

  fromProcess(kind: number, data: Uint8Array): void {
    if (kind === lineKinds.open) this.#openPipes(Buffer.from(data).toString().split("\0"));
    else if (kind === lineKinds.record) {
      // The process has waited until its earlier output was read.
      this.#pass([{ kind, line: this.#id, data }]);
    } else {
      this.#waiting.push({ kind, line: this.#id, data });
      this.#passSoon();
    }
  }

  /** Takes what arrives on the process's original stderr. Without the pipes, that is all of its output. */
  fromStderr(bytes: Buffer): void {
    if (this.#options.hasOutput) this.#outputs[this.#pipes.length > 0 ? 1 : 0].push(bytes);
  }

  /** Ends the line, after all that the process has written so far. */
  end(): Promise<void> {
    this.#ended ??= new Promise((resolve) =>
      this.#afterDrain(() => {
        const end = { kind: lineKinds.end, line: this.#id, data: noData };
        this.#pass([...this.#waiting.splice(0), end]);
        this.#hasSentEnd = true;
        // A worker may exit as soon as this resolves.
        resolve(this.#blocked);
      }),
    );
    return this.#ended;
  }

  #fromProgram({ kind, data }: LineFrame): void {
    if (this.#ended !== undefined) return;
    if (kind === lineKinds.message) {
      const round = new DataView(data.buffer, data.byteOffset).getFloat64(0, true);
      const isOutdated = round >= 0 && this.#options.isOutdatedIn(round);
      this.#rush.count = 0;
      this.#child.writeToLine(kind, isOutdated ? noData : data.subarray(8));
    } else if (kind === lineKinds.sync) {
      this.#child.afterWrites(() => this.#afterDrain(() => this.fromProcess(kind, noData)));
    } else if (kind === lineKinds.signal) {
      if (this.isLoaded || data[0] !== osConstants.signals.SIGINT)
        signalGroup(this.#child.pid, data[0] as number);
    } else if (kind === lineKinds.close) this.#options.onClose();
    else {
      this.#opened.resolve();
      if (kind === lineKinds.end) this.#options.onLost();
    }
  }

  /** Tells the process whether its pipes are visible here. In a container they may not be. */
  #openPipes(paths: readonly string[]): void {
    try {
      for (const [at, path] of paths.entries()) {
        const fd = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
        const pipe = new Socket({ fd, writable: false }).unref().on("error", () => {});
        this.#pipes.push(pipe);
        // The pipe is read until its last writer has closed it, which would otherwise get SIGPIPE.
        pipe.on("data", (bytes: Buffer) => {
          this.#log(bytes);
          this.#outputs[1 - at]?.flush();
          this.#outputs[at]?.push(bytes);
        });
      }
    } catch {
      for (const pipe of this.#pipes.splice(0)) pipe.destroy();
    }
    this.#child.writeToLine(lineKinds.open, Uint8Array.of(this.#pipes.length));
  }

  #passSoon(): void {
    if (this.#isPassing) return;
    this.#isPassing = true;
    setImmediate(() => {
      // Frames that arrive later may follow output that the next poll misses.
      const count = this.#waiting.length;
      this.#afterPoll(() => {
        this.#isPassing = false;
        this.#pass(this.#waiting.splice(0, count));
        if (this.#waiting.length > 0) this.#passSoon();
        this.#restIfRushed(count);
      });
    });
  }

  /** Like `afterFullPoll` for the output, from within `setImmediate`. */
  #afterPoll(then: () => void): void {
    if (this.#blocked) void this.#blocked.then(() => afterFullPoll(then));
    else setImmediate(then);
  }

  /** Calls `then` once all that the process has written so far has been read. */
  #afterDrain(then: () => void): void {
    const pause = this.#blocked ?? this.#resting;
    if (pause) void pause.then(() => this.#afterDrain(then));
    else afterFullPoll(() => (this.#blocked || this.#resting ? this.#afterDrain(then) : then()));
  }

  #pass(frames: readonly LineFrame[]): void {
    for (const output of this.#outputs) output.flush();
    if (frames.length > 0) this.#send(frames);
  }

  /** Lets the messages of quick calls collect, since waking up for one costs more than such a call. */
  #restIfRushed(count: number): void {
    const { lineRestMs, lineRushMessages } = pythonLimits;
    const nowMs = performance.now();
    if (nowMs - this.#rush.sinceMs > lineRestMs) this.#rush = { sinceMs: nowMs, count: 0 };
    this.#rush.count += count;
    if (this.#rush.count < lineRushMessages || this.#resting) return;
    this.#resting = this.#child.restFor(lineRestMs).then(() => {
      this.#resting = undefined;
    });
  }

  #send(frames: readonly LineFrame[]): void {
    const room = this.#hasSentEnd ? undefined : this.#sender(frames);
    if (room === undefined || this.#blocked) return;
    for (const pipe of this.#pipes) pipe.pause();
    this.#blocked = this.#child.pauseUntil(room).then(() => {
      this.#blocked = undefined;
      for (const pipe of this.#pipes) pipe.resume();
    });
  }
}

/** Holds back the unfinished end of a stream for a moment, so that other processes do not print into its line. */
class WholeLines {
  readonly #write: (bytes: Uint8Array) => void;
  #held: Buffer[] = [];
  #heldBytes = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(write: (bytes: Uint8Array) => void) {
    this.#write = write;
  }

  push(bytes: Buffer): void {
    const { unfinishedLineMs, unfinishedLineBytes, atomicPipeBytes } = pythonLimits;
    const end = bytes.lastIndexOf(newline) + 1;
    if (end > 0) {
      this.#held.push(bytes.subarray(0, end));
      this.flush();
    }
    if (end === bytes.length) return;
    this.#held.push(bytes.subarray(end));
    this.#heldBytes += bytes.length - end;
    this.#timer ??= setTimeout(() => this.flush(), unfinishedLineMs).unref();
    if (this.#heldBytes >= unfinishedLineBytes) this.flush();
    // This is a piece of one long write, and not a progress bar.
    else if (bytes.length >= atomicPipeBytes) this.#timer.refresh();
  }

  flush(): void {
    if (this.#held.length === 0) return;
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#heldBytes = 0;
    this.#write(Buffer.concat(this.#held.splice(0)));
  }
}
