// Limits the HTTP server's open connections. At the limit, the connection that has been idle longest is
// closed, so that idle connections cannot lock users out.
import type { Server, ServerResponse } from "node:http";
import type { Socket } from "node:net";

/** Limits a server to `max` connections. Connections with an active request are never closed. */
export function limitConnections(server: Server, max: number): void {
  // Idle connections, oldest first.
  const idleSockets = new Set<Socket>();
  let openCount = 0;

  server.on("connection", (socket: Socket) => {
    openCount++;
    idleSockets.add(socket);
    socket.once("close", () => {
      openCount--;
      idleSockets.delete(socket);
    });
    if (openCount <= max) return;
    const [oldest] = idleSockets;
    idleSockets.delete(oldest as Socket);
    (oldest as Socket).destroy();
  });
  server.on("request", ({ socket }: { socket: Socket }, response: ServerResponse) => {
    idleSockets.delete(socket);
    response.once("close", () => {
      if (!socket.destroyed) idleSockets.add(socket);
    });
  });
}
