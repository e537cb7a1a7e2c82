// What the worker's control thread and an executor tell each other: commands one way, reports the
// other, several in one batch. The same for threads and child processes: a batch is posted as it
// is, or goes through a pipe in dask's framing. Results of quick tasks come through cells instead
// (cells.ts).

import type { Security } from "@acme/comm";
import {
  assert,
  FrameParser,
  frameHeader,
  Pickled,
  Serialized,
  WireFormatError,
} from "@acme/protocol";
import type { ExecutionId, FailedOutcome } from "../core/events.js";

/** How the frames of a value are to be read. */
export const valueForms = Object.freeze({
  /** All are the value codec's. */
  acme: 0,
  /** The first one is the header of a `Serialized`. */
  serialized: 1,
  /** The first one is the header of a `Pickled`. */
  pickled: 2,
});

/** A value as frames. Our own need no header; those of Python's peers keep theirs. */
export interface FormedValue {
  readonly form: (typeof valueForms)[keyof typeof valueForms];
  readonly frames: readonly Uint8Array[];
}

/** Takes a payload apart. */
export function formed(payload: Serialized | Pickled): FormedValue {
  if (payload instanceof Serialized && payload.isAcme) {
    return { form: valueForms.acme, frames: payload.frames };
  }
  const form = payload instanceof Pickled ? valueForms.pickled : valueForms.serialized;
  return { form, frames: [payload.headerBytes, ...payload.frames] };
}

/** Puts a payload together again. */
export function payloadOf({ form, frames }: FormedValue): Serialized | Pickled {
  if (form === valueForms.acme || frames.length === 0) return Serialized.acme(frames);
  const [header, ...payload] = frames as [Uint8Array, ...Uint8Array[]];
  return form === valueForms.pickled
    ? new Pickled(header, payload)
    : new Serialized(header, payload);
}

/** Number of a template on this worker: short, unlike its id; counts from 1. */
export type TemplateNumber = number;
/** In the place of a template: the task is what a Python client described. */
export const noTemplate = 0;

/** The value of an input; runs of the same batch refer to it by its number in the batch. */
export interface InputCommand extends FormedValue {
  readonly type: "input";
  readonly key: string;
  /** One run uses it, and nobody else sees its large frames: they need no copy. */
  readonly own: boolean;
}

export interface RunCommand {
  readonly type: "run";
  readonly executionId: ExecutionId;
  /** The place of its state in memory both sides see; -1: there is none. */
  readonly cell: number;
  readonly key: string;
  readonly template: TemplateNumber;
  /** Numbers of inputs that came earlier in this batch. */
  readonly inputs: readonly number[];
  /** The devices that are reserved for it. */
  readonly gpus?: readonly string[];
  /** The row of the call, then its large buffers; or the header and frames of a run spec. */
  readonly frames: readonly Uint8Array[];
}

/** The cluster that this worker belongs to, as a task may connect to it. */
export interface ClusterContact {
  readonly address: string;
  readonly security: Security | undefined;
}

/** A signal from outside, which other processes of the job may have got too. */
export interface JobSignal {
  readonly name: string;
  /** By `Date.now()`. */
  readonly atMs: number;
}

export type Command =
  | { type: "learn"; template: TemplateNumber; frames: readonly Uint8Array[] }
  | { type: "forget"; template: TemplateNumber }
  | InputCommand
  | RunCommand
  | { type: "cancel"; executionId: ExecutionId }
  /** It has a slot again after a task has seceded; the runs before this were all taken back. */
  | { type: "rejoin" }
  /** The executor is to end the processes that it keeps, as before it is ended itself. */
  | { type: "end-processes" }
  /** The answer to `asks-end-processes`. */
  | { type: "processes-ended" }
  /** The answer to a report that asks for it. */
  | { type: "cluster"; contact: ClusterContact }
  /** Likewise: the latest signal that the worker got. */
  | { type: "signal"; signal: JobSignal | null };

/** What a task returned, with what the scheduler wants to know about it. */
export interface Result extends FormedValue {
  readonly typename: string;
  readonly startMs: number;
  readonly stopMs: number;
}

export interface ErrorReport
  extends FormedValue,
    Omit<FailedOutcome, "death" | "exception" | "traceback"> {
  readonly executionId: ExecutionId;
}

export type Report =
  /** Code is loaded, executions can come. */
  | { type: "ready" }
  | ({ type: "ok"; executionId: ExecutionId } & Result)
  | ErrorReport
  /**
   * `aborted`: it ended after it had been told to stop. `outdated`: not begun, since modules that
   * it needs were edited after the executor had loaded them.
   */
  | { type: "rescheduled" | "aborted" | "outdated" | "seceded"; executionId: ExecutionId }
  /** A task wants to connect to the cluster that runs it. */
  | { type: "asks-cluster" }
  | { type: "asks-signal" }
  /** A task wants all executors of the worker to end the processes that they keep. */
  | { type: "asks-end-processes" }
  /** A cancelled task needs this long to stop its programs. */
  | { type: "cleans-up"; executionId: ExecutionId; ms: number }
  /** It keeps processes between tasks that need this long to end; null: none any more. */
  | { type: "keeps-processes"; ms: number | null }
  /** Something failed outside of any task; told once, the executor is replaced after it. */
  | { type: "stray"; text: string }
  /** Not to be given further executions: its state is doubtful. Nothing runs in it any more. */
  | { type: "spoilt" };

/** Several messages on their way: each as JSON, with the lengths of its frames in their place. */
export interface Batch {
  text: string;
  /** All small frames, end to end. */
  bytes: Uint8Array;
  /** The large ones, in memory of their own. */
  large: Uint8Array[];
}

/** Stands for the length of a large frame. */
const isLarge = -1;

/** User code may post to the same port; only batches are ours. */
export function isBatch(message: unknown): message is Batch {
  if (typeof message !== "object" || message === null) return false;
  const { text, bytes, large } = message as Partial<Batch>;
  return typeof text === "string" && bytes instanceof Uint8Array && Array.isArray(large);
}

/** How a large frame leaves: shared with another thread, or as it is through a pipe. */
export type Share = (frame: Uint8Array) => Uint8Array;

/** A copy of a frame in memory that other threads see. */
export const shareCopy: Share = (frame) => {
  const shared = new Uint8Array(new SharedArrayBuffer(frame.byteLength));
  shared.set(frame);
  return shared;
};

/** For frames that nobody writes to any more: one that lies in such memory needs no copy. */
export const shareFrame: Share = (frame) =>
  frame.buffer instanceof SharedArrayBuffer ? frame : shareCopy(frame);

/** Leaves a frame where it is: a pipe reads it from there. */
export const passFrame: Share = (frame) => frame;

/** Collects one batch; what is written is read back in the same order. */
export class BatchWriter {
  readonly #share: Share;
  readonly #largeBytes: number;
  #messages: object[] = [];
  #small: Uint8Array[] = [];
  #smallBytes = 0;
  #large: Uint8Array[] = [];

  /** @param largeBytes - frames of at least this size are not copied together */
  constructor(share: Share, largeBytes: number) {
    this.#share = share;
    this.#largeBytes = largeBytes;
  }

  get isEmpty(): boolean {
    return this.#messages.length === 0;
  }

  add(message: Command | Report): void {
    const frames = "frames" in message && message.frames.map((frame) => this.#place(frame));
    this.#messages.push(frames ? { ...message, frames } : message);
  }

  #place(frame: Uint8Array): number {
    if (frame.byteLength >= this.#largeBytes) {
      this.#large.push(this.#share(frame));
      return isLarge;
    }
    this.#small.push(frame);
    this.#smallBytes += frame.byteLength;
    return frame.byteLength;
  }

  /** The batch; the writer is empty afterwards. Its `bytes` own their memory. */
  take(): Batch {
    const bytes = new Uint8Array(this.#smallBytes);
    let at = 0;
    for (const frame of this.#small) {
      bytes.set(frame, at);
      at += frame.byteLength;
    }
    const batch = { text: JSON.stringify(this.#messages), bytes, large: this.#large };
    this.#messages = [];
    this.#small = [];
    this.#smallBytes = 0;
    this.#large = [];
    return batch;
  }
}

/** The messages of a batch, in order. Small frames are views of it. */
export function readBatch<Message extends Command | Report>(batch: Batch): Message[] {
  const { text, bytes, large } = batch;
  let at = 0;
  let nextLarge = 0;
  const frameOf = (length: number): Uint8Array => {
    if (length === isLarge) {
      const frame = large[nextLarge++];
      assert(frame !== undefined, "a batch has fewer large frames than its messages need");
      return frame;
    }
    at += length;
    assert(at <= bytes.byteLength, "a batch has too few bytes");
    return bytes.subarray(at - length, at);
  };
  const messageOf = (one: { frames?: number[] }): object =>
    one.frames ? { ...one, frames: one.frames.map(frameOf) } : one;
  return JSON.parse(text).map(messageOf);
}

/** Where frames are written to; both ends of a pipe hold a socket. */
export interface ByteSink {
  cork(): void;
  uncork(): void;
  write(bytes: Uint8Array): boolean;
}

/** Writes one batch into a pipe. */
export function writeBatch(sink: ByteSink, { text, bytes, large }: Batch): void {
  const frames = [new TextEncoder().encode(text), bytes, ...large];
  sink.cork();
  sink.write(frameHeader(frames));
  for (const frame of frames) if (frame.byteLength > 0) sink.write(frame);
  sink.uncork();
}

/** A parser that gives each batch of a pipe. `allocate` makes the memory of large frames. */
export function batchParser(
  onBatch: (batch: Batch) => void,
  allocate?: (byteLength: number) => Uint8Array,
): FrameParser {
  const onMessage = ([text, bytes, ...large]: Uint8Array[]) => {
    if (text === undefined || bytes === undefined) {
      throw new WireFormatError("a message of an executor process lacks its frames");
    }
    onBatch({ text: new TextDecoder().decode(text), bytes, large });
  };
  return new FrameParser({ onMessage, allocate });
}
