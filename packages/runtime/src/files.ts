// File operations that behave the same on a local disk and on the shared file system of a cluster.
// Code that stats, lists or deletes files in run folders, below ACME_HOME or among users' data goes through
// this module, which allows for these differences:
//
// - Node has no names for EDQUOT and ESTALE, which are the usual errors of NFS and Lustre.
// - NFS answers `stat` from a cache for up to a minute, also for a name that was missing. `open` asks the server.
// - Large folders are listed without file types. Node then calls `lstat` on each entry, and fails if one has gone.
// - A deleted file stays under a hidden name while a process has it open, so its folder cannot be removed.
// - File times come from the server's clock, and Lustre keeps only whole seconds.
// - FUSE and SMB mounts may number the same file differently on each host.
//
// In order: error tests, file system detection, stat and read, listing, creating and deleting, and the file clock.
// Functions named `…Now` bypass the cache, and so see what another host has just done. `removeFile` throws on
// failure, whereas `cleanUp` never does.
import { randomUUID } from "node:crypto";
import {
  closeSync,
  constants,
  type Dirent,
  fstatSync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
  rmdirSync,
  rmSync,
  type Stats,
  statfsSync,
  statSync,
} from "node:fs";
import { readdir, rm, rmdir } from "node:fs/promises";
import { constants as osConstants } from "node:os";
import { dirname, join } from "node:path";
import { getOrInsert, orElse } from "./values/objects.js";

/** Returns an error's `code`. For system errors that Node has no name for, looks up the name of the `errno`. */
export function systemErrorCode(error: unknown): string | undefined {
  const { code, errno }: { code?: unknown; errno?: unknown } = Object(error);
  if (typeof code !== "string") return undefined;
  if (typeof errno !== "number" || !/^unknown/i.test(code)) return code;
  const errnoEntry = Object.entries(osConstants.errno).find(
    ([, number]) => number === Math.abs(errno),
  );
  return errnoEntry?.[0] ?? code;
}

/** Whether an error means that a file does not exist. NFS reports ESTALE if another host has deleted it. */
export function isGone(error: unknown): boolean {
  const code = systemErrorCode(error);
  return code === "ENOENT" || code === "ESTALE";
}

/** Whether an error means that the disk or the user's quota is full. */
export function isOutOfSpace(error: unknown): boolean {
  const code = systemErrorCode(error);
  return code === "ENOSPC" || code === "EDQUOT";
}

/** A `catch` handler that ignores missing files and rethrows other errors. */
export function ignoreIfGone(error: unknown): undefined {
  if (!isGone(error)) throw error;
}

/** How a file system differs from a local disk. */
interface FileSystem {
  /** The operation that refreshes the kernel's cached attributes. Undefined if they are always current. */
  readonly refreshedBy?: "open" | "read";
  /** Set if each host may give the same file a different inode number. */
  readonly hasHostInodes?: true;
  /** Set if only one machine has its files. */
  readonly isLocal?: true;
}

const smb: FileSystem = { refreshedBy: "open", hasHostInodes: true };

/** File systems by their statfs(2) magic number. Lustre, GPFS and Ceph have coherent caches and need no entry. */
const fileSystems: ReadonlyMap<number, FileSystem> = new Map<number, FileSystem>([
  [0x6969, { refreshedBy: "open" }], // NFS
  [0x19830326, { refreshedBy: "open" }], // BeeGFS
  [0x65735546, { refreshedBy: "read", hasHostInodes: true }], // FUSE
  [0x01021997, smb], // 9p, as in WSL
  [0xff534d42, smb],
  [0xfe534d42, smb],
  // ext4, XFS, Btrfs, ZFS, tmpfs, ramfs and OverlayFS
  ...[0xef53, 0x58465342, 0x9123683e, 0x2fc12fc1, 0x01021994, 0x858458f6, 0x794c7630].map(
    (type) => [type, { isLocal: true }] as const,
  ),
]);

const fileSystemsByDevice = new Map<number, FileSystem>();

function detectFileSystem(path: string, device: number): FileSystem {
  const find = () => fileSystems.get(statfsSync(path).type >>> 0) ?? {};
  return orElse(() => getOrInsert(fileSystemsByDevice, device, find), {});
}

/** Whether every host sees the same inode number for this file. @param device - its `dev` on this host */
export const hasSharedInode = (path: string, device: number): boolean =>
  detectFileSystem(path, device).hasHostInodes !== true;

/** Whether a file is on a file system that is known to belong to this machine alone. */
export const isOnLocalDisk = (path: string, device: number): boolean =>
  detectFileSystem(path, device).isLocal === true;

/**
 * Returns a file's attributes, possibly from this host's cache. Use it for files that are never rewritten.
 *
 * @returns undefined if there is no such file
 */
export function statCached(path: string): Stats | undefined {
  try {
    return statSync(path, { throwIfNoEntry: false });
  } catch (error) {
    return systemErrorCode(error) === "ENOTDIR" ? undefined : ignoreIfGone(error);
  }
}

/**
 * The attributes of a file or folder that another host may just have created or changed.
 *
 * @returns undefined if there is no such file
 */
export function statNow(path: string): Stats | undefined {
  const cached = statCached(path) ?? (refreshParentFolder(path) ? statCached(path) : undefined);
  return cached && isCached(path, cached) ? statByOpening(path, cached) : cached;
}

/** Whether attributes may be stale. Pipes and devices are excluded, as opening them can block or have effects. */
const isCached = (path: string, stats: Stats): boolean =>
  (stats.isFile() || stats.isDirectory()) &&
  detectFileSystem(path, stats.dev).refreshedBy !== undefined;

/**
 * Refreshes the parent folder, so that NFS drops cached lookups of missing names. Returns whether a retry
 * may help.
 */
function refreshParentFolder(path: string): boolean {
  const folder = dirname(path);
  const entryStats = folder === path ? undefined : statNow(folder);
  return entryStats !== undefined && isCached(folder, entryStats);
}

/**
 * The attributes of a file that has just been opened. Call it before reading a file that another host may have
 * replaced or appended to: FUSE cuts reads at the size that it has cached, until a first read refreshes that.
 */
export function statOpened(file: number, path: string): Stats {
  const fileStats = fstatSync(file);
  // Read only on file systems that need it, because elsewhere a read may recall the file from tape.
  if (!fileStats.isFile() || detectFileSystem(path, fileStats.dev).refreshedBy !== "read")
    return fileStats;
  orElse(() => readSync(file, Buffer.alloc(1), 0, 1, 0), 0);
  return fstatSync(file);
}

function statByOpening(path: string, cached: Stats): Stats | undefined {
  let file: number;
  try {
    file = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  } catch (error) {
    // Fall back to the cached attributes: a program, for example, may be executable but not readable.
    return isGone(error) ? undefined : cached;
  }
  try {
    return statOpened(file, path);
  } catch (error) {
    return ignoreIfGone(error);
  } finally {
    closeSync(file);
  }
}

/** Whether a file exists that another host may just have created or deleted. */
export const existsNow = (path: string): boolean =>
  orElse(() => statNow(path), undefined) !== undefined;

/** How often a read is repeated because another host has replaced the file during it. */
const staleReadsMax = 5;

/**
 * The text of a file that another host may just have created, or may replace at any time.
 *
 * @returns undefined if there is no such file
 */
export function readTextNow(path: string): string | undefined {
  for (let attempt = 1; ; attempt++) {
    try {
      return readText(path);
    } catch (error) {
      if (!isGone(error)) throw error;
      if (!existsNow(path)) return undefined;
      if (attempt === staleReadsMax) return ignoreIfGone(error);
    }
  }
}

function readText(path: string): string {
  const file = openSync(path, "r");
  try {
    statOpened(file, path);
    return readFileSync(file, "utf8");
  } finally {
    closeSync(file);
  }
}

/** Like `lstat`, but returns undefined if the path is missing or inaccessible. */
export const tryLstat = (path: string): Stats | undefined =>
  orElse(() => lstatSync(path, { throwIfNoEntry: false }), undefined);

/** Whether two paths lead to one file. Lustre's inode numbers are too large to compare as doubles. */
export function isSameFile(a: string, b: string): boolean {
  const [first, second] = [a, b].map((path) =>
    orElse(() => statSync(path, { bigint: true }), undefined),
  );
  return first !== undefined && first.ino === second?.ino && first.dev === second.dev;
}

/** Lists the names in a folder. Empty if the folder does not exist. */
export const namesIn = async (folder: string): Promise<string[]> =>
  (await readdir(folder).catch(ignoreIfGone)) ?? [];

/** The synchronous version of {@link namesIn}. */
export function namesInSync(folder: string): string[] {
  try {
    return readdirSync(folder);
  } catch (error) {
    return ignoreIfGone(error) ?? [];
  }
}

export type FolderEntry = Pick<Dirent, "name" | "isFile" | "isDirectory" | "isSymbolicLink">;

/** Lists a folder's entries with their types, tolerating concurrent deletions. Empty if the folder does not exist. */
export function entriesIn(folder: string): FolderEntry[] {
  try {
    return readdirSync(folder, { withFileTypes: true });
  } catch (error) {
    ignoreIfGone(error);
  }
  // Either the folder is gone, or an entry vanished while Node looked up its type. Retry entry by entry.
  return namesInSync(folder).flatMap((name) => {
    const entryStats = tryLstat(join(folder, name));
    return entryStats === undefined ? [] : Object.assign(entryStats, { name });
  });
}

/**
 * Creates a folder unless it exists, but not its parents. A run folder that the user has moved or deleted must not
 * reappear.
 *
 * @throws errors of the file system
 */
export function makeSubfolder(path: string): void {
  try {
    mkdirSync(path);
  } catch (error) {
    if (systemErrorCode(error) !== "EEXIST") throw error;
  }
}

/** Deletes a file if it exists, and throws on failure. Use this where a leftover file would be misleading. */
export const removeFile = (path: string): Promise<void> =>
  rm(path, { force: true }).catch(ignoreIfGone);

/** The synchronous version of {@link removeFile}. */
export function removeFileSync(path: string): void {
  try {
    rmSync(path, { force: true });
  } catch (error) {
    ignoreIfGone(error);
  }
}

/**
 * Deletes as much as possible of a file or folder that is no longer needed. Never throws, because cleaning up
 * must not fail a run.
 *
 * @returns whether nothing is left
 */
export async function cleanUp(path: string): Promise<boolean> {
  try {
    await rm(path, { recursive: true, force: true });
    return true;
  } catch {
    // `rm` stops at the first entry that it cannot delete.
    return cleanUpSync(path);
  }
}

/** The synchronous version of {@link cleanUp}. */
export function cleanUpSync(path: string): boolean {
  try {
    if (tryLstat(path)?.isDirectory()) {
      for (const name of namesInSync(path)) cleanUpSync(join(path, name));
      rmdirSync(path);
    } else rmSync(path, { force: true });
    return true;
  } catch (error) {
    return isGone(error);
  }
}

/** Deletes a folder if it is empty. Never throws. */
export const cleanUpIfEmpty = (folder: string): Promise<void> => rmdir(folder).catch(() => {});

/** The clock by which a file system dates its files, as measured at one moment. */
export interface FileClock {
  /** The file system's device number on this host. */
  readonly device: number;
  /** The modification time of a newly created file. */
  readonly fileMs: number;
  /** This host's time just before and after that file was created. */
  readonly beforeMs: number;
  readonly afterMs: number;
}

/** Reads the clock of a folder's file system by creating a temporary file. @throws errors of the file system */
export function readFileClock(folder: string): FileClock {
  // Use a fresh name, so that no existing symlink is followed.
  const probe = join(folder, `.probe.${process.pid}.${randomUUID()}.tmp`);
  const beforeMs = Date.now();
  try {
    const file = openSync(probe, "wx");
    try {
      const { dev: device, mtimeMs: fileMs } = fstatSync(file);
      return { device, fileMs, beforeMs, afterMs: Date.now() };
    } finally {
      closeSync(file);
    }
  } finally {
    cleanUpSync(probe);
  }
}
