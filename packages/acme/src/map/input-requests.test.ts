// Options that name a column: which values the calls get, and whether the column stays an input.
import { command, Each, each } from "@acme/map";
import { expect, it } from "vitest";
import { extractRequests, resumedRequests } from "./input-requests.js";
import type { MapFlags } from "./map-options.js";

const flagsOf = (flags: Partial<MapFlags>) => ({ inputs: [], ...flags }) as MapFlags;
const byColumn = flagsOf({ memPerCall: "{mem}" });
const rows = [
  { id: "a", mem: "1GB" },
  { id: "b", mem: "8GB" },
];
const warnings: string[] = [];
const take = (fn: object, args: readonly unknown[], flags = byColumn) =>
  extractRequests(fn, args, flags, ({ text }) => warnings.push(text));

it.each([
  [command("fit", ["{id}"]), {}, ["id"]],
  [command("fit", ["{id}", "-Xmx{mem}"]), {}, ["id", "mem"]],
  [({ id }: { id: string }) => id, {}, ["id"]],
  [({ id }: { id: string }) => id, { makes: ["{id}-{mem}.txt"] }, ["id", "mem"]],
  [({ id, mem }: { id: string; mem: string }) => id + mem, {}, ["id", "mem"]],
  [(row: object) => row, {}, ["id"]],
])("passes a column on only if it is named: %#", async (fn, flags, names) => {
  const { inputs, perCall } = await take(fn, [each(rows)], { ...byColumn, ...flags });
  expect(perCall).toEqual({ memPerCall: { values: ["1GB", "8GB"], column: "mem" } });
  expect((inputs[0] as Each<object>).values).toEqual(
    rows.map((row) => (names.includes("mem") ? row : { id: row.id })),
  );
});

it("reports a function that reads the column from the whole row", async () => {
  await take((row: object) => [row, { mem: 1 }.mem], [each(rows)]);
  await take((row: { mem: string }) => row.mem, [each(rows)]);
  expect(warnings).toEqual([expect.stringContaining("({ mem")]);
});

it("reads seconds from a named input, and does not pass it as an argument", async () => {
  const inputs = ["1,2", "limit=5,0.5"].map((text) => ({ text, isShared: false }));
  const args = [each([1, 2]), { limit: each(["5", "0.5"]) }];
  const taken = await take(
    command("fit", ["{0}"]),
    args,
    flagsOf({ timeLimit: "{limit}", inputs }),
  );
  expect(taken).toEqual({
    inputs: [expect.any(Each)],
    given: [inputs[0]],
    perCall: { timeLimitMs: { values: [5_000, 500], column: "limit" } },
  });
});

it.each([
  [[each([rows[0], rows[0], { id: "c", mem: null }])], /'\{mem\}': row 2 has no value/],
  [[each([{ id: "a", memory: 1 }])], /no column mem, only id, memory/],
  [[each([1, 2])], /no column mem: name a column/],
  [[each(rows), each(rows)], /several inputs/],
])("refuses a column that is missing, empty or ambiguous: %#", async (args, message) => {
  await expect(take(() => 1, args)).rejects.toThrow(message);
});

it("finds a column in a run's stored inputs, or explains how to resume without it", () => {
  const calls = rows.map((row) => [row]);
  expect(resumedRequests({ calls }, byColumn).memPerCall).toMatchObject({ values: ["1GB", "8GB"] });
  expect(() => resumedRequests({ calls: [[{ id: "a" }]] }, byColumn)).toThrow(
    /leave the option out/,
  );
});
