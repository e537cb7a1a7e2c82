// `acme serve` exchanges the frames of all lines (see `line-frames.ts`) with the program on one socket. `ServedLines`
// passes each frame of the program to its line. `MapLines` has the lines of one map, and reaches those of workers in
// other processes through the scheduler.
import { randomUUID } from "node:crypto";
import { Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { provideLineHub } from "@acme/calls";
import { InProcessCluster } from "@acme/cluster";
import { type Connection, connect } from "@acme/comm";
import type { Client } from "@acme/futures";
import {
  encodeLineFrames,
  type LineFrame,
  LineFrameReader,
  type LineRequest,
  lineKinds,
  readRelayed,
  toRelayed,
} from "@acme/protocol";
import { type LineHub, type LineSender, pythonLimits } from "@acme/python";
import { onAbort } from "@acme/runtime";
import { orElse } from "@acme/runtime/values";

type Receiver = (frame: LineFrame) => void;

const emptyFrame = (kind: number, line: number): LineFrame => ({
  kind,
  line,
  data: new Uint8Array(0),
});

/** @internal */
export class ServedLines implements LineHub {
  readonly #socket: Socket;
  readonly #receivers = new Map<number, Receiver>();
  #room: Promise<void> | undefined;

  constructor(fd: number) {
    const reader = new LineFrameReader();
    this.#socket = new Socket({ fd }).unref().on("error", () => {});
    // The program is never held up: its reading thread may be the one that sends.
    this.#socket.on("data", (bytes: Buffer) => {
      for (const frame of reader.push(bytes)) this.#route(frame);
    });
  }

  forMap(request: LineRequest): MapLines {
    return new MapLines(this, request);
  }

  connect(line: number, receive: Receiver): LineSender {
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

/** @internal */
export class MapLines implements LineHub {
  /** What the map's processes are told. */
  readonly request: LineRequest & { readonly hub: string };
  readonly #program: LineHub;
  readonly #receivers = new Map<number, Receiver>();
  #isClosing = false;
  #onAllEnded = (): void => {};

  constructor(program: LineHub, request: LineRequest) {
    this.#program = program;
    this.request = { ...request, hub: randomUUID() };
  }

  /** Serves the lines while `work` runs the map's calls. Then closes them, and waits for that unless aborted. */
  async during<T>(client: Client, signal: AbortSignal, work: () => Promise<T>): Promise<T> {
    const ending = new AbortController();
    const withdraw = provideLineHub(this.request.hub, this);
    try {
      if (!(client.session.cluster instanceof InProcessCluster))
        await this.#relayThrough(client, ending.signal, signal);
      return await work();
    } finally {
      this.close();
      let stopListening: (() => void) | undefined;
      if (this.#receivers.size > 0 && !signal.aborted)
        await new Promise<void>((resolve) => {
          this.#onAllEnded = resolve;
          stopListening = onAbort(signal, resolve);
        });
      stopListening?.();
      withdraw();
      ending.abort();
    }
  }

  /** Tells the processes that the map has no further calls. */
  close(): void {
    if (this.#isClosing) return;
    this.#isClosing = true;
    for (const [line, receive] of this.#receivers) receive(emptyFrame(lineKinds.close, line));
  }

  connect(line: number, receive: Receiver): LineSender {
    const send = this.#program.connect(line, receive);
    this.#receivers.set(line, receive);
    return (frames) => {
      const room = send(frames);
      if (frames[0]?.kind === lineKinds.open) {
        receive(emptyFrame(lineKinds.open, line));
        if (this.#isClosing) receive(emptyFrame(lineKinds.close, line));
      }
      if (frames.at(-1)?.kind !== lineKinds.end) return room;
      this.#receivers.delete(line);
      if (this.#receivers.size === 0) this.#onAllEnded();
      return undefined;
    };
  }

  /** Connects to the scheduler, and does so again after a loss, until `ending`. */
  async #relayThrough(client: Client, ending: AbortSignal, signal = ending): Promise<void> {
    const { address, security } = client.session;
    const connection = await connect(address, { security, signal });
    connection.send({ op: "serve_lines", hub: this.request.hub });
    if ((await connection.read()) !== "OK") connection.abort("it does not relay lines");
    this.#relay(connection);
    const stopListening = onAbort(ending, () => void connection.close());
    if (ending.aborted) void connection.close();
    void connection.closed.then(async () => {
      stopListening?.();
      for (let isBack = false; !isBack && !ending.aborted && client.isOpen; ) {
        await sleep(pythonLimits.lineRetryMs);
        isBack = await this.#relayThrough(client, ending).then(
          () => true,
          () => false,
        );
      }
    });
  }

  #relay(connection: Connection): void {
    const lines = new Map<number, { reader: LineFrameReader; send: LineSender }>();
    const toProcess = (frame: LineFrame) => {
      for (const message of toRelayed([frame])) orElse(() => connection.send(message), undefined);
    };
    const end = (line: number) => {
      if (this.#receivers.has(line)) void lines.get(line)?.send([emptyFrame(lineKinds.end, line)]);
      lines.delete(line);
    };
    connection.onMessages((messages) => {
      let room: Promise<void> | undefined;
      for (const [line, bytes] of readRelayed(messages)) {
        if (bytes === null) end(line);
        else if (!lines.has(line))
          lines.set(line, { reader: new LineFrameReader(), send: this.connect(line, toProcess) });
        const frames = bytes && lines.get(line)?.reader.push(bytes);
        if (frames?.length) room = lines.get(line)?.send(frames) ?? room;
      }
      if (room === undefined) return;
      connection.pause();
      void room.then(() => connection.resume());
    });
    void connection.closed.then(() => [...lines.keys()].forEach(end));
  }
}
