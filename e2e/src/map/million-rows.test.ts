// The table of a million calls, printed by a process whose heap is far too small to hold it.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { execa } from "execa";
import { expect, onTestFinished, test } from "vitest";

const program = fileURLToPath(new URL("../../../packages/acme/bin/acme.js", import.meta.url));
const calls = 1_000_000;

const map = `
import { ParallelMap, range } from ${JSON.stringify(import.meta.resolve("@acme/client"))};
const train = (seed) => ({ loss: seed / 2, name: "run " + seed });
const options = { outputDir: "out", fsync: false, local: true, progress: false };
await new ParallelMap(train, range(${calls})).compute(options);
`;

test("a million rows stream through 96 MB of heap", { timeout: 1_800_000 }, async () => {
  const cwd = mkdtempSync(join(tmpdir(), "acme-rows-"));
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }), 1_800_000);
  writeFileSync(join(cwd, "map.mjs"), map);
  await execa(process.execPath, ["map.mjs"], { cwd });
  // The names of the files take half of it. Node can list a folder in parts only with the types, which NFS may omit.
  const words = ["--max-old-space-size=96", program, "results", "out", "--table"];
  let rows = -1;
  let wrong = 0;
  for await (const line of execa(process.execPath, words, { cwd, buffer: false })) {
    const start =
      rows < 0 ? "call,seed,loss,name,status," : `${rows},${rows},${rows / 2},run ${rows},done,`;
    if (!line.startsWith(start)) wrong += 1;
    rows += 1;
  }
  expect({ rows, wrong }).toEqual({ rows: calls, wrong: 0 });
});
