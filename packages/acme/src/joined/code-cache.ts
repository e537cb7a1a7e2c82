// Compiles a script with V8's code cache, which Node offers for modules only from version 22 on.
//
// A cache file is the compiled code followed by a checksum of the source and that code. V8 checks neither, and would
// run stale code or crash on a damaged file.
import { lstatSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { cachedDataVersionTag, setFlagsFromString } from "node:v8";
import { Script } from "node:vm";
import { crc32 } from "node:zlib";

const checksumBytes = 4;

/** Compiles the script at a path, which must be ASCII. A cache that cannot be read or written only costs time. */
export function compileCached(filename: string): Script {
  const bytes = readFileSync(filename);
  const source = bytes.toString("latin1");
  const folder = cacheFolder();
  if (folder === undefined) return new Script(source, { filename });
  // One file for each installation, and for each version of V8 with its flags.
  const path = join(folder, `joined-${crc32(filename)}-${cachedDataVersionTag()}`);
  const sourceSum = crc32(bytes);
  const cachedData = readCache(path, sourceSum);
  const cached = cachedData && new Script(source, { filename, cachedData });
  if (cached && !cached.cachedDataRejected) return cached;
  // Compile every function, so that the cache serves whatever a later process does.
  setFlagsFromString("--no-lazy");
  const script = new Script(source, { filename });
  setFlagsFromString("--lazy");
  writeCache(path, script.createCachedData(), sourceSum);
  return script;
}

/** Returns a folder in which no other user can replace the code. The launchers in scripts/bundle.mjs use it too. */
function cacheFolder(): string | undefined {
  const user = process.getuid?.();
  if (user === undefined || process.env.NODE_DISABLE_COMPILE_CACHE) return undefined;
  const folder = join(tmpdir(), `acme-compile-cache-${user}`);
  try {
    if (!lstatSync(folder, { throwIfNoEntry: false })) mkdirSync(folder, 0o700);
    const stats = lstatSync(folder);
    const isPrivate = stats.isDirectory() && stats.uid === user && (stats.mode & 0o077) === 0;
    return isPrivate ? folder : undefined;
  } catch {
    return undefined;
  }
}

function readCache(path: string, sourceSum: number): Buffer | undefined {
  try {
    const content = readFileSync(path);
    const code = content.subarray(0, -checksumBytes);
    return content.readUInt32LE(code.length) === crc32(code, sourceSum) ? code : undefined;
  } catch {
    return undefined;
  }
}

function writeCache(path: string, code: Buffer, sourceSum: number): void {
  const checksum = Buffer.alloc(checksumBytes);
  checksum.writeUInt32LE(crc32(code, sourceSum));
  const temporary = `${path}.${process.pid}.tmp`;
  try {
    writeFileSync(temporary, Buffer.concat([code, checksum]));
    renameSync(temporary, path);
  } catch {
    rmSync(temporary, { force: true });
  }
}
