// Text as Excel, Windows and editors save it, and files that are not text.
import { expect, it } from "vitest";
import { parseConfigText } from "./files.js";
import { toPlainValue } from "./settings-tree.js";
import { decodePython, decodeText } from "./text-file.js";

const big = (text: string) => Buffer.from(text, "utf16le").swap16();
const read = (bytes: Buffer) => decodeText(bytes, "s.txt");

it.each([
  ["UTF-8", Buffer.from("Müller\n")],
  ["UTF-8 with a mark", Buffer.from("\ufeffMüller\n")],
  ["UTF-16", Buffer.from("\ufeffMüller\n", "utf16le")],
  ["UTF-16, the other order", big("\ufeffMüller\n")],
])("reads %s without a warning", (_, bytes) => {
  expect(read(bytes)).toEqual({ text: "Müller\n", doubt: undefined });
});

it("reads Windows-1252, and quotes a line so that the user can check it", () => {
  const { text, doubt } = read(Buffer.from("sub-01\r\nM\xfcller \x80 \x93x\x94\r\n", "latin1"));
  expect(text).toBe("sub-01\r\nMüller € “x”\r\n");
  expect(doubt).toBe(
    's.txt is not UTF-8 and was read as Windows-1252, so that line 2 says "Müller € “x”". If that ' +
      "is wrong, save the file as UTF-8",
  );
  expect(read(Buffer.from(`${"a".repeat(500)}\xe9${"b".repeat(500)}`, "latin1")).doubt).toContain(
    `"${"a".repeat(25)}é${"b".repeat(25)}"`,
  );
});

it.each([
  ["UTF-16 without a mark", Buffer.from("\nMüller", "utf16le")],
  ["no text at all", Buffer.from([0x50, 0x0a, 0x00, 0xff, 0x41, 0x42, 0x43, 0x44, 0x45])],
])("refuses %s with its line and advice", (_, bytes) => {
  expect(() => read(bytes)).toThrow(
    expect.objectContaining({ code: "TEXT_ENCODING", file: "s.txt", line: 2 }),
  );
  expect(() => read(bytes)).toThrow(/save the file as UTF-8 .*\(s\.txt:2\)$/);
});

it.each(["ü", "José", "Straße", "37°C", "BMI,name\r\n23,Søren\r\n"])(
  "reads %j, which detectors misread, in each encoding of Excel",
  (text) => {
    const files = [
      Buffer.from(text),
      Buffer.from(`\ufeff${text}`),
      Buffer.from(`\ufeff${text}`, "utf16le"),
      Buffer.from(text, "latin1"),
    ];
    expect(files.map((bytes) => read(bytes).text)).toEqual([text, text, text, text]);
  },
);

it("an empty file is an empty text", () => {
  expect(read(Buffer.alloc(0)).text).toBe("");
  expect(read(Buffer.from("\ufeff")).text).toBe("");
});

it("with a guessed encoding, allows non-ASCII text in comments but not in settings", () => {
  const parse = (bytes: Buffer) => {
    const { text, doubt } = read(bytes);
    return toPlainValue(parseConfigText(text, "s.yaml", doubt));
  };
  expect(parse(Buffer.from("# f\xfcr alle\rqueue: 8GB\r\rmem: 4\r", "latin1"))).toEqual({
    queue: "8GB",
    mem: 4,
  });
  expect(parse(Buffer.from('\ufeff{"a": "ü"}', "utf16le"))).toEqual({ a: "ü" });
  expect(() => parse(Buffer.from("a: 1\njobqueue:\n  account: M\xfcller\n", "latin1"))).toThrow(
    "this setting has characters that are not UTF-8: save the file as UTF-8 (s.yaml:3)",
  );
});

it.each([
  ["nothing", "", "utf8"],
  ["a mark", "\ufeff", "utf8"],
  ["a mark, whatever it names", "\ufeff# coding: latin-1\n", "utf8"],
  ["UTF-8", "# -*- coding: UTF_8-unix -*-\n", "utf8"],
  ["Latin-1", "# -*- coding: latin-1 -*-\n", "latin1"],
  [
    "Latin-1 below a comment",
    "#!/usr/bin/python\r\n# vim: set fileencoding=iso8859_1 :\r\n",
    "latin1",
  ],
  ["another too late", "#\n#\n# coding: latin-1\n", "utf8"],
  ["another below code", "import os\n# coding: latin-1\n", "utf8"],
] as const)("reads Python source that begins with %s", (_, begin, encoding) => {
  const source = `${begin}name = "Müller"\n`;
  const text = decodePython(Buffer.from(source, encoding), "m.py");
  expect(text).toBe(source.replace("\ufeff", ""));
});

it("reads Python source in its declared encoding", () => {
  const read = (name: string, ...codes: number[]) =>
    decodePython(Buffer.from([...Buffer.from(`#coding=${name}\n`), ...codes]), "m.py").slice(-2);
  expect(read("cp1252", 0x80, 0xfc)).toBe("€ü");
  expect(read("latin_1", 0x80, 0xfc)).toBe("\x80ü");
  expect(read("iso-8859-15", 0xa4, 0xfc)).toBe("€ü");
  expect(read("koi8-r", 0xc1, 0xc2)).toBe("аб");
});

it.each([
  ["", /^this is not UTF-8, and its first line names no other .* as UTF-8 \(m\.py:2\)$/],
  ["# coding: ascii", /^this cannot be read as ascii, which it names .* as UTF-8 \(m\.py:2\)$/],
  ["# coding: klingon", /^this cannot be read as klingon, which it names .* as UTF-8 \(m\.py\)$/],
])("rejects Python source that is not in its declared encoding: %s", (begin, message) => {
  const refused = () => decodePython(Buffer.from(`${begin}\nname = "Müller"\n`, "latin1"), "m.py");
  expect(refused).toThrow(message);
  expect(refused).toThrow(expect.objectContaining({ code: "TEXT_ENCODING", file: "m.py" }));
});
