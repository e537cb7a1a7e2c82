// Fields that are collected as results arrive equal those that are read from the files afterwards.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { ResultFiles, type WrittenResult } from "../files/result-files.js";
import { storageLimits } from "../limits.js";
import { collectFields, EarlyFields } from "./field-collector.js";

const copied = { copiesLarge: true };

async function stored(values: readonly unknown[]) {
  const payload = mkdtempSync(join(tmpdir(), "acme-fields-"));
  onTestFinished(() => rmSync(payload, { recursive: true }));
  const origin = { runId: "run", codeHash: "code", fsync: false, seed: 0 };
  const files = new ResultFiles({ name: "f", payload, origin, layout: null, dtype: null });
  for (const [at, value] of values.entries()) await files.put(at, value);
  const outcomes = (await files.flush()) as PromiseFulfilledResult<WrittenResult>[];
  return {
    payload,
    results: outcomes.map(({ value }) => value),
    early: new EarlyFields(payload, copied),
  };
}

test.for([
  { name: "in order", arrivals: [0, 1, 2, 3, 4] },
  { name: "in reverse", arrivals: [4, 3, 2, 1, 0] },
  { name: "in a resumed run", arrivals: [4, 1] },
])("small results that arrive $name are not opened again", async ({ arrivals }) => {
  const large = { text: "x".repeat(storageLimits.contentBytes) };
  const { payload, results, early } = await stored([
    { a: 1 },
    { b: { c: "two" }, a: 2 },
    null,
    large,
    { d: true },
  ]);
  const expected = await collectFields(payload, results, copied);
  for (const at of arrivals) {
    const result = results[at] as WrittenResult;
    early.add(at, result, result.content);
    if (result.bytes <= storageLimits.contentBytes) rmSync(join(payload, result.file));
  }
  expect(await collectFields(payload, results, { ...copied, early })).toEqual(expected);
});

test("a second result of a call replaces the first", async () => {
  const { payload, results, early } = await stored([{ old: 1 }, { fresh: 2 }]);
  for (const result of results) early.add(0, result, result.content);
  const fields = await collectFields(payload, results.slice(1), { ...copied, early });
  expect(fields?.columns).toEqual([{ path: ["fresh"], cells: [2] }]);
});
