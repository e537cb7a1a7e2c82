// A later run reads from a page what an earlier one has written.
import { readFileSync, writeFileSync } from "node:fs";
import { expect, it } from "vitest";
import { TestFolder } from "../cluster-processes/processes.js";
import type { State } from "./decisions.js";
import { type Result, readResults, writeResults } from "./pages.js";

it("keeps results and other sections, shows entries that never ran, and drops removed ones", () => {
  using folder = new TestFolder();
  const page = folder.file("page.md");
  writeFileSync(page, "# Title\n\n## soak/removed\n\nold\n\n## Billing\n\nkept\n");
  const failed: Result = {
    ...{ outcome: "failed", passedTests: "", seconds: "9", date: "2027-01-09" },
    ...{ commit: "abc", digest: "def", machine: "2 cores", remarks: "- a | b" },
  };
  const results = new Map([["soak/a", failed]]);
  const states = new Map<string, State>([
    ["soak/a", "outdated"],
    ["soak/new", "never run"],
  ]);
  writeResults(page, states, results);
  expect(readResults(page)).toEqual(results);
  const text = readFileSync(page, "utf8");
  expect(text).toMatch(
    /^# Title\n.*1 outdated, 1 never run.*soak\/new +\| \*\*never run.*kept\n$/s,
  );
  expect(text).not.toContain("removed");
});
