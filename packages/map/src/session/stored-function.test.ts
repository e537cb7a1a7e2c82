// Python functions that come back out of the folder of a run: from a file, from a text, by name.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { getPythonInfo, python } from "@acme/futures";
import { expect, test } from "vitest";
import { temporaryFolder } from "../fixtures/temporary-folder.js";
import { zipInputs } from "../inputs/inputs.js";
import { restoreRun } from "../stored/restore-run.js";
import { RunSession } from "./run-session.js";

const text = "def scale(x, by=1):\n    return x * by\n";

function fromFile() {
  const path = join(temporaryFolder(), "scaling.py");
  writeFileSync(path, text);
  return python(`${path}:scale`);
}

test.each([
  ["a file", fromFile],
  ["a text", () => python.source(text, "scale", "mine.py")],
  ["a module", () => python("numpy.linalg:norm")],
  ["a module, with keywords", () => python("numpy:sum").with({ initial: Float64Array.of(1, 2) })],
])("a Python function of %s is restored from its run, which then resumes", async (_, make) => {
  const outputDir = temporaryFolder();
  const given = make();
  const options = { outputDir };
  const inputs = zipInputs(given, [[1, 2, 3]]);
  const first = await RunSession.open({ fn: given, inputs, options });
  await first.close("cancelled", 3);
  const { fn, ...found } = await restoreRun(outputDir, {});
  expect(getPythonInfo(fn)).toEqual(getPythonInfo(given));
  expect(fn.name).toBe(given.name);
  for (const same of [fn, make()]) {
    const next = await RunSession.open({ fn: same, inputs: found.inputs, options });
    expect(next.isNew).toBe(false);
    expect(next.origin.codeHash).toBe(first.origin.codeHash);
    await next.close("cancelled", 3);
  }
});
