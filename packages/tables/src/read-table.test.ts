// Tables as BIDS, R, pandas and spreadsheets write them; what stays text, and what is refused.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { type ReadTableOptions, readInputTable, type TableRow } from "./read-table.js";
import type { Ambiguity } from "./table-cells.js";

type Options = ReadTableOptions & { name?: string };

function read(content: string | Buffer, options: Options = {}) {
  const { name = "t.csv", ...rest } = options;
  const folder = mkdtempSync(join(tmpdir(), "table-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  writeFileSync(join(folder, name), content);
  const warnings: string[] = [];
  const onWarning = (message: string) => void warnings.push(message.replace(`${folder}/`, ""));
  try {
    const rules = { isPython: false, onAmbiguity: ({ text }: Ambiguity) => onWarning(text) };
    const found = readInputTable(join(folder, name), { ...rest, onWarning }, rules);
    return { rows: found as TableRow[], warnings };
  } catch (error) {
    (error as Error).message = (error as Error).message.replace(`${folder}/`, "");
    throw error;
  }
}
const rows = (content: string | Buffer, options?: Options) => {
  const { rows: found, warnings } = read(content, options);
  expect(warnings).toEqual([]);
  return found;
};

const ages = [
  { id: "sub-01", age: 34 },
  { id: "sub-02", age: 28.5 },
];
const tsv = "id\tage\nsub-01\t34\nsub-02\t28.5\n";

it.each([
  ["tabs", tsv],
  ["commas", "id,age\nsub-01,34\nsub-02,28.5"],
  ["semicolons with decimal commas", "id;age\r\nsub-01;34\r\nsub-02;28,5\r\n"],
  ["old line ends", tsv.replaceAll("\n", "\r")],
  ["a byte-order mark", `\ufeff${tsv}`],
  ["UTF-16", Buffer.from(`\ufeff${tsv}`, "utf16le")],
  ["quotes around all", '"id","age"\n"sub-01","34"\n"sub-02","28.5"\n'],
  ["quotes and tabs", '"id"\t"age"\n"sub-01"\t"34"\n \n sub-02 \t 28.5\n\t\n'],
  ["blanks and empty rows", "id , age \n\n sub-01, 34 \n  \n,,\nsub-02,28.5\n,\n\n"],
  ["a column without name and value", "id,age,\nsub-01,34,\nsub-02,28.5,\n"],
  ["row numbers of R and pandas", '"","id","age"\n"1","sub-01",34\n"2","sub-02",28.5\n'],
  ["a line for Excel", "sep=|\r\nid|age\r\nsub-01|34\r\nsub-02|28.5\r\n"],
])("reads a table with %s", (_, content) => {
  expect(rows(content)).toEqual(ages);
});

it("keeps text where a number would lose something, in the whole column", () => {
  const ids = "id,long,plate,v\n007,12345678901234567890,1E5,1\n12,1,B2,2\n9,3,C3,3\n";
  expect(rows(ids)).toEqual([
    { id: "007", long: "12345678901234567890", plate: "1E5", v: 1 },
    { id: "12", long: "1", plate: "B2", v: 2 },
    { id: "9", long: "3", plate: "C3", v: 3 },
  ]);
  const quoted = 'name,note\n"Müller, Anna","two\r\nlines, ""so"""\nx,5" nail\n';
  expect(rows(quoted)).toEqual([
    { name: "Müller, Anna", note: 'two\nlines, "so"' },
    { name: "x", note: '5" nail' },
  ]);
});

it("reads missing numbers as NaN, and n/a in a text column as null", () => {
  const table = "id\tage\tsex\tsite\nsub-01\tn/a\tn/a\tNA\nsub-02\t3\tF\t\nsub-03\t\tM\tx\n";
  expect(rows(table)).toEqual([
    { id: "sub-01", age: Number.NaN, sex: null, site: "NA" },
    { id: "sub-02", age: 3, sex: "F", site: "" },
    { id: "sub-03", age: Number.NaN, sex: "M", site: "x" },
  ]);
});

it("keeps cells as text with the texts option, but normalizes decimal commas", () => {
  const table = "id;age;mass\n007;n/a;1.234,50\n8;3,50;7\n";
  expect(rows(table, { texts: true })).toEqual([
    { id: "007", age: "n/a", mass: "1234.50" },
    { id: "8", age: "3.50", mass: "7" },
  ]);
});

it("warns about ambiguous values and encodings", () => {
  const warningsOf = (content: string | Buffer) => read(content).warnings;
  expect(warningsOf("id,age\na,34\nb,35\nc,34y\n")).toEqual([
    expect.stringContaining(
      't.csv: age stays text, though most of it is numbers: line 4 says "34y"',
    ),
  ]);
  expect(read("mf\nsqrt\n0.5\n1.0\n", { advice: "shell" }).warnings[0]).toMatch(
    /rows\.jsonl#rows.*--input mf=/,
  );
  expect(warningsOf("id\tage\na\t34,5\nb\t35,1\n")[0]).toContain('line 2 says "34,5"');
  expect(warningsOf("id;mm\na;1.234\nb;17\n")[0]).toContain("may be a fraction or 1234");
  expect(warningsOf(Buffer.from("id,age\nJos\xe9,34\n", "latin1"))[0]).toContain('says "José,34"');
});

it.each([
  ["", "t.csv: the file is empty"],
  ["a,b\n1,2\n3\n", "t.csv, line 3: 1 value, where line 1 names 2 columns: a, b"],
  ['a,b\n"x\ny",2\n3,4,5\n', "t.csv, line 4: 3 values, where line 1 names 2 columns: a, b"],
  ["My study\n\nid;sex\na;F\n", "t.csv, line 3: 2 values, where line 1 names 1 column: My study."],
  ["My study,\nid,sex\na,F\n", "t.csv, line 1: column 2 has values and no name"],
  ["a,b,a\n1,2,3\n", "t.csv, line 1: columns 1 and 3 are both named a"],
  ["sub-01\nsub-02\n", 't.csv, line 1: the first line must name the columns, but "sub-01" looks'],
  ['a,b\n1,"x"\n2,"y\n3,z\n', 't.csv, line 3: a quotation mark " opens here and never ends'],
  ['a,b\n1,"x"y\n', "t.csv, line 2: Invalid Closing Quote"],
])("refuses %j with its line", (content, message) => {
  expect(() => read(content)).toThrow(message);
});

it("reads a table of tabs in which every value is quoted, also as R writes it", () => {
  expect(rows('"id"\t"age"\n"sub-01"\t"34"\n"sub-02"\t"28.5"\n')).toEqual(ages);
  expect(rows('"id"\t"age"\n"1"\t"sub-01"\t34\n"2"\t"sub-02"\t28.5\n')).toEqual(ages);
});

it("keeps row names that do more than count the rows", () => {
  expect(read(",age\nsub-01,34\nsub-07,27\n")).toEqual({
    rows: [
      { index: "sub-01", age: 34 },
      { index: "sub-07", age: 27 },
    ],
    warnings: ["t.csv: the first column has no name, and is called index"],
  });
  expect(read(",index\n101,a\n107,b\n").rows[1]).toEqual({ index_: 107, index: "b" });
  expect(rows(",age\n0,34\n1,27\n")).toEqual([{ age: 34 }, { age: 27 }]);
});

it("keeps a column as text if two of its values would become one number", () => {
  const table = "version,dose\n1.1,0.50\n1.10,-0.0\n2,0.0\n";
  const { rows: found, warnings } = read(table);
  expect(found.map(({ version }) => version)).toEqual(["1.1", "1.10", "2"]);
  expect(found.map(({ dose }) => dose)).toEqual([0.5, -0, 0]);
  expect(warnings).toEqual([expect.stringContaining("1.10 and 1.1 would become one number")]);
  expect(rows(table, { types: { version: "number" } })[1]).toMatchObject({ version: 1.1 });
});

it("reads infinity, and booleans where their type is stated", () => {
  const table = "id,limit,ok\n007,inf,TRUE\n008,-Inf,FALSE\n009,2,NA\n";
  expect(read(table).warnings).toEqual([
    expect.stringMatching(/ok has the text FALSE, .* types: \{ "ok": "boolean" \}/),
  ]);
  expect(rows(table, { types: { id: "number", ok: "boolean" } })).toEqual([
    { id: 7, limit: Infinity, ok: true },
    { id: 8, limit: -Infinity, ok: false },
    { id: 9, limit: 2, ok: null },
  ]);
  expect(() => read(table, { types: { ok: "number" } })).toThrow("line 2: ok must be a number");
  expect(() => read(table, { types: { OK: "text" } })).toThrow("the columns are id, limit, ok");
});

it("reads the first sheet of a workbook, with the types of its cells", () => {
  const workbook = readFileSync(new URL("./fixtures/subjects.xlsx", import.meta.url));
  expect(rows(workbook, { name: "s.xlsx" })).toEqual([
    { id: "sub-01", age: 34, code: "1.10", ok: true, scanned: "2024-02-01" },
    { id: "Müller", age: 28.5, code: "7", ok: false, scanned: "2024-03-04T09:30:00" },
    { id: "sub-03", age: Number.NaN, code: "12", ok: false, scanned: "" },
  ]);
  expect(rows(workbook, { name: "s.xlsx", texts: true })[0]).toMatchObject({
    age: "34",
    ok: "TRUE",
  });
  expect(() => read("a,b\n1,2\n", { name: "s.xlsx" })).toThrow(
    "s.xlsx: this workbook cannot be read",
  );
});

it.each([" ", "\u00a0", "\u202f", "'", "’"])("reads thousands separated by %j", (gap) => {
  const table = `id;score\na;0,75\nb;1${gap}250,5\nc;\u22122${gap}000${gap}000\n`;
  expect(rows(table).map(({ score }) => score)).toEqual([0.75, 1250.5, -2_000_000]);
  expect(rows(table, { texts: true })[1]).toEqual({ id: "b", score: "1250.5" });
  const stated = rows(`id,score\na,1${gap}250.5\n`, { types: { score: "number" } });
  expect(stated).toEqual([{ id: "a", score: 1250.5 }]);
});

it("reads commas between thousands where a decimal point shows what they are", () => {
  const table = 'id,w\na,"1,080.5"\nb,950\nc,"-2,000"\n';
  expect(rows(table).map(({ w }) => w)).toEqual([1080.5, 950, -2000]);
  expect(rows(table, { texts: true }).map(({ w }) => w)).toEqual(["1080.5", "950", "-2000"]);
  expect(rows(table, { types: { w: "text" } })[0]).toEqual({ id: "a", w: "1,080.5" });
});

it.each(["1 250", "1,250", "1.250,5", "12,34,567", "12 %", "$5.00", "5,00 €", "(3.5)", "\u22125"])(
  "warns of a column that stays text because its numbers are written as %s",
  (cell) => {
    expect(read(`id\tv\na\t${cell}\nb\t${cell}\n`).warnings).toEqual([
      expect.stringContaining(`v stays text, though most of it is numbers: line 2 says "${cell}"`),
    ]);
  },
);

it("names the word among numbers with decimal commas, and takes no date or address for a number", () => {
  expect(read("id;v\na;0,5\nb;1,5\nc;ca. 2\n").warnings).toEqual([
    expect.stringContaining('line 4 says "ca. 2"'),
  ]);
  expect(rows("day;iso;ip;v\n01.02.2024;2024-02-01;10.0.0.1;1.2.3\n")).toHaveLength(1);
});

it.each([
  ["\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1", "is an .xls workbook, or one with a password"],
  ["PK\x03\x04 mimetypeapplication/vnd.oasis.opendocument.spreadsheet", "is an OpenDocument file"],
  ["\x1f\x8b\x08", "unpack it with gunzip"],
  ['{"a":1,"b":2}\n{"a":3,"b":4}\n', "this is JSON"],
])("names the format of a file that begins with %j", (start, message) => {
  expect(() => read(Buffer.from(start, "latin1"))).toThrow(message);
});

const csv = tsv.replaceAll("\t", ",");
const semicolons = "id;age\nsub-01;34\nsub-02;28,5\n";

it.each([
  ["a title", `My study\n${csv}`, 2],
  ["a title and an empty row that Excel has padded", `"My study, wave 2",\n,\n${csv}`, 3],
  ["a title of two lines in one cell", `"My\nstudy",\n${csv}`, 3],
  ["comments with punctuation", `# a, b; c\n# disk,"5\n#\n# by Ada, Bob\n${csv}`, 5],
  ["a title with a comma, and decimal commas", `My study, wave 2\n\n${semicolons}`, 3],
  ["a title with a semicolon, and tabs", `Study; wave 2\n${tsv}`, 2],
  ["a byte-order mark and CRLF", `\ufeffMy study;\n\n${semicolons}`.replaceAll("\n", "\r\n"), 3],
  ["a declared separator", `sep=|\nMy study\n${tsv.replaceAll("\t", "|")}`, 3],
  ["metadata", `Study: pilot\nAuthor:,Ada\nRate:,1000\n${csv}`, 4],
  ["a title in a column of its own", "My study,,\n,id,age\n,sub-01,34\n,sub-02,28.5\n", 2],
])("finds the header below %s", (_, content, line) => {
  const above = line === 2 ? "line 1 is" : `lines 1 to ${line - 1} are`;
  expect(read(content)).toEqual({
    rows: ages,
    warnings: [`t.csv: line ${line} (id, age) is read as the header, and ${above} skipped`],
  });
});

it("skips pairs of key and value that an empty line separates from a wider table", () => {
  const table = "Author,Ada,\nDate,2024-02-01,\nRate,1000,\n,,\n#,id,age\n1,#a,n/a\n2,b,3\n";
  expect(read(table).rows).toEqual([
    { "#": 1, id: "#a", age: Number.NaN },
    { "#": 2, id: "b", age: 3 },
  ]);
});

it.each([
  ["a row of units", "My study\nid,age\ncode,years\na,34\nb,35\n"],
  ["units for some columns", "My study\nid,age\n,years\n1,34\n2,35\n"],
  ["a header that lacks a name", "name,city\nAda,London,unknown\nBob,Paris,34\n"],
  ["a missing value in the first row", "name,\nAda,n/a\nBob,34\n"],
  ["a first row like the others", "My study\nsub-01,pending\nsub-02,34\n"],
  ["no header", "My study\na,34\nb,35\n"],
  ["a comment as the header", "# a, b, c\n# id,age\na,34\n"],
  ["a row above the header", `My study\nAda,3\n\n${csv}`],
  ["a short row above the header", `sub-00\n${csv}`],
  ["two tables", "site,n\nBonn,3\n\nid,age,sex\na,34,F\n"],
])("does not guess the header of a file with %s", (_, content) => {
  expect(() => read(content)).toThrow(/remove any lines above the header/i);
});

it("keeps the first line as the header whenever the rows fit it", () => {
  expect(read("#id,age\ncode,years\na,34\n").rows).toEqual([
    { "#id": "code", age: "years" },
    { "#id": "a", age: "34" },
  ]);
});

it("reads 1.234 as the stated type, or as the other columns show", () => {
  const table = "id;mm\na;1.234\nb;17\n";
  expect(rows(table, { types: { mm: "int" } })[0]?.mm).toBe(1234);
  expect(rows(table, { types: { mm: "float" } })[0]?.mm).toBe(1.234);
  expect(rows("p;mm\n0.5;1.234\n")).toEqual([{ p: 0.5, mm: 1.234 }]);
  expect(rows(table, { usesColumn: (name) => name === "id" })).toHaveLength(2);
});

it("counts the skipped lines in later messages", () => {
  const titled = `My study\r\n\r\n${csv}`;
  expect(() => read(`${titled}x,3,4\n`)).toThrow("line 6: 3 values, where line 3 names 2 columns");
  expect(() => read(`${titled}# end\n`)).toThrow("line 6: 1 value, where line 3 names 2 columns");
  expect(() => read(titled, { types: { age: "int" } })).toThrow("line 5: age must be an int");
});
