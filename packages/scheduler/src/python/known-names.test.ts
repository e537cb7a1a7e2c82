// Names are known once Python has read them, and there are never too many.
import { expect, it } from "vitest";
import { materializeLimits } from "./limits.js";
import { ImportedNames } from "./python-graphs.js";

it("remembers learned names", () => {
  const known = new ImportedNames();
  const names = new Set(["operator:add", "numpy:dtype"]);
  expect(known.hasAll(names)).toBe(false);
  known.addAll(names);
  expect(known.hasAll(new Set(["operator:add"]))).toBe(true);
  expect(known.hasAll(new Set(["operator:add", "mine:f"]))).toBe(false);
});

it("clears the cache when it is full", () => {
  const known = new ImportedNames();
  const one = new Set(["operator:add"]);
  known.addAll(one);
  for (let i = 0; i < materializeLimits.knownNames; i++) known.addAll(new Set([`m:${i}`]));
  expect(known.hasAll(one)).toBe(false);
});
