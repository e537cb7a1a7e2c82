// Results that HDF5 cannot hold, from the file back to the value.
import { truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { readSerialized } from "@acme/runs";
import { expect, test } from "vitest";
import { storeResult } from "../fixtures/store-result.js";
import { temporaryFolder } from "../fixtures/temporary-folder.js";

async function stored(value: unknown, kind: "files" | "serialized" = "files"): Promise<string> {
  const payload = temporaryFolder();
  const origin = { runId: "r", codeHash: "c", fsync: false, seed: 0 };
  const job = { name: "fit", payload, layout: null, dtype: null, kind, origin };
  return join(payload, (await storeResult(job, 7, value)).file);
}

test.each<[string, unknown]>([
  ["plain data", { subject: "s01", peaks: [1, 2.5, null], isGood: true }],
  [
    "what JSON cannot say",
    { id: 2n, data: Float64Array.of(1, 2), at: new Map([["a", new Date(0)]]) },
  ],
])("%s comes back as it was returned", async (_, value) => {
  const path = await stored(value);
  expect(path).toMatch(/fit_7\.msgpack$/);
  expect(await readSerialized(path)).toEqual(value);
});

test("reads a number that was stored with serialized output", async () => {
  expect(await readSerialized(await stored(3, "serialized"))).toBe(3);
});

test("other files are refused with a reason", async () => {
  const path = await stored({ text: "x".repeat(1_000) });
  truncateSync(path, 100);
  const refused = { code: "SERIALIZED_FILE", message: expect.stringContaining("resume the run") };
  await expect(readSerialized(path)).rejects.toMatchObject(refused);
  writeFileSync(path, "7");
  await expect(readSerialized(path)).rejects.toMatchObject(refused);
  await expect(readSerialized(`${path}x`)).rejects.toThrow("there is no such file");
  await expect(readSerialized(await stored(3))).rejects.toThrow("it is HDF5");
});
