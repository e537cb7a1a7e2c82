// Opens an outgoing TCP or TLS socket that reads payload frames directly into their final buffers. This is
// a single attempt; connect.ts handles retries, timeouts and the handshake.
import { connect as connectTcp, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import type { Address } from "../address.js";
import type { CommOptions } from "../types.js";
import { tlsClientOptions } from "./security.js";
import { SocketReader } from "./socket-reader.js";
import { SocketTransport, socketOptions } from "./socket-transport.js";

/** Connects to an IP address. Rejects with Node's error or the signal's reason. */
export function connectSocket(
  address: Address,
  options: CommOptions,
  signal: AbortSignal,
): Promise<SocketTransport> {
  const reader = new SocketReader(options);
  const { host, port } = address;
  const target = { host, port, ...socketOptions, onread: reader.onread };
  const isTls = address.scheme === "tls";
  const socket: Socket = isTls
    ? connectTls({ ...target, ...tlsClientOptions(options.security!) })
    : connectTcp(target);
  return new Promise((resolve, reject) => {
    const fail = (error: unknown): void => {
      // All attempts share the signal, so listeners would pile up on it.
      signal.removeEventListener("abort", onAbort);
      reject(error);
    };
    const onAbort = (): void => {
      socket.destroy();
      reject(signal.reason);
    };
    const onClose = (): void => fail(new Error("the connection was closed at once"));
    signal.addEventListener("abort", onAbort, { once: true });
    socket.once("error", fail);
    socket.once("close", onClose);
    socket.once(isTls ? "secureConnect" : "connect", () => {
      signal.removeEventListener("abort", onAbort);
      socket.off("close", onClose);
      // Set these explicitly, because TLS sockets ignore them in their constructor options.
      socket.setNoDelay(socketOptions.noDelay);
      socket.setKeepAlive(socketOptions.keepAlive, socketOptions.keepAliveInitialDelay);
      resolve(new SocketTransport(socket, address.scheme, reader, options));
      socket.off("error", fail);
    });
  });
}
