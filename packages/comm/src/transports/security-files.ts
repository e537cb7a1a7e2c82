// Reads TLS credentials at startup from the three PEM files that Dask's command-line options specify.
import { readFileSync, statSync } from "node:fs";
import { AcmeError } from "@acme/protocol";
import { shellQuote } from "@acme/runtime/text";
import type { Security } from "../types.js";

/** Paths of TLS credentials. Give all or none, except that the key may be in the certificate file. */
export interface SecurityFiles {
  readonly tlsCaFile?: string | undefined;
  readonly tlsCert?: string | undefined;
  readonly tlsKey?: string | undefined;
}

/** The credential files are incomplete or cannot be read. */
export class SecurityFilesError extends AcmeError {
  readonly code = "SECURITY_FILES";
}

/** Key files whose loose permissions have already been reported. */
const warnedKeyFiles = new Set<string>();

/**
 * Reads TLS credentials. Like Dask, it accepts a private key that other users can read, but it warns about
 * it.
 *
 * @param warn - receives that warning, once per file
 * @returns undefined if no paths are given
 * @throws SecurityFilesError if only some paths are given, or a file cannot be read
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
  if (tlsCaFile === undefined || tlsCert === undefined) throw incompleteFilesError();
  const cert = readPemFile(tlsCert);
  // As in Dask, the certificate and the key may be in one file.
  if (tlsKey === undefined && !/PRIVATE KEY/.test(cert)) throw incompleteFilesError();
  const key = tlsKey === undefined ? cert : readPemFile(tlsKey);
  const keyFile = tlsKey ?? tlsCert;
  const warning = warnedKeyFiles.has(keyFile) ? undefined : keyPermissionWarning(keyFile);
  if (warning !== undefined) {
    warnedKeyFiles.add(keyFile);
    warn(warning);
  }
  return { ca: readPemFile(tlsCaFile), cert, key };
}

function keyPermissionWarning(path: string): string | undefined {
  const stats = statSync(path, { throwIfNoEntry: false });
  const currentUid = process.getuid?.();
  // File modes are meaningless on systems without user ids, such as Windows.
  if (stats === undefined || currentUid === undefined) return undefined;
  const isOwnedByUser = stats.uid === currentUid;
  // Allow group access to another user's file, since an administrator may have shared it deliberately.
  if ((stats.mode & (isOwnedByUser ? 0o077 : 0o007)) === 0) return undefined;
  const mode = (stats.mode & 0o777).toString(8).padStart(3, "0");
  const remedy = isOwnedByUser
    ? "chmod 600"
    : `its owner (user ${stats.uid}) can keep it to a group: chmod o=`;
  return (
    `others may use the private key in ${path} (mode ${mode}), and with it get into the cluster ` +
    `and run code there; ${remedy} ${shellQuote(path)}`
  );
}

const incompleteFilesError = (): SecurityFilesError =>
  new SecurityFilesError("--tls-ca-file, --tls-cert and --tls-key go together: give all three");

function readPemFile(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch (cause) {
    throw new SecurityFilesError(`Cannot read ${path}: ${(cause as Error).message}`, { cause });
  }
}
