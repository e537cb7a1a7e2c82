// Relays the "lines" of a map (see `line-frames.ts`) between Python processes on workers and the user's program. The
// program has one connection for the map, and each process has its own. Nothing is kept or interpreted, and a program
// that is behind stalls the processes' connections.
import type { Connection } from "@acme/comm";
import { type RelayedBytes, readRelayed } from "@acme/protocol";
import { shellLimits } from "./limits.js";

interface Hub {
  readonly connection: Connection;
  readonly lines: Map<number, { readonly connection: Connection; readonly worker: string }>;
}

function sendIfOpen(connection: Connection | undefined, message: RelayedBytes | "OK"): void {
  try {
    connection?.send(message);
  } catch {
    // It has closed, which ends its lines.
  }
}

export class LineRelay {
  readonly #hubs = new Map<string, Hub>();

  /** Takes over the connection of a map's program. */
  serve(id: string, connection: Connection): void {
    const hub: Hub = { connection, lines: new Map() };
    this.#hubs.get(id)?.connection.abort("the program has connected again");
    this.#hubs.set(id, hub);
    sendIfOpen(connection, "OK");
    connection.onMessages((messages) => {
      for (const one of readRelayed(messages)) sendIfOpen(hub.lines.get(one[0])?.connection, one);
    });
    void connection.closed.then(() => {
      if (this.#hubs.get(id) === hub) this.#hubs.delete(id);
      for (const one of hub.lines.values()) void one.connection.close();
    });
  }

  /** Takes over the connection of a process, or closes it if its program is not there. */
  open(request: { hub: string; line: number; worker: string }, connection: Connection): void {
    const { line, worker } = request;
    const hub = this.#hubs.get(request.hub);
    if (hub === undefined || hub.lines.has(line)) {
      void connection.close();
      return;
    }
    hub.lines.set(line, { connection, worker });
    connection.onMessages((messages) => {
      for (const [, bytes] of readRelayed(messages)) sendIfOpen(hub.connection, [line, bytes]);
      if (hub.connection.writableLength < shellLimits.lineQueueBytes) return;
      connection.pause();
      void hub.connection.drained().then(() => connection.resume());
    });
    void connection.closed.then(() => {
      hub.lines.delete(line);
      sendIfOpen(hub.connection, [line, null]);
    });
  }

  /** Ends the lines of a worker that has left, since those of a lost machine never close. */
  forget(worker: string): void {
    for (const { lines } of this.#hubs.values()) {
      for (const { connection } of [...lines.values()].filter((one) => one.worker === worker))
        setTimeout(() => connection.abort("its worker has left"), shellLimits.lineEndMs).unref();
    }
  }
}
