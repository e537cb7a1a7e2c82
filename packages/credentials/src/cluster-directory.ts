// The directory of one cluster: its credentials and its contact file, for its owner alone. Makes
// and opens such directories; whether a scheduler runs is asked elsewhere.

import { randomBytes } from "node:crypto";
import { existsSync, renameSync, rmSync } from "node:fs";
import { hostname } from "node:os";
import { dirname, join } from "node:path";
import { connect, isLoopback, parseAddress } from "@acme/comm";
import { isAcmeError } from "@acme/protocol";
import { processExists } from "@acme/runtime";
import {
  type Certificates,
  checkCertificates,
  givenFor,
  inFolder,
  makeCertificates,
  type Validity,
  validityFrom,
  validityOf,
} from "./certificates.js";
import { type Contact, existsNow, parseContact } from "./contact-file.js";
import {
  ClusterNameError,
  ContactFileError,
  CredentialsError,
  LooseCredentialsError,
} from "./errors.js";
import { credentialLimits } from "./limits.js";
import { checkClusterName, clustersFolder, fileNames, folderOf, nameOf } from "./places.js";
import {
  checkPrivateFolder,
  makePrivateFolder,
  readPrivateFile,
  writePrivateFile,
} from "./private-files.js";
import { nameForProcess, removeLeftovers } from "./process-space.js";

/** Credentials of a cluster, read from its directory. */
export interface ClusterDirectory {
  readonly name: string;
  /** Absolute path. */
  readonly folder: string;
  /** For connections and listeners of every role. */
  readonly security: Certificates;
  /** For HTTP; 256 random bits as text. */
  readonly token: string;
  /** Where each thing lies, for programs that want paths. */
  readonly files: ClusterFiles;
  /** What its scheduler tells about itself; null while there is none. @throws ContactFileError */
  contact(): Contact | null;
}

/** Absolute paths of the files of a cluster directory. */
export type ClusterFiles = { readonly [K in keyof typeof fileNames]: string };

export interface CreateOptions {
  readonly certificates?: Certificates | undefined;
  /** Of certificates made here; default: since an hour ago, for a year. */
  readonly validity?: Validity | undefined;
  /** Default: a random one. */
  readonly token?: string | undefined;
}

/**
 * Makes the directory of a new cluster. Nobody sees it before it is complete.
 *
 * @param nameOrFolder - a name below the user's clusters, or a path
 * @throws ClusterNameError if there is one already, or the name makes no sense
 * @example
 * ```ts
 * const { security, token } = createClusterDirectory("analysis");
 * ```
 */
export function createClusterDirectory(
  nameOrFolder: string,
  options: CreateOptions = {},
): ClusterDirectory {
  const folder = folderOf(nameOrFolder);
  checkClusterName(nameOf(folder));
  if (existsSync(folder)) throw taken(folder);
  const fresh = writeFresh(folder, options);
  try {
    renameSync(fresh, folder);
  } catch (cause) {
    rmSync(fresh, { recursive: true, force: true });
    const { code } = cause as NodeJS.ErrnoException;
    if (code === "ENOTEMPTY" || code === "EEXIST") throw taken(folder);
    throw cause;
  }
  return openClusterDirectory(folder);
}

/** Puts other certificates in place of old ones, new ones if none are given; the token stays. */
function renewClusterDirectory(
  folder: string,
  certificates?: Certificates | undefined,
): ClusterDirectory {
  checkPrivateFolder(folder);
  const token = readPrivateFile(join(folder, fileNames.token)).trim();
  const fresh = writeFresh(folder, { token, certificates });
  const old = `${fresh}-old`;
  renameSync(folder, old);
  renameSync(fresh, folder);
  rmSync(old, { recursive: true, force: true });
  return openClusterDirectory(folder);
}

/**
 * Opens the directory of a cluster and checks that nobody else can have used it.
 *
 * @param nameOrFolder - a name below the user's clusters, or a path
 * @throws ClusterNotFoundError, LooseCredentialsError with the command that mends it,
 *   CredentialsError if the certificates are not valid now, ClusterNameError
 * @example
 * ```ts
 * const { security, contact } = openClusterDirectory("analysis");
 * ```
 */
export function openClusterDirectory(nameOrFolder: string): ClusterDirectory {
  const folder = folderOf(nameOrFolder);
  const directory = readClusterDirectory(folder);
  checkCertificates(directory.security, inFolder(folder), Date.now());
  return directory;
}

/** The same, whatever its certificates say. */
function readClusterDirectory(folder: string): ClusterDirectory {
  checkPrivateFolder(folder);
  const files = filesIn(folder);
  const { ca, cert, key, token, contact } = files;
  return {
    // Whoever prints it wants to know which one it is, not its private key.
    [Symbol.for("nodejs.util.inspect.custom")]: () => `ClusterDirectory <${folder}>`,
    name: nameOf(folder),
    folder,
    security: { ca: readPrivateFile(ca), cert: readPrivateFile(cert), key: readPrivateFile(key) },
    token: readPrivateFile(token).trim(),
    files,
    contact: () => readContact(contact),
  };
}

function filesIn(folder: string): ClusterFiles {
  const paths = Object.entries(fileNames).map(([what, name]) => [what, join(folder, name)]);
  return Object.fromEntries(paths) as ClusterFiles;
}

function readContact(path: string): Contact | null {
  if (!existsNow(path)) return null;
  const text = readPrivateFile(path);
  try {
    return parseContact(text);
  } catch (cause) {
    const why = `${path} is no contact file: ${(cause as Error).message}`;
    throw new ContactFileError(path, why, cause);
  }
}

/** A complete directory beside the place where it belongs. */
function writeFresh(folder: string, options: CreateOptions): string {
  const { validity = validityFrom(Date.now()), token = newToken() } = options;
  const certificates = options.certificates ?? makeCertificates(nameOf(folder), validity);
  const fresh = join(dirname(folder), `.${nameOf(folder)}-${randomBytes(4).toString("hex")}`);
  const { ca, cert, key, token: tokenFile } = filesIn(fresh);
  try {
    makePrivateFolder(fresh);
    writePrivateFile(ca, certificates.ca);
    writePrivateFile(cert, certificates.cert);
    writePrivateFile(key, certificates.key);
    writePrivateFile(tokenFile, `${token}\n`);
    return fresh;
  } catch (cause) {
    rmSync(fresh, { recursive: true, force: true });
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

function taken(folder: string): ClusterNameError {
  return new ClusterNameError(
    `There is a cluster directory ${folder} already: choose another name`,
  );
}

// Gives a scheduler the directory of its cluster: a new one, or that of a scheduler that is gone.
// Whether one is gone is not guessed from process numbers: whoever holds the name can prove it.

/** A batch job, and how often it was started again. */
export interface JobLife {
  readonly id: string;
  readonly restarts: number;
}

export interface ClaimOptions {
  readonly certificates?: Certificates | undefined;
  readonly job?: JobLife | undefined;
  /** The scheduler that runs there may go on until another one has announced itself. */
  readonly takesOver?: boolean | undefined;
}

/**
 * Makes the directory of a cluster, or takes over that of a scheduler that has ended. Certificates
 * that end soon are made anew, and so are those that an earlier scheduler was given when this one is
 * given none; the token stays.
 *
 * @param nameOrFolder - a name below the user's clusters, or a path
 * @param options - `certificates` to use instead of such that are made here; `job`: that of the
 *   scheduler which claims it, whose own earlier life is over; `takesOver`: leaves everything as it is
 *   for the scheduler that runs there
 * @throws ClusterNameError if a scheduler that runs has the name, LooseCredentialsError,
 *   ContactFileError
 * @example
 * ```ts
 * const { security, files } = await claimClusterDirectory("analysis");
 * ```
 */
export async function claimClusterDirectory(
  nameOrFolder: string,
  { certificates: given, job, takesOver = false }: ClaimOptions = {},
): Promise<ClusterDirectory> {
  const folder = folderOf(nameOrFolder);
  checkClusterName(nameOf(folder));
  // Before anything is replaced by them.
  if (given !== undefined) checkCertificates(given, givenFor(folder), Date.now());
  if (!existsSync(folder)) {
    return remember(given, createClusterDirectory(folder, { certificates: given }));
  }
  const found = readClusterDirectory(folder);
  const contact = found.contact();
  // Its peers know no other certificates.
  if (contact !== null && takesOver) return found;
  if (contact !== null) {
    if (!isEarlierLife(contact, job)) await assertGone(contact, found);
    rmSync(found.files.contact, { force: true });
  }
  // Whoever leaves the certificates out that were given before wants a cluster for one user alone.
  const wereGiven = existsSync(join(folder, givenMark));
  if (given === undefined && !wereGiven && isUsable(found)) return found;
  return remember(given, renewClusterDirectory(folder, given));
}

/** In a directory whose certificates a scheduler brought along; others may have such too. */
const givenMark = "given";

function remember(given: Certificates | undefined, directory: ClusterDirectory): ClusterDirectory {
  if (given !== undefined) writePrivateFile(join(directory.folder, givenMark), "");
  return directory;
}

/** A job runs once at a time: what it announced before it was started again is gone. */
const isEarlierLife = (contact: Contact, job: JobLife | undefined): boolean =>
  job !== undefined && contact.jobId === job.id && contact.restarts < job.restarts;

function isUsable({ security, folder }: ClusterDirectory): boolean {
  const nowMs = Date.now();
  try {
    checkCertificates(security, inFolder(folder), nowMs);
    return validityOf(security, inFolder(folder)).untilMs - nowMs > credentialLimits.renewBeforeMs;
  } catch (error) {
    if (isAcmeError(error, "CREDENTIALS_UNUSABLE")) return false;
    throw error;
  }
}

/** @throws ClusterNameError */
async function assertGone(contact: Contact, directory: ClusterDirectory): Promise<void> {
  const { name, files } = directory;
  const elsewhere = contact.host !== null && contact.host !== hostname();
  const who = `process ${contact.pid ?? "?"}${elsewhere ? ` on ${contact.host}` : ""}`;
  const other = "give this one another name with --name";
  if (elsewhere && contact.addresses.every((address) => isLoopback(parseAddress(address).host))) {
    throw new ClusterNameError(
      `The cluster ${name} belongs to a scheduler on another machine (${who}), and from here ` +
        `nobody can see whether it still runs: ${other}, or, if it is gone, rm ${files.contact}`,
    );
  }
  const answers = await Promise.all(
    contact.addresses.map((address) => answerAt(address, directory, contact)),
  );
  const holds = `The cluster ${name} has a scheduler already, at ${contact.address} (${who})`;
  if (answers.includes("yes")) {
    throw new ClusterNameError(`${holds}: end that one, or ${other}`);
  }
  if (answers.includes("silence")) {
    throw new ClusterNameError(
      `${holds}, which does not answer: ${other}, or, if it is gone, rm ${files.contact}`,
    );
  }
}

/** Only a scheduler of this cluster can shake hands with its certificates. */
async function answerAt(
  address: string,
  { security }: ClusterDirectory,
  contact: Contact,
): Promise<"yes" | "no" | "silence"> {
  const timeoutMs = credentialLimits.holderTimeoutMs;
  const sinceMs = performance.now();
  try {
    const connection = await connect(address, { security, timeoutMs });
    await connection.close({ reason: "only asked whether it runs" });
    return "yes";
  } catch (error) {
    if (!isAcmeError(error)) throw error;
    // One that is there but too busy to answer still holds its name.
    const isSilent = performance.now() - sinceMs >= timeoutMs && !hasEnded(contact);
    return isSilent ? "silence" : "no";
  }
}

/** Whether it was a process of this machine that is no more: then it was this one that was busy. */
function hasEnded({ host, pid }: Contact): boolean {
  return host === hostname() && pid !== null && !processExists(pid);
}

// Directories of clusters that nobody named: they go with their process, and what a killed process
// left is swept by the next one.

const kinds = ["local", "scheduler", "jobqueue", "mpi"] as const;

/** A cluster directory for as long as this process lives. */
export interface PassingCluster extends ClusterDirectory {
  /** Safe to call again. */
  remove(): void;
}

/**
 * Makes a cluster directory that is called after this process, and begins to remove those of
 * processes that are gone.
 *
 * @param kind - first word of its name
 * @param options - `pid`: of another process that it goes with
 * @throws CredentialsError if it cannot be written
 */
export function createPassingCluster(
  kind: (typeof kinds)[number],
  options: CreateOptions & { readonly pid?: number | undefined } = {},
): PassingCluster {
  const directory = createClusterDirectory(nameForProcess(kind, options.pid), options);
  void removeLeftovers(clustersFolder(), kinds);
  return { ...directory, remove: () => removePassingCluster(directory) };
}

/** Best effort: the next process that starts tries again. Safe to call again. */
export function removePassingCluster({ folder }: Pick<ClusterDirectory, "folder">): void {
  try {
    rmSync(folder, { recursive: true, force: true });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === undefined) throw error;
  }
}
