// Values that a function uses may change between two sends. The other process must get the changes,
// and still recognize the classes of both. Separate programs do this, since class identity is per
// process.
import { expect, test } from "vitest";
import { runFixture } from "./fixtures/run.js";

test("classes arrive as they are now, and stay the same class", async () => {
  expect(await runFixture("changing.mjs")).toEqual({
    captured: [
      [1, "s"],
      [2, "s"],
      [2, "ms"],
    ],
    versions: [true, [true, true]],
    ownClass: true,
    behindImported: [true, [2, 1], true],
  });
});

test("functions keep sharing variables, prototypes and settings", async () => {
  const results = await runFixture("sharing.mjs");
  expect(Object.keys(results)).toHaveLength(9);
  for (const { here, away } of Object.values(results) as { here?: unknown; away?: unknown }[]) {
    expect(away).toEqual(here);
  }
});
