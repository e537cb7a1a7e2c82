// Names that tell which process something belongs to, so that what a killed process left behind
// can be told from what a living one uses. A folder on a network disk is seen by many machines, so
// a name also says whose process numbers it goes by.

import { createHash, randomUUID } from "node:crypto";
import {
  constants,
  existsSync,
  mkdirSync,
  readdirSync,
  readlinkSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { open, readdir, rm, rmdir } from "node:fs/promises";
import { hostname } from "node:os";
import { dirname, join } from "node:path";
import { UsageError } from "@acme/protocol";
import { processExists } from "@acme/runtime";
import { cleanUpSync } from "@acme/runtime/files";

/** Who may write in a folder can have put anything there. */
const writableForOthers = 0o022;

/**
 * A name for a folder of this process that nothing else has.
 *
 * @param kind - its first word
 * @param pid - of another process of this machine that it belongs to
 */
export function nameForProcess(kind: string, pid: number = process.pid): string {
  return `${kind}-${processSpace()}-${pid}-${randomUUID().slice(0, 8)}`;
}

/**
 * Makes a folder, and those above it, unless it is there. Node's own recursive way tries for ever where
 * the system says of a folder that is there that it is not, as automounters do.
 *
 * @param mode - who may use it; default: its owner alone
 * @throws what the file system said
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
 * Removes the folders that processes of this user have left when they were killed. Best effort: what
 * stays is for the next process that starts.
 *
 * @param base - must exist; others may write there as well
 * @param kinds - first words of the names
 */
export async function removeLeftovers(base: string, kinds: readonly string[]): Promise<void> {
  for (const name of leftovers(base, kinds)) {
    try {
      await removeOwn(join(base, name));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === undefined) throw error;
    }
  }
}

async function removeOwn(path: string): Promise<void> {
  const { O_RDONLY, O_DIRECTORY, O_NOFOLLOW } = constants;
  const folder = await open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW);
  try {
    const { uid, mode } = await folder.stat();
    if (uid !== (process.getuid?.() ?? uid) || (mode & writableForOthers) !== 0) return;
    // By its number, since others may put something else in its place meanwhile: a link to what this
    // user would like to keep.
    const held = `/proc/self/fd/${folder.fd}`;
    const inside = existsSync(held) ? held : path;
    for (const name of await readdir(inside)) {
      await rm(join(inside, name), { recursive: true, force: true });
    }
  } finally {
    await folder.close();
  }
  await rmdir(path);
}

/** Names that belong to processes that are gone. */
function leftovers(base: string, kinds: readonly string[]): string[] {
  const pattern = new RegExp(`^(?:${kinds.join("|")})-${processSpace()}-(\\d+)-[0-9a-f]{8}$`);
  return readdirSync(base).filter((name) => {
    const pid = Number(pattern.exec(name)?.[1]);
    return Number.isInteger(pid) && !processExists(pid);
  });
}

/** The same for processes that can see each other by number. */
function processSpace(): string {
  let namespace = "";
  try {
    namespace = readlinkSync("/proc/self/ns/pid");
  } catch {
    // No Linux: the host name must do.
  }
  return createHash("sha1").update(`${hostname()} ${namespace}`).digest("hex").slice(0, 8);
}

/** Writes the file that `--pid-file` names, which goes with this process. @throws UsageError */
export function writePidFile(path: string | undefined, pid: number): void {
  if (path === undefined) return;
  try {
    writeFileSync(path, `${pid}\n`);
  } catch (cause) {
    throw new UsageError(`--pid-file: ${(cause as Error).message}`, { cause });
  }
  process.on("exit", () => cleanUpSync(path));
}
