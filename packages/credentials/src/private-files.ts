// Writes files that only their owner can read, and refuses to read files with looser permissions, as SSH
// does with its keys.

import {
  accessSync,
  closeSync,
  constants,
  fstatSync,
  lstatSync,
  openSync,
  readSync,
  type Stats,
  statSync,
  writeFileSync,
} from "node:fs";
import { dirname } from "node:path";
import { homeFolder } from "@acme/config";
import { commandText } from "@acme/runtime";
import { shellQuote } from "@acme/runtime/text";
import { ClusterNotFoundError, LooseCredentialsError } from "./errors.js";
import { credentialLimits } from "./limits.js";
import { clustersFolder, listClusters } from "./places.js";
import { makeFolder } from "./process-space.js";

const groupAndOtherBits = 0o077;

const stickyBit = 0o1000;
const groupAndOtherWriteBits = 0o022;

/** Whether any of the mode bits is set. Always false on Windows, which reports 666 for every writable file. */
const hasModeBits = ({ mode }: Stats, bits: number): boolean =>
  process.getuid !== undefined && (mode & bits) !== 0;

/** Creates a folder, and any missing parents, with access only for its owner. @throws LooseCredentialsError */
export function makePrivateFolder(path: string): void {
  const parent = dirname(path);
  makeFolder(parent);
  checkClustersFolder(parent);
  makeFolder(path);
}

/** Checks that other users cannot rename entries in the clusters folder, and so swap one cluster for another. */
function checkClustersFolder(path: string): void {
  if (path !== clustersFolder()) return;
  const stats = statSync(path);
  if (stats.uid !== 0) checkOwner(path, stats);
  const isWritableByOthers =
    hasModeBits(stats, groupAndOtherWriteBits) && (stats.mode & stickyBit) === 0;
  if (isWritableByOthers) throw permissionsError(path, stats, "go-w");
}

/** Creates a file that only its owner can access. Fails if the file exists. */
export function writePrivateFile(path: string, text: string): void {
  writeFileSync(path, text, { flag: "wx", mode: 0o600 });
}

/** @throws ClusterNotFoundError, LooseCredentialsError */
export function checkPrivateFolder(path: string): void {
  let stats: Stats;
  try {
    stats = lstatSync(path);
  } catch (cause) {
    throw new ClusterNotFoundError(
      path,
      `There is no cluster directory ${path}${otherClustersText()}`,
      cause,
    );
  }
  if (stats.isSymbolicLink()) throw symlinkError(path);
  if (!stats.isDirectory()) {
    throw new LooseCredentialsError(path, `${path} is not a directory: name a cluster's directory`);
  }
  checkOwner(path, stats);
  if (hasModeBits(stats, groupAndOtherBits)) throw permissionsError(path, stats, "700");
  checkClustersFolder(dirname(path));
}

/** Returns advice to append to an error if the user has no writable home folder, and otherwise "". */
export function noHomeHint(): string {
  if (process.env.ACME_HOME) return "";
  try {
    accessSync(homeFolder(), constants.W_OK);
    return "";
  } catch {
    return ". This user has no home folder to write in: set ACME_HOME to a folder that it may write";
  }
}

/** Lists the existing clusters for an error message, in case the name was mistyped. */
function otherClustersText(): string {
  const names = listClusters();
  if (names.length === 0) return noHomeHint();
  const listedNames = names.slice(0, credentialLimits.maxListedClusters);
  return `; there are ${listedNames.join(", ")}${names.length > listedNames.length ? ", …" : ""}`;
}

/** @throws ClusterNotFoundError, LooseCredentialsError */
export function readPrivateFile(path: string): string {
  let file: number;
  try {
    file = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === "ELOOP") throw symlinkError(path);
    throw new ClusterNotFoundError(path, `Cannot read ${path}: ${(cause as Error).message}`, cause);
  }
  try {
    const stats = fstatSync(file);
    if (!stats.isFile()) throw new LooseCredentialsError(path, `${path} is not a regular file`);
    checkOwner(path, stats);
    if (hasModeBits(stats, groupAndOtherBits)) throw permissionsError(path, stats, "600");
    return readAll(path, file);
  } finally {
    closeSync(file);
  }
}

function readAll(path: string, file: number): string {
  const bytes = Buffer.alloc(credentialLimits.fileBytes + 1);
  const length = readSync(file, bytes, 0, bytes.length, null);
  if (length <= credentialLimits.fileBytes) return bytes.toString("utf8", 0, length);
  throw new LooseCredentialsError(path, `${path} is too long to be a cluster's file`);
}

function checkOwner(path: string, { uid }: Stats): void {
  const currentUid = process.getuid?.();
  if (currentUid === undefined || uid === currentUid) return;
  throw new LooseCredentialsError(
    path,
    `${path} belongs to user ${uid}, not to you (user ${currentUid}), so it is not used: ` +
      `start a cluster of your own with ${commandText("acme-scheduler")} --name NAME`,
  );
}

function permissionsError(
  path: string,
  { mode }: Stats,
  requiredMode: string,
): LooseCredentialsError {
  const modeText = (mode & 0o777).toString(8).padStart(3, "0");
  return new LooseCredentialsError(
    path,
    `Other users can access ${path} (mode ${modeText}), so it is not trusted. If it was not compromised: ` +
      `chmod ${requiredMode} ${shellQuote(path)}\nIf its file system ignores chmod, set ACME_HOME to a ` +
      "folder on another one",
  );
}

function symlinkError(path: string): LooseCredentialsError {
  return new LooseCredentialsError(
    path,
    `${path} is a symbolic link, which is not followed: name what it points to`,
  );
}
