// Reads the small result files of many calls concurrently. Read one after another, they spend most of their
// time waiting for the disk.
import { closeSync, openSync, read } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { readInto } from "@acme/hdf5";
import { groupBy, orElse } from "@acme/runtime/values";
import { storedFile } from "../files/stored-files.js";
import { storageLimits } from "../limits.js";
import { forEachFile } from "../records/run-paths.js";
import type { StoredResult } from "../state/run-state.js";

const readAsync = promisify(read);

/**
 * Returns the bytes of those results that are small. Files that cannot be read, or have
 * an unexpected size, are left out: the caller then opens them itself, and reports what is wrong.
 */
export async function prefetch(
  results: readonly StoredResult[],
): Promise<Map<StoredResult, Buffer>> {
  const contents = new Map<StoredResult, Buffer>();
  await forEachFile(results.filter(isSmallFile), async (result) => {
    const content = await readContent(result).catch(() => undefined);
    if (content?.length === result.written.bytes) contents.set(result, content);
  });
  const packedResults = results.filter(
    ({ place, written }) => place !== "container" && written.packed,
  );
  for (const packResults of groupBy(
    packedResults,
    ({ written }) => written.packed?.pack,
  ).values()) {
    for (const [result, content] of orElse(() => readBatch(packResults), []))
      contents.set(result, content);
  }
  return contents;
}

/** Reads results from one pack with a single read, if they are small and close together. */
function readBatch(results: readonly [StoredResult, ...StoredResult[]]): [StoredResult, Buffer][] {
  const startOf = ({ written }: StoredResult) => written.packed?.at ?? 0;
  const endOf = (result: StoredResult) => startOf(result) + result.written.bytes;
  const start = Math.min(...results.map(startOf));
  const length = Math.max(...results.map(endOf)) - start;
  if (length > results.length * storageLimits.smallBytes) return [];
  const [{ folder, written }] = results;
  const bytes = Buffer.allocUnsafe(length);
  readInto(storedFile(folder, written).path, start, bytes);
  // Copy each result, so that its arrays are aligned as they would be in a file of their own.
  return results.map((one) => [
    one,
    Buffer.from(bytes.subarray(startOf(one) - start, endOf(one) - start)),
  ]);
}

const isSmallFile = ({ place, written }: StoredResult): boolean =>
  place !== "container" &&
  written.packed === undefined &&
  written.bytes <= storageLimits.smallBytes;

async function readContent({ folder, written }: StoredResult): Promise<Buffer> {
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
