// What `acme map` says of words that name no function, or no calls, before anything is started.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { mapCommand } from "./map-command.js";
import type { InputFlag } from "./map-inputs.js";

const map = (target: string, inputs: readonly InputFlag[] = []) =>
  mapCommand(target, { inputs, env: {}, output: "memory", onError: "throw", interactive: false });

it("names the file that is not there", async () => {
  const text = "./nofile.ts: there is no such file in ";
  await expect(map("./nofile.ts#compute")).rejects.toThrow(text + process.cwd());
});

it("names the Python file that is not there, however its function is named", async () => {
  for (const target of ["./connectome.py:compute", "./connectome.py#compute"]) {
    await expect(map(target)).rejects.toThrow("cannot read the Python file ./connectome.py");
  }
});

it("names the words that say how many calls there are", async () => {
  const folder = mkdtempSync(join(tmpdir(), "acme-command-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const file = join(folder, "analysis.mjs");
  writeFileSync(file, "export const compute = (x) => x;");
  for (const inputs of [[], [{ text: "1", isShared: true }]]) {
    await expect(map(`${file}#compute`, inputs)).rejects.toThrow(/give --input .* or --times/);
  }
});
