// A small update of a large run frees space and files without copying the run.
import { expect, it } from "vitest";
import { packsToRewrite } from "./pack-choice.js";

const MB = 1e6;
const use = (pack: string, size: number, neededBytes = size, neededRecords = 1) => ({
  pack,
  size,
  neededBytes,
  neededRecords,
});
const chosen = (...packs: ReturnType<typeof use>[]) =>
  packsToRewrite(packs).map(({ pack }) => pack);

it("rewrites a large pack only if much of it is superseded", () => {
  expect(chosen(use("a", 1_000 * MB, 990 * MB), use("b", 1_000 * MB, 500 * MB))).toEqual(["b"]);
});

it("merges the packs that are cheap to copy, but leaves a single one", () => {
  const costly = [use("large", 100 * MB), use("crowded", 20 * MB, 20 * MB, 100_000)];
  expect(chosen(...costly, use("a", MB), use("b", 2 * MB))).toEqual(["a", "b"]);
  expect(chosen(...costly, use("a", MB))).toEqual([]);
});
