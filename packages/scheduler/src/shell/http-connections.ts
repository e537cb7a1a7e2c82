// Limits the HTTP server's open connections. At the limit, the connection that has been idle longest is
// closed, so that idle connections cannot lock users out.
import type { Server, ServerResponse } from "node:http";
import type { Socket } from "node:net";

/** Limits a server to `max` connections. Connections with an active request are never closed. */
export function boundConnections(server: Server, max: number): void {
  // Idle connections, oldest first.
  const waiting = new Set<Socket>();
  let open = 0;

  server.on("connection", (socket: Socket) => {
    open++;
    waiting.add(socket);
    socket.once("close", () => {
      open--;
      waiting.delete(socket);
    });
    if (open <= max) return;
    const [oldest] = waiting;
    waiting.delete(oldest as Socket);
    (oldest as Socket).destroy();
  });
  server.on("request", ({ socket }: { socket: Socket }, response: ServerResponse) => {
    waiting.delete(socket);
    response.once("close", () => {
      if (!socket.destroyed) waiting.add(socket);
    });
  });
}
