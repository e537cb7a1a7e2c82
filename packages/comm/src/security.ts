// From our three PEM texts to what node's tls wants. Both roles show a certificate and check the
// other's; names are not checked, because dask's peers are known by authority, not by host.

import { X509Certificate } from "node:crypto";
import { readFileSync, statSync } from "node:fs";
import { createSecureContext, DEFAULT_CIPHERS, type SecureContext } from "node:tls";
import { AcmeError } from "@acme/protocol";
import { shellQuote } from "@acme/runtime/text";
import { type Address, formatAddress, parseAddress } from "./address.js";
import { TlsError, TlsRequiredError } from "./errors.js";
import type { Security } from "./types.js";

const minVersion = "TLSv1.2";
/**
 * The listening side chooses among what both know. Large values spend much of their way in the
 * cipher, and AES with 128 bits takes a third less time than with 256, which node's order prefers.
 */
const quickCipher = "TLS_AES_128_GCM_SHA256";
const ciphers = DEFAULT_CIPHERS.split(":")
  .sort((a, b) => Number(b === quickCipher) - Number(a === quickCipher))
  .join(":");
/** Making a context costs milliseconds, so one is kept per security object. */
const contexts = new WeakMap<Security, SecureContext>();

export function isEncrypted(address: Address): boolean {
  return address.scheme === "tls" || address.scheme === "wss";
}

/**
 * What to tell a user who connects without encryption.
 *
 * @returns undefined if the connection is encrypted, or stays in this process
 */
export function plaintextWarning(address: string): string | undefined {
  const parsed = parseAddress(address);
  if (isEncrypted(parsed) || parsed.scheme === "inproc") return undefined;
  return (
    `the connection with ${address} is not encrypted, and whoever can reach that port can run ` +
    "code as the user of its workers; leave out --insecure (or security: false) where its " +
    "scheduler is started"
  );
}

/** @throws TlsRequiredError if the address may not be used with this security */
export function checkSecurity(address: Address, security: Security | undefined): void {
  const text = formatAddress(address.scheme, address.host, address.port);
  if (isEncrypted(address)) {
    if (security?.ca !== undefined && security.cert !== undefined && security.key !== undefined) {
      return;
    }
    throw new TlsRequiredError(text, "tls needs certificates: give security { ca, cert, key }");
  }
  if (security?.requireEncryption && address.scheme !== "inproc") {
    throw new TlsRequiredError(
      text,
      "encryption is required here: use tls:// or wss://, or leave requireEncryption out",
    );
  }
}

const bothRoles = {
  requestCert: true,
  rejectUnauthorized: true,
} as const;

/** Options of a connecting side. Call {@link checkSecurity} before. */
export function tlsClientOptions(security: Security) {
  const secureContext = secureContextOf(security);
  return { ...bothRoles, secureContext, checkServerIdentity: () => undefined };
}

/** Options of a listening side, whose server makes its own context. */
export function tlsServerOptions({ ca, cert, key }: Security) {
  return { ...bothRoles, ca, cert, key, minVersion, ciphers } as const;
}

function secureContextOf(security: Security): SecureContext {
  const kept = contexts.get(security);
  if (kept !== undefined) return kept;
  const { ca, cert, key } = security;
  const context = createSecureContext({ ca, cert, key, minVersion });
  contexts.set(security, context);
  return context;
}

// What went wrong with TLS, in words that say what to do. Knows the codes of node and OpenSSL, and
// what the own certificate says; nothing of where certificates come from.

const otherCluster =
  "is of another cluster: both sides need the credentials of one and the same cluster";
const clocks = "Is the clock right, here and there?";

/** By the code with which one side refuses the certificate of the other. */
const verdicts: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: `has expired: start the scheduler again, so that it makes new ones. ${clocks}`,
  CERT_NOT_YET_VALID: `is not valid yet. ${clocks}`,
  SELF_SIGNED_CERT_IN_CHAIN: otherCluster,
  DEPTH_ZERO_SELF_SIGNED_CERT: otherCluster,
  UNABLE_TO_GET_ISSUER_CERT: otherCluster,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: otherCluster,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: otherCluster,
  CERT_SIGNATURE_FAILURE: otherCluster,
};

const plainPeer = new Set(["ERR_SSL_WRONG_VERSION_NUMBER", "ERR_SSL_PACKET_LENGTH_TOO_LONG"]);

/** The error of a connecting side, if trying again is of no use. */
export function tlsFailure(address: string, cause: unknown): TlsError | undefined {
  const why = explainRefusal(cause);
  return why === undefined ? undefined : new TlsError(address, why, { cause });
}

function explainRefusal(cause: unknown): string | undefined {
  const code = String((cause as { code?: unknown }).code);
  if (plainPeer.has(code)) {
    return "the peer does not speak TLS; use tcp:// or ws://, or start it with certificates";
  }
  if (verdicts[code] !== undefined) return `its certificate ${verdicts[code]}`;
  // The peer's verdict about ours, which it sends as an alert.
  if (/^ERR_SSL_.*ALERT_CERTIFICATE_REQUIRED$/.test(code)) return "it wants a certificate";
  if (/^ERR_SSL_.*ALERT_UNKNOWN_CA$/.test(code)) return `it says that ours ${otherCluster}`;
  if (/^ERR_SSL_.*ALERT_.*CERTIFICATE/.test(code)) return `it refuses ours. ${clocks}`;
  return undefined;
}

/** Why a peer may have hung up right after TLS was agreed on, which is how node refuses one. */
export function explainHangUp(security: Security | undefined): string {
  const own = ownValidity(security);
  if (own !== undefined) return `it refuses our certificate, which ${own}`;
  return (
    "it hung up, as it does to a certificate of another cluster or when its clock is wrong; its " +
    "log says why"
  );
}

/** What is wrong with the dates of the own certificate, if anything is. */
export function ownValidity(
  security: Security | undefined,
  nowMs = Date.now(),
): string | undefined {
  if (security?.cert === undefined) return undefined;
  const { validFrom, validTo } = new X509Certificate(security.cert);
  if (nowMs > Date.parse(validTo)) return `expired at ${iso(validTo)}. ${clocks}`;
  return nowMs < Date.parse(validFrom)
    ? `is valid from ${iso(validFrom)} on. ${clocks}`
    : undefined;
}

const iso = (date: string): string => new Date(date).toISOString();

/**
 * Why a listening side refused a peer.
 *
 * @param error - of the failed handshake
 * @param verdict - about the peer's certificate, if it came that far
 */
export function explainRefused(
  error: Error,
  verdict: unknown,
  security: Security | undefined,
): string {
  const code = (error as { code?: string }).code ?? "";
  if (typeof verdict === "string") return `its certificate ${verdicts[verdict] ?? verdict}`;
  if (code === "ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE") {
    return "it has no certificate: give it the credentials of this cluster";
  }
  if (code !== "ECONNRESET") return `${error.message.trim()}; is it a peer of this cluster?`;
  const own = ownValidity(security);
  if (own !== undefined) return `it hung up on our certificate, which ${own}`;
  return (
    "it hung up, as a peer does that has the credentials of another cluster, or whose clock is " +
    "wrong"
  );
}

/** The bytes with which a TLS server answers what is no TLS: alert, fatal, protocol version. */
export const noTlsAlert = Buffer.of(0x15, 0x03, 0x01, 0, 2, 2, 70);

/** Whether the first bytes of an answer are such an alert. No frame count looks like it. */
export function isTlsAlert(bytes: Uint8Array): boolean {
  const [type, major, minor = 0] = bytes;
  return type === 0x15 && major === 0x03 && minor >= 1 && minor <= 4;
}

// Credentials from the three PEM files that dask's commands name. Reads files once, at start.
// What a connection does with them is the business of the transports.

/** Paths of the credentials of one peer; all or none. Where no key is named, the certificate holds it. */
export interface SecurityFiles {
  readonly tlsCaFile?: string | undefined;
  readonly tlsCert?: string | undefined;
  readonly tlsKey?: string | undefined;
}

/** The credential files are incomplete or cannot be read. */
export class SecurityFilesError extends AcmeError {
  readonly code = "SECURITY_FILES";
}

/** Files whose keys others may read, once they were told of. */
const toldOf = new Set<string>();

/**
 * Reads credentials. A private key that others may read is taken all the same, since dask takes it
 * too, but not in silence.
 *
 * @param warn - gets a text for the user, once per file
 * @returns undefined if no file is named
 * @throws SecurityFilesError if only some are named, or one cannot be read
 * @example
 * ```ts
 * const files = { tlsCaFile: "ca.pem", tlsCert: "cert.pem", tlsKey: "key.pem" };
 * const security = readSecurity(files, console.warn);
 * ```
 */
export function readSecurity(
  files: SecurityFiles,
  warn: (text: string) => void,
): Security | undefined {
  const { tlsCaFile, tlsCert, tlsKey } = files;
  if (tlsCaFile === undefined && tlsCert === undefined && tlsKey === undefined) return undefined;
  if (tlsCaFile === undefined || tlsCert === undefined) throw incomplete();
  const cert = read(tlsCert);
  // As dask takes it: both may be in one file.
  if (tlsKey === undefined && !/PRIVATE KEY/.test(cert)) throw incomplete();
  const key = tlsKey === undefined ? cert : read(tlsKey);
  const keyFile = tlsKey ?? tlsCert;
  const warning = toldOf.has(keyFile) ? undefined : looseKeyWarning(keyFile);
  if (warning !== undefined) {
    toldOf.add(keyFile);
    warn(warning);
  }
  return { ca: read(tlsCaFile), cert, key };
}

function looseKeyWarning(path: string): string | undefined {
  const found = statSync(path, { throwIfNoEntry: false });
  const own = process.getuid?.();
  // Where users have no numbers, modes say nothing.
  if (found === undefined || own === undefined) return undefined;
  const isOwn = found.uid === own;
  // What an administrator gave to a group, that group is meant to read.
  if ((found.mode & (isOwn ? 0o077 : 0o007)) === 0) return undefined;
  const mode = (found.mode & 0o777).toString(8).padStart(3, "0");
  const remedy = isOwn
    ? "chmod 600"
    : `its owner (user ${found.uid}) can keep it to a group: chmod o=`;
  return (
    `others may use the private key in ${path} (mode ${mode}), and with it get into the cluster ` +
    `and run code there; ${remedy} ${shellQuote(path)}`
  );
}

const incomplete = (): SecurityFilesError =>
  new SecurityFilesError("--tls-ca-file, --tls-cert and --tls-key go together: give all three");

function read(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch (cause) {
    throw new SecurityFilesError(`Cannot read ${path}: ${(cause as Error).message}`, { cause });
  }
}
