// Reads and writes the contact file through which workers and clients find a scheduler. It is Dask's
// scheduler file with additional fields.

import { randomUUID } from "node:crypto";
import { closeSync, linkSync, openSync, readFileSync, renameSync, type Stats } from "node:fs";
import { hostname } from "node:os";
import { release } from "@acme/protocol";
import { cleanUpSync, statOpened } from "@acme/runtime/files";
import { ContactFileError, LooseCredentialsError } from "./errors.js";
import { writePrivateFile } from "./private-files.js";

/** The information that a scheduler writes to its contact file. */
export interface ContactSource {
  readonly id: string;
  readonly address: string;
  readonly addresses: readonly string[];
  readonly httpPort: number | null;
  /** The host on which the HTTP server listens; default: loopback. */
  readonly httpHost?: string | null | undefined;
  /** The scheduler's acme version; default: the version of this package. */
  readonly version?: string | undefined;
  /** The process to signal in order to stop the scheduler; default: this process. */
  readonly pid?: number | undefined;
  /** The scheduler's host name; default: this machine. */
  readonly host?: string | undefined;
  /** Id of the batch job in which the scheduler runs. */
  readonly jobId?: string | null | undefined;
  /** How many times the batch system has restarted that job. */
  readonly restarts?: number | undefined;
  /** The cluster directory that holds the credentials. */
  readonly folder?: string | undefined;
}

/** The parsed contents of a contact file. */
export interface Contact {
  readonly id: string;
  readonly address: string;
  readonly addresses: readonly string[];
  readonly pid: number | null;
  readonly host: string | null;
  /** Id of the batch job in which the scheduler runs. */
  readonly jobId: string | null;
  /** How many times that job had been restarted when the file was written. */
  readonly restarts: number;
  /** Port of the scheduler's HTTP server. */
  readonly httpPort: number | null;
  /** The host on which the HTTP server listens. Null means loopback on the scheduler's machine. */
  readonly httpHost: string | null;
  /** The cluster directory that holds the credentials. */
  readonly folder: string | null;
}

/**
 * Writes a contact file atomically.
 *
 * @param path - the file's path, whose folder must exist
 * @param options - `exclusive`: fail if the file already exists
 * @throws ContactFileError
 */
export function writeContactFile(
  path: string,
  source: ContactSource,
  { exclusive = false }: { exclusive?: boolean | undefined } = {},
): void {
  // Use an unpredictable name, so that other users of a shared folder cannot plant a symlink there.
  const tempPath = `${path}.${randomUUID()}.tmp`;
  try {
    writePrivateFile(tempPath, `${JSON.stringify(toContactJson(source), null, 2)}\n`);
    if (exclusive) linkSync(tempPath, path);
    else renameSync(tempPath, path);
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException;
    const reason = code === "EEXIST" ? "another scheduler wrote it first" : message;
    throw new ContactFileError(
      path,
      `Cannot write the contact file ${path}: ${reason}. Does its folder exist?`,
      cause,
    );
  } finally {
    cleanUpSync(tempPath);
  }
}

function toContactJson(source: ContactSource): object {
  const { id, address, addresses, httpPort, host, jobId, restarts, folder } = source;
  return {
    type: "Scheduler",
    id,
    address,
    addresses,
    services: httpPort === null ? {} : { dashboard: httpPort },
    httpHost: source.httpHost ?? null,
    workers: {},
    versions: { acme: source.version ?? release, node: process.versions.node },
    pid: source.pid ?? process.pid,
    host: host ?? hostname(),
    jobId: jobId ?? null,
    restarts: restarts ?? 0,
    cluster: folder ?? null,
  };
}

/**
 * Reads a contact file written by acme's or Dask's scheduler.
 *
 * @throws ContactFileError; LooseCredentialsError if it names an unencrypted scheduler and another user
 *   could have written it
 * @example
 * ```ts
 * const { address } = readContactFile("scheduler.json");
 * ```
 */
export function readContactFile(path: string): Contact {
  let file: number | undefined;
  try {
    file = openSync(path, "r");
    const stats = statOpened(file, path);
    const contact = parseContact(readFileSync(file, "utf8"));
    if (isUnencrypted(contact.address)) checkWriter(path, stats, contact.address);
    return contact;
  } catch (cause) {
    if (cause instanceof LooseCredentialsError) throw cause;
    const reason = (cause as Error).message;
    throw new ContactFileError(
      path,
      `Cannot find a scheduler through ${path}: ${reason}. Is the scheduler running?`,
      cause,
    );
  } finally {
    if (file !== undefined) closeSync(file);
  }
}

/**
 * Rejects a contact file that another user could have written. A scheduler can run any code on a worker,
 * and without TLS this file is the only reason to trust it. Group write access is allowed, because Dask's
 * scheduler creates the file that way.
 */
function checkWriter(path: string, { uid, mode }: Stats, address: string): void {
  const currentUid = process.getuid?.() ?? uid;
  const isForeign = uid !== currentUid && uid !== 0;
  if (!isForeign && (mode & 0o002) === 0) return;
  const problem = isForeign ? `user ${uid} wrote ${path}` : `everybody may write ${path}`;
  throw new LooseCredentialsError(
    path,
    `${problem}, which names the unencrypted scheduler ${address}: it could run anything in your name. ` +
      "If you trust it, give its address instead of the file",
  );
}

/** Parses the text of a contact file. @throws SyntaxError, or an Error if it has no address */
export function parseContact(text: string): Contact {
  const fields = JSON.parse(text) as Record<string, unknown> | null;
  const { address, addresses, id, pid, host, services, cluster, jobId, restarts } = fields ?? {};
  if (typeof address !== "string") throw new Error("it has no address");
  const port = (services as { dashboard?: unknown } | undefined)?.dashboard;
  return {
    id: typeof id === "string" ? id : "",
    address,
    addresses: Array.isArray(addresses) ? addresses.map(String) : [address],
    pid: typeof pid === "number" ? pid : null,
    host: typeof host === "string" ? host : null,
    jobId: typeof jobId === "string" ? jobId : null,
    restarts: typeof restarts === "number" ? restarts : 0,
    httpPort: typeof port === "number" ? port : null,
    httpHost: typeof fields?.httpHost === "string" ? fields.httpHost : null,
    folder: typeof cluster === "string" ? cluster : null,
  };
}

/** Removes a contact file, unless another scheduler has replaced it. */
export function removeContactFile(path: string, { id }: Pick<ContactSource, "id">): void {
  try {
    if (readContactFile(path).id === id) cleanUpSync(path);
  } catch {
    // The file is missing or is no longer a contact file, so there is nothing to remove.
  }
}

/** Whether an address uses a transport without encryption or authentication. */
export const isUnencrypted = (address: string): boolean => /^(tcp|ws|inproc):\/\//.test(address);
