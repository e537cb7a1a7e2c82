// The Python package runs `acme serve` and reads its answers and events as lines of JSON. `AnswerWriter` writes
// these lines. Write errors are ignored: if the reader has exited, stdin closes too, which stops the server.
import { Socket } from "node:net";
import type { Writable } from "node:stream";
import type { ServeEvent } from "@acme/protocol";
import { commandLimits } from "../limits.js";

type ValueMetadata = Omit<Extract<ServeEvent, { event: "value" }>, "event">;

export class AnswerWriter {
  readonly #stream: Writable;

  /** @param fd - the pipe to write to; stdout if undefined */
  constructor(fd: number | undefined) {
    this.#stream = fd === undefined ? process.stdout : new Socket({ fd, readable: false });
    this.#stream.on("error", () => {});
  }

  /** Resolves once the line is in the pipe, so that a slow reader holds up a fast writer. */
  write(line: object): Promise<void> {
    return new Promise((resolve) => {
      this.#stream.write(`${JSON.stringify(line)}\n`, () => resolve());
      this.#stream.uncork();
    });
  }

  /** Collects the small events of one turn in one write, since each write wakes the reader. */
  async #writeBuffered(event: ServeEvent): Promise<void> {
    const stream = this.#stream;
    if (stream.writableLength >= commandLimits.servedPieceBytes) return this.write(event);
    if (stream.writableCorked === 0) {
      stream.cork();
      setImmediate(() => stream.uncork());
    }
    stream.write(`${JSON.stringify(event)}\n`);
  }

  send(event: ServeEvent): Promise<void> {
    return this.write(event);
  }

  /** Sends a pickled result in pieces, as `bytes` events, and then a `value` event that completes it. */
  async sendValue(pickle: Uint8Array, metadata: ValueMetadata): Promise<void> {
    const bytes = Buffer.from(pickle.buffer, pickle.byteOffset, pickle.byteLength);
    const { servedPieceBytes } = commandLimits;
    for (let at = 0; at < bytes.length; at += servedPieceBytes) {
      await this.#writeBuffered({
        event: "bytes",
        base64: bytes.toString("base64", at, at + servedPieceBytes),
      });
    }
    await this.#writeBuffered({ event: "value", ...metadata });
  }
}
