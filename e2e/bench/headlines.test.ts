// What people read first says what the pages of all figures say.
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { headlines } from "./headlines.js";

it("the page has the figures of the summaries", () => {
  const made = headlines();
  expect(made).toMatch(/^\| Node .* tasks\/s .*×/m);
  expect(made).toMatch(/^\| Python .*×/m);
  expect(readFileSync(new URL("../../docs/benchmarks.md", import.meta.url), "utf8")).toContain(
    made,
  );
});
