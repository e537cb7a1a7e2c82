// Hashes a file that is too large for the client to read. The function is sent to a worker by reference,
// which keeps the load off the login node.
import { createHash } from "node:crypto";
import { createReadStream } from "node:fs";
import { type FileStamp, isUntouched, stampOf } from "@acme/runs/write";
import { exportsOf } from "@acme/serialize";

/** Returns the file's stamp with its hash, or undefined if the file is unreadable or changes while being read. */
export async function hashFile(path: string): Promise<FileStamp | undefined> {
  const before = stampOf(path);
  const content = createHash("sha256");
  try {
    for await (const chunk of createReadStream(path, { highWaterMark: 2 ** 20 }))
      content.update(chunk);
  } catch {
    return undefined;
  }
  return before && isUntouched(before, stampOf(path))
    ? { ...before, sha256: content.digest("hex") }
    : undefined;
}

exportsOf(import.meta.url, { hashFile });
