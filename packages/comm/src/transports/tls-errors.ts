// Turns the TLS error codes of Node and OpenSSL into messages that tell the user what to do. `tlsFailure` and
// `explainDisconnect` are for the connecting side, and `explainServerFailure` for the listener.
import { X509Certificate } from "node:crypto";
import { TlsError } from "../errors.js";
import type { Security } from "../types.js";

const wrongClusterText =
  "belongs to another cluster: both sides need the same cluster's credentials";
const clockHint = "Are the clocks of both machines correct?";

/** Explanations of why a certificate was rejected, by error code. */
const certErrorTexts: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: `has expired: start the scheduler again, so that it makes new ones. ${clockHint}`,
  CERT_NOT_YET_VALID: `is not valid yet. ${clockHint}`,
  SELF_SIGNED_CERT_IN_CHAIN: wrongClusterText,
  DEPTH_ZERO_SELF_SIGNED_CERT: wrongClusterText,
  UNABLE_TO_GET_ISSUER_CERT: wrongClusterText,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: wrongClusterText,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: wrongClusterText,
  CERT_SIGNATURE_FAILURE: wrongClusterText,
};

const plaintextPeerCodes = new Set([
  "ERR_SSL_WRONG_VERSION_NUMBER",
  "ERR_SSL_PACKET_LENGTH_TOO_LONG",
]);

/** Returns a `TlsError` if a client's TLS failure is permanent, and otherwise undefined. */
export function tlsFailure(address: string, cause: unknown): TlsError | undefined {
  const reason = explainClientFailure(cause);
  return reason === undefined ? undefined : new TlsError(address, reason, { cause });
}

function explainClientFailure(cause: unknown): string | undefined {
  const code = String((cause as { code?: unknown }).code);
  if (plaintextPeerCodes.has(code)) {
    return "the peer does not speak TLS; use tcp:// or ws://, or start it with certificates";
  }
  if (certErrorTexts[code] !== undefined) return `its certificate ${certErrorTexts[code]}`;
  // The peer has rejected our certificate with a TLS alert.
  if (/^ERR_SSL_.*ALERT_CERTIFICATE_REQUIRED$/.test(code)) return "it requires a certificate";
  if (/^ERR_SSL_.*ALERT_UNKNOWN_CA$/.test(code)) return `it says that ours ${wrongClusterText}`;
  if (/^ERR_SSL_.*ALERT_.*CERTIFICATE/.test(code)) return `it refuses ours. ${clockHint}`;
  return undefined;
}

/** Explains a disconnect right after the TLS handshake, which is how Node's servers reject a certificate. */
export function explainDisconnect(security: Security | undefined): string {
  const certificateProblem = explainInvalidCertificate(security);
  if (certificateProblem !== undefined)
    return `it refuses our certificate, which ${certificateProblem}`;
  return (
    "it closed the connection, as happens with another cluster's certificate or a wrong clock; its " +
    "log says why"
  );
}

/** Returns an explanation if our own certificate is expired or not yet valid, and otherwise undefined. */
export function explainInvalidCertificate(
  security: Security | undefined,
  nowMs = Date.now(),
): string | undefined {
  if (security?.cert === undefined) return undefined;
  const { validFrom, validTo } = new X509Certificate(security.cert);
  if (nowMs > Date.parse(validTo)) return `expired at ${toIsoTime(validTo)}. ${clockHint}`;
  return nowMs < Date.parse(validFrom)
    ? `is valid from ${toIsoTime(validFrom)} on. ${clockHint}`
    : undefined;
}

const toIsoTime = (date: string): string => new Date(date).toISOString();

/**
 * Explains why a server's TLS handshake with a peer failed.
 *
 * @param verifyError - the error code from verifying the peer's certificate, if the handshake got that far
 */
export function explainServerFailure(
  error: Error,
  verifyError: unknown,
  security: Security | undefined,
): string {
  const code = (error as { code?: string }).code ?? "";
  if (typeof verifyError === "string")
    return `its certificate ${certErrorTexts[verifyError] ?? verifyError}`;
  if (code === "ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE") {
    return "it has no certificate: give it the credentials of this cluster";
  }
  if (code !== "ECONNRESET") return `${error.message.trim()}; is it a peer of this cluster?`;
  const certificateProblem = explainInvalidCertificate(security);
  if (certificateProblem !== undefined)
    return `it rejected our certificate, which ${certificateProblem}`;
  return (
    "it closed the connection, as happens if it has the credentials of another cluster, or its clock is " +
    "wrong"
  );
}

/** The fatal `protocol_version` alert with which a TLS server answers plaintext. */
export const noTlsAlert = Buffer.of(0x15, 0x03, 0x01, 0, 2, 2, 70);

/** Returns whether a response starts with a TLS alert. A valid frame count cannot be mistaken for one. */
export function isTlsAlert(bytes: Uint8Array): boolean {
  const [type, major, minor = 0] = bytes;
  return type === 0x15 && major === 0x03 && minor >= 1 && minor <= 4;
}
