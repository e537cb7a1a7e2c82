// `nameForProcess` names a folder after the process that owns it, so that `removeLeftovers` can recognize and
// remove the folders of killed processes. A name also identifies the host and PID namespace, since many machines
// may share the file system. The file also has two small helpers, `makeFolder` and `writePidFile`.

import { createHash, randomUUID } from "node:crypto";
import { constants, existsSync, mkdirSync, readlinkSync, statSync, writeFileSync } from "node:fs";
import { open, readdir, rm, rmdir } from "node:fs/promises";
import { hostname } from "node:os";
import { dirname, join } from "node:path";
import { UsageError } from "@acme/protocol";
import { processExists } from "@acme/runtime";
import { cleanUpSync } from "@acme/runtime/files";

/** The group and world write bits. The contents of a folder that has them cannot be trusted. */
const groupAndOtherWriteBits = 0o022;

/** The prefix of the folders in `TMPDIR` that hold the copy and the scratch files of a running batch script. */
export const scriptFolderKind = "acme-script";

/**
 * Returns a unique folder name that identifies a process.
 *
 * @param kind - the name's prefix
 * @param pid - the owning process on this machine; default: this one
 */
export function nameForProcess(kind: string, pid: number = process.pid): string {
  return `${kind}-${pidNamespaceHash()}-${pid}-${randomUUID().slice(0, 8)}`;
}

/**
 * Creates a folder and its parents if they are missing. Node's recursive `mkdir` is not used, because it
 * loops forever if the system reports ENOENT for an existing folder, as automounters do.
 *
 * @param mode - default: access only for the owner
 * @throws file system errors
 */
export function makeFolder(path: string, mode = 0o700): void {
  if (!existsSync(dirname(path))) makeFolder(dirname(path), mode);
  try {
    mkdirSync(path, { mode });
  } catch (error) {
    if (statSync(path, { throwIfNoEntry: false })?.isDirectory() !== true) throw error;
  }
}

/**
 * Removes the folders left by this user's killed processes. Ignores failures, since the next process
 * retries.
 *
 * @param base - a folder that other users may also write to
 * @param kinds - the name prefixes to look for
 */
export async function removeLeftovers(base: string, kinds: readonly string[]): Promise<void> {
  for (const name of await listLeftovers(base, kinds)) {
    try {
      await removeIfOwned(join(base, name));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === undefined) throw error;
    }
  }
}

async function removeIfOwned(path: string): Promise<void> {
  const { O_RDONLY, O_DIRECTORY, O_NOFOLLOW } = constants;
  const folder = await open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW);
  try {
    const { uid, mode } = await folder.stat();
    if (uid !== (process.getuid?.() ?? uid) || (mode & groupAndOtherWriteBits) !== 0) return;
    // Use the file descriptor, because another user could swap the path for a symlink to this user's data.
    const fdPath = `/proc/self/fd/${folder.fd}`;
    const safePath = existsSync(fdPath) ? fdPath : path;
    for (const name of await readdir(safePath)) {
      await rm(join(safePath, name), { recursive: true, force: true });
    }
  } finally {
    await folder.close();
  }
  await rmdir(path);
}

/** Lists the folders whose processes no longer exist. */
async function listLeftovers(base: string, kinds: readonly string[]): Promise<string[]> {
  const pattern = new RegExp(`^(?:${kinds.join("|")})-${pidNamespaceHash()}-(\\d+)-[0-9a-f]{8}$`);
  return (await readdir(base).catch(() => [])).filter((name) => {
    const pid = Number(pattern.exec(name)?.[1]);
    return Number.isInteger(pid) && !processExists(pid);
  });
}

/** Returns a hash that is equal for all processes on the same host and in the same PID namespace. */
function pidNamespaceHash(): string {
  let namespace = "";
  try {
    namespace = readlinkSync("/proc/self/ns/pid");
  } catch {
    // Outside Linux, use only the host name.
  }
  return createHash("sha1").update(`${hostname()} ${namespace}`).digest("hex").slice(0, 8);
}

/** Writes the `--pid-file`, and removes it when this process exits. @throws UsageError */
export function writePidFile(path: string | undefined, pid: number): void {
  if (path === undefined) return;
  try {
    writeFileSync(path, `${pid}\n`);
  } catch (cause) {
    throw new UsageError(`--pid-file: ${(cause as Error).message}`, { cause });
  }
  process.on("exit", () => cleanUpSync(path));
}
