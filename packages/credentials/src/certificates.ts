// `makeCertificates` generates a cluster's certificates: its own certificate authority, and one signed certificate
// that all peers present. Node creates the keys and signatures, but cannot build a certificate. So the first part
// of this file encodes DER, the binary format of certificates, and the second assembles the X.509 fields.
import { createHash, generateKeyPairSync, type KeyObject, randomBytes, sign } from "node:crypto";
import type { Certificates, Validity } from "./check-certificates.js";
import { credentialLimits } from "./limits.js";

const objectIds = {
  commonName: "2.5.4.3",
  ecdsaWithSha256: "1.2.840.10045.4.3.2",
  subjectKeyIdentifier: "2.5.29.14",
  keyUsage: "2.5.29.15",
  basicConstraints: "2.5.29.19",
  authorityKeyIdentifier: "2.5.29.35",
  extendedKeyUsage: "2.5.29.37",
  serverAuth: "1.3.6.1.5.5.7.3.1",
  clientAuth: "1.3.6.1.5.5.7.3.2",
} as const;

const tags = {
  boolean: 0x01,
  integer: 0x02,
  bitString: 0x03,
  octetString: 0x04,
  objectId: 0x06,
  utf8String: 0x0c,
  utcTime: 0x17,
  generalizedTime: 0x18,
  sequence: 0x30,
  set: 0x31,
} as const;

const sequence = (...parts: Uint8Array[]): Buffer => element(tags.sequence, ...parts);
const set = (...parts: Uint8Array[]): Buffer => element(tags.set, ...parts);
const octetString = (bytes: Uint8Array): Buffer => element(tags.octetString, bytes);
const utf8String = (text: string): Buffer => element(tags.utf8String, Buffer.from(text));
const booleanTrue = (): Buffer => element(tags.boolean, Buffer.of(0xff));

/** Encodes a context-specific field, such as `[0]`, that contains other elements. */
const tagged = (number: number, ...parts: Uint8Array[]): Buffer => element(0xa0 | number, ...parts);

/** Encodes a context-specific field that contains raw bytes. */
const taggedBytes = (number: number, bytes: Uint8Array): Buffer => element(0x80 | number, bytes);

/** @param bytes - an unsigned big-endian integer */
function integer(bytes: Uint8Array): Buffer {
  let from = 0;
  while (from < bytes.length - 1 && bytes[from] === 0) from += 1;
  const rest = bytes.subarray(from);
  return element(tags.integer, Buffer.of(...((rest[0] ?? 0) > 0x7f ? [0] : [])), rest);
}

/** @param paddingBits - the number of padding bits in the last byte */
const bitString = (bytes: Uint8Array, paddingBits = 0): Buffer =>
  element(tags.bitString, Buffer.of(paddingBits), bytes);

/** @param dotted - such as `2.5.29.19` */
function objectId(dotted: string): Buffer {
  const [first = 0, second = 0, ...rest] = dotted.split(".").map(Number);
  return element(tags.objectId, Buffer.from([first * 40 + second, ...rest.flatMap(base128)]));
}

/** Encodes a time in whole seconds: as UTCTime before 2050, and as GeneralizedTime from then on. */
function time(ms: number): Buffer {
  const text = `${new Date(ms).toISOString().slice(0, 19).replace(/[-:T]/g, "")}Z`;
  const needsFullYear = Number(text.slice(0, 4)) >= 2050;
  const digits = Buffer.from(needsFullYear ? text : text.slice(2));
  return element(needsFullYear ? tags.generalizedTime : tags.utcTime, digits);
}

function base128(value: number): number[] {
  const digits = [value & 0x7f];
  for (let rest = value >>> 7; rest > 0; rest >>>= 7) digits.unshift((rest & 0x7f) | 0x80);
  return digits;
}

function element(tag: number, ...parts: Uint8Array[]): Buffer {
  const content = Buffer.concat(parts);
  return Buffer.concat([Buffer.of(tag, ...encodeLength(content.length)), content]);
}

function encodeLength(length: number): number[] {
  if (length < 0x80) return [length];
  return length < 0x100 ? [0x81, length] : [0x82, length >> 8, length & 0xff];
}

/** Key usage flags, most significant bit first. */
const digitalSignature = bitString(Buffer.of(0x80), 7);
const signCertificates = bitString(Buffer.of(0x06), 1);
const commonNameLength = 64;
/** Size of the uncompressed P-256 point at the end of an encoded public key. */
const pointBytes = 65;

/** Returns the default validity period of certificates generated at `nowMs`. */
export function validityFrom(nowMs: number): Validity {
  const { backdateMs, validityMs } = credentialLimits;
  return { fromMs: nowMs - backdateMs, untilMs: nowMs + validityMs };
}

/**
 * Generates the certificates of a cluster, which takes about a millisecond.
 *
 * @param name - the cluster's name, which appears in the certificates
 * @param validity - default: from an hour ago until a year from now
 * @example
 * ```ts
 * const { ca, cert, key } = makeCertificates("analysis");
 * ```
 */
export function makeCertificates(name: string, validity = validityFrom(Date.now())): Certificates {
  const authority = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const peer = generateKeyPairSync("ec", { namedCurve: "P-256" });
  // Give each authority a unique name. Otherwise, using another cluster's certificate by mistake would be
  // reported only as a bad signature.
  const issuer = `acme authority ${randomBytes(6).toString("hex")} ${name}`;
  const signingFields = { issuer, signer: authority, validity };
  const ca = certificate({
    ...signingFields,
    subject: issuer,
    owner: authority,
    isAuthority: true,
  });
  const subject = `acme cluster ${name}`;
  const cert = certificate({ ...signingFields, subject, owner: peer, isAuthority: false });
  return {
    ca,
    cert,
    key: peer.privateKey.export({ type: "pkcs8", format: "pem" }).toString(),
  };
}

interface KeyPair {
  readonly publicKey: KeyObject;
  readonly privateKey: KeyObject;
}

interface CertificateParts {
  readonly subject: string;
  readonly owner: KeyPair;
  readonly issuer: string;
  readonly signer: KeyPair;
  readonly validity: Validity;
  readonly isAuthority: boolean;
}

function certificate(parts: CertificateParts): string {
  const { subject, owner, issuer, signer, validity } = parts;
  const algorithm = sequence(objectId(objectIds.ecdsaWithSha256));
  const body = sequence(
    // X.509 version 3 is encoded as 2.
    tagged(0, integer(Buffer.of(2))),
    integer(serialNumber()),
    algorithm,
    commonName(issuer),
    sequence(time(validity.fromMs), time(validity.untilMs)),
    commonName(subject),
    encodedKey(owner),
    tagged(3, sequence(...extensions(parts))),
  );
  const signature = sign("sha256", body, { key: signer.privateKey, dsaEncoding: "der" });
  return pem("CERTIFICATE", sequence(body, algorithm, bitString(signature)));
}

/** Returns the extensions that strict verifiers require, such as OpenSSL as used by Python 3.13. */
function extensions({ owner, signer, isAuthority }: CertificateParts): Buffer[] {
  const authorityKey = sequence(taggedBytes(0, keyIdentifier(signer)));
  const keyIdExtensions = [
    extension(objectIds.subjectKeyIdentifier, octetString(keyIdentifier(owner))),
    extension(objectIds.authorityKeyIdentifier, authorityKey),
  ];
  if (isAuthority) {
    const pathLengthZero = integer(Buffer.of(0));
    return [
      criticalExtension(objectIds.basicConstraints, sequence(booleanTrue(), pathLengthZero)),
      criticalExtension(objectIds.keyUsage, signCertificates),
      ...keyIdExtensions,
    ];
  }
  return [
    criticalExtension(objectIds.basicConstraints, sequence()),
    criticalExtension(objectIds.keyUsage, digitalSignature),
    extension(
      objectIds.extendedKeyUsage,
      sequence(objectId(objectIds.serverAuth), objectId(objectIds.clientAuth)),
    ),
    ...keyIdExtensions,
  ];
}

const extension = (id: string, value: Buffer): Buffer => sequence(objectId(id), octetString(value));

const criticalExtension = (id: string, value: Buffer): Buffer =>
  sequence(objectId(id), booleanTrue(), octetString(value));

const commonName = (text: string): Buffer =>
  sequence(
    set(sequence(objectId(objectIds.commonName), utf8String(text.slice(0, commonNameLength)))),
  );

const encodedKey = ({ publicKey }: KeyPair): Buffer =>
  publicKey.export({ type: "spki", format: "der" });

const keyIdentifier = (pair: KeyPair): Buffer =>
  createHash("sha1").update(encodedKey(pair).subarray(-pointBytes)).digest();

/** Returns a random, positive serial number of 16 bytes. */
function serialNumber(): Buffer {
  const bytes = randomBytes(16);
  bytes[0] = ((bytes[0] as number) & 0x7f) | 0x40;
  return bytes;
}

export function pem(label: string, der: Buffer): string {
  const lines = der.toString("base64").match(/.{1,64}/g) as string[];
  return `-----BEGIN ${label}-----\n${lines.join("\n")}\n-----END ${label}-----\n`;
}
