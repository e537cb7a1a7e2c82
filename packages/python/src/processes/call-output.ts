// Divides what a Python process prints among the calls of a batch. Python runs ahead of the worker, and
// prints a marker between two calls.
import { randomUUID } from "node:crypto";

/**
 * One per process. `push` receives all its output: that of the current call is written at once, and that of later
 * calls is buffered until `next()` or `end()`.
 */
export class CallOutput {
  /** The separator between calls. It has a single NUL at its start, which normal text does not contain. */
  readonly marker = `\0${randomUUID()}`;
  /** The number of bytes that the current call has printed. */
  bytes = 0;
  readonly #markerBytes = Buffer.from(this.marker);
  readonly #write: (bytes: Buffer) => void;
  /** The output of each later call that has begun. */
  #laterOutputs: Buffer[][] = [];
  /** The end of the last chunk, if that may be the beginning of a marker. */
  #partialMarker: Buffer | undefined;

  /** @param write - receives the output of the current call */
  constructor(write: (bytes: Buffer) => void) {
    this.#write = write;
  }

  /** Whether the marker after the current call has arrived. */
  get isComplete(): boolean {
    return this.#laterOutputs.length > 0;
  }

  /** Whether the marker after the next call has arrived too. */
  get isNextComplete(): boolean {
    return this.#laterOutputs.length > 1;
  }

  push(chunk: Buffer): void {
    const marker = this.#markerBytes;
    let rest = this.#partialMarker ? Buffer.concat([this.#partialMarker, chunk]) : chunk;
    let from = 0;
    for (let at = rest.indexOf(marker); at >= 0; at = rest.indexOf(marker, from)) {
      if (at > from) this.#add(rest.subarray(from, at));
      this.#laterOutputs.push([]);
      from = at + marker.length;
    }
    rest = rest.subarray(from);
    const lastNulIndex = rest.lastIndexOf(0);
    const mayBeMarker = lastNulIndex >= 0 && marker.indexOf(rest.subarray(lastNulIndex)) === 0;
    this.#partialMarker = mayBeMarker ? rest.subarray(lastNulIndex) : undefined;
    this.#add(mayBeMarker ? rest.subarray(0, lastNulIndex) : rest);
  }

  /** Advances to the next call, and writes its buffered output. */
  next(): void {
    this.bytes = 0;
    for (const bytes of this.#laterOutputs.shift() ?? []) this.#emit(bytes);
  }

  /** Ends a batch. No further marker will come, so everything belongs to the current call. */
  end(): void {
    const rest = [
      ...this.#laterOutputs.flat(),
      ...(this.#partialMarker ? [this.#partialMarker] : []),
    ];
    this.#laterOutputs = [];
    this.#partialMarker = undefined;
    for (const bytes of rest) this.#emit(bytes);
  }

  #add(bytes: Buffer): void {
    if (bytes.length === 0) return;
    const laterOutput = this.#laterOutputs.at(-1);
    if (laterOutput === undefined) this.#emit(bytes);
    else laterOutput.push(bytes);
  }

  #emit(bytes: Buffer): void {
    this.bytes += bytes.length;
    this.#write(bytes);
  }
}
