// The batched messages between the control thread and an executor: commands to the executor, and reports
// from it. A batch is posted to a thread, or sent to a child process through a pipe in Dask's framing.
// Small results of threads use shared memory instead (cells.ts).
//
// In order: values as frames (byte arrays), the `Command` and `Report` types, and how a `Batch` is written
// (`BatchWriter`, `writeBatch`) and read (`readBatch`, `batchParser`).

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
  /** All frames are in acme's value format. */
  acme: 0,
  /** The first frame is the header of a `Serialized`. */
  serialized: 1,
  /** The first frame is the header of a `Pickled`. */
  pickled: 2,
});

/** A value as frames. Values from Python keep their header, and acme's values need none. */
export interface FramedValue {
  readonly form: (typeof valueForms)[keyof typeof valueForms];
  readonly frames: readonly Uint8Array[];
}

/** Converts a payload to frames. */
export function toFrames(payload: Serialized | Pickled): FramedValue {
  if (payload instanceof Serialized && payload.isAcme) {
    return { form: valueForms.acme, frames: payload.frames };
  }
  const form = payload instanceof Pickled ? valueForms.pickled : valueForms.serialized;
  return { form, frames: [payload.headerBytes, ...payload.frames] };
}

/** Rebuilds a payload from frames. */
export function toPayload({ form, frames }: FramedValue): Serialized | Pickled {
  if (form === valueForms.acme || frames.length === 0) return Serialized.acme(frames);
  const [header, ...payload] = frames as [Uint8Array, ...Uint8Array[]];
  return form === valueForms.pickled
    ? new Pickled(header, payload)
    : new Serialized(header, payload);
}

/** A short, worker-local number for a template (a function that many tasks share), starting at 1. */
export type TemplateNumber = number;
/** The template number of a task from a Python client. */
export const noTemplate = 0;

/** An input value. Runs in the same batch refer to it by its index. */
export interface InputCommand extends FramedValue {
  readonly type: "input";
  readonly key: string;
  /** Whether a single run has exclusive use of the frames, so that they need not be copied. */
  readonly own: boolean;
}

export interface RunCommand {
  readonly type: "run";
  readonly executionId: ExecutionId;
  /** The index of the run's shared memory cell, or -1 if it has none. */
  readonly cell: number;
  readonly key: string;
  readonly template: TemplateNumber;
  /** The indexes of inputs sent earlier in this batch. */
  readonly inputs: readonly number[];
  /** The GPUs reserved for the run. */
  readonly gpus?: readonly string[];
  /** The call's encoded arguments, then their large buffers. For a Python client's task, its serialized run spec. */
  readonly frames: readonly Uint8Array[];
}

/** The address and credentials with which a task can connect to its cluster. */
export interface ClusterContact {
  readonly address: string;
  readonly security: Security | undefined;
}

/** A signal that the worker received, and that other processes of the job may have received too. */
export interface JobSignal {
  readonly name: string;
  /** The time of receipt, from `Date.now()`. */
  readonly atMs: number;
}

export type Command =
  | { type: "learn"; template: TemplateNumber; frames: readonly Uint8Array[] }
  | { type: "forget"; template: TemplateNumber }
  | InputCommand
  | RunCommand
  | { type: "cancel"; executionId: ExecutionId }
  /** The executor has a slot again after a secession. All earlier runs have been retracted. */
  | { type: "rejoin" }
  /** Tells the executor to stop the processes that it keeps between tasks. */
  | { type: "end-processes"; mayStay: boolean }
  /** The answer to `asks-cluster`. */
  | { type: "cluster"; contact: ClusterContact; slotNumber: number }
  /** The answer to `asks-signal`, with the worker's latest signal. */
  | { type: "signal"; signal: JobSignal | null };

/** A task's result, with the metadata for the scheduler. */
export interface Result extends FramedValue {
  readonly typename: string;
  readonly startMs: number;
  readonly stopMs: number;
}

export interface ErrorReport
  extends FramedValue,
    Omit<FailedOutcome, "death" | "exception" | "traceback"> {
  readonly executionId: ExecutionId;
}

export type Report =
  /** The executor has started and accepts executions. */
  | { type: "ready" }
  | ({ type: "ok"; executionId: ExecutionId } & Result)
  | ErrorReport
  /** `aborted` means that the run ended after being cancelled. */
  | { type: "rescheduled" | "aborted" | "seceded"; executionId: ExecutionId }
  /** The run needs a new executor, for example because modules were edited after this one loaded them. */
  | { type: "outdated"; executionId: ExecutionId; reason: string }
  /** A task has an event for the scheduler's log. */
  | { type: "logged"; topic: string; frames: readonly Uint8Array[] }
  /** A task wants to connect to the cluster that runs it. */
  | { type: "asks-cluster" }
  | { type: "asks-signal" }
  /** The answer to `end-processes` with `mayStay`: those that do not stay have exited. */
  | { type: "processes-settled" }
  /** A task wants to be the last one that this worker starts. */
  | { type: "asks-retire" }
  /** A cancelled task needs this long to stop its programs. */
  | { type: "cleans-up"; executionId: ExecutionId; ms: number }
  /** How long the executor's kept processes need to exit, or null if none remain. */
  | { type: "keeps-processes"; ms: number | null }
  /** An error occurred outside any task. The executor is then replaced. */
  | { type: "stray"; text: string }
  /** The executor's state is unreliable. It has stopped running tasks and must not be given more. */
  | { type: "spoilt" };

/** Several messages as JSON, with each frame replaced by its length. */
export interface Batch {
  text: string;
  /** The small frames, concatenated. */
  bytes: Uint8Array;
  /** The large frames, each in its own buffer. */
  large: Uint8Array[];
}

/** The placeholder length of a large frame. */
const largeFrameMarker = -1;

/** Recognises batches, because user code may post other messages to the same port. */
export function isBatch(message: unknown): message is Batch {
  if (typeof message !== "object" || message === null) return false;
  const { text, bytes, large } = message as Partial<Batch>;
  return typeof text === "string" && bytes instanceof Uint8Array && Array.isArray(large);
}

/** Prepares a large frame for sending, either through shared memory or through a pipe. */
export type FrameSharer = (frame: Uint8Array) => Uint8Array;

/** Copies a frame into shared memory. */
export const shareCopy: FrameSharer = (frame) => {
  const shared = new Uint8Array(new SharedArrayBuffer(frame.byteLength));
  shared.set(frame);
  return shared;
};

/** Like `shareCopy`, but reuses a frame that is already shared. The frame must not be modified afterwards. */
export const shareFrame: FrameSharer = (frame) =>
  frame.buffer instanceof SharedArrayBuffer ? frame : shareCopy(frame);

/** Returns the frame unchanged, for writing to a pipe. */
export const passFrame: FrameSharer = (frame) => frame;

/** Collects messages into a batch, preserving their order. */
export class BatchWriter {
  readonly #share: FrameSharer;
  readonly #largeBytes: number;
  #messages: object[] = [];
  #smallFrames: Uint8Array[] = [];
  #smallBytes = 0;
  #largeFrames: Uint8Array[] = [];

  /** @param largeBytes - frames of at least this size are sent separately */
  constructor(share: FrameSharer, largeBytes: number) {
    this.#share = share;
    this.#largeBytes = largeBytes;
  }

  get isEmpty(): boolean {
    return this.#messages.length === 0;
  }

  add(message: Command | Report): void {
    const frames = "frames" in message && message.frames.map((frame) => this.#addFrame(frame));
    this.#messages.push(frames ? { ...message, frames } : message);
  }

  #addFrame(frame: Uint8Array): number {
    if (frame.byteLength >= this.#largeBytes) {
      this.#largeFrames.push(this.#share(frame));
      return largeFrameMarker;
    }
    this.#smallFrames.push(frame);
    this.#smallBytes += frame.byteLength;
    return frame.byteLength;
  }

  /** Returns the batch and resets the writer. The batch's `bytes` have their own buffer. */
  take(): Batch {
    const bytes = new Uint8Array(this.#smallBytes);
    let offset = 0;
    for (const frame of this.#smallFrames) {
      bytes.set(frame, offset);
      offset += frame.byteLength;
    }
    const batch = { text: JSON.stringify(this.#messages), bytes, large: this.#largeFrames };
    this.#messages = [];
    this.#smallFrames = [];
    this.#smallBytes = 0;
    this.#largeFrames = [];
    return batch;
  }
}

/** Decodes a batch's messages. Small frames are views into the batch. */
export function readBatch<Message extends Command | Report>(batch: Batch): Message[] {
  const { text, bytes, large } = batch;
  let offset = 0;
  let nextLarge = 0;
  const nextFrame = (length: number): Uint8Array => {
    if (length === largeFrameMarker) {
      const frame = large[nextLarge++];
      assert(frame !== undefined, "a batch has fewer large frames than its messages need");
      return frame;
    }
    offset += length;
    assert(offset <= bytes.byteLength, "a batch has too few bytes");
    return bytes.subarray(offset - length, offset);
  };
  const restoreFrames = (message: { frames?: number[] }): object =>
    message.frames ? { ...message, frames: message.frames.map(nextFrame) } : message;
  return JSON.parse(text).map(restoreFrames);
}

/** The socket methods needed to write a batch. */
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

/** Returns a parser for the batches from a pipe. `allocate` provides the buffers for large frames. */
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
