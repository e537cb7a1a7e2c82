// Finds a scheduler's address and credentials: `accessByName` from a cluster name, `accessByFile` from a contact
// file (Dask's scheduler file), and `accessByAddress` from an address. It reads only files, and does not connect.
// `refuseUnlessEncrypted`, at the end, enforces Dask's setting that forbids plaintext connections.

import { existsSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { plaintextWarning, type Security, TlsRequiredError } from "@acme/comm";
import type { Config } from "@acme/config";
import { commandText } from "@acme/runtime";
import { statNow } from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import { type ClusterDirectory, openClusterDirectory } from "./cluster-directory.js";
import { type Contact, isUnencrypted, readContactFile } from "./contact-file.js";
import { ContactFileError, NoCredentialsError } from "./errors.js";
import { clustersFolder, fileNames, listClusters } from "./places.js";
import { noHomeHint } from "./private-files.js";

/** A scheduler's address and the credentials for connecting to it. */
export interface Access {
  readonly address: string;
  /** Undefined if no credentials are needed, as for plaintext and in-process connections. */
  readonly security: Security | undefined;
  /** Where the credentials were found. */
  readonly directory: ClusterDirectory | undefined;
}

/**
 * Looks up a cluster by its name or the path of its directory.
 *
 * @throws ContactFileError if it has no running scheduler; the errors of `openClusterDirectory`
 */
export function accessByName(nameOrFolder: string): Access {
  const directory = openClusterDirectory(nameOrFolder);
  const contact = directory.contact();
  if (contact !== null) return toAccess(contact.address, directory);
  throw new ContactFileError(
    directory.files.contact,
    `The cluster ${directory.name} has no scheduler now: ${commandText("acme-scheduler")} --name ${directory.name}`,
  );
}

/**
 * Looks up a cluster by its contact file. Searches for credentials next to the file, then in the directory
 * that it names, and then among the user's clusters with the same address.
 *
 * @throws ContactFileError, NoCredentialsError; the errors of `openClusterDirectory`
 */
export function accessByFile(path: string): Access {
  const contact = readContactFile(path);
  return toAccess(contact.address, findDirectory(resolve(path), contact));
}

/**
 * Looks up the credentials for an address.
 *
 * @param address - the scheme may be omitted for one of the user's own clusters
 * @throws NoCredentialsError; the errors of `openClusterDirectory`
 */
export function accessByAddress(address: string): Access {
  if (isUnencrypted(address)) return { address, security: undefined, directory: undefined };
  const directory = findClusterByAddress(address);
  if (address.includes("://")) return toAccess(address, directory);
  const targetAddress = address.replace(/^localhost:/, "127.0.0.1:");
  const contact = directory?.contact();
  const fullAddress = contact?.addresses.find((each) => each.endsWith(`://${targetAddress}`));
  return toAccess(fullAddress ?? `tls://${address}`, directory);
}

function findDirectory(path: string, contact: Contact): ClusterDirectory | undefined {
  const folder = dirname(path);
  if (existsSync(join(folder, fileNames.key)) && existsSync(join(folder, fileNames.token))) {
    return openClusterDirectory(folder);
  }
  if (contact.folder !== null && existsSync(contact.folder)) {
    return openClusterDirectory(contact.folder);
  }
  return isUnencrypted(contact.address) ? undefined : findClusterByAddress(contact.address);
}

/** @throws NoCredentialsError if the address needs credentials and there are none */
function toAccess(address: string, directory: ClusterDirectory | undefined): Access {
  if (directory !== undefined || isUnencrypted(address)) {
    return { address, security: directory?.security, directory };
  }
  throw new NoCredentialsError(address, `${clustersFolder()}${noHomeHint()}`);
}

/**
 * Searches the contact files of the user's clusters for a scheduler's address. This lets the same user's
 * programs connect with only an address.
 *
 * @param address - with or without a scheme
 * @returns undefined if no contact file has the address
 * @throws the errors of `openClusterDirectory`
 * @example
 * ```ts
 * const security = findClusterByAddress("tls://127.0.0.1:8786")?.security;
 * ```
 */
export function findClusterByAddress(address: string): ClusterDirectory | undefined {
  const targetAddress = normalizeAddress(address);
  // A killed scheduler leaves its contact file behind, so prefer the newest.
  const [newest] = listClusters()
    .map((name) => join(clustersFolder(), name))
    .filter((folder) => addressesIn(folder).some((each) => isSameAddress(each, targetAddress)))
    .sort((a, b) => contactMtimeMs(b) - contactMtimeMs(a));
  return newest === undefined ? undefined : openClusterDirectory(newest);
}

function addressesIn(folder: string): readonly string[] {
  // Skip a missing or unreadable contact file, since another cluster may still match.
  return orElse(() => readContactFile(join(folder, fileNames.contact)).addresses, []);
}

const isSameAddress = (listedAddress: string, targetAddress: string): boolean => {
  const normalized = normalizeAddress(listedAddress);
  return targetAddress.includes("://")
    ? normalized === targetAddress
    : normalized.endsWith(`://${targetAddress}`);
};

const contactMtimeMs = (folder: string): number =>
  statNow(join(folder, fileNames.contact))?.mtimeMs ?? 0;

/** Normalizes an address for comparison. */
function normalizeAddress(address: string): string {
  return address.replace(/\/$/, "").replace(/(^|:\/\/)localhost:/, "$1127.0.0.1:");
}

const encryptionSetting = "distributed.comm.require-encryption";

/**
 * Rejects unencrypted addresses if Dask's `require-encryption` setting is true, in a file or in
 * `DASK_DISTRIBUTED__COMM__REQUIRE_ENCRYPTION`. `tls://`, `wss://` and `inproc://` are always allowed.
 *
 * @throws TlsRequiredError with the first rejected address and the setting's origin; ConfigError
 * @example
 * ```ts
 * await refuseUnlessEncrypted(["tcp://127.0.0.1:8786"]);
 * ```
 */
export async function refuseUnlessEncrypted(addresses: readonly string[]): Promise<void> {
  const plaintextAddress = addresses.find((address) => plaintextWarning(address) !== undefined);
  if (plaintextAddress === undefined) return;
  // Load the configuration only now, so that encrypted clusters do not pay for it.
  const { describeOrigin, loadConfig } = await import("@acme/config");
  const config = loadConfig();
  if (!isEncryptionRequired(config)) return;
  const location = describeOrigin(config.origin(encryptionSetting) ?? {});
  throw new TlsRequiredError(
    plaintextAddress,
    `only encrypted connections are allowed by the setting ${encryptionSetting}` +
      `${location === undefined ? "" : ` (${location})`}. Start the scheduler without --insecure ` +
      "(security: false) and use its tls:// address, or set this to False",
  );
}

/** Returns whether encryption is required. An unset value and None both mean false. */
function isEncryptionRequired(config: Config): boolean {
  const value = config.get(encryptionSetting, null);
  // Dask accepts 1 for True.
  if (typeof value === "number") return value !== 0;
  return config.getBoolean(encryptionSetting, null) === true;
}
