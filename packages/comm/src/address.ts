// Parses and formats `scheme://host:port` addresses, resolves host names, and lists the addresses at which
// a wildcard listener can be reached.
import { lookup } from "node:dns/promises";
import { isIP } from "node:net";
import { networkInterfaces } from "node:os";
import { AddressError } from "./errors.js";

export type Scheme = "tcp" | "tls" | "ws" | "wss" | "inproc";

export interface Address {
  scheme: Scheme;
  /** The host without brackets, or the name of an inproc listener. Empty means all interfaces. */
  host: string;
  port: number;
}

const schemes: readonly string[] = ["tcp", "tls", "ws", "wss", "inproc"];

/**
 * Parses an address.
 *
 * @throws AddressError if the scheme is unknown, or the port is missing (except for inproc)
 */
export function parseAddress(address: string): Address {
  const parts = /^([a-z]+):\/\/(.*)$/.exec(address);
  if (parts === null) throw new AddressError(address, "an address needs a scheme");
  const scheme = parts[1] as string;
  const rest = parts[2] as string;
  if (!schemes.includes(scheme)) throw new AddressError(address, `unknown scheme ${scheme}`);
  if (scheme === "inproc") return { scheme, host: rest, port: 0 };
  const hostAndPort = /^(?:\[([^\]]*)\]|([^:/[\]]*)):(\d{1,5})\/?$/.exec(rest);
  const port = Number(hostAndPort?.[3]);
  if (hostAndPort === null || port > 65_535)
    throw new AddressError(address, "host or port unreadable");
  return { scheme: scheme as Scheme, host: hostAndPort[1] ?? hostAndPort[2] ?? "", port };
}

/** Formats an address. IPv6 hosts get brackets, and IPv4-mapped IPv6 addresses become plain IPv4. */
export function formatAddress(scheme: Scheme, host: string, port: number): string {
  const unmappedHost =
    host.startsWith("::ffff:") && isIP(host.slice(7)) === 4 ? host.slice(7) : host;
  return `${scheme}://${urlHost(unmappedHost)}:${port}`;
}

/** Formats a host for use in a URL, with brackets around IPv6 addresses. */
export function urlHost(host: string): string {
  // Avoids `isIPv6()`, whose regular expression takes 10 ms or more to compile at startup.
  return host.includes(":") ? `[${host}]` : host;
}

/** Resolves a host name to an IP address. An IP address is returned unchanged. */
export async function resolveHost(host: string): Promise<string> {
  if (isIP(host) !== 0) return host;
  const lookupResult = await lookup(host, { verbatim: false });
  return lookupResult.address;
}

/** True for hosts that mean all interfaces. */
export function isWildcard(host: string): boolean {
  return host === "" || host === "0.0.0.0" || host === "::";
}

export const isLoopback = (host: string): boolean => /^(127\.|::1$|localhost$)/i.test(host);

/** Returns the IP addresses of a wildcard listener: external addresses first, loopback last. */
export function contactHosts(wildcard: string): string[] {
  const externalHosts: string[] = [];
  for (const entries of Object.values(networkInterfaces())) {
    for (const entry of entries ?? []) {
      if (entry.family === "IPv4" && !entry.internal) externalHosts.push(entry.address);
      else if (wildcard === "::" && isGlobalIPv6(entry)) externalHosts.push(entry.address);
    }
  }
  externalHosts.sort((a, b) => isIP(a) - isIP(b));
  return [...externalHosts, "127.0.0.1"];
}

function isGlobalIPv6(entry: { family: string; internal: boolean; address: string }): boolean {
  return entry.family === "IPv6" && !entry.internal && !entry.address.startsWith("fe80");
}
