// The file through which workers and clients find a scheduler: dask's scheduler file, with our
// additions. Connects to nobody; who may use what is in it is decided by those who read it.

import { randomUUID } from "node:crypto";
import { closeSync, linkSync, openSync, readFileSync, renameSync, type Stats } from "node:fs";
import { createRequire } from "node:module";
import { hostname } from "node:os";
import { cleanUpSync, statOpened } from "@acme/runtime/files";
import { ContactFileError, LooseCredentialsError } from "./errors.js";
import { writePrivateFile } from "./private-files.js";

/** What a scheduler tells about itself. */
export interface ContactSource {
  readonly id: string;
  readonly address: string;
  readonly addresses: readonly string[];
  readonly httpPort: number | null;
  /** Address that its HTTP server listens on; default: the loopback of its machine. */
  readonly httpHost?: string | null | undefined;
  /** Of the package that runs it; default: that of this one. */
  readonly version?: string | undefined;
  /** The process that ends it when it gets a signal; default: this one. */
  readonly pid?: number | undefined;
  /** The machine it runs on; default: this one. */
  readonly host?: string | undefined;
  /** Name of the batch job it runs in. */
  readonly jobId?: string | null | undefined;
  /** How often the batch system has started that job again. */
  readonly restarts?: number | undefined;
  /** The cluster directory that has its credentials. */
  readonly folder?: string | undefined;
}

/** What a contact file tells. */
export interface Contact {
  readonly id: string;
  readonly address: string;
  readonly addresses: readonly string[];
  readonly pid: number | null;
  readonly host: string | null;
  /** Name of the batch job it runs in. */
  readonly jobId: string | null;
  /** How often that job had been started again when this was written. */
  readonly restarts: number;
  /** Port of its HTTP server. */
  readonly httpPort: number | null;
  /** Address that it listens on; null: not told, so the loopback of its machine. */
  readonly httpHost: string | null;
  /** The cluster directory that has its credentials. */
  readonly folder: string | null;
}

/**
 * Writes a contact file; a reader never sees half of it.
 *
 * @param path - of the file; its folder must exist
 * @param options - `exclusive`: there must be none yet
 * @throws ContactFileError
 */
export function writeContactFile(
  path: string,
  source: ContactSource,
  { exclusive = false }: { exclusive?: boolean | undefined } = {},
): void {
  // Where others may write too they must not know the name: they could have put a link there.
  const temporary = `${path}.${randomUUID()}.tmp`;
  try {
    writePrivateFile(temporary, `${JSON.stringify(contactOf(source), null, 2)}\n`);
    if (exclusive) linkSync(temporary, path);
    else renameSync(temporary, path);
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException;
    const why = code === "EEXIST" ? "another scheduler wrote it first" : message;
    throw new ContactFileError(
      path,
      `Cannot write the contact file ${path}: ${why}. Does its folder exist?`,
      cause,
    );
  } finally {
    cleanUpSync(temporary);
  }
}

const require = createRequire(import.meta.url);
const { version } = require("@acme/credentials/package.json") as { version: string };

function contactOf(source: ContactSource): object {
  const { id, address, addresses, httpPort, host, jobId, restarts, folder } = source;
  return {
    type: "Scheduler",
    id,
    address,
    addresses,
    services: httpPort === null ? {} : { dashboard: httpPort },
    httpHost: source.httpHost ?? null,
    workers: {},
    versions: { acme: source.version ?? version, node: process.versions.node },
    pid: source.pid ?? process.pid,
    host: host ?? hostname(),
    jobId: jobId ?? null,
    restarts: restarts ?? 0,
    cluster: folder ?? null,
  };
}

/**
 * Reads a contact file, also one that dask's scheduler wrote.
 *
 * @throws ContactFileError; LooseCredentialsError if it names an unencrypted scheduler and others can
 *   have written it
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
    if (isPlain(contact.address)) checkWriter(path, stats, contact.address);
    return contact;
  } catch (cause) {
    if (cause instanceof LooseCredentialsError) throw cause;
    const why = (cause as Error).message;
    throw new ContactFileError(
      path,
      `Cannot find a scheduler through ${path}: ${why}. Is the scheduler running?`,
      cause,
    );
  } finally {
    if (file !== undefined) closeSync(file);
  }
}

/**
 * Who gives a worker its scheduler gives it code to run. With TLS that takes the credentials of the
 * user; without, this file is all there is. Groups may write it, since dask's scheduler leaves it so.
 */
function checkWriter(path: string, { uid, mode }: Stats, address: string): void {
  const own = process.getuid?.() ?? uid;
  const isForeign = uid !== own && uid !== 0;
  if (!isForeign && (mode & 0o002) === 0) return;
  const who = isForeign ? `user ${uid} wrote ${path}` : `everybody may write ${path}`;
  throw new LooseCredentialsError(
    path,
    `${who}, which names the unencrypted scheduler ${address}: it could run anything in your name. ` +
      "If you trust it, give its address instead of the file",
  );
}

/** The text of a contact file. @throws Error in words, or a SyntaxError */
export function parseContact(text: string): Contact {
  const found = JSON.parse(text) as Record<string, unknown> | null;
  const { address, addresses, id, pid, host, services, cluster, jobId, restarts } = found ?? {};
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
    httpHost: typeof found?.httpHost === "string" ? found.httpHost : null,
    folder: typeof cluster === "string" ? cluster : null,
  };
}

/** Removes the contact file, unless another scheduler has put its own in its place. */
export function removeContactFile(path: string, { id }: Pick<ContactSource, "id">): void {
  try {
    if (readContactFile(path).id === id) cleanUpSync(path);
  } catch {
    // Gone already, or no contact file any more: nothing here is ours.
  }
}

/** Whoever answers there is believed. */
export const isPlain = (address: string): boolean => /^(tcp|ws|inproc):\/\//.test(address);
