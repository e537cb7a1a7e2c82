// Checks that a cluster's certificates match and are currently valid, and explains any problem.

import { createPrivateKey, X509Certificate } from "node:crypto";
import { commandText } from "@acme/runtime";
import { CredentialsError } from "./errors.js";
import { clusterNameFromFolder } from "./places.js";

/** The credentials shared by all peers of a cluster, as PEM text. */
export interface Certificates {
  /** The CA certificate. Its private key is discarded after signing. */
  readonly ca: string;
  /** The certificate used by both servers and clients. */
  readonly cert: string;
  readonly key: string;
}

export interface Validity {
  /** Milliseconds since 1970. */
  readonly fromMs: number;
  readonly untilMs: number;
}

/** Where certificates come from, for messages. */
interface CertificateOrigin {
  readonly folder: string;
  /** A phrase that follows "the certificates" in messages, such as "in /path/to/folder". */
  readonly where: string;
  readonly remedy: string;
}

export const inFolder = (folder: string): CertificateOrigin => ({
  folder,
  where: `in ${folder}`,
  remedy:
    `Start its scheduler again (${commandText("acme-scheduler")} --name ${clusterNameFromFolder(folder)}), ` +
    "which makes new ones",
});

/** The origin of certificates given on the command line for the cluster in `folder`. */
export const commandLineOrigin = (folder: string): CertificateOrigin => ({
  folder,
  where: "given with --tls-cert and --tls-ca-file",
  remedy: "Give other certificates, or none so that the scheduler generates them",
});

/**
 * Checks that certificates belong together and are valid now.
 *
 * @throws CredentialsError
 */
export function checkCertificates(
  certificates: Certificates,
  origin: CertificateOrigin,
  nowMs: number,
): void {
  const { untilMs, fromMs } = validityOf(certificates, origin);
  const { folder, where, remedy } = origin;
  if (nowMs > untilMs) {
    const end = new Date(untilMs).toISOString();
    throw new CredentialsError(folder, `The certificates ${where} expired at ${end}. ${remedy}`);
  }
  if (nowMs >= fromMs) return;
  const [from, now] = [fromMs, nowMs].map((ms) => new Date(ms).toISOString());
  throw new CredentialsError(
    folder,
    `The certificates ${where} are valid from ${from} on, and the clock of this machine says ` +
      `${now}. Correct its clock, or that of the machine where they were made`,
  );
}

/**
 * Returns the period in which the whole certificate chain is valid.
 *
 * @throws CredentialsError if the certificates are malformed or do not match
 */
export function validityOf(
  { ca, cert, key }: Certificates,
  { folder, where, remedy }: CertificateOrigin,
): Validity {
  try {
    const authorities = parsePemChain(ca);
    const chain = parsePemChain(cert);
    const [peer] = chain;
    const topCertificate = chain.at(-1);
    // A chain supplied by the user may include intermediate authorities.
    const isSigned = authorities.some((authority) => topCertificate?.verify(authority.publicKey));
    if (!isSigned || !peer?.checkPrivateKey(createPrivateKey(key))) {
      throw new Error("they do not belong together");
    }
    return {
      fromMs: Math.max(...chain.map(({ validFrom }) => Date.parse(validFrom))),
      untilMs: Math.min(...chain.map(({ validTo }) => Date.parse(validTo))),
    };
  } catch (cause) {
    const reason = (cause as Error).message;
    throw new CredentialsError(
      folder,
      `The certificates ${where} cannot be used: ${reason}. ${remedy}`,
      cause,
    );
  }
}

/** All certificates of a PEM text. */
function parsePemChain(pem: string): X509Certificate[] {
  const texts = pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  return texts.map((text) => new X509Certificate(text));
}
