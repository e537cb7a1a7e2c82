// The report's filter gives the rows that a direct selection gives, or says that it was not understood.
import type { Cell, ResultsPage } from "@acme/protocol/dashboard";
import { inputText } from "@acme/runtime/text";
import fc from "fast-check";
import { expect, test } from "vitest";
import { toCsv } from "../csv-text.js";
import { Run } from "../run.js";
import { filterRows } from "./row-filter.js";

function runOf(inputs: Record<string, Cell[]>, ...others: object[]): Run {
  const rows = Object.values(inputs)[0] ?? [];
  const columns = [
    { name: "call", role: "fixed", values: rows.map((_, at) => at) },
    ...Object.entries(inputs).map(([name, values]) => ({ name, role: "input", values })),
    { name: "status", role: "fixed", values: rows.map(() => "done") },
    ...others,
  ];
  return new Run({ columns } as unknown as ResultsPage);
}

const select = (run: Run, text: string) => filterRows(run, { text, status: "" });

const study = runOf(
  {
    model: ["random forest", "random", "svm", "random forest"],
    depth: [3, 5, 8, "None"],
    x: [7, 8, 14, 0.5],
    id: ["007", "7", "sub-01", "sub-1"],
    scale: ["True", "False", "True", "True"],
    "val loss": [0.3, 0.1 + 0.2, 1000, 1],
  },
  { name: "converged", role: "result", values: [true, false, true, null] },
  { name: "loss", role: "result", values: [1 / 3, "NaN", "Infinity", null] },
  {
    name: "day",
    role: "result",
    values: ["2024-01-02", "2024-01-31T10:00:00.000Z", "2024-02-01", null],
  },
  { name: "seed", role: "fixed", detail: "seed", values: [991, 992, 993, 994] },
  { name: "warnings", role: "fixed", detail: "warnings", values: ["A, B", "B", null, "AB"] },
);

test.each([
  ["model != random forest", [1, 2]],
  ['model = "random forest"', [0, 3]],
  ["model = 'random forest'", [0, 3]],
  ["model = random", [1]],
  ["model = random or svm, x > 8", [2]],
  ["model=random forest depth=3", [0]],
  ['model != "tree"', [0, 1, 2, 3]],
  ["depth=3,5", [0, 1]],
  ["depth != 3, None", [1, 2]],
  ["depth > 3 svm", [2]],
  ["converged != True", [1, 3]],
  ["converged = FALSE", [1]],
  ["scale = false", [1]],
  ["8 ≤ x ≤ 14", [1, 2]],
  ["depth = 5, 8 <= x < 14", [1]],
  ["8 > x", [0, 3]],
  ["id = 007", [0]],
  ["id = sub-1", [3]],
  ["val loss = 0.3", [0]],
  ["loss = 0.333333", [0]],
  ["loss = nan", [1]],
  ["loss < inf", [0]],
  ["loss = null", [3]],
  ["warnings = B", [0, 1]],
  ["warnings != A", [1, 2, 3]],
  ['warnings != ""', [0, 1, 3]],
  ["status != failed", [0, 1, 2, 3]],
  ['"m forest"', [0, 3]],
  ["random forest", [0, 3]],
  ["fore", [0, 3]],
  ['"random" x > 7', [1]],
  ["9 < x < 10", []],
  ["seed = 992", [1]],
  ["x <> 7", [1, 2, 3]],
  ["x =< 7", [0, 3]],
  ["day <= 2024-01", [0, 1]],
  ["day <= 2024-01-31", [0, 1]],
  ["day > 2024-01-31", [2]],
])("%s selects %j", (text, rows) => {
  expect(select(study, text)).toEqual({ rows });
});

test.each([
  ["model != random forrest", "unclear whether forrest belongs"],
  ["model != Svm", "model is never Svm; it has random forest, random, svm"],
  ["model = svm, tree", "model is never tree"],
  ["modle = svm", "no column modle"],
  ["abs(x) < 1", "no column abs(x)"],
  ["x <", "needs a value"],
  ["x = [7, 8]", "a range as 1 <= x <= 2"],
  ["x = 7-14", "a range as 1 <= x <= 2"],
  ["(x = 7) & (depth = 3)", "parentheses are not supported"],
  ["loss = min", "loss is never min; type a comparison"],
  ["day < 01/02/2024", "day has dates"],
  ["x < depth", "cannot be ordered against depth"],
  ["x < 5%", "cannot be ordered"],
  ["x < 7 + 1", "unclear whether +"],
  ["x = 7 8", "unclear whether 8"],
  ["x < 7,5", "ambiguous"],
  ["x = 0,5", "ambiguous"],
  ["val loss = 1,000", "ambiguous"],
  ["x = 7 or depth = 5", "or joins only values"],
  ["x = 7 || x = 8", "|| is not supported"],
  ["not x = 7", "not is not supported"],
  ["x in (7, 8)", "x is a column"],
  ["model > 3", "cannot be ordered"],
  ["converged = 1", "converged is never 1"],
  ['model = "svm', "never"],
  ["x < 1 h", "unclear whether h"],
  ["converged", "converged is a column"],
  ["!scale", "scale is a column"],
  ["depth: 8", "depth is a column"],
  ["-svm", "-svm is not supported"],
  ["= 3", "lacks the name"],
  ["8", "8 needs the name of a column, as in depth = 8"],
  ['"14"', "as in x = 14"],
  ["true", "as in scale = true"],
  ["x = 7 and 8", "for a list, type x = 7, 8"],
  ["model != svm and random forest", "type model != svm, random forest"],
  ["warnings = A and B", "type warnings = A, B"],
  ["x = 7, 0,5", "0,5 is ambiguous"],
  ["x = 0, 5", "0, 5 is ambiguous"],
  ["x = 7 and x = 8", "for either, type x = 7, 8"],
  ["x < 7, x > 8", "no call has both x < 7 and x > 8"],
  ["random", 'type model = random, or "random"'],
  ["Val_Loss < 1", "type a comparison such as val loss = 0.3"],
  ["warnings", "such as warnings != null"],
  ["fore and x = 7", 'type "fore"'],
  ["tree", "no cell has the text tree"],
])("%s is not understood", (text, problem) => {
  expect(select(study, text)).toEqual({ rows: [], problem: expect.stringContaining(problem) });
});

const pieces = [
  "a",
  "b",
  " ",
  ",",
  " or ",
  " and ",
  "=",
  "<",
  '"',
  "'",
  "1",
  "x",
  "\\",
  "\n",
  "…",
  "!",
];
const text = fc.array(fc.constantFrom(...pieces), { maxLength: 4 }).map((all) => all.join(""));
const number = fc.oneof(
  fc.integer({ min: -3, max: 3 }),
  fc.constantFrom(0.3, 0.1 + 0.2, 1 / 3, 1e-9),
);
const row = fc.record({
  a: text,
  "a b": fc.oneof(text, fc.constant(null)),
  x: number,
  ok: fc.boolean(),
});
const table = fc.array(row, { minLength: 1, maxLength: 8 });
type Row = typeof row extends fc.Arbitrary<infer T> ? T : never;
const names = ["a", "a b", "x", "ok"] as const;
const runOfRows = (rows: Row[]) =>
  runOf(Object.fromEntries(names.map((name) => [name, rows.map((one) => one[name])])));
const where = (rows: Row[], keeps: (one: Row) => boolean) => ({
  rows: rows.flatMap((one, at) => (keeps(one) ? at : [])),
});

test("a call's printed inputs select the calls with those inputs", () => {
  const property = fc.property(table, (rows) => {
    const run = runOfRows(rows);
    const isSame = (one: Row) => names.every((name) => one[name] === rows[0]?.[name]);
    expect(select(run, run.inputsText(0))).toEqual(where(rows, isSame));
  });
  fc.assert(property, { seed: 1, numRuns: 2000 });
});

test("lists, negations and ranges select what a direct selection does", () => {
  const joint = fc.constantFrom(", ", " and ", " ");
  const property = fc.property(
    table,
    fc.constantFrom(...names),
    fc.boolean(),
    joint,
    (rows, name, negates, and) => {
      const [first, last] = [rows[0] as Row, rows.at(-1) as Row];
      const values = [first[name], last[name]];
      const [low, high] = [Math.min(first.x, last.x), Math.max(first.x, last.x)];
      const list = `${name} ${negates ? "!=" : "="} ${values.map(inputText).join(" or ")}`;
      expect(select(runOfRows(rows), `${list}${and}${low} ≤ x ≤ ${high}`)).toEqual(
        where(
          rows,
          (one) => values.includes(one[name]) !== negates && low <= one.x && one.x <= high,
        ),
      );
    },
  );
  fc.assert(property, { seed: 2, numRuns: 2000 });
});

test("the download spells booleans for R, and guards formulas but not signs", () => {
  const run = runOf({ a: ["+", "-/-", "=1+1", "True", false] });
  expect(toCsv([run.column("a")], run.rows)).toBe(`a\n+\n-/-\n'=1+1\nTRUE\nFALSE\n`);
});
