// Converts our PEM credentials to Node's TLS options. Both sides present a certificate and verify the
// other's. As in Dask, peers are trusted by their certificate authority, so host names are not checked.

import { createSecureContext, DEFAULT_CIPHERS, type SecureContext } from "node:tls";
import { getOrInsert } from "@acme/runtime/values";
import { type Address, formatAddress, parseAddress } from "../address.js";
import { TlsRequiredError } from "../errors.js";
import type { Security } from "../types.js";

const minVersion = "TLSv1.2";
/**
 * The cipher that our servers prefer. Encryption is a large part of the transfer time of large values, and
 * AES-128 takes a third less time than AES-256, which Node prefers by default.
 */
const preferredCipher = "TLS_AES_128_GCM_SHA256";
const ciphers = DEFAULT_CIPHERS.split(":")
  .sort((a, b) => Number(b === preferredCipher) - Number(a === preferredCipher))
  .join(":");
/** Creating a context takes milliseconds, so one is cached per `Security` object. */
const contexts = new WeakMap<Security, SecureContext>();

export function isEncrypted(address: Address): boolean {
  return address.scheme === "tls" || address.scheme === "wss";
}

/** Returns the warning for an unencrypted connection, or undefined if it is encrypted or in-process. */
export function plaintextWarning(address: string): string | undefined {
  const parsed = parseAddress(address);
  if (isEncrypted(parsed) || parsed.scheme === "inproc") return undefined;
  return (
    `the connection with ${address} is not encrypted, and anyone who can reach that port can run ` +
    "code as the user of its workers; leave out --insecure (or security: false) where its " +
    "scheduler is started"
  );
}

/** @throws TlsRequiredError if the address may not be used with this security */
export function checkSecurity(address: Address, security: Security | undefined): void {
  const addressText = formatAddress(address.scheme, address.host, address.port);
  if (isEncrypted(address)) {
    if (security?.ca !== undefined && security.cert !== undefined && security.key !== undefined) {
      return;
    }
    throw new TlsRequiredError(
      addressText,
      "tls needs certificates: give security { ca, cert, key }",
    );
  }
  if (security?.requireEncryption && address.scheme !== "inproc") {
    throw new TlsRequiredError(
      addressText,
      "encryption is required here: use tls:// or wss://, or leave requireEncryption out",
    );
  }
}

const mutualTlsOptions = {
  requestCert: true,
  rejectUnauthorized: true,
} as const;

/** Returns the TLS options for a client. Call {@link checkSecurity} first. */
export function tlsClientOptions(security: Security) {
  const secureContext = getSecureContext(security);
  return { ...mutualTlsOptions, secureContext, checkServerIdentity: () => undefined };
}

/** Returns the TLS options for a server, which creates its own secure context. */
export function tlsServerOptions({ ca, cert, key }: Security) {
  return { ...mutualTlsOptions, ca, cert, key, minVersion, ciphers } as const;
}

function getSecureContext(security: Security): SecureContext {
  const { ca, cert, key } = security;
  return getOrInsert(contexts, security, () => createSecureContext({ ca, cert, key, minVersion }));
}
