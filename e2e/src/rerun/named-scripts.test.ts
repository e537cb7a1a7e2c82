// The scripts and files that a command's script names: they count for the calls that load them, and for all calls
// that are not fully observed. Real runs on this machine.
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { brotliDecompressSync } from "node:zlib";
import { expect, test, vi } from "vitest";
import { itInSoak } from "../soak-mode.js";
import { Project } from "./fixtures/project.js";

vi.setConfig({ testTimeout: 180_000 });

const files = {
  "fit.sh": 'echo $1 >> "$CALLS"; k=1; [ $1 = 2 ] && . ../lab/helper.sh; echo $((k * $1))',
  "../lab/helper.sh": "k=$(cat ../lab/gain.txt)",
  "../lab/gain.txt": "10",
};
const map = ["map", "--command", "sh fit.sh {0}", "--input", "1,2", "-o", "out"];

itInSoak("an edited helper costs only the calls that have loaded it, even if ignored", async () => {
  const project = new Project(files);
  await project.succeeds(...map, "--ignore", "/**/helper.sh");
  project.takeCalls();
  project.write({ "../lab/helper.sh": "k=20" });
  expect(await project.fails(...map)).toContain("helper.sh changed");
  await project.succeeds(...map, "--update");
  expect(project.takeCalls()).toEqual(["2"]);
});

itInSoak("without observation, what the scripts name counts for all calls", async () => {
  const project = new Project(files);
  await project.succeeds(...map, "--no-observe");
  project.write({ "../lab/gain.txt": "30" });
  expect(await project.fails("resume", "out")).toContain("gain.txt changed");
  project.write({ "../lab/gain.txt": "10", "../lab/helper.sh": "k=20" });
  project.takeCalls();
  await project.succeeds("resume", "out", "--accept-new-code");
  expect(project.takeCalls()).toEqual([]);
  await project.succeeds("resume", "out", "--update");
  expect(project.takeCalls()).toEqual(["1", "2"]);
});

/**
 * A project in base64. Its run has the script `helper.sh` in its code's hash, and an accepted edit of it. That script
 * names `unused.sh`, which reads RATE, and which the release did not search.
 */
const earlier: Record<string, string> = JSON.parse(
  String(
    brotliDecompressSync(
      readFileSync(new URL("./fixtures/earlier-scripts.json.br", import.meta.url)),
    ),
  ),
);

test("a run whose hash covers a helper goes on, and notices an edit of it", async () => {
  const project = new Project();
  project.variables = { RATE: "1" };
  for (const [path, content] of Object.entries(earlier)) {
    mkdirSync(dirname(project.path(path)), { recursive: true });
    writeFileSync(project.path(path), content, "base64");
  }
  await project.succeeds("resume", "out");
  expect(project.takeCalls()).toEqual([]);
  project.write({ "helper.sh": "k=20" });
  expect(await project.fails("resume", "out")).toContain("helper.sh changed");
});
