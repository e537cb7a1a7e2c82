// Workbooks with the XML that Excel, openpyxl, XlsxWriter and others write, read through readTable:
// sheets, merged cells, dates, formulas, and files that must be refused quickly.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { strToU8, zipSync } from "fflate";
import { expect, it, onTestFinished } from "vitest";
import { type ReadTableOptions, readInputTable, type TableRow } from "./read-table.js";
import type { Ambiguity } from "./table-cells.js";

interface Book {
  /** By name: the XML inside `worksheet`. Names that begin with `_` are hidden. */
  readonly sheets: Readonly<Record<string, string>>;
  readonly settings?: string;
  readonly shared?: string;
  /** The number format of style 1, as a code or a built-in id. */
  readonly format?: string | number;
}

function archiveOf({ sheets, settings = "", shared = "", format = 0 }: Book): Buffer {
  const link = (id: string, type: string, target: string) =>
    `<Relationship Id="${id}" Type="http://example.org/${type}" Target="${target}"/>`;
  const names = Object.keys(sheets);
  const entries = names.map((name, at) => {
    return `<sheet name="${name}" r:id="s${at}"${name.startsWith("_") ? ' state="hidden"' : ""}/>`;
  });
  const isCode = typeof format === "string";
  const parts = {
    "_rels/.rels": `<Relationships>${link("w", "officeDocument", "xl/workbook.xml")}</Relationships>`,
    "xl/workbook.xml": `<workbook>${settings}<sheets>${entries.join("")}</sheets></workbook>`,
    "xl/_rels/workbook.xml.rels": `<Relationships>
      ${names.map((_, at) => link(`s${at}`, "worksheet", `/xl/${at}.xml`)).join("")}
      ${link("t", "sharedStrings", "texts.xml")}${link("f", "styles", "styles.xml")}</Relationships>`,
    "xl/texts.xml": `<sst>${shared}</sst>`,
    "xl/styles.xml": `<styleSheet>
      <numFmts>${isCode ? `<numFmt numFmtId="164" formatCode='${format}'/>` : ""}</numFmts>
      <cellStyleXfs><xf numFmtId="14"/></cellStyleXfs>
      <cellXfs><xf/><xf numFmtId="${isCode ? 164 : format}"/></cellXfs></styleSheet>`,
    ...Object.fromEntries(
      names.map((name, at) => [`xl/${at}.xml`, `<worksheet>${sheets[name]}</worksheet>`]),
    ),
  };
  const files = Object.entries(parts).map(([name, xml]) => [name, strToU8(xml)]);
  return Buffer.from(zipSync(Object.fromEntries(files), { level: 0 }));
}

function cell(value: string | number | null): string {
  if (value === null) return "<c/>";
  if (typeof value === "number") return `<c><v>${value}</v></c>`;
  return value.startsWith("<") ? value : `<c t="inlineStr"><is><t>${value}</t></is></c>`;
}
const data = (...rows: (string | number | null)[][]) =>
  rows.map((row) => `<row>${row.map(cell).join("")}</row>`).join("");
const merged = (...ranges: string[]) => ranges.map((ref) => `<mergeCell ref="${ref}"/>`).join("");

function read(book: Book | Buffer | string, options: ReadTableOptions = {}, sheet = "") {
  const folder = mkdtempSync(join(tmpdir(), "workbook-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const whole = typeof book === "string" ? { sheets: { Data: book } } : book;
  writeFileSync(join(folder, "t.xlsx"), Buffer.isBuffer(whole) ? whole : archiveOf(whole));
  const warnings: string[] = [];
  const onWarning = (message: string) => void warnings.push(message.replace(`${folder}/`, ""));
  const rules = { isPython: false, onAmbiguity: ({ text }: Ambiguity) => onWarning(text) };
  const rows = readInputTable(join(folder, `t.xlsx${sheet}`), { ...options, onWarning }, rules);
  return { rows: rows as TableRow[], warnings };
}

it("reads the first visible sheet, or the one that is named", () => {
  const sheets = {
    _old: data(["n"], [1]),
    Now: data(["n"], [2]),
    "A, B#2": data(["n"], [3]),
    E: "",
  };
  expect(read({ sheets })).toEqual({ rows: [{ n: 2 }], warnings: [] });
  expect(read({ sheets }, {}, "#_old").rows).toEqual([{ n: 1 }]);
  expect(read({ sheets }, {}, "#a, b#2").rows).toEqual([{ n: 3 }]);
  expect(() => read({ sheets }, {}, "#New")).toThrow(
    /no sheet is named "New".*#_old \(hidden\), #Now/,
  );
  expect(() => read({ sheets }, {}, "#E")).toThrow("the sheet E is empty");
});

it("warns if the first sheet may be a cover page", () => {
  const sheets = { About: data(["My study"], ["2024"]), Data: data(["a", "b"], [1, 2], [3, 4]) };
  expect(read({ sheets }).warnings[0]).toContain("About is read, though Data is larger");
  expect(read({ sheets }, { texts: true }, "#About").warnings).toEqual([]);
});

it("warns of numbers that are stored as text, unless their digits show the intent", () => {
  const sheet = data(["age", "pay", "zip"], ["34", "1 250,5", "01234"], ["28.5", "980", "55555"]);
  expect(read(sheet).warnings).toEqual([
    expect.stringMatching(/age stays text, since the workbook stores 34 as text.*"age": "number"/),
    expect.stringContaining("pay stays text"),
  ]);
  const { rows, warnings } = read(sheet, { types: { age: "number", pay: "text" } });
  expect([rows[0], warnings]).toEqual([{ age: 34, pay: "1 250,5", zip: "01234" }, []]);
});

it("gives the value of a merged range to all its cells", () => {
  const sheet = data(["id", "a", "b"], ["s1", 1, 2], [null, 3, null], ["s2", 4, 5]);
  expect(read(sheet + merged("A2:A3", "B3:C3", "A4:A1048576")).rows).toEqual([
    { id: "s1", a: 1, b: 2 },
    { id: "s1", a: 3, b: 3 },
    { id: "s2", a: 4, b: 5 },
  ]);
  const titled = data(["My study"], ["id", "sex"], ["s1", "F"]) + merged("A1:B1");
  expect(() => read(titled)).toThrow("A1:B1 is merged: remove any rows above the header");
});

it.each([
  [14, 45323, "2024-02-01"],
  [22, 45323.60421296296, "2024-02-01T14:30:04"],
  ["yyyy\\-mm\\-dd hh:mm:ss.000", 45323.6042187499, "2024-02-01T14:30:04.500"],
  [22, 45323.99999999999, "2024-02-02"],
  ["[$-409]d-mmm-yy;@", 1, "1900-01-01"],
  [14, 61, "1900-03-01"],
  [20, 0.3854166666666666, "09:15:00"],
  ["[$-F400]h:mm:ss\\ AM/PM", 0, "00:00:00"],
  ["h:mm", 1.0625, "01:30:00"],
  ["h:mm", 45323.5, "2024-02-01T12:00:00"],
  ["mm:ss.0", 90.5 / 86400, "00:01:30.500"],
  [46, 1.5208333333333333, "36:30:00"],
  ["[mm]:ss", -0.0625, "-01:30:00"],
  [14, 1e12, 1e12],
  ['0.0 "days"', 2.5, 2.5],
  ["[Red]General\\m", 2.5, 2.5],
  ["0.00E+00", 2.5, 2.5],
])("reads a cell with the format %s and the value %s as %s", (format, stored, expected) => {
  const sheets = { Data: data(["v"], [`<c s="1"><v>${stored}</v></c>`]) };
  expect(read({ sheets, format })).toEqual({ rows: [{ v: expected }], warnings: [] });
});

it("reads dates that count from 1904, and those stored as text", () => {
  const row = ['<c s="1"><v>43861</v></c>', '<c t="d"><v>2024-02-01T09:30:00.000Z</v></c>'];
  const book = { sheets: { Data: data(["a", "b"], row) }, format: 14 };
  expect(read({ ...book, settings: '<workbookPr date1904="true"/>' }).rows).toEqual([
    { a: "2024-02-01", b: "2024-02-01T09:30:00" },
  ]);
});

it("reads formatted, escaped and prefixed text", () => {
  const shared = `<si><r><t>a </t></r> <r><t>&amp;&#128512;_x000A_b</t></r><rPh><t>hint</t></rPh></si>`;
  const sheets = { Data: data(["v"], ['<x:c t="s"><x:v>0</x:v></x:c>']) };
  expect(read({ sheets, shared }).rows).toEqual([{ v: "a &😀\nb" }]);
  const both = data(["v"], ['<c t="inlineStr"><v>1.0</v><is><t>1.</t></is></c>']);
  expect(read(both).rows).toEqual([{ v: "1." }]);
});

it("a far cell costs nothing: it is named if it has a value, and skipped if not", () => {
  const far = (content: string) =>
    `${data(["id", "age"], ["s1", 34])}<row r="1048576"><c r="XFD1048576">${content}</c></row>`;
  expect(() => read(far("<v>1</v>"))).toThrow("cell XFD1048576 has a value, but its column has no");
  expect(read(far("")).rows).toEqual([{ id: "s1", age: 34 }]);
});

it("refuses sheets that would fill the memory", () => {
  const diagonal = Array.from({ length: 5_000 }, (_, at) => {
    return `<c r="A${at + 1}"><v>1</v></c>`;
  });
  const wide = data(diagonal.map(() => 1));
  expect(() => read(wide + diagonal.join(""))).toThrow("values in 5000 rows and 5000 columns");
  const archive = archiveOf({ sheets: { Data: data(["n"], [1]) } });
  // The unpacked size stands 22 bytes before the name in the archive's directory.
  archive.writeUInt32LE(2 ** 31, archive.lastIndexOf("xl/0.xml") - 22);
  expect(() => read(archive)).toThrow("512 MiB at most when unpacked");
});

it("refuses a damaged workbook instead of reading a part of it", () => {
  const archive = archiveOf({ sheets: { Data: data(["n"], [1]) } });
  for (const damaged of [archive.subarray(0, 500), `${data(["n"], [1])}<row><c>`]) {
    expect(() => read(damaged)).toThrow("this workbook cannot be read");
  }
});

it.each([
  ["openpyxl", "<c><f>1+1</f><v></v></c>"],
  ["XlsxWriter", "<c><f>1+1</f><v>0</v></c>"],
  ["a library that writes no value", '<c t="str"><f>1+1</f></c>'],
])("a formula that %s did not compute is an error, or a warning if unused", (_, formula) => {
  const sheets = { Data: data(["id", "dose"], ["s1", formula]) };
  const book = { sheets, settings: '<calcPr fullCalcOnLoad="1"/>' };
  const what = "cell B2 (dose) has a formula without a stored value";
  expect(() => read(book)).toThrow(what);
  expect(read(book, { usesColumn: (name) => name === "id" })).toEqual({
    rows: [{ id: "s1", dose: "" }],
    warnings: [expect.stringContaining(what)],
  });
});

it("reads stored results of formulas, and warns of errors and hidden rows", () => {
  const computed = ["<c><f>1-1</f><v>0</v></c>", '<c t="str"><f>""</f><v></v></c>'];
  const failed = `<row hidden="1"><c t="e"><f>1/0</f><v>#DIV/0!</v></c>${cell("x")}</row>`;
  expect(read(data(["a", "b"], computed) + failed)).toEqual({
    rows: [
      { a: 0, b: "" },
      { a: Number.NaN, b: "x" },
    ],
    warnings: [
      expect.stringContaining("t.xlsx: cell A3 (a) shows #DIV/0!: correct it"),
      expect.stringContaining("hidden or filtered out are read too (1 row, first row 3)"),
    ],
  });
});

it.each(["", merged("A1:C2")])("finds the header below a title %s", (merges) => {
  const above = data(["My study"], [], ["Rate:", null, null, 1000]);
  const failed = '<c t="e"><v>#N/A</v></c>';
  const table = data(
    ["id", "age", "ok"],
    ["007", 34, '<c t="b"><v>1</v></c>'],
    [null, failed, '<c t="b"><v>0</v></c>'],
  );
  expect(read(above + table + merges + merged("A5:A6"))).toEqual({
    rows: [
      { id: "007", age: 34, ok: true },
      { id: "007", age: Number.NaN, ok: false },
    ],
    warnings: [
      "t.xlsx: line 4 (id, age, ok) is read as the header, and lines 1 to 3 are skipped",
      expect.stringContaining("t.xlsx: cell B6 (age) shows #N/A: correct it"),
    ],
  });
});

it("does not choose between two rows of names", () => {
  const units = data(["My study"], ["id", "age"], ["code", "years"], ["s1", 34]);
  const groups = data(["before", null, "after"], ["a", "b", "c", "d"], [1, 2, 3, 4]);
  for (const sheet of [units, groups + merged("A1:B1", "C1:D1")]) {
    expect(() => read(sheet)).toThrow("remove any rows above the header");
  }
});
