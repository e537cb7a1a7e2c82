// Command templates with placeholders: how they are filled, and which are refused when parsed.
import { expect, it } from "vitest";
import { fillText, fillWords, inputsNeeded, readTemplate } from "./template.js";

const words = (word: string, ...inputs: unknown[]) => fillWords(readTemplate(word), inputs);

it.each([
  ["-v", [], ["-v"]],
  ["", [], [""]],
  ["{0}", ["a b; rm -rf / $(x) `y` *"], ["a b; rm -rf / $(x) `y` *"]],
  ["{1}-{0}.txt", [1, "x"], ["x-1.txt"]],
  ["{subject}", [{ subject: "sub-01" }], ["sub-01"]],
  ["{subject}", [{ subject: "first" }, "s", { subject: "last" }], ["last"]],
  ["{0.path.name}", [{ path: { name: "deep" } }], ["deep"]],
  ["{0}", [10n ** 20n], ["100000000000000000000"]],
  ["{0}", [0.1 + 0.2], ["0.30000000000000004"]],
  ["{0}", [true], ["true"]],
  ["{0}", [Float64Array.of(1, 2.5)], ["[1,2.5]"]],
  ["{0}", [{ a: [1] }], ['{"a":[1]}']],
  ["{0}", [1e21], ["1e21"]],
  ["{0}", [1e-7], ["1e-7"]],
  ["{0}", [-0], ["0"]],
  ["{0}", [Number.NaN], ["NaN"]],
  ["{0}", [-Infinity], ["-Infinity"]],
  ["{0}", ["two words\nand a line"], ["two words\nand a line"]],
  ["{0}", [new Date(0)], ["1970-01-01T00:00:00.000Z"]],
  ["{0}", [{ at: new Date(0) }], ['{"at":"1970-01-01T00:00:00.000Z"}']],
  ["{0}", [new URL("file:///data/sub%2001.txt")], ["/data/sub 01.txt"]],
  ["{0}", [new URL("https://a.org/x%20y")], ["https://a.org/x%20y"]],
  ["{0}", [Buffer.from("größer")], ["größer"]],
  ["{0}", [BigInt64Array.of(1n, 2n ** 60n)], ["[1,1152921504606846976]"]],
  [
    "{0}",
    [{ a: { b: [1e21, NaN, undefined, "x"], c: undefined } }],
    ['{"a":{"b":[1e21,null,null,"x"]}}'],
  ],
  [
    "{Age_years} {Größe} {session_id}",
    [{ "Age (years)": 3, Größe: 1.8, "session-id": "a" }],
    ["3 1.8 a"],
  ],
  ["{0...}", [["a", "b c", 3]], ["a", "b c", "3"]],
  ["{xs...}", [{ xs: Float64Array.of(1, 2) }], ["1", "2"]],
  ["{0...}", [[]], []],
  ["{{print $1}}", [], ["{print $1}"]],
  ["{{{0}}}", ["x"], ["{x}"]],
  ["{0}", ["{0} {{"], ["{0} {{"]],
])("%s with %o is %o", (word, inputs, expected) => {
  expect(words(word, ...inputs)).toEqual(expected);
});

it("rejects malformed placeholders and NUL characters when parsing", () => {
  for (const word of ["{", "}", "{}", "{print $1}", "{0", "0}", "{a b}", "{-1}"]) {
    expect(() => readTemplate(word), word).toThrow(/literal brace/);
  }
  expect(() => readTemplate("x{0...}")).toThrow(/stand alone/);
  expect(() => readTemplate("a\0b")).toThrow(/NUL/);
});

it("rejects inputs that are missing or cannot be converted to text", () => {
  expect(() => words("{1}", "a")).toThrow("{1} asks for input 1, but there are 1");
  expect(() => words("{name}", "a")).toThrow("no input has a field of that name");
  expect(() => words("{toString}", {})).toThrow("no input has a field of that name");
  expect(() => words("{0.b}", { a: 1 })).toThrow("{0.b}: there is no b in a value of type object");
  expect(() => words("{0...}", "a")).toThrow("but ... needs a list");
  expect(() => words("{name}", { id: 1, age: 2 })).toThrow("of that name; there are id, age");
  expect(() => words("{0}", undefined)).toThrow("{0} is undefined, which cannot be converted");
  expect(() => words("{0}", null)).toThrow("{0} is null, which cannot be converted");
  expect(() => words("{0}", "a\0b")).toThrow("NUL character");
  expect(() => fillText(readTemplate("{0}"), [() => 1])).toThrow("type function");
});

it("rejects values that would lose data when converted to text", () => {
  const circle: unknown[] = [];
  circle.push(circle);
  const wrong: [unknown, string][] = [
    [
      new Map([["a", 1]]),
      "is an object of class Map, which cannot be converted to text: give Object.fromEntries",
    ],
    [
      { ids: new Set([1]) },
      "{0} holds an object of class Set, which cannot be converted to text: give a list",
    ],
    [Float64Array.of(1, Infinity), "{0} holds Infinity, which cannot be converted to text: JSON"],
    [new ArrayBuffer(8), "give a typed array"],
    [Buffer.of(0xff), "{0} is a binary Buffer"],
    [new Date(Number.NaN), "{0} is an invalid date"],
    [circle, "{0} is circular"],
  ];
  for (const [value, why] of wrong) expect(() => words("{0}", value)).toThrow(why);
});

it("counts the required inputs", () => {
  const needed = (...texts: string[]) => inputsNeeded(texts.map(readTemplate));
  expect([needed("a"), needed("{0}", "{2}"), needed("{name}")]).toEqual([0, 3, 1]);
  expect(needed("run_{taskId}", "{seed}")).toBe(0);
});

it("fills built-in placeholders unless an input has a field of that name", () => {
  const builtins = { taskId: 7, seed: 11, seed31: 5, attempt: 2, outputDir: undefined };
  const filled = (word: string, ...inputs: unknown[]) =>
    fillWords(readTemplate(word), inputs, builtins);
  expect(filled("{taskId}.{attempt}.{seed}.log")).toEqual(["7.2.11.log"]);
  expect(filled("{taskId}", { taskId: "mine" })).toEqual(["mine"]);
  expect(() => filled("{outputDir}")).toThrow("no input has a field of that name");
});
