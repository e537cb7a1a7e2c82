// Ranges of one file in another: the same bytes with and without the kernel, in places that let a
// file system share their blocks, and never fewer than were asked for.
import { randomBytes } from "node:crypto";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { expect, test } from "vitest";
import { temporaryFolder } from "../fixtures/temporary-folder.js";
import { dataset, file, inspectFile, publishFile, streamedDataset } from "../index.js";
import type { FileRange } from "./file-range.js";
import { backgroundCalls, writeParts } from "./write-parts.js";

const bytes = randomBytes(600_000);

function source(): FileRange {
  const path = join(temporaryFolder(), "source");
  writeFileSync(path, bytes);
  return { path, at: 100, length: 500_000 };
}

/** @param kernelCalls - after so many the kernel refuses */
async function copied(range: FileRange, kernelCalls: number, checksums = false) {
  const path = `${range.path}.copy`;
  const handle = await backgroundCalls.open(path, "wx");
  const pieces: number[] = [];
  const copyFrom: typeof handle.copyFrom = async (piece) => {
    if (pieces.length === kernelCalls) return 0;
    pieces.push((await handle.copyFrom?.(piece)) ?? 0);
    return pieces.at(-1) as number;
  };
  const parts = [Buffer.from("a"), { ...range, blocks: () => [range] }, Buffer.from("z")];
  const writev = (blocks: readonly Uint8Array[]) => handle.writev(blocks);
  const written = await writeParts({ writev, copyFrom }, parts, checksums);
  await handle.close();
  const expected = Buffer.concat([
    Buffer.from("a"),
    bytes.subarray(100, 500_100),
    Buffer.from("z"),
  ]);
  expect(readFileSync(path).equals(expected)).toBe(true);
  expect(written).toEqual({ bytes: expected.length, crc32: checksums ? crc32(expected) : 0 });
  return pieces;
}

test("whole blocks are passed to the kernel separately", async () => {
  const expected = process.platform === "linux" ? [3996, 121 * 4096, 388] : [0];
  expect(await copied(source(), 10)).toEqual(expected);
});

test.each([0, 1, 2])(
  "copies through a buffer what the kernel refuses after %i calls",
  async (calls) => {
    expect((await copied(source(), calls)).length).toBeLessThanOrEqual(calls);
  },
);

test("a file with a checksum is copied through a buffer", async () => {
  expect(await copied(source(), 10, true)).toEqual([]);
});

test("a truncated source publishes nothing", async () => {
  const range = { ...source(), at: 200_000 };
  const array = streamedDataset({ shape: [range.length], dtype: "uint8", blocks: () => [range] });
  const folder = temporaryFolder();
  await expect(
    publishFile(join(folder, "f.h5"), file({ members: { array } }), { checksums: false }),
  ).rejects.toMatchObject({ code: "read-failed" });
  expect(readdirSync(folder)).toEqual([]);
});

test("large arrays are block-aligned, or offset to match their later copy", async () => {
  const path = join(temporaryFolder(), "f.h5");
  const members = {
    plain: dataset(bytes),
    stacked: dataset(bytes, { copiedTo: 3 * 4096 + 13 }),
    streamed: streamedDataset({ shape: [bytes.length], dtype: "uint8", blocks: () => [bytes] }),
  };
  await publishFile(path, file({ members }));
  const found = await inspectFile(path, Object.keys(members));
  const starts = found?.datasets.map(({ contiguous }) => contiguous?.at ?? 0) ?? [];
  expect(starts.map((at) => at % 4096)).toEqual([0, 13, 0]);
  const content = readFileSync(path);
  for (const at of starts) expect(content.subarray(at, at + bytes.length).equals(bytes)).toBe(true);
});
