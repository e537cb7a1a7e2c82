// Which files of a real project a snapshot includes.
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { runPaths } from "@acme/runs";
import { expect, test } from "vitest";
import { temporaryFolder } from "../fixtures/temporary-folder.js";
import { listNearby } from "./nearby-files.js";
import { ignoreMatcher } from "./run-files.js";

test("leaves out logs, notes, figures, hidden and ignored files, and the records of runs", () => {
  const cwd = temporaryFolder();
  const data = ["config.yml", "other/table.csv", "raw/a.csv", "raw/deep/b.nii"];
  for (const name of [
    ...data,
    ...["job.log", "slurm-7.out", "logs/a.txt", "README", "notes.txt", "a.ipynb", "raw/plot.png"],
    ...[".env", ".git/HEAD", "scratch/a.csv", "out/fit.h5", "out/fit_payload/fit_0.h5"],
    ...["out/provenance.json", "other/.acme/run.json", "other/failures.json"],
  ]) {
    mkdirSync(dirname(join(cwd, name)), { recursive: true });
    writeFileSync(join(cwd, name), "");
  }
  symlinkSync("..", join(cwd, "raw/cycle"));
  const paths = runPaths(join(cwd, "out"), { name: "fit" });
  const listing = listNearby([cwd], {
    fn: () => {},
    paths,
    cwd,
    isIgnored: ignoreMatcher("scratch", cwd),
  });
  expect(Array.from(listing?.keys() ?? [], (path) => relative(cwd, path)).sort()).toEqual(data);
});
