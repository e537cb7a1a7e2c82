// Credentials from the three PEM files that dask's commands name. Reads files once, at start.
// What a connection does with them is the business of the transports.
import { readFileSync, statSync } from "node:fs";
import { AcmeError } from "@acme/protocol";
import { shellQuote } from "@acme/runtime/text";
import type { Security } from "./types.js";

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
