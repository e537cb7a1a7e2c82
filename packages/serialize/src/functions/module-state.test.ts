// Changing a module that workers import afresh causes a warning, and nothing else does.
import { expect, test } from "vitest";
import { runFixture } from "./fixtures/run.js";

test("warns about changed variables and fields, but not caches and counters", async () => {
  expect(await runFixture("changed-state.mjs")).toEqual({
    unchanged: { use: [] },
    changed: {
      priced: ["CHANGED_MODULE 'rate'"],
      taxed: ["CHANGED_MODULE 'config'"],
      listed: [],
      counted: [],
      tax: ["CHANGED_MODULE 'config'"],
      list: [],
      calls: ["CHANGED_MODULE 'config'", "CHANGED_MODULE 'rate'"],
    },
  });
});
