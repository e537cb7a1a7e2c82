// Upgrading costs nothing: the runs that 0.4.0 and 0.6.0 have left in one project are resumed in turn without a stop or
// a call. From then on, what those releases did not record counts.
import { readFileSync, utimesSync, writeFileSync } from "node:fs";
import { brotliDecompressSync } from "node:zlib";
import { expect, test } from "vitest";
import { Project } from "./fixtures/project.js";

/** By commit: the files of a project, in base64. */
const recorded: Record<string, Record<string, string>> = JSON.parse(
  brotliDecompressSync(
    readFileSync(new URL("./fixtures/several-runs.json.br", import.meta.url)),
  ).toString(),
);

/** A function that leaves a file, one that reads `HIGH_PASS`, and a script whose reads of images are not observed. */
const maps = {
  cleaned: ["./fit.mjs#clean"],
  linked: ["./fit.mjs#fit"],
  single: ["./fit.mjs#fit", "--output", "single"],
  // The files of `cleaned` have other times once they are unpacked.
  measured: ["-c", "sh measure.sh {0}", "--ignore", "*.clean"],
};

const command = (folder: keyof typeof maps) => ["map", ...maps[folder], "-i", "a,b", "-o", folder];

function unpacked(commit: string): Project {
  const project = new Project();
  const written = new Date("2020-01-01T00:00:00Z");
  for (const [name, content] of Object.entries(recorded[commit] ?? {})) {
    project.write({ [name]: "" });
    writeFileSync(project.path(name), content, "base64");
    utimesSync(project.path(name), written, written);
  }
  const ACME_HOME = project.path("home");
  project.variables = { ACME_HOME, HIGH_PASS: "1", SSH_THRESHOLD: "2", IMAGE_DIR: "images" };
  return project;
}

test.each(Object.keys(recorded))("adopts the runs of %s", async (commit) => {
  const project = unpacked(commit);
  // The runs name the Node that made them, and another one is a doubt of its own.
  const flags = process.versions.node === "20.20.2" ? [] : ["--accept-new-code"];
  for (const folder of ["cleaned", "linked", "single", "measured", "linked"] as const)
    await project.succeeds(...command(folder), ...flags);
  project.write({ "single/fit.h5": "another run's container has changed" });
  await project.succeeds(...command("measured"));
  expect(project.takeCalls()).toEqual([]);

  project.write({ "images/b.png": "7", "a.clean": "by hand" });
  expect(await project.fails(...command("measured"))).toContain("images/b.png changed");
  project.variables.SSH_THRESHOLD = "3";
  expect(await project.fails(...command("measured"))).toContain("SSH_THRESHOLD changed");
  // 0.4.0 observed no JavaScript.
  if (commit !== "7902ee64") return;
  expect(await project.fails(...command("cleaned"), ...flags)).toContain("a.clean was overwritten");
  project.variables.HIGH_PASS = "5";
  expect(await project.fails(...command("linked"), ...flags)).toContain("HIGH_PASS changed");
});
