// How typed inputs are converted for a Python function, which distinguishes floats from ints.

import type { ValueType } from "@acme/config";
import type { Each, Shared } from "@acme/map";
import { formatFloat, isWholeFloat } from "@acme/runtime/values";
import { expect, it } from "vitest";
import { readInputs } from "./map-inputs.js";

/** Floats with their point, texts in quotes. */
function shown(value: unknown): string {
  if (isWholeFloat(value)) return formatFloat(value);
  if (Array.isArray(value)) return `[${value.map(shown).join(",")}]`;
  if (typeof value === "string") return `'${value}'`;
  if (typeof value !== "object" || value === null) return String(value);
  return `{${Object.entries(value).map(([name, field]) => `${name}:${shown(field)}`)}}`;
}

function read(text: string, { type, isShared = false }: { type?: ValueType; isShared?: boolean }) {
  const warnings: string[] = [];
  const types = type && { 0: type };
  const [input] = readInputs([{ text, isShared }], {
    keepAsText: false,
    isPython: true,
    types,
    warn: (message) => expect.fail(message),
    onAmbiguity: ({ text }) => warnings.push(text),
  });
  const value = isShared ? (input as Shared<unknown>).value : (input as Each<unknown>).values;
  return { value: shown(value), warnings };
}

it.each([
  ["0.5,1.0,1e3,2", "[0.5,1.0,1000.0,2]"],
  ["1,1.0", "[1,1.0]"],
  ["-0,-0.0,1e16", "[0,-0.0,1e+16]"],
  ["auto,1.0,3", "['auto',1.0,3]"],
  ["0:3", "[0,1,2]"],
  ["0:1.5:0.5", "[0.0,0.5,1.0]"],
  ["0.0:2", "[0.0,1.0]"],
  ['[1.0,1,[2e0,{"a":3.0}],null,true]', "[1.0,1,[2.0,{a:3.0}],null,true]"],
  ['[{"a":1.0},{"a":1}]', "[{a:1.0},{a:1}]"],
  ["[100000000000000000000]", "[100000000000000000000]"],
])("reads %s as %s", (text, value) => {
  expect(read(text, {})).toEqual({ value, warnings: [] });
});

it.each([
  ["1.0", "1.0"],
  ["1", "1"],
  ['{"rate":1e0,"steps":[1,2.0]}', "{rate:1.0,steps:[1,2.0]}"],
])("shares %s as %s", (text, value) => {
  expect(read(text, { isShared: true })).toEqual({ value, warnings: [] });
});

it.each<[string, ValueType, string]>([
  ["1,2.5,None", "float", "[1.0,2.5,null]"],
  ["0:2", "float", "[0.0,1.0]"],
  ["[1,2]", "float", "[1.0,2.0]"],
  ["1e3,3.0,007,None,12345678901234567891", "int", "[1000,3,7,null,12345678901234567891]"],
  ["0.0:2", "int", "[0,1]"],
  ["1.10,1.1,2.0,2", "number", "[1.1,1.1,2.0,2]"],
  ["True,False,None", "boolean", "[true,false,null]"],
  ["None,True", "text", "['None','True']"],
])("reads %s with the type %s as %s", (text, type, value) => {
  expect(read(text, { type })).toEqual({ value, warnings: [] });
});

it("refuses a fraction as an int", () => {
  expect(() => read("1,1.5", { type: "int" })).toThrow('"1.5" is not a valid int');
});

it.each([
  ["None,balanced", "['None','balanced']", "null"],
  ["None,5", "['None',5]", "--type 0=number"],
  ["True,False", "['True','False']", "--type 0=boolean"],
  ["(1,2),(3,4)", "['(1','2)','(3','4)']", "JSON lists"],
  ["auto,false", "['auto','false']", "false"],
  ["12345678901234567891", "['12345678901234567891']", "--type 0=int"],
  ["[12345678901234567891]", "['12345678901234567891']", "--type 0=int"],
])("reports that %s arrives as text", (text, value, advice) => {
  const { value: got, warnings } = read(text, {});
  expect(got).toBe(value);
  expect(warnings).toEqual([expect.stringContaining(advice)]);
  expect(warnings[0]).not.toContain("JavaScript");
});

it("reports Python's constants and tuples in shared values", () => {
  for (const text of ["None", "True", "(64, 64)"]) {
    expect(read(text, { isShared: true }).warnings).toEqual([
      expect.stringMatching(/JSON|=number|=boolean/),
    ]);
  }
  expect(() => read("[None, 1]", { isShared: true })).toThrow("JSON has null");
});
