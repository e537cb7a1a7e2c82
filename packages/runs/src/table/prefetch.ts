// Reads the small result files of many calls concurrently. Read one after another, they spend most of their
// time waiting for the disk.
import { closeSync, openSync, read } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { storageLimits } from "../limits.js";
import { forEachFile } from "../records/run-paths.js";
import type { StoredResult } from "../state/run-state.js";

const readAsync = promisify(read);

/**
 * Returns the bytes of those results that are small files of their own. Files that cannot be read, or have
 * an unexpected size, are left out: the caller then opens them itself, and reports what is wrong.
 */
export async function prefetch(
  results: readonly StoredResult[],
): Promise<Map<StoredResult, Buffer>> {
  const contents = new Map<StoredResult, Buffer>();
  await forEachFile(results.filter(isSmallFile), async (result) => {
    const content = await contentOf(result).catch(() => undefined);
    if (content?.length === result.written.bytes) contents.set(result, content);
  });
  return contents;
}

const isSmallFile = ({ place, written }: StoredResult): boolean =>
  place !== "container" &&
  written.packed === undefined &&
  written.bytes <= storageLimits.smallBytes;

async function contentOf({ folder, written }: StoredResult): Promise<Buffer> {
  // Only the read is asynchronous. `readFile` makes four trips to the thread pool, which cost what they save.
  const file = openSync(join(folder, written.file), "r");
  try {
    // The extra byte reveals a file that has grown.
    const buffer = Buffer.allocUnsafe(written.bytes + 1);
    const { bytesRead } = await readAsync(file, buffer, 0, buffer.length, 0);
    return buffer.subarray(0, bytesRead);
  } finally {
    closeSync(file);
  }
}
