// Accepts incoming connections on any transport, and passes them on after the handshake. A failed handshake
// is only logged.

import { parseAddress } from "./address.js";
import { ListenError } from "./errors.js";
import { performHandshake } from "./handshake.js";
import { commLimits } from "./limits.js";
import { MessageConnection } from "./message-connection.js";
import { listenInproc, stopInproc } from "./transports/inproc.js";
import { listenServer } from "./transports/listening-socket.js";
import { checkSecurity } from "./transports/security.js";
import type { Listener, ListenOptions, Transport } from "./types.js";

/**
 * Listens for connections.
 *
 * @param address - as for {@link connect}. Port 0 picks a free port. An empty host, `0.0.0.0` or `[::]`
 *   listens on all interfaces.
 * @param options - `onConnection`, TLS credentials, an allocator for large frames and a log callback
 * @throws ListenError, AddressError, TlsRequiredError
 * @example
 * ```ts
 * const listener = await listen("tcp://127.0.0.1:0", {
 *   onConnection: (connection) => connection.onMessages((batch) => console.log(batch.length)),
 * });
 * console.log(listener.address); // tcp://127.0.0.1:40123
 * await listener.close();
 * ```
 */
export async function listen(address: string, options: ListenOptions): Promise<Listener> {
  const parsed = parseAddress(address);
  if (options.getSecurity === undefined) checkSecurity(parsed, options.security);
  const accept = (transport: Transport): void => void acceptConnection(transport, options);
  if (parsed.scheme !== "inproc") return await listenServer(parsed, options, accept);
  const name = listenInproc(parsed.host, accept);
  const inprocAddress = `inproc://${name}`;
  return {
    address: inprocAddress,
    addresses: [inprocAddress],
    unref: () => {},
    close: async () => stopInproc(name),
  };
}

async function acceptConnection(transport: Transport, options: ListenOptions): Promise<void> {
  const connection = new MessageConnection(transport, options);
  const { peerAddress } = connection;
  const limits = { ...commLimits, ...options.limits };
  try {
    const { handshakeTimeoutMs: timeoutMs } = limits;
    connection.peerRelease = await performHandshake(connection, peerAddress, { timeoutMs });
  } catch (caught) {
    const error = caught as Error;
    const info = await connection.closed;
    // The connection has already logged malformed data.
    if (info.error?.code === "WIRE_FORMAT" || info.error?.code === "LIMIT_EXCEEDED") return;
    const { message } = error;
    // It is normal for a peer to disconnect here, for example when its job is cancelled as it starts.
    const level = info.by === "us" ? "warn" : "info";
    options.onLog?.({ level, event: "handshake-failed", message, peerAddress, error });
    return;
  }
  options.onConnection(connection);
}

/**
 * Listens on the first address whose port is free.
 *
 * @throws ListenError if all ports are in use, or immediately for any other failure
 */
export async function listenSomewhere(
  addresses: string | readonly string[],
  options: ListenOptions,
): Promise<Listener> {
  const choices = typeof addresses === "string" ? [addresses] : addresses;
  for (const [index, address] of choices.entries()) {
    try {
      return await listen(address, options);
    } catch (error) {
      if (index === choices.length - 1 || !isAddressInUse(error)) throw error;
    }
  }
  throw new ListenError("", "no address was given");
}

function isAddressInUse(error: unknown): boolean {
  if (!(error instanceof ListenError)) return false;
  return (error.cause as NodeJS.ErrnoException | undefined)?.code === "EADDRINUSE";
}
