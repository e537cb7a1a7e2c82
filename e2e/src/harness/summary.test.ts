// A page of results keeps what was not measured again.
import { readFileSync, writeFileSync } from "node:fs";
import { expect, it } from "vitest";
import { TestFolder } from "../cluster-processes/processes.js";
import { alignedTable, renewSection } from "./summary.js";

it("replaces one section in place, adds new ones, and keeps the others", () => {
  using folder = new TestFolder();
  const page = folder.file("page.md");
  writeFileSync(page, "# Title\n\n## a\n\nold\n\n## b\n\nkept\n");
  renewSection(page, "a", ["new", "", "more"]);
  renewSection(page, "c", ["added"]);
  expect(readFileSync(page, "utf8")).toBe(
    "# Title\n\n## a\n\nnew\n\nmore\n\n## b\n\nkept\n\n## c\n\nadded\n",
  );
});

it("aligns the columns of a table", () => {
  const rows = [
    ["a", "long"],
    ["long", "b"],
  ];
  expect(alignedTable(rows)).toBe("| a    | long |\n| ---- | ---- |\n| long | b    |");
});
