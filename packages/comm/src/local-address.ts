// Finds the address at which other machines can reach this one, from the routing table and the network
// interfaces.

import { createSocket } from "node:dgram";
import { lookup } from "node:dns/promises";
import { isIPv6 } from "node:net";
import { hostname, networkInterfaces } from "node:os";
import { AcmeError } from "@acme/protocol";
import { isLoopback } from "./address.js";

/** Any port will do: connecting a UDP socket only looks up the route, and sends nothing. */
const anyPort = 9;

/**
 * Returns the local address that is used to reach a host. A machine on several networks has several
 * addresses, and not all of them are reachable from everywhere.
 *
 * @param host - name or address of the other machine
 * @throws the system's error if the name is unknown or there is no route
 * @example
 * ```ts
 * await addressTowards("127.0.0.1"); // "127.0.0.1"
 * ```
 */
export async function addressTowards(host: string): Promise<string> {
  const { address } = await lookup(host);
  const socket = createSocket(isIPv6(address) ? "udp6" : "udp4");
  try {
    await new Promise<void>((resolve, reject) => {
      socket.once("error", reject);
      socket.connect(anyPort, address, resolve);
    });
    return socket.address().address;
  } finally {
    socket.close();
  }
}

/**
 * Returns an address at which other machines can reach this one. Prefers the first non-loopback address
 * that routes to one of `peerHosts`, then any external IPv4 address, and finally loopback.
 *
 * @example
 * ```ts
 * await outwardAddress(["node001", "node002"]); // "10.0.0.5"
 * ```
 */
export async function outwardAddress(peerHosts: readonly string[]): Promise<string> {
  for (const host of [...peerHosts, hostname()]) {
    const address = await addressTowards(host).catch(() => null);
    if (address !== null && !isLoopback(address)) return address;
  }
  const localAddresses = Object.values(networkInterfaces()).flatMap((each) => each ?? []);
  return (
    localAddresses.find(({ family, internal }) => family === "IPv4" && !internal)?.address ??
    "127.0.0.1"
  );
}

/** There is no such interface, or it has no IPv4 address. */
export class InterfaceError extends AcmeError {
  readonly code = "NO_INTERFACE";
}

/**
 * The IPv4 address of a network interface.
 *
 * @param name - such as `"ib0"`
 * @throws InterfaceError naming the interfaces there are
 * @example
 * ```ts
 * interfaceAddress("lo"); // "127.0.0.1"
 * ```
 */
export function interfaceAddress(name: string): string {
  const ipv4Entry = networkInterfaces()[name]?.find((address) => address.family === "IPv4");
  if (ipv4Entry !== undefined) return ipv4Entry.address;
  const interfaceNames = Object.keys(networkInterfaces()).join(", ");
  throw new InterfaceError(
    `No interface ${name} has an IPv4 address; choose one of: ${interfaceNames}`,
  );
}
