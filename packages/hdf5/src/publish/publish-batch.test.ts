// Files that get their names together: each is whole or has none, and one that fails harms no other.
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import { crc32 } from "node:zlib";
import { expect, onTestFinished, test, vi } from "vitest";
import { temporaryFolder } from "../fixtures/temporary-folder.js";
import { dataset, file } from "../index.js";
import { EAGER_FLUSH_MIN_BYTES } from "../limits.js";
import { isCompleteFile } from "../read/inspect-file.js";
import { PublishBatch } from "./publish-batch.js";
import type { PublishedFile } from "./publish-file.js";
import { isTemporaryName } from "./temporary-files.js";
import { type BlockingFile, blockingCalls } from "./write-parts.js";

const tree = (value: number) => file({ members: { result_0: dataset([value]) } });

const statusOf = (outcomes: readonly PromiseSettledResult<PublishedFile>[]) =>
  outcomes.map((outcome) => (outcome.status === "fulfilled" ? outcome.value.published : "failed"));

test.each([{ syncs: true }, { syncs: false }, { syncsFolders: false }])(
  "files get their names only once all are published: %j",
  async (options) => {
    const folder = temporaryFolder();
    const paths = [0, 1, 2].map((i) => join(folder, `f_${i}.h5`));
    const batch = new PublishBatch({ attempt: 2, ...options });
    for (const [i, path] of paths.entries()) await batch.add(path, tree(i));
    expect(readdirSync(folder).every(isTemporaryName)).toBe(true);
    expect([batch.size, batch.bytes > 0]).toEqual([3, true]);
    const outcomes = await batch.publish();
    expect(outcomes).toEqual(
      paths.map((path) => {
        const content = readFileSync(path);
        const value = { path, published: true, bytes: content.length, crc32: crc32(content) };
        return { status: "fulfilled", value };
      }),
    );
    for (const path of paths) expect(await isCompleteFile(path)).toBe(true);
    expect(readdirSync(folder)).toHaveLength(3);
    expect([batch.size, batch.bytes, await batch.publish()]).toEqual([0, 0, []]);
  },
);

test("an existing file is kept and described", async () => {
  const folder = temporaryFolder();
  const paths = [0, 1].map((i) => join(folder, `f_${i}.h5`));
  writeFileSync(paths[0] as string, "theirs");
  const batch = new PublishBatch();
  for (const path of paths) await batch.add(path, tree(1));
  const outcomes = await batch.publish();
  expect(statusOf(outcomes)).toEqual([false, true]);
  expect(outcomes[0]).toMatchObject({ value: { bytes: 6, crc32: crc32(Buffer.from("theirs")) } });
  expect(readdirSync(folder)).toEqual(["f_0.h5", "f_1.h5"]);
});

test("a file that cannot be written or named does not affect the others", async () => {
  const folder = temporaryFolder();
  const batch = new PublishBatch();
  await batch.add(join(folder, "f_0.h5"), tree(0));
  await expect(batch.add(join(folder, "absent", "f_1.h5"), tree(1))).rejects.toMatchObject({
    code: "write-failed",
  });
  await batch.add(join(folder, "f_2.h5"), tree(2));
  await batch.addBytes(join(folder, "f_3.msgpack"), [Buffer.from("three")]);
  // A folder of that name cannot be described as a file.
  mkdirSync(join(folder, "f_2.h5"));
  expect(statusOf(await batch.publish())).toEqual([true, "failed", true]);
  expect(readdirSync(folder)).toEqual(["f_0.h5", "f_2.h5", "f_3.msgpack"]);
});

test("every file fails if what must precede the names fails", async () => {
  const folder = temporaryFolder();
  const batch = new PublishBatch();
  for (const i of [0, 1]) await batch.add(join(folder, `f_${i}.h5`), tree(i));
  const outcomes = await batch.publish(Promise.reject(new Error("no records")));
  expect([statusOf(outcomes), readdirSync(folder)]).toEqual([["failed", "failed"], []]);
});

/** Holds back the outcome of each background flush of a file, until the test calls its entry in the returned list. */
function heldFlushes(): ((error: Error | null) => void)[] {
  const flushes: ((error: Error | null) => void)[] = [];
  const { open } = blockingCalls;
  const spy = vi.spyOn(blockingCalls, "open").mockImplementation((path, flags) => ({
    ...(open(path, flags) as BlockingFile),
    ...(flags !== "r" && { syncInBackground: (done) => void flushes.push(done) }),
  }));
  onTestFinished(() => spy.mockRestore());
  return flushes;
}

const large = [new Uint8Array(EAGER_FLUSH_MIN_BYTES)];

test("a large file is flushed at once, and named only if that has succeeded", async () => {
  const folder = temporaryFolder();
  const flushes = heldFlushes();
  const batch = new PublishBatch();
  for (const name of ["a", "b"]) await batch.addBytes(join(folder, name), large);
  expect(flushes).toHaveLength(2);
  // The kernel reports a failure only once, so a second flush would hide it.
  flushes[0]?.(Object.assign(new Error("no space"), { code: "ENOSPC" }));
  const publishing = batch.publish();
  await nextTurn();
  expect(readdirSync(folder).map(isTemporaryName)).toEqual([true, true]);
  flushes[1]?.(null);
  expect(await publishing).toMatchObject([
    { reason: { code: "disk-full" } },
    { value: { published: true } },
  ]);
  expect([flushes.length, readdirSync(folder)]).toEqual([2, ["b"]]);
});

test("discarding waits for a running flush, which still uses the file", async () => {
  const folder = temporaryFolder();
  const flushes = heldFlushes();
  const batch = new PublishBatch();
  await batch.addBytes(join(folder, "a"), large);
  const discarding = batch.discard();
  await nextTurn();
  expect(readdirSync(folder)).toHaveLength(1);
  flushes[0]?.(null);
  await discarding;
  expect(readdirSync(folder)).toEqual([]);
});
