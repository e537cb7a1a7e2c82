// Goal: a function that came here and is sent on keeps its place: errors name the author's line.
import { expect, test } from "vitest";
import { runFixture } from "./fixtures/run.js";

test("errors name the same line after each round trip", async () => {
  const lines = await runFixture("packed-again.mjs");
  expect(lines).toEqual({ 0: [9, 9, 9, 9], 1: [12, 12, 12, 12] });
});
