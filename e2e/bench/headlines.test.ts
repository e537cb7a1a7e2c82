// The headline figures in the README and the docs match the benchmark record, and come from one
// run.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { repository } from "#e2e/harness/circumstances.js";
import { headlineFiles } from "./headlines.js";

it("the README, the benchmark page and its chart show the recorded figures", () => {
  const files = headlineFiles();
  expect(files.get("README.md")).toMatch(/^\| SLURM: .* s .*\d×/m);
  expect(files.get("README.md")).toMatch(/^\| scikit-learn: .* s .*\d×/m);
  for (const [path, text] of files) expect(readFileSync(join(repository, path), "utf8")).toBe(text);
});
