// `acme serve` exchanges the frames of all lines (see `line-frames.ts`) with the program on one socket. `ServedLines`
// passes each frame of the program to the slot of its line.
import { randomUUID } from "node:crypto";
import { Socket } from "node:net";
import { provideLineHub } from "@acme/calls";
import {
  encodeLineFrames,
  type LineFrame,
  LineFrameReader,
  lineKinds,
  type PickledMap,
} from "@acme/protocol";
import { type LineHub, type LineSender, pythonLimits } from "@acme/python";

/** @internal */
export class ServedLines implements LineHub {
  readonly id = randomUUID();
  readonly #socket: Socket;
  readonly #receivers = new Map<number, (frame: LineFrame) => void>();
  #room: Promise<void> | undefined;

  constructor(fd: number) {
    const reader = new LineFrameReader();
    this.#socket = new Socket({ fd }).unref().on("error", () => {});
    // The program is never held up: its reading thread may be the one that sends.
    this.#socket.on("data", (bytes: Buffer) => {
      for (const frame of reader.push(bytes)) this.#route(frame);
    });
    provideLineHub(this);
  }

  /** Tells the processes of a map where their lines lead, if it asks for lines. */
  addressed(map: PickledMap): PickledMap {
    const { line } = map.pickled;
    return line ? { ...map, pickled: { ...map.pickled, line: { ...line, hub: this.id } } } : map;
  }

  connect(line: number, receive: (frame: LineFrame) => void): LineSender {
    this.#receivers.set(line, receive);
    return (frames) => {
      if (frames.at(-1)?.kind === lineKinds.end) this.#receivers.delete(line);
      return this.#write(frames);
    };
  }

  #route(frame: LineFrame): void {
    if (frame.kind === lineKinds.signal)
      for (const [line, receive] of this.#receivers) receive({ ...frame, line });
    else if (frame.line === 0) void this.#write([frame]);
    else this.#receivers.get(frame.line)?.(frame);
  }

  #write(frames: readonly LineFrame[]): Promise<void> | undefined {
    const socket = this.#socket;
    if (!socket.writable) return undefined;
    socket.cork();
    for (const piece of encodeLineFrames(frames)) socket.write(piece);
    socket.uncork();
    if (socket.writableLength < pythonLimits.lineQueueBytes) return undefined;
    this.#room ??= new Promise((resolve) =>
      socket.write("", () => {
        this.#room = undefined;
        resolve();
      }),
    );
    return this.#room;
  }
}
