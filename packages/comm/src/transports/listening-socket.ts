// `listenServer` opens a listening socket for tcp, tls, ws and wss. An encrypted port detects a plaintext peer by
// its first byte, disconnects it, and logs how to connect properly.

import { once } from "node:events";
import { createServer as createTcpServer, type Server, type Socket } from "node:net";
import { createServer as createTlsServer, type TLSSocket } from "node:tls";
import {
  type Address,
  contactHosts,
  formatAddress,
  isWildcard,
  resolveHost,
  type Scheme,
} from "../address.js";
import { ListenError } from "../errors.js";
import { commLimits } from "../limits.js";
import type { Accept, Listener, ListenOptions, OnSocket } from "../types.js";
import { isEncrypted, tlsServerOptions } from "./security.js";
import { SocketReader } from "./socket-reader.js";
import { endpointAddress, SocketTransport, socketOptions } from "./socket-transport.js";
import { explainServerFailure, noTlsAlert } from "./tls-errors.js";

/** First byte of every TLS connection: the record type of a handshake. */
const tlsFirstByte = 0x16;
/** How long a plaintext peer has to read the TLS alert before its socket is destroyed. */
const alertGraceMs = 200;

export async function listenServer(
  parsed: Address,
  options: ListenOptions,
  accept: Accept,
): Promise<Listener> {
  const limits = { ...commLimits, ...options.limits };
  const onSocket = await makeSocketHandler(parsed.scheme, options, accept);
  const server = createTcpServer({ ...socketOptions }, onSocket);
  const addressText = formatAddress(parsed.scheme, parsed.host, parsed.port);
  try {
    const host = isWildcard(parsed.host)
      ? parsed.host || "0.0.0.0"
      : await resolveHost(parsed.host);
    // Without `exclusive`, the processes of `node:cluster` would share a port and get each other's
    // connections.
    server.listen({ host, port: parsed.port, backlog: limits.backlog, exclusive: true });
    await once(server, "listening");
  } catch (error) {
    throw new ListenError(addressText, explain(error), { cause: error });
  }
  return makeListener(server, parsed.scheme, options);
}

function makeListener(server: Server, scheme: Scheme, options: ListenOptions): Listener {
  const boundAddress = server.address();
  if (boundAddress === null || typeof boundAddress === "string")
    throw new TypeError("a server without port");
  const hosts = isWildcard(boundAddress.address)
    ? contactHosts(boundAddress.address)
    : [boundAddress.address];
  const addresses = hosts.map((host) => formatAddress(scheme, host, boundAddress.port));
  const address = addresses[0]!;
  server.on("error", (error) => {
    const message = `accepting on ${address} failed: ${error.message}`;
    options.onLog?.({ level: "error", event: "accept-failed", message, peerAddress: "", error });
  });
  const close = (): Promise<void> =>
    new Promise((resolve) => {
      server.close();
      // The port is free at once. Do not wait for the close event, which waits for all open connections.
      setImmediate(resolve);
    });
  return { address, addresses, unref: () => void server.unref(), close };
}

/** Returns a function that turns an accepted TCP socket into a transport, adding TLS and WebSocket as needed. */
async function makeSocketHandler(
  scheme: Scheme,
  options: ListenOptions,
  accept: Accept,
): Promise<OnSocket> {
  const isWs = scheme === "ws" || scheme === "wss";
  const toTransport = isWs
    ? (await import("./ws-upgrade.js")).makeUpgradeHandler(scheme, options, accept)
    : (socket: Socket): void => {
        accept(new SocketTransport(socket, scheme, new SocketReader(options), options));
      };
  if (!isEncrypted({ scheme, host: "", port: 0 })) return toTransport;
  const { getSecurity } = options;
  if (getSecurity === undefined) return wrapWithTls(scheme, options, toTransport);
  let handler: Promise<OnSocket> | undefined;
  return (socket) => {
    socket.on("error", () => socket.destroy());
    handler ??= getSecurity().then((security) =>
      wrapWithTls(scheme, { ...options, security }, toTransport),
    );
    handler.then((onSocket) => onSocket(socket)).catch(() => socket.destroy());
  };
}

function wrapWithTls(scheme: Scheme, options: ListenOptions, next: OnSocket): OnSocket {
  const limits = { ...commLimits, ...options.limits };
  // Remember peer addresses, because a closed socket no longer reports them.
  const peerAddresses = new WeakMap<Socket, string>();
  const refuse = (event: string, reason: string, socket: Socket, error?: Error): void => {
    const peerAddress = peerAddresses.get(socket) ?? formatAddress(scheme, "unknown", 0);
    const message = `refused ${peerAddress}: ${reason}`;
    options.onLog?.({ level: "warn", event, message, peerAddress, error });
  };
  const server = createTlsServer(
    {
      ...tlsServerOptions(options.security!),
      handshakeTimeout: limits.handshakeTimeoutMs,
      noDelay: true,
    },
    next,
  );
  server.on("tlsClientError", (error, socket) => {
    const reason = explainServerFailure(error, socket.authorizationError, options.security);
    refuse("tls-failed", reason, underlyingSocket(socket), error);
    socket.destroy();
  });
  return (socket) => {
    peerAddresses.set(socket, endpointAddress(scheme, socket.remoteAddress, socket.remotePort));
    socket.on("error", () => socket.destroy());
    socket.setTimeout(limits.handshakeTimeoutMs, () => socket.destroy());
    socket.once("readable", () => {
      const firstByte: Buffer | null = socket.read(1);
      if (firstByte === null) return;
      if (firstByte[0] !== tlsFirstByte) {
        const hint = `it must connect with ${scheme}:// and the credentials of this cluster`;
        refuse("plaintext-on-tls", `it speaks no TLS; ${hint}`, socket);
        rejectWithAlert(socket);
        return;
      }
      socket.setTimeout(0);
      socket.unshift(firstByte);
      server.emit("connection", socket);
    });
  };
}

/**
 * Returns the TCP socket under a TLS socket, using Node's undocumented `_parent`. Error events provide only
 * the TLS socket.
 */
const underlyingSocket = (socket: TLSSocket): Socket =>
  (socket as { readonly _parent?: Socket })._parent ?? socket;

/** Sends a TLS alert and closes. Drains the input, since destroying a socket with unread data loses the alert. */
function rejectWithAlert(socket: Socket): void {
  socket.setTimeout(0);
  socket.end(noTlsAlert);
  socket.resume();
  const timer = setTimeout(() => socket.destroy(), alertGraceMs);
  socket.once("close", () => clearTimeout(timer));
}

function explain(error: unknown): string {
  const { code, message } = error as { code?: string; message: string };
  if (code === "EADDRINUSE") return "the port is taken; choose another, or 0 for a free one";
  if (code === "EADDRNOTAVAIL") return "this host has no such address";
  if (code === "EACCES") return "not allowed; ports below 1024 need privileges";
  return message;
}
