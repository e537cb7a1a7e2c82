// Parsing the arguments of `acme map` into inputs, shapes and command lines, and which are refused.
import { mkdtempSync, rmSync, symlinkSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { Each, Shared } from "@acme/map";
import { expect, it, onTestFinished } from "vitest";
import { matchFiles } from "./input-files.js";
import { readInputs } from "./map-inputs.js";
import { parseShape, splitWords } from "./map-words.js";

const warn = (message: string) => expect.fail(message);
const onAmbiguity = ({ text }: { text: string }) => expect.fail(text);
const list = (text: string, keepAsText = false, print: (message: string) => void = warn) => {
  const [read] = readInputs([{ text, isShared: false }], { keepAsText, onAmbiguity, warn: print });
  expect(read).toBeInstanceOf(Each);
  return (read as Each<unknown>).values;
};
const value = (text: string, keepAsText = false) => {
  const [read] = readInputs([{ text, isShared: true }], { keepAsText, onAmbiguity, warn });
  expect(read).toBeInstanceOf(Shared);
  return (read as Shared<unknown>).value;
};

function fileWith(name: string, content: string | Buffer): string {
  const folder = mkdtempSync(join(tmpdir(), "words-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  writeFileSync(join(folder, name), content);
  return join(folder, name);
}

it("reads lists", () => {
  expect(list("0:4")).toEqual([0, 1, 2, 3]);
  expect(list("0:7:3")).toEqual([0, 3, 6]);
  expect(list("3:0:-1")).toEqual([3, 2, 1]);
  expect(list("0:1:0.25")).toEqual([0, 0.25, 0.5, 0.75]);
  expect(list("0:0.8:.1")).toEqual([0, 0.1, 0.2, 0.3, 0.4, 0.5, 0.6, 0.7]);
  expect(list("1:-0.5:-0.5")).toEqual([1, 0.5, 0]);
  expect(list("0.5:3")).toEqual([0.5, 1.5, 2.5]);
  expect(typed("1,2.5,-3e2,a b,007,12345678901234567890").values).toEqual([
    1,
    2.5,
    -300,
    "a b",
    "007",
    "12345678901234567890",
  ]);
  expect(list("5")).toEqual([5]);
  expect(list("[[1,2],[3,4]]")).toEqual([
    [1, 2],
    [3, 4],
  ]);
  expect(list("1.50,2", true)).toEqual(["1.50", "2"]);
});

it("ignores whitespace around values", () => {
  expect(list("1, 2, 3")).toEqual([1, 2, 3]);
  expect(list(" sub-01 ,sub 02, 1e21 ", true)).toEqual(["sub-01", "sub 02", "1e21"]);
  expect(list("1, 2,\n3,")).toEqual([1, 2, 3]);
  expect(list("a.nii\nb.nii\n")).toEqual(["a.nii", "b.nii"]);
  expect(list(" 0 : 3 ")).toEqual([0, 1, 2]);
  expect(list(" [1, 2]")).toEqual([1, 2]);
  expect(value(" 5 ")).toBe(5);
  expect(value(" as it is ")).toBe(" as it is ");
  const named = readInputs([{ text: "x = 1, 2", isShared: false }], {
    keepAsText: false,
    onAmbiguity,
    warn,
  });
  expect((named[0] as { x: Each<unknown> }).x.values).toEqual([1, 2]);
  expect(() => list(" ")).toThrow('an --input is empty; if an empty text is meant, write [""]');
});

it("reads files as editors, Excel and Windows save them", () => {
  const lines = "sub-01 \r\n  \r\n3\r\n\r\n";
  const utf16 = Buffer.from(`\ufeff${lines}`, "utf16le");
  const all = [
    lines,
    `\ufeff${lines}`,
    lines.replaceAll("\n", ""),
    utf16,
    Buffer.from(utf16).swap16(),
  ];
  for (const content of all) {
    expect(list(`@${fileWith("l.txt", content)}`)).toEqual(["sub-01", 3]);
  }
  expect(list(fileWith("v.JSON", Buffer.from('\ufeff["ü"]\r\n', "utf16le")))).toEqual(["ü"]);
  const reported: string[] = [];
  const old = fileWith("old.txt", Buffer.from("Jos\xe9\nAnna", "latin1"));
  expect(list(`@${old}`, true, (message) => void reported.push(message))).toEqual(["José", "Anna"]);
  expect(reported).toEqual([
    expect.stringContaining('read as Windows-1252, so that line 1 says "José"'),
  ]);
  expect(() => list(`@${fileWith("empty.txt", "\ufeff\r\n")}`)).toThrow("empty.txt is empty");
  expect(() => list(fileWith("bad.json", '[1,\n2\n"x"]'))).toThrow(
    /bad\.json, line 3, is not valid JSON/,
  );
});

it.each([
  ["1-3,7", true],
  ["0-9:2,20", true],
  ["1-99%4", true],
  ["1,2,3", false],
  ["2024-01,2024-02", false],
  ["sub-1,sub-2", false],
])("warns that %s may be sbatch's list of indices: %s", (text, warns) => {
  const reported: string[] = [];
  list(text, true, (message) => void reported.push(message));
  expect(reported).toEqual(warns ? [expect.stringContaining("sbatch's form is not read")] : []);
});

it("warns about a list file that is given without @", () => {
  const reported: string[] = [];
  const file = fileWith("subjects.txt", "a\nb\n");
  expect(list(file, true, (message) => void reported.push(message))).toEqual([file]);
  expect(reported).toEqual([
    `--input ${file} makes one call, with that name; @${file} gives its lines`,
  ]);
  expect(list("nothere.txt")).toEqual(["nothere.txt"]);
});

it("reads the rows of tables, as text for programs", () => {
  const table = fileWith("p.tsv", "participant_id\tage\n007\t34\n012\tn/a\n");
  expect(list(table)).toEqual([
    { participant_id: "007", age: 34 },
    { participant_id: "012", age: Number.NaN },
  ]);
  expect(list(table, true)?.[1]).toEqual({ participant_id: "012", age: "n/a" });
  const reported: string[] = [];
  expect(list(`@${table}`, true, (message) => void reported.push(message))).toHaveLength(3);
  expect(reported[0]).toMatch(/without @ it is a table/);
  expect(() => list("scan.csv")).toThrow(
    /cannot be read: .*; if the name itself is .*\["scan.csv"\]/,
  );
  expect(() => list(fileWith("x.csv", "a,b\n1\n"))).toThrow("x.csv, line 2: 1 value, where line 1");
  expect(() => list(fileWith("x.csv", "a,b\n"))).toThrow("no rows");
});

it("reads files", () => {
  expect(list(fileWith("values.json", '[{"a":1},2]'))).toEqual([{ a: 1 }, 2]);
  expect(list(`@${fileWith("lines.txt", "sub-01\r\n\n3\n")}`)).toEqual(["sub-01", 3]);
  expect(value(fileWith("one.json", '{"a":[1]}'))).toEqual({ a: [1] });
  expect(value(`@${fileWith("note.txt", "as it is\n")}`)).toBe("as it is\n");
  expect(() => list("@/not/there")).toThrow("/not/there cannot be read");
  expect(() => list(fileWith("bad.json", "{"))).toThrow("not valid JSON");
  expect(() => list(fileWith("one.json", "{}"))).toThrow("use --share");
});

it("reads shared values", () => {
  expect([value("3"), value("0.5"), value("007"), value("a,b")]).toEqual([3, 0.5, "007", "a,b"]);
  expect([value("[1,2]"), value("true"), value('"true"')]).toEqual([[1, 2], true, "true"]);
  expect(value("1.50", true)).toBe("1.50");
});

it("collects inputs with names in one object, the last argument", () => {
  const given = [
    { text: "subject=a,b", isShared: false },
    { text: "0:2", isShared: false },
    { text: "threads=4", isShared: true },
  ];
  const [first, fields] = readInputs(given, { keepAsText: false, onAmbiguity, warn }) as [
    Each<unknown>,
    Record<string, unknown>,
  ];
  expect(first.values).toEqual([0, 1]);
  expect(Object.keys(fields)).toEqual(["subject", "threads"]);
  expect((fields.threads as Shared<unknown>).value).toBe(4);
});

it("refuses unbounded ranges", () => {
  expect(() => list("0:5:0")).toThrow("has more than 10000000 numbers");
  expect(() => list("0:99999999999")).toThrow("has more than 10000000 numbers");
});

it("suggests --grid for inputs of unequal length, and builds all combinations", () => {
  const given = ["1,2", "x=3:6", "a"].map((text) => ({ text, isShared: text === "a" }));
  const read = (isGrid: boolean) =>
    readInputs(given, { keepAsText: false, isGrid, onAmbiguity, warn });
  expect(() => read(false)).toThrow(
    "--input 1,2 has 2, --input x=3:6 has 3: give as many of each, or add --grid for a call with " +
      "each of the 6 combinations; --share ",
  );
  const x = { values: [3, 4, 5, 3, 4, 5] };
  expect(read(true)).toMatchObject([{ values: [1, 1, 1, 2, 2, 2] }, { value: "a" }, { x }]);
});

it("refuses malformed ranges", () => {
  for (const text of ["0:", "0:1:", "0:1:0.25:2", "0:1:1e-1", "1.2.3:4"]) {
    expect(() => list(text)).toThrow(`${text} is not a valid range`);
  }
  expect(list('["0:1:1e-1"]')).toEqual(["0:1:1e-1"]);
  expect(list("rest:1,10:30")).toEqual(["rest:1", "10:30"]);
});

it("reads shapes", () => {
  expect(parseShape("28,28,_")).toEqual([28, 28, null]);
  expect(parseShape("null, inf")).toEqual([null, Infinity]);
  expect(() => parseShape("28,x")).toThrow('"x" is not a size');
});

it("splits a command line into words without expanding them", () => {
  expect(splitWords("recon-all -s {subject}  -all")).toEqual([
    "recon-all",
    "-s",
    "{subject}",
    "-all",
  ]);
  expect(splitWords(`awk '{{print $1}}' "a \\"b\\" \\n" c\\ d e'f'"g" ''`)).toEqual([
    "awk",
    "{{print $1}}",
    'a "b" \\n',
    "c d",
    "efg",
    "",
  ]);
  expect(splitWords("a;b | c > d $HOME `x`")).toEqual(["a;b", "|", "c", ">", "d", "$HOME", "`x`"]);
  expect(() => splitWords("echo 'open")).toThrow("unterminated quote");
  expect(splitWords("")).toEqual([]);
});

/** The values of one input, and the warnings about them. */
function typed(text: string, rules: Partial<Parameters<typeof readInputs>[1]> = {}) {
  const reported: string[] = [];
  const all = {
    keepAsText: false,
    warn: (line: string) => void reported.push(line),
    onAmbiguity: ({ text }: { text: string }) => void reported.push(`stop: ${text}`),
    ...rules,
  };
  const [read] = readInputs([{ text, isShared: false }], all);
  return { values: (read as Each<unknown>).values, messages: reported.join("\n") };
}

it("converts values to numbers only if they stay distinct", () => {
  const texts = ["1.1", "1.10", "12E3"];
  for (const text of ["1.1,1.10,12E3", "[1.1, 1.10, 12E3]"]) {
    expect(typed(text)).toEqual({
      values: texts,
      messages: expect.stringContaining("--type 0=text"),
    });
  }
  expect(typed("1.1,1.10", { types: { 0: "number" } })).toEqual({
    values: [1.1, 1.1],
    messages: "",
  });
  expect(typed("12E3,blank").messages).toContain("12E3 is read as the number 12000");
  expect(typed("12E3,5", { types: { 0: "text" } })).toEqual({
    values: ["12E3", "5"],
    messages: "",
  });
  expect(list("0.10,0.20,1e-3")).toEqual([0.1, 0.2, 0.001]);
  expect(list("1,inf,-Inf,nan")).toEqual([1, Infinity, -Infinity, Number.NaN]);
  expect(list("inf,sup")).toEqual(["inf", "sup"]);
});

it("reads JSON with long ids, and with NaN as Python writes it", () => {
  expect(list("[12345678901234567890, 12345678901234567891, 5]")).toEqual([
    "12345678901234567890",
    "12345678901234567891",
    "5",
  ]);
  expect(list('[{"id": 9007199254740993, "x": NaN, "y": [1.0, -Infinity], "t": "NaN"}]')).toEqual([
    { id: "9007199254740993", x: Number.NaN, y: [1, -Infinity], t: "NaN" },
  ]);
  expect(value('{"seed": 18446744073709551615}')).toEqual({ seed: "18446744073709551615" });
  expect(list("[1.0, 2.5]", true)).toEqual(["1.0", "2.5"]);
});

it("reads true and false as booleans, and asks about other spellings", () => {
  expect(list("true,false")).toEqual([true, false]);
  expect(list("true,false", true)).toEqual(["true", "false"]);
  expect(typed("TRUE,FALSE")).toEqual({
    values: ["TRUE", "FALSE"],
    messages: expect.stringMatching(/^stop: .*--type 0=boolean/),
  });
  expect(typed("TRUE,no", { types: { 0: "boolean" } }).values).toEqual([true, false]);
  const table = fileWith("t.csv", "ok\nTRUE\nFALSE\n");
  expect(typed(table).messages).toContain("--type ok=boolean");
  expect(typed(table, { types: { ok: "boolean" } }).values).toEqual([{ ok: true }, { ok: false }]);
  expect(() => typed("a,b", { types: { 0: "boolean" } })).toThrow('"a" is not a valid boolean');
  expect(() => typed("a,b", { types: { x: "text" } })).toThrow("no input or column");
});

it("keeps the leading zeros of a range for programs, and for functions on request", () => {
  expect(list("008:011", true)).toEqual(["008", "009", "010"]);
  expect(typed("008:010")).toEqual({
    values: [8, 9],
    messages: expect.stringContaining("the zeros"),
  });
  expect(typed("008:010", { types: { 0: "text" } }).values).toEqual(["008", "009"]);
  expect(() => list("9007199254740993:9007199254740995")).toThrow("too many digits");
});

it("suggests the syntax for a list where one value was meant as several", () => {
  expect(typed("1-4")).toEqual({ values: ["1-4"], messages: expect.stringContaining("write 1:5") });
  expect(typed("data/*.nii").messages).toContain("--files 'data/*.nii'");
});

it("refuses a list file that is too large without reading it", () => {
  const file = fileWith("huge.txt", "");
  truncateSync(file, 2 ** 30);
  expect(() => list(`@${file}`)).toThrow("larger than the 256 MiB");
});

it("refuses a link without a target among the files, whoever expands the pattern", () => {
  const first = fileWith("s01.txt", "1");
  const inFolder = (name: string) => join(dirname(first), name);
  symlinkSync(first, inFolder("s02.txt"));
  symlinkSync("gone", inFolder("s03.nii"));
  expect(matchFiles([inFolder("*.txt")])).toEqual([first, inFolder("s02.txt")]);
  for (const patterns of [[inFolder("s*")], [first, inFolder("s03.nii")]])
    expect(() => matchFiles(patterns)).toThrow("s03.nii is a link without a target (gone)");
});
