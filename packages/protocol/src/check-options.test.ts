// The error for an unknown option.

import { unknownOption } from "@acme/runtime/text";
import { expect, test } from "vitest";
import { checkOptions } from "./check-options.js";

const known = ["nWorkers", "memPerWorker", "timeoutMs", "key"];

test("known options pass, whatever their values", () => {
  expect(unknownOption({}, known)).toBeUndefined();
  expect(unknownOption({ nWorkers: undefined, key: "x" }, known)).toBeUndefined();
});

test.each([
  ["nWorker", "nWorkers"],
  ["workers", "nWorkers"],
  ["memPerWorkr", "memPerWorker"],
  ["mem_per_worker", "memPerWorker"],
  ["timeout", "timeoutMs"],
  ["keys", "key"],
])("for %s, suggests %s", (name, meant) => {
  expect(unknownOption({ key: "x", [name]: 1 }, known)).toEqual({
    name,
    why: `there is no such option, perhaps ${meant}; there are ${known.join(", ")}`,
  });
});

test.each(["x", "security", "toString"])("suggests nothing for %s", (name) => {
  expect(unknownOption({ [name]: 1 }, known)?.why).toMatch(/^there is no such option; there are n/);
});

test.each([
  [{ nWorker: 1 }, "nWorker: there is no such option, perhaps nWorkers"],
  [{ timeoutMs: "5" }, 'the option timeoutMs is the text "5": give milliseconds'],
])("%j is refused", (options, message) => {
  expect(() => checkOptions(known, options)).toThrow(message);
});
