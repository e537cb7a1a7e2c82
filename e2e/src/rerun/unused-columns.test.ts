// Repeats a map of a command after edits of the columns of its sample sheet.
import { expect, it, vi } from "vitest";
import { itInSoak } from "../soak-mode.js";
import { Project } from "./fixtures/project.js";

vi.setConfig({ testTimeout: 240_000 });

function sheetProject() {
  const project = new Project({ "align.sh": 'echo "$@" | tee -a "$CALLS"\n' });
  /** Returns the calls that were made. */
  const map = async (sheet: string, placeholders: string, ...words: string[]) => {
    project.write({ "samples.csv": `${sheet.replaceAll(" ", "\n")}\n` });
    const command = ["--command", `sh align.sh ${placeholders}`, "--input", "samples.csv"];
    await project.succeeds("map", ...command, "-o", "out", ...words);
    return project.takeCalls();
  };
  const table = async () => (await project.run("results", "out", "--table", "csv")).stdout;
  return { map, table };
}

it("keeps results through edits of a column that the command does not use", async () => {
  const { map, table } = sheetProject();
  await map("sample,lane a,1 b,2", "{sample} {lane}");
  expect(await map("sample,lane,notes a,1,fine b,2,low", "{sample} {lane}")).toEqual([]);
  expect(await table()).toMatch(/notes.*,a,.*fine.*,b,.*low/s);
  const sheet = "sample,lane,notes c,1,new a,1,good b,3,low";
  expect(await map(sheet, "{sample} {lane}", "--update")).toEqual(["b 3", "c 1"]);
});

itInSoak("restores no result that an earlier command computed from another value", async () => {
  const { map, table } = sheetProject();
  await map("sample,rate a,1 b,1", "{sample} {rate}");
  await map("sample,rate a,1 b,1", "{sample}", "--update");
  await map("sample,rate a,2 b,1", "{sample}", "--update");
  expect(await map("sample,rate a,2 b,1", "{sample} {rate}", "--update")).toEqual(["a 2"]);
  expect(await table()).toMatch(/a 2.*b 1/s);
});
