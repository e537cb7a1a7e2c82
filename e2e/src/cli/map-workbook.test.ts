// The message of `acme map` when a workbook yields other rows than the stored run has. Parsing of
// workbooks is tested next to the reader.
import { copyFileSync } from "node:fs";
import { expect, it } from "vitest";
import { AcmeCommand } from "../harness/acme-command.js";
import { FunctionProject } from "../python/function-project.js";

it("notes that earlier versions may have read the workbook differently", async () => {
  using project = new FunctionProject({ "f.mjs": "export default (row) => 1;", "t.csv": "n\n7\n" });
  const workbook = new URL("../../../packages/acme/src/fixtures/doses.xlsx", import.meta.url);
  copyFileSync(workbook, project.path("t.xlsx"));
  const acme = new AcmeCommand(project.folder, {});
  const map = (table: string) =>
    acme.run("map", "f.mjs", "-i", table, "-o", "out", "--local", "-w", "1");
  expect((await map("t.csv")).exitCode).toBe(0);
  const { exitCode, stderr } = await map("t.xlsx");
  expect([exitCode, stderr]).toEqual([1, expect.stringMatching(/merged cells .* --update/)]);
});
