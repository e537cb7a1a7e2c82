// Hashes a file that is too large for the client.
// Sent by reference, so that it is read on a worker and not on a login node.
import { createHash } from "node:crypto";
import { createReadStream } from "node:fs";
import { type FileStamp, isUntouched, stampOf } from "@acme/runs/write";
import { exportsOf } from "@acme/serialize";

/** The stamp with its hash; undefined if the file cannot be read, or changes while it is. */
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
