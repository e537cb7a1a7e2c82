// Functions run as fast on decoded values as on the originals. The tests ask V8 how it stores them.
import { setFlagsFromString } from "node:v8";
import { expect, it } from "vitest";
import { decodeValue, encodeValue } from "../index.js";
import { withFastLayout } from "./fast-layout.js";

function v8Check(query: string, value: unknown): boolean {
  setFlagsFromString("--allow-natives-syntax");
  try {
    return new Function("value", `return %${query}(value)`)(value);
  } finally {
    setFlagsFromString("--no-allow-natives-syntax");
  }
}

const shipped = async <T>(value: T) => (await decodeValue((await encodeValue(value)).frames)) as T;

/** Filled key by key under new names, lest V8 knows its layout from here, which a worker would not. */
function parameters(prefix: string): object {
  const made: Record<string, number> = {};
  for (let i = 0; i < 40; i++) made[`${prefix}${i}`] = i / 2;
  return made;
}

it.each([
  ["plain data", null],
  ["data beside a date", new Date(0)],
])("lays out parameters in %s", async (name, beside) => {
  const sent = { beside, samples: Array(5_000).fill(0.5), model: parameters(name) };
  const got = await shipped(sent);
  expect(v8Check("HasFastProperties", got.model)).toBe(true);
  expect(got).toStrictEqual(sent);
  expect(Object.keys(got.model)).toEqual(Object.keys(sent.model));
});

it("preserves the identity of shared objects", async () => {
  const [model, list] = [parameters("twice"), [0.5, 1.5]];
  const got = await shipped([model, list, model, list]);
  expect(got).toStrictEqual([model, list, model, list]);
  expect([got[0] === got[2], got[1] === got[3]]).toEqual([true, true]);
});

it("leaves the layout of a list of numbers", () => {
  const trees = Array.from({ length: 5_000 }, () => JSON.parse('["text", {}, [0.5, 1.5]]'));
  for (const tree of trees) withFastLayout(tree, 100);
  expect(v8Check("HasDoubleElements", trees.at(-1)[2])).toBe(true);
});
