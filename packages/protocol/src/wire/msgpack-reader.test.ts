// Goal: text and numbers come out whole in each form and at each length where the reader goes
// another way. What it refuses is in wire-codec.test.ts.
import fc from "fast-check";
import { Unpackr } from "msgpackr";
import { expect, test } from "vitest";
import { unpackDocument } from "./msgpack-reader.js";
import { packDocument } from "./msgpack-writer.js";

// "auto" is missing from msgpackr's types.
const oracle = new Unpackr({ useRecords: false, int64AsType: "auto" as "bigint" });
const widths = { 202: 4, 203: 8, 204: 1, 205: 2, 206: 4, 207: 8, 208: 1, 209: 2, 210: 4, 211: 8 };

test("all number formats decode as they do in msgpackr", () => {
  const forms = Object.entries(widths).map(([type, width]) => [Number(type), width] as const);
  const sign = fc.constantFrom([0], [0xff], [0, 0x1f], [0, 0x20, 0], [0xff, 0xe0, 0], []);
  const bytes = fc.uint8Array({ minLength: 8, maxLength: 8 });
  fc.assert(
    fc.property(fc.constantFrom(...forms), sign, bytes, ([type, width], first, rest) => {
      const document = Uint8Array.from([type, ...[...first, ...rest].slice(0, width)]);
      expect(unpackDocument(document)).toBe(oracle.unpack(document));
    }),
    { numRuns: 2000 },
  );
});

test.each([0, 1, 3, 4, 15, 16, 17, 31, 64, 65, 256, 257, 5000])("decodes %i letters", (length) => {
  const plain = "abcdefghijklm".repeat(400).slice(0, length);
  const texts = [plain, `\ufeff${plain}`, `${plain}é`, `😀${plain}`, plain.replace("b", "c")];
  for (const text of [...texts, ...texts]) {
    expect(unpackDocument(packDocument([text, { [text]: text }]))).toEqual([
      text,
      new Map([[text, text]]),
    ]);
  }
});

test("bytes are copied, even from a Buffer", () => {
  const source = Buffer.from(packDocument([Uint8Array.of(1, 2, 3)]));
  const [bytes] = unpackDocument(source) as [Uint8Array];
  source.fill(0);
  expect(bytes).toEqual(Uint8Array.of(1, 2, 3));
  expect(bytes.buffer.byteLength).toBe(3);
});
