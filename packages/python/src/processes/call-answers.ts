// Collects the answers of a Python process that executes calls; `answers.py` is the other side. An answer has these
// pieces: its numbers, its details as JSON if it has any, the pickle of its value, and that pickle's buffers. The
// pickle is empty if it repeats the one before. Large buffers are empty too: Python holds them, or sends each as a
// message of its own after the answer.

import { Serialized } from "@acme/protocol";
import { readPython } from "../values/read-value.js";
import type { ProcessFiles } from "./call-types.js";
import { splitPieces } from "./python-child.js";
import { patternOf, type ValuePattern } from "./value-pattern.js";

/** What only some answers have. */
interface AnswerDetails {
  /** If set, the pickle is JSON that describes an exception. */
  readonly failed?: true;
  readonly isDueToReuse?: boolean;
  readonly isRetiring?: true;
  readonly copiedStates?: Readonly<Record<string, string>>;
  readonly warned?: readonly string[];
  readonly files?: Partial<ProcessFiles> & { readonly writtenBytes?: number };
  readonly large?: readonly (readonly [at: number, bytes: number, isHeld: boolean])[];
  /** The checksums of the held buffers' parts in each file, if Python has written them already. */
  readonly written?: readonly (readonly number[])[];
}

export interface Answer {
  /** The time of the call itself. */
  readonly ms: number;
  readonly cpuMs: number;
  readonly peakBytes: number;
  readonly keptBytes: number;
  /** Whether Python has ended its batch. */
  readonly isLast: boolean;
  readonly details: AnswerDetails;
  readonly body: Uint8Array;
  /** Whether the pickle is that of the answer before. */
  readonly isRepeat: boolean;
  readonly buffers: Uint8Array[];
}

const noDetails: AnswerDetails = {};
const decoder = new TextDecoder();
export const parseJson = (bytes: Uint8Array | undefined) => JSON.parse(decoder.decode(bytes));

/** Whether Python runs no further call until it is told what to do with the buffers of this answer. */
export const awaitsLayout = ({ details }: Answer): boolean =>
  details.written === undefined && details.large?.some(([, , isHeld]) => isHeld) === true;

/** Receives the process's messages in `push`, and hands out whole answers in order. */
export class CallAnswers {
  readonly #complete: Answer[] = [];
  /** An answer, and the positions of its buffers that have not arrived. */
  #partial: { readonly answer: Answer; readonly missing: number[] } | undefined;
  #lastBody: Uint8Array | undefined;
  #pattern: { readonly body: Uint8Array; readonly fill: ValuePattern | undefined } | undefined;

  /** The oldest answer that has not been taken. */
  get next(): Answer | undefined {
    return this.#complete[0];
  }

  shift(): Answer | undefined {
    return this.#complete.shift();
  }

  /** @throws PythonError if the message is malformed */
  push(message: Uint8Array): void {
    if (this.#partial === undefined) {
      const answer = this.#parse(message);
      const missing = answer.details.large?.flatMap(([at, , isHeld]) => (isHeld ? [] : at));
      if (missing?.length) this.#partial = { answer, missing };
      else this.#complete.push(answer);
      return;
    }
    const { answer, missing } = this.#partial;
    answer.buffers[missing.shift() as number] = message;
    if (missing.length > 0) return;
    this.#partial = undefined;
    this.#complete.push(answer);
  }

  #parse(message: Uint8Array): Answer {
    const pieces = splitPieces(message);
    const [head, details, sentBody] = pieces as [Uint8Array, Uint8Array, Uint8Array];
    const numbers = new DataView(head.buffer, head.byteOffset, head.length);
    const isRepeat = sentBody.length === 0;
    if (!isRepeat) this.#lastBody = sentBody;
    return {
      ms: numbers.getFloat64(0, true),
      cpuMs: numbers.getFloat64(8, true),
      peakBytes: numbers.getFloat64(16, true),
      keptBytes: numbers.getFloat64(24, true),
      isLast: head[32] === 1,
      details: details.length === 0 ? noDetails : parseJson(details),
      body: this.#lastBody as Uint8Array,
      isRepeat,
      // A copy is aligned, so that an array can be a view of it.
      buffers: pieces.slice(3).map((piece) => Buffer.from(piece)),
    };
  }

  /** Returns the value of a successful answer, whose held buffers have been replaced by placeholders. */
  valueOf({ body, isRepeat, buffers }: Answer): unknown {
    const isKnown = this.#pattern?.body === body;
    if (isKnown && this.#pattern?.fill) return this.#pattern.fill(buffers);
    const frames = [body, ...buffers];
    const value = readPython(new Serialized({ serializer: "pickle", writeable: [] }, frames));
    if (isRepeat && !isKnown) this.#pattern = { body, fill: patternOf(value, buffers) };
    return value;
  }
}
