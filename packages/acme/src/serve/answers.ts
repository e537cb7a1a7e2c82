// The Python package runs `acme serve` and reads its answers and events as lines of JSON. `AnswerWriter` writes
// these lines. Write errors are ignored: if the reader has exited, stdin closes too, which stops the server.
import { Socket } from "node:net";
import type { Writable } from "node:stream";
import type { ServeEvent, ValueData } from "@acme/protocol";
import { commandLimits } from "../limits.js";

type ValueEvent = Extract<ServeEvent, { event: "value" }>;

interface SentValue extends Pick<ValueEvent, "position" | "isTrusted" | "ms" | "isReplayed"> {
  readonly data: ValueData;
}

export class AnswerWriter {
  readonly #stream: Writable;

  /** @param fd - the pipe to write to; stdout if undefined */
  constructor(fd: number | undefined) {
    this.#stream = fd === undefined ? process.stdout : new Socket({ fd, readable: false });
    this.#stream.on("error", () => {});
  }

  /** Resolves once the line is in the pipe, so that a slow reader holds up a fast writer. */
  write(line: object): Promise<void> {
    return this.#writeText(lineOf(line));
  }

  #writeText(text: string): Promise<void> {
    return new Promise((resolve) => {
      this.#stream.write(text, () => resolve());
      this.#stream.uncork();
    });
  }

  /** Collects the lines of one turn in one write, since each write wakes the reader. */
  async #writeBuffered(lines: string): Promise<void> {
    const stream = this.#stream;
    if (stream.writableLength >= commandLimits.servedPieceBytes) return this.#writeText(lines);
    if (stream.writableCorked === 0) {
      stream.cork();
      setImmediate(() => stream.uncork());
    }
    stream.write(lines);
  }

  send(event: ServeEvent): Promise<void> {
    return this.write(event);
  }

  /** Sends a `value` event for each result. A long part is preceded by `bytes` events. */
  async sendValues(values: readonly SentValue[]): Promise<void> {
    const { servedPieceBytes } = commandLimits;
    let lines = "";
    for (const { position, isTrusted, ms, isReplayed, data } of values) {
      const parts: string[] = [];
      for (let rest of data.parts) {
        for (; rest.length > servedPieceBytes; rest = rest.subarray(servedPieceBytes)) {
          const base64 = toBase64(rest.subarray(0, servedPieceBytes));
          await this.send({ event: "bytes", position, part: parts.length, base64 });
        }
        parts.push(toBase64(rest));
      }
      const { recipe, dtypes, file } = data;
      const about = { position, isTrusted, ms, isReplayed };
      const event = { event: "value", ...about, recipe, dtypes, parts, file };
      lines += lineOf(event);
    }
    await this.#writeBuffered(lines);
  }
}

const lineOf = (line: object): string => `${JSON.stringify(line)}\n`;

const toBase64 = ({ buffer, byteOffset, length }: Uint8Array): string =>
  Buffer.from(buffer, byteOffset, length).toString("base64");
