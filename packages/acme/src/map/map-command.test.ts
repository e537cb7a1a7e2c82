// The errors of `acme map`, before anything starts, for arguments that name no function or no
// calls.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { mapCommand } from "./map-command.js";
import type { InputFlag } from "./map-inputs.js";

const map = (target: string, inputs: readonly InputFlag[] = []) =>
  mapCommand(target, { inputs, env: {}, output: "memory", onError: "throw", interactive: false });

it("names a missing file", async () => {
  const text = "./nofile.ts: there is no such file in ";
  await expect(map("./nofile.ts#compute")).rejects.toThrow(text + process.cwd());
});

it("names a missing Python file, however its function is specified", async () => {
  for (const target of ["./connectome.py:compute", "./connectome.py#compute"]) {
    await expect(map(target)).rejects.toThrow("cannot read the Python file ./connectome.py");
  }
});

it("suggests --input or --times if no input gives the number of calls", async () => {
  const folder = mkdtempSync(join(tmpdir(), "acme-command-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const file = join(folder, "analysis.mjs");
  writeFileSync(file, "export const compute = (x) => x;");
  for (const inputs of [[], [{ text: "1", isShared: true }]]) {
    await expect(map(`${file}#compute`, inputs)).rejects.toThrow(/give --input .* or --times/);
  }
});
