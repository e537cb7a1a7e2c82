// Reads the small results of many calls at once, and verifies them. Those in a pack take one read together.
import { closeSync, openSync, read, readSync } from "node:fs";
import { sep } from "node:path";
import { promisify } from "node:util";
import { crc32 } from "node:zlib";
import { readInto } from "@acme/hdf5";
import { groupBy, orElse } from "@acme/runtime/values";
import { storedFile } from "../files/stored-files.js";
import { resultLimits, storageLimits } from "../limits.js";
import { forEachFile } from "../records/run-paths.js";
import type { CallState, StoredResult } from "../state/run-state.js";

const readAsync = promisify(read);

export type Contents = ReadonlyMap<StoredResult | undefined, Buffer>;

/**
 * Returns the bytes of the main files of those results that are small. Files that cannot be read, or differ from
 * what was written, are left out: the caller then opens them itself, and reports what is wrong.
 */
export async function prefetch(calls: readonly Pick<CallState, "result">[]): Promise<Contents> {
  const contents = new Map<StoredResult, Buffer>();
  const add = (result: StoredResult, content: Buffer | undefined) => {
    const { bytes, crc32: sum } = result.written;
    if (content?.length === bytes && crc32(content) === sum) contents.set(result, content);
  };
  const results = calls.map(({ result }) => result).filter(isSmall);
  for (const [pack, group] of groupBy(results, ({ written }) => written.packed?.pack)) {
    if (pack === undefined) await readFiles(group, add);
    else orElse(() => readPacked(group, add), undefined);
  }
  return contents;
}

const isSmall = (result: StoredResult | undefined): result is StoredResult =>
  result !== undefined &&
  result.place !== "container" &&
  result.written.bytes <= storageLimits.smallBytes;

type OnContent = (result: StoredResult, content: Buffer | undefined) => void;

const startOf = ({ written }: StoredResult) => written.packed?.at ?? 0;
const endOf = (result: StoredResult) => startOf(result) + result.written.bytes;

/** Reads results from one pack, with a single read for those that are close together. */
function readPacked(results: readonly StoredResult[], onContent: OnContent): void {
  const sorted = results.toSorted((a, b) => startOf(a) - startOf(b));
  const gapBefore = (k: number) =>
    startOf(sorted[k] as StoredResult) - endOf(sorted[k - 1] as StoredResult);
  for (let from = 0, to = 1; from < sorted.length; from = to++) {
    while (to < sorted.length && gapBefore(to) <= storageLimits.smallBytes) to++;
    const first = sorted[from] as StoredResult;
    const start = startOf(first);
    const bytes = Buffer.allocUnsafe(endOf(sorted[to - 1] as StoredResult) - start);
    readInto(storedFile(first.folder, first.written).path, start, bytes);
    for (const one of sorted.slice(from, to))
      onContent(one, bytes.subarray(startOf(one) - start, endOf(one) - start));
  }
}

/**
 * Reads files in turn while they come from memory, where the thread pool would cost more than the read. Once they
 * turn out to wait for a disk or server, it reads the rest concurrently.
 */
async function readFiles(results: readonly StoredResult[], onContent: OnContent): Promise<void> {
  const endMs = performance.now() + resultLimits.readInTurnMs;
  let count = 0;
  for (; count < results.length && performance.now() < endMs; count++) {
    const result = results[count] as StoredResult;
    onContent(
      result,
      orElse(() => readNow(result), undefined),
    );
  }
  await forEachFile(results.slice(count), async (result) =>
    onContent(result, await readLater(result).catch(() => undefined)),
  );
}

const open = ({ folder, written }: StoredResult) => openSync(folder + sep + written.file, "r");

/** The extra byte reveals a file that has grown. */
const bufferFor = ({ written }: StoredResult) => Buffer.allocUnsafe(written.bytes + 1);

function readNow(result: StoredResult): Buffer {
  const [file, buffer] = [open(result), bufferFor(result)];
  try {
    return buffer.subarray(0, readSync(file, buffer, 0, buffer.length, 0));
  } finally {
    closeSync(file);
  }
}

async function readLater(result: StoredResult): Promise<Buffer> {
  // Only the read is asynchronous. `readFile` makes four trips to the thread pool, which cost what they save.
  const [file, buffer] = [open(result), bufferFor(result)];
  try {
    return buffer.subarray(0, (await readAsync(file, buffer, 0, buffer.length, 0)).bytesRead);
  } finally {
    closeSync(file);
  }
}
