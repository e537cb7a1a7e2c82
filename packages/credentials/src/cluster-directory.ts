// Creates and opens cluster directories. Each holds a cluster's credentials and its contact file (Dask's
// scheduler file), and is accessible only to its owner.

import { randomBytes } from "node:crypto";
import { existsSync, renameSync } from "node:fs";
import { dirname, join } from "node:path";
import { cleanUpSync, existsNow } from "@acme/runtime/files";
import { makeCertificates, validityFrom } from "./certificates.js";
import {
  type Certificates,
  checkCertificates,
  inFolder,
  type Validity,
} from "./check-certificates.js";
import { type Contact, parseContact } from "./contact-file.js";
import {
  ClusterNameError,
  ContactFileError,
  CredentialsError,
  LooseCredentialsError,
} from "./errors.js";
import { credentialLimits } from "./limits.js";
import {
  checkClusterName,
  clusterNameFromFolder,
  fileNames,
  resolveClusterFolder,
} from "./places.js";
import {
  checkPrivateFolder,
  makePrivateFolder,
  readPrivateFile,
  writePrivateFile,
} from "./private-files.js";

/** Credentials of a cluster, read from its directory. */
export interface ClusterDirectory {
  readonly name: string;
  /** Absolute path. */
  readonly folder: string;
  /** The TLS credentials of the scheduler, workers and clients. */
  readonly security: Certificates;
  /** The HTTP access token: 256 random bits as text. */
  readonly token: string;
  /** The paths of the directory's files. */
  readonly files: ClusterFiles;
  /** Reads the scheduler's contact file, or returns null if there is none. @throws ContactFileError */
  contact(): Contact | null;
}

/** Absolute paths of the files of a cluster directory. */
export type ClusterFiles = { readonly [K in keyof typeof fileNames]: string };

export interface CreateOptions {
  readonly certificates?: Certificates | undefined;
  /** Validity of the generated certificates; default: from an hour ago until a year from now. */
  readonly validity?: Validity | undefined;
  /** The HTTP access token; default: random. */
  readonly token?: string | undefined;
}

/**
 * Atomically creates the directory of a new cluster.
 *
 * @param nameOrFolder - a cluster name, or the path of its directory
 * @throws ClusterNameError if the directory exists or the name is invalid
 * @example
 * ```ts
 * const { security, token } = createClusterDirectory("analysis");
 * ```
 */
export function createClusterDirectory(
  nameOrFolder: string,
  options: CreateOptions = {},
): ClusterDirectory {
  const folder = resolveClusterFolder(nameOrFolder);
  checkClusterName(clusterNameFromFolder(folder));
  if (existsSync(folder)) throw nameTakenError(folder);
  const stagingFolder = writeStagingFolder(folder, options);
  try {
    renameSync(stagingFolder, folder);
  } catch (cause) {
    cleanUpSync(stagingFolder);
    const { code } = cause as NodeJS.ErrnoException;
    if (code === "ENOTEMPTY" || code === "EEXIST") throw nameTakenError(folder);
    throw cause;
  }
  return openClusterDirectory(folder);
}

/** Replaces a directory's certificates with the given or newly generated ones, and keeps its token. */
export function renewClusterDirectory(
  folder: string,
  certificates?: Certificates | undefined,
): ClusterDirectory {
  checkPrivateFolder(folder);
  const token = readPrivateFile(join(folder, fileNames.token)).trim();
  const stagingFolder = writeStagingFolder(folder, { token, certificates });
  const oldFolder = `${stagingFolder}-old`;
  renameSync(folder, oldFolder);
  renameSync(stagingFolder, folder);
  cleanUpSync(oldFolder);
  return openClusterDirectory(folder);
}

/**
 * Opens a cluster's directory, and checks that other users have no access to it.
 *
 * @param nameOrFolder - a cluster name, or the path of its directory
 * @throws ClusterNotFoundError, ClusterNameError, LooseCredentialsError with a command that fixes the
 *   permissions, CredentialsError if the certificates are not currently valid
 * @example
 * ```ts
 * const { security, contact } = openClusterDirectory("analysis");
 * ```
 */
export function openClusterDirectory(nameOrFolder: string): ClusterDirectory {
  const folder = resolveClusterFolder(nameOrFolder);
  const directory = readClusterDirectory(folder);
  checkCertificates(directory.security, inFolder(folder), Date.now());
  return directory;
}

/** Like `openClusterDirectory`, but does not validate the certificates. */
export function readClusterDirectory(folder: string): ClusterDirectory {
  checkPrivateFolder(folder);
  const files = clusterFilePaths(folder);
  const { ca, cert, key, token, contact } = files;
  return {
    // Keep the private key out of printed output.
    [Symbol.for("nodejs.util.inspect.custom")]: () => `ClusterDirectory <${folder}>`,
    name: clusterNameFromFolder(folder),
    folder,
    security: { ca: readPrivateFile(ca), cert: readPrivateFile(cert), key: readPrivateFile(key) },
    token: readPrivateFile(token).trim(),
    files,
    contact: () => readContact(contact),
  };
}

function clusterFilePaths(folder: string): ClusterFiles {
  const paths = Object.entries(fileNames).map(([what, name]) => [what, join(folder, name)]);
  return Object.fromEntries(paths) as ClusterFiles;
}

function readContact(path: string): Contact | null {
  if (!existsNow(path)) return null;
  const text = readPrivateFile(path);
  try {
    return parseContact(text);
  } catch (cause) {
    const reason = `${path} is not a contact file: ${(cause as Error).message}`;
    throw new ContactFileError(path, reason, cause);
  }
}

/** Writes a complete directory under a temporary name next to `folder`, and returns its path. */
function writeStagingFolder(folder: string, options: CreateOptions): string {
  const { validity = validityFrom(Date.now()), token = newToken() } = options;
  const certificates =
    options.certificates ?? makeCertificates(clusterNameFromFolder(folder), validity);
  const stagingFolder = join(
    dirname(folder),
    `.${clusterNameFromFolder(folder)}-${randomBytes(4).toString("hex")}`,
  );
  const { ca, cert, key, token: tokenFile } = clusterFilePaths(stagingFolder);
  try {
    makePrivateFolder(stagingFolder);
    writePrivateFile(ca, certificates.ca);
    writePrivateFile(cert, certificates.cert);
    writePrivateFile(key, certificates.key);
    writePrivateFile(tokenFile, `${token}\n`);
    return stagingFolder;
  } catch (cause) {
    cleanUpSync(stagingFolder);
    if (cause instanceof LooseCredentialsError) throw cause;
    throw new CredentialsError(
      folder,
      `Cannot make the cluster directory ${folder}: ${(cause as Error).message}. Set ACME_HOME to ` +
        "a folder that you may write",
      cause,
    );
  }
}

const newToken = (): string => randomBytes(credentialLimits.tokenBytes).toString("base64url");

function nameTakenError(folder: string): ClusterNameError {
  return new ClusterNameError(
    `There is a cluster directory ${folder} already: choose another name`,
  );
}
