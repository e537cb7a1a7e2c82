// Rows as `acme map` reads them: sheets, JSON Lines, types for Python, and files that are only named.
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { command, type Each } from "@acme/map";
import { asFloat } from "@acme/runtime/values";
import { readTable } from "@acme/tables";
import { afterAll, expect, it } from "vitest";
import { commandLimits } from "../limits.js";
import { countNamedArguments, readInputs } from "./map-inputs.js";

const folder = mkdtempSync(join(tmpdir(), "rows-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

function file(name: string, content: string): string {
  writeFileSync(join(folder, name), content);
  return join(folder, name);
}

/** Written by openpyxl. Sheet `Doses, 2024`: id s1, rate 1, `dose (mg)` a formula without a value. */
function workbook(name = "book.xlsx"): string {
  copyFileSync(new URL("../fixtures/doses.xlsx", import.meta.url), join(folder, name));
  return join(folder, name);
}

function read(text: string, rules: Partial<Parameters<typeof readInputs>[1]> = {}) {
  const warnings: string[] = [];
  const warn = (message: string) => void warnings.push(message.replaceAll(`${folder}/`, ""));
  const onAmbiguity = ({ text }: { text: string }) => warn(text);
  const [input] = readInputs([{ text, isShared: false }], {
    keepAsText: false,
    ...rules,
    warn,
    onAmbiguity,
  });
  return { values: (input as Each<unknown>).values as readonly unknown[], warnings };
}

const isPython = true;

it("Python gets a table's floats and ints as written, and JavaScript gets plain numbers", () => {
  const table = file("t.csv", "a;b\n1.0;2,0\n1;3\n1e3;0,5\n");
  expect(read(table, { isPython })).toStrictEqual({
    values: [
      { a: asFloat(1), b: asFloat(2) },
      { a: 1, b: 3 },
      { a: asFloat(1000), b: 0.5 },
    ],
    warnings: [],
  });
  const types = { a: "int", b: "float" } as const;
  expect(read(table, { isPython, types }).values.slice(0, 2)).toStrictEqual([
    { a: 1, b: asFloat(2) },
    { a: 1, b: asFloat(3) },
  ]);
  expect(readTable(table, { types })[0]).toStrictEqual({ a: 1, b: 2 });
  expect(() => read(table, { types: { b: "int" } })).toThrow(
    'line 4: b must be an int, but is "0,5"',
  );
});

it("a whole number of a workbook is an int, unless its column is declared as float", () => {
  expect(read(workbook(), { isPython }).values).toStrictEqual([{ n: 2 }]);
  const { values } = read(workbook(), { isPython, types: { n: "float" } });
  expect(values).toStrictEqual([{ n: asFloat(2) }]);
});

it("gives working advice on passing None, True and False from a table", () => {
  const table = file("t.csv", "depth;fit;kind\nNone;True;None\n2,5;False;sqrt\n");
  const { values, warnings } = read(table, { isPython });
  expect(values[0]).toEqual({ depth: "None", fit: "True", kind: "None" });
  expect(warnings).toEqual([
    expect.stringMatching(/depth has None, which arrives as the text.*--type depth=number/),
    expect.stringMatching(/fit has True.*--type fit=boolean/),
    expect.stringMatching(/kind has None.*write n\/a/),
  ]);
  expect(warnings.join()).not.toContain("JavaScript");
  const advised = file("t.csv", "depth;fit;kind\nNone;True;n/a\n2,5;False;sqrt\n");
  expect(read(advised, { isPython, types: { depth: "number", fit: "boolean" } })).toEqual({
    values: [
      { depth: null, fit: true, kind: null },
      { depth: 2.5, fit: false, kind: "sqrt" },
    ],
    warnings: [],
  });
});

it.each<[string, object, boolean]>([
  ["", command("echo", ["{id}", "{0.rate}"]), false],
  ["", command("echo", ["{dose_mg}"]), true],
  ["", command("echo", ["{0}"]), true],
  ["", command("echo", ["{id}"], { makes: "{dose_mg}.txt" }), true],
  ["row=", command("echo", ["{row.id}"]), false],
  ["row=", command("echo", ["{row.dose_mg}"]), true],
  ["row=", command("echo", ["{row}"]), true],
  ["", ({ id }: { id: string }) => id, false],
  ["", ({ "dose (mg)": dose }: Record<string, number>) => dose, true],
  ["", ({ id, ...rest }: { id: string }) => [id, rest], true],
  ["", (row: object) => row, true],
  ["", (row: { id: string }) => row.id, false],
  ["", (row: Record<string, number>) => row["dose (mg)"], true],
  ["", (row: Record<string, string>) => row[row.id as string], true],
  ["row=", ({ row }: { row: object }) => row, true],
])("a formula without a value is an error only if calls use it (%#)", (name, fn, isUsed) => {
  const warnings = () => read(`${name}${workbook()}#Doses, 2024`, { fn }).warnings;
  const what = "cell C2 (dose (mg)) has a formula without a stored value";
  if (isUsed) expect(warnings).toThrow(what);
  else expect(warnings()).toEqual([expect.stringContaining(what)]);
});

it("reads JSON Lines with #rows, and as texts with @", () => {
  const lines = file("t.jsonl", '{"a":1.0,"b":[1,null]}\r\n\n{"a":2,"b":"x"}');
  expect(read(`${lines}#rows`, { isPython }).values).toStrictEqual([
    { a: asFloat(1), b: [1, null] },
    { a: 2, b: "x" },
  ]);
  expect(read(`@${lines}`).values[1]).toBe('{"a":2,"b":"x"}');
  expect(() => read(`${file("t.jsonl", "1\n\n{a}\n")}#rows`)).toThrow("t.jsonl, line 3, is not");
  const counts = [`${lines}#rows`, "b.xlsx#S", lines, "a.xlsx#S,b.xlsx#S"].map((text) => {
    return countNamedArguments([{ text, isShared: false }]);
  });
  expect(counts).toEqual([1, 1, 0, 0]);
});

it.each([
  ["t.jsonl", "t.jsonl#rows gives its rows"],
  ["t.xlsm", "t.xlsm#SHEET gives the rows"],
  ["t.xls", "save it as .xlsx"],
  ["t.ods", "save it as .xlsx"],
  ["t.csv.gz", "unpack it"],
])("%s makes one call with its name, and a warning", (name, advice) => {
  const path = file(name, "");
  expect(read(path)).toEqual({ values: [path], warnings: [expect.stringContaining(advice)] });
});

it("reads a sheet of a workbook with macros, and passes a file whose name has a #", () => {
  expect(read(`${workbook("m.xlsm")}#Counts`).values).toEqual([{ n: 2 }]);
  const named = file("m.xlsm#1", "");
  expect(read(named).values).toEqual([named]);
});

it("refuses JSON that is nested too deeply, and does not count brackets in strings", () => {
  const nested = (levels: number) => `[${'{"a":'.repeat(levels - 1)}1${"}".repeat(levels - 1)}]`;
  expect(read(nested(commandLimits.jsonDepth)).values).toHaveLength(1);
  expect(() => read(nested(commandLimits.jsonDepth + 1))).toThrow("is nested too deeply");
  const tooDeep = nested(commandLimits.pythonJsonDepth + 1);
  expect(() => read(tooDeep, { isPython })).toThrow("250 levels at most");
  expect(() => read(file("t.json", nested(100_000)))).toThrow("t.json is nested too deeply");
  expect(read(`["\\"${"[".repeat(5_000)}"]`).values).toHaveLength(1);
});
