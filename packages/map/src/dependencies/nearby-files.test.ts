// Which files of a real project a snapshot includes.

import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { runPaths } from "@acme/runs";
import { expect, onTestFinished, test, vi } from "vitest";
import { command } from "../command/command.js";
import { temporaryFolder } from "../fixtures/temporary-folder.js";
import type { MapInFolder } from "../options/compute-options.js";
import { acmeFileTest } from "./acme-files.js";
import { noCodeFiles } from "./code-files.js";
import { ignoreMatcher } from "./ignore.js";
import { listNearMap } from "./nearby-files.js";

/** Lists a project with the runs `out`, `first` and `second`, and an `ACME_HOME`. */
function snapshotOf(names: readonly string[], script?: string): string[] {
  const cwd = temporaryFolder();
  const fn = script === undefined ? () => {} : command("sh", ["-c", script], { cwd });
  const ofRun = (folder: string) =>
    [".acme/run.json", "fit.h5", "fit_payload/fit_0.h5", "provenance.json", "report.html"].map(
      (name) => `${folder}/${name}`,
    );
  for (const name of [...names, ...["out", "first", "second"].flatMap(ofRun), "home/runs/a.json"]) {
    mkdirSync(dirname(join(cwd, name)), { recursive: true });
    writeFileSync(join(cwd, name), '{"name": "fit"}');
  }
  symlinkSync("..", join(cwd, "first/cycle"));
  vi.stubEnv("ACME_HOME", join(cwd, "home"));
  onTestFinished(() => void vi.unstubAllEnvs());
  const paths = runPaths(join(cwd, "out"), { name: "fit" });
  const map = { fn, cwd } as MapInFolder;
  const listing = listNearMap(map, noCodeFiles, {
    paths,
    isIgnored: ignoreMatcher("scratch", cwd),
    isAcmes: acmeFileTest(map, paths, noCodeFiles),
  });
  return Array.from(listing?.keys() ?? [], (path) => relative(cwd, path)).sort();
}

test("leaves out logs, the project's notes, hidden and ignored files, and acme's own", () => {
  const data = [
    ".env",
    "config.yml",
    "first/table.csv",
    "logs/well.las",
    "paper.pdf",
    "raw/cell.png",
    "raw/notes.txt",
  ];
  const others = [
    ...["job.log", "slurm-7.out", "logs/a.out", "raw/README", "notes.txt", "a.ipynb"],
    ...[".gitignore", ".git/HEAD", "scratch/a.csv"],
  ];
  expect(snapshotOf([...data, ...others])).toEqual(data);
});

test("has the files of a run that the command names", () => {
  const named = snapshotOf([], "acme results first --table | sum {0}");
  expect(named).toEqual([
    "first/fit.h5",
    "first/fit_payload/fit_0.h5",
    "first/provenance.json",
    "first/report.html",
  ]);
});
