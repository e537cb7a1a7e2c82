// The folds, failed fits, means and best candidate of a search, from the table of its calls.
import type { Cell, PageColumn } from "@acme/protocol/dashboard";
import { expect, test } from "vitest";
import { readFits } from "./fits.js";
import { PageTable } from "./page-table.js";
import { type SearchRecord, summarizeSearch } from "./search.js";

const traceback = 'Traceback (most recent call last):\n  File "a.py"\nsklearn.BadError: no\n';
const plain = { isRound: false, hasOwnChoice: false, refit: null, scoring: null };

/** A score of "NaN" is that of a failed fit, and null that of an unfinished one. */
function fitsOf(scores: Cell[][], scoresPath = ["test_scores"]) {
  const calls = scores.flatMap((row, C) => row.map((score, fold) => ({ C, fold, score })));
  const column = (
    role: PageColumn["role"],
    path: string[],
    of: (call: (typeof calls)[0]) => Cell,
  ) => ({ name: path.at(-1) as string, role, path, isExtra: false, values: calls.map(of) });
  const inputSources = [
    column("input", ["train"], ({ fold }) => `ndarray (9,) #a${fold}`),
    column("input", ["test"], ({ fold }) => `ndarray (3,) #b${fold}`),
    column("input", ["parameters", "C"], ({ C }) => C),
    column("input", ["return_n_test_samples"], () => "True"),
  ];
  const resultSources = [
    column("result", ["fit_error"], ({ score }) => (score === "NaN" ? traceback : null)),
    column("result", scoresPath, ({ score }) => score),
  ];
  const table = new PageTable([
    { name: "call", role: "fixed", values: [...calls.keys()] },
    ...inputSources,
    ...resultSources,
    column("fixed", ["status"], ({ score }) => (score === null ? "missing" : "done")),
    column("fixed", ["error"], () => null),
  ]);
  return readFits(table, { inputSources, resultSources });
}

const searchOf = (scores: Cell[][], record: Partial<SearchRecord> = {}, path?: string[]) =>
  summarizeSearch(fitsOf(scores, path), { ...plain, folds: scores[0]!.length, ...record });

test("numbers the folds, and counts a scored error as a failure", () => {
  const { table } = fitsOf([
    [1, "NaN"],
    [1, 1],
  ]);
  expect(table.standardColumn("fold")).toEqual([0, 1, 0, 1]);
  expect(table.standardColumn("train")).toEqual([]);
  expect(table.standardColumn("status")).toEqual(["done", "failed", "done", "done"]);
  expect(table.standardColumn("error")[1]).toBe("BadError: no");
});

test("the first highest mean wins, and one failed fit leaves no mean", () => {
  const search = searchOf([
    [0, "NaN"],
    [-1, -9],
    [-3, -5],
    [-4, -4],
  ]);
  expect(search?.best).toBe(2);
  expect(search?.candidates.map(({ scores }) => scores[0])).toEqual([
    { mean: "NaN", std: "NaN", rank: null },
    { mean: -5, std: 4, rank: 3 },
    { mean: -4, std: 1, rank: 1 },
    { mean: -4, std: 0, rank: 1 },
  ]);
});

test("means equal NumPy's to the last bit", () => {
  // np.mean(1 / np.arange(3, n + 3))
  const means = {
    3: 0.26111111111111107,
    5: 0.21857142857142856,
    7: 0.18985260770975057,
    8: 0.17862103174603172,
    9: 0.16887526054192717,
    10: 0.16032106782106778,
    15: 0.12930350150938383,
    25: 0.09565827013008331,
    50: 0.06076087901394898,
    100: 0.03707082429307257,
    150: 0.027362547017123942,
    300: 0.01596432465904621,
  };
  for (const [length, mean] of Object.entries(means)) {
    const scores = Array.from({ length: Number(length) }, (_, k) => 1 / (k + 3));
    expect(searchOf([scores])?.candidates[0]?.scores[0]?.mean).toBe(mean);
  }
});

test("names no best that it cannot know", () => {
  const scores = [[1], [2]];
  expect(searchOf([[1], [null]])?.best).toBe("unfinished");
  expect(searchOf([["NaN"]])?.best).toBe("failed");
  expect(searchOf(scores, { hasOwnChoice: true })?.best).toBe("function");
  expect(searchOf(scores, { isRound: true })?.best).toBe("round");
  expect(searchOf(scores, {}, ["test_scores", "f1"])?.best).toBe("metrics");
  expect(searchOf(scores, { refit: "f1" }, ["test_scores", "f1"])?.best).toBe(1);
  expect(summarizeSearch(fitsOf(scores), undefined)?.best).toBe("unrecorded");
});
