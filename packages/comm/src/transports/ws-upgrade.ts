// Upgrades an accepted socket from HTTP to WebSocket. Loaded on demand, since few listeners use ws or wss.

import { createServer as createHttpServer } from "node:http";
import type { Socket } from "node:net";
import { type VerifyClientCallbackAsync, WebSocketServer } from "ws";
import type { Scheme } from "../address.js";
import { commLimits } from "../limits.js";
import type { Accept, ListenOptions, OnSocket } from "../types.js";
import { endpointAddress } from "./socket-transport.js";
import { WsTransport, wsOptions } from "./ws-transport.js";

export function makeUpgradeHandler(
  scheme: Scheme,
  options: ListenOptions,
  accept: Accept,
): OnSocket {
  const http = createHttpServer((_request, response) => {
    response.writeHead(426, { "Content-Type": "text/plain" });
    response.end("This address speaks websockets only.\n");
  });
  const verifyClient = rejectBrowserOrigins(scheme, options);
  const upgrader = new WebSocketServer({ noServer: true, verifyClient, ...wsOptions(options) });
  http.on("upgrade", (request, socket: Socket, head) => {
    upgrader.handleUpgrade(request, socket, head, (ws) => {
      accept(new WsTransport(ws, socket, scheme, options));
    });
  });
  const { handshakeTimeoutMs } = { ...commLimits, ...options.limits };
  return (socket) => {
    // The `ws` library clears this timeout after the upgrade.
    socket.setTimeout(handshakeTimeoutMs, () => socket.destroy());
    http.emit("connection", socket);
  };
}

/**
 * Rejects requests with an `Origin` header, which browsers send and our programs do not. Browsers let any
 * web page open a WebSocket to any address, including loopback.
 */
function rejectBrowserOrigins(scheme: Scheme, { onLog }: ListenOptions): VerifyClientCallbackAsync {
  return ({ req: { headers, socket } }, answer) => {
    if (headers.origin === undefined) return answer(true);
    const peerAddress = endpointAddress(scheme, socket.remoteAddress, socket.remotePort);
    const message = `refused ${peerAddress}: a web page in a browser wanted to connect`;
    onLog?.({ level: "warn", event: "web-page", message, peerAddress });
    answer(false, 403, originRejectedText, { "Content-Type": "text/plain" });
  };
}

const originRejectedText =
  "Web pages may not connect here: this address is for acme's and dask's programs, which send no " +
  "Origin header.\n";
