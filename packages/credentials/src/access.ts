// From what a user names (a cluster, a contact file, an address) to an address and the credentials
// for it. Reads files; connects to nobody.

import { existsSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { plaintextWarning, type Security, TlsRequiredError } from "@acme/comm";
import type { Config } from "@acme/config";
import { commandText } from "@acme/runtime";
import { statNow } from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import { type ClusterDirectory, openClusterDirectory } from "./cluster-directory.js";
import { type Contact, isPlain, readContactFile } from "./contact-file.js";
import { ContactFileError, NoCredentialsError } from "./errors.js";
import { clustersFolder, fileNames, listClusters } from "./places.js";
import { withoutHome } from "./private-files.js";

/** Where a scheduler is and how to get in. */
export interface Access {
  readonly address: string;
  /** Undefined where none is needed: plaintext and memory. */
  readonly security: Security | undefined;
  /** Where the credentials were found. */
  readonly directory: ClusterDirectory | undefined;
}

/**
 * Access to a cluster by its name or the path of its directory.
 *
 * @throws ContactFileError if it has no scheduler now, and what is wrong with its directory
 */
export function accessByName(nameOrFolder: string): Access {
  const directory = openClusterDirectory(nameOrFolder);
  const contact = directory.contact();
  if (contact !== null) return accessOf(contact.address, directory);
  throw new ContactFileError(
    directory.files.contact,
    `The cluster ${directory.name} has no scheduler now: ${commandText("acme-scheduler")} --name ${directory.name}`,
  );
}

/**
 * Access through a contact file. Credentials lie beside it, or where it says, or where another
 * contact file names the same address.
 *
 * @throws ContactFileError, NoCredentialsError, and what is wrong with the credentials found
 */
export function accessByFile(path: string): Access {
  const contact = readContactFile(path);
  return accessOf(contact.address, directoryOf(resolve(path), contact));
}

/**
 * Access to an address.
 *
 * @param address - without a scheme it must be that of a cluster of this user
 * @throws NoCredentialsError, and what is wrong with the credentials found
 */
export function accessByAddress(address: string): Access {
  if (isPlain(address)) return { address, security: undefined, directory: undefined };
  const directory = findClusterByAddress(address);
  if (address.includes("://")) return accessOf(address, directory);
  const wanted = address.replace(/^localhost:/, "127.0.0.1:");
  const contact = directory?.contact();
  const full = contact?.addresses.find((each) => each.endsWith(`://${wanted}`));
  return accessOf(full ?? `tls://${address}`, directory);
}

function directoryOf(path: string, contact: Contact): ClusterDirectory | undefined {
  const folder = dirname(path);
  if (existsSync(join(folder, fileNames.key)) && existsSync(join(folder, fileNames.token))) {
    return openClusterDirectory(folder);
  }
  if (contact.folder !== null && existsSync(contact.folder)) {
    return openClusterDirectory(contact.folder);
  }
  return isPlain(contact.address) ? undefined : findClusterByAddress(contact.address);
}

/** @throws NoCredentialsError if some are needed */
function accessOf(address: string, directory: ClusterDirectory | undefined): Access {
  if (directory !== undefined || isPlain(address)) {
    return { address, security: directory?.security, directory };
  }
  throw new NoCredentialsError(address, `${clustersFolder()}${withoutHome()}`);
}

// Finds the cluster that an address belongs to, through the contact files of the user's clusters,
// so that an address alone is enough for programs of the same user. Connects to nobody.

/**
 * The cluster whose scheduler listens on an address.
 *
 * @param address - with or without a scheme
 * @returns undefined if no contact file of this user names it
 * @throws what is wrong with the directory that names it
 * @example
 * ```ts
 * const security = findClusterByAddress("tls://127.0.0.1:8786")?.security;
 * ```
 */
export function findClusterByAddress(address: string): ClusterDirectory | undefined {
  const wanted = plain(address);
  // A scheduler that was killed leaves its contact file: the newest one tells the truth.
  const [newest] = listClusters()
    .map((name) => join(clustersFolder(), name))
    .filter((folder) => addressesIn(folder).some((each) => isSame(each, wanted)))
    .sort((a, b) => writtenMs(b) - writtenMs(a));
  return newest === undefined ? undefined : openClusterDirectory(newest);
}

function addressesIn(folder: string): readonly string[] {
  // No scheduler there, or none that can be read: others may still be the one.
  return orElse(() => readContactFile(join(folder, fileNames.contact)).addresses, []);
}

const isSame = (listed: string, wanted: string): boolean => {
  const given = plain(listed);
  return wanted.includes("://") ? given === wanted : given.endsWith(`://${wanted}`);
};

const writtenMs = (folder: string): number =>
  statNow(join(folder, fileNames.contact))?.mtimeMs ?? 0;

/** A host in its usual spelling. */
function plain(address: string): string {
  return address.replace(/\/$/, "").replace(/(^|:\/\/)localhost:/, "$1127.0.0.1:");
}

const setting = "distributed.comm.require-encryption";

/**
 * Lets addresses pass that the configuration allows. Where dask's `require-encryption` is set to true
 * (a file, or `DASK_DISTRIBUTED__COMM__REQUIRE_ENCRYPTION`), those are `tls://`, `wss://` and `inproc://`.
 *
 * @throws TlsRequiredError naming the first one that is not allowed, and where the setting was set;
 *   ConfigError
 * @example
 * ```ts
 * await refuseUnlessEncrypted(["tcp://127.0.0.1:8786"]);
 * ```
 */
export async function refuseUnlessEncrypted(addresses: readonly string[]): Promise<void> {
  const plain = addresses.find((address) => plaintextWarning(address) !== undefined);
  if (plain === undefined) return;
  // Most clusters are encrypted, and need not wait for files of settings.
  const { describeOrigin, loadConfig } = await import("@acme/config");
  const config = loadConfig();
  if (!isRequired(config)) return;
  const where = describeOrigin(config.origin(setting) ?? {});
  throw new TlsRequiredError(
    plain,
    `only encrypted connections are allowed by the setting ${setting}` +
      `${where === undefined ? "" : ` (${where})`}. Start the scheduler without --insecure ` +
      "(security: false) and use its tls:// address, or set this to False",
  );
}

/** Not set and None are one. */
function isRequired(config: Config): boolean {
  const value = config.get(setting, null);
  // To dask 1 is as good as True.
  if (typeof value === "number") return value !== 0;
  return config.getBoolean(setting, null) === true;
}
