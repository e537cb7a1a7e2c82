// Projects whose run folders earlier releases have written open whole, and are resumed and updated without
// computing anything valid again. Each has the inputs a.dat, b.dat and c.dat, with the results 10, 20 and 30.
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { brotliDecompressSync } from "node:zlib";
import { describeRun, readResults, writeReport } from "@acme/client";
import { expect, test } from "vitest";
import { isSoak } from "../soak-mode.js";
import { numbersIn } from "./fixtures/container.js";
import { Project } from "./fixtures/project.js";

/** By `<commit>-<what happened>`: the files of a project, in base64. */
const recorded: Record<string, Record<string, string>> = JSON.parse(
  brotliDecompressSync(
    readFileSync(new URL("./fixtures/earlier-releases.json.br", import.meta.url)),
  ).toString(),
);

function unpacked(name: string): Project {
  const project = new Project();
  for (const [path, content] of Object.entries(recorded[name] ?? {})) {
    mkdirSync(dirname(project.path(path)), { recursive: true });
    writeFileSync(project.path(path), content, "base64");
  }
  return project;
}

async function valuesIn(out: string): Promise<number[]> {
  const results = await readResults(out);
  const done = (await results.rows()).filter(({ status }) => status === "done");
  const values = await Promise.all(done.map(({ call }) => results.value(call as number)));
  return values.flatMap(numbersIn);
}

/** One folder of each release. The soak opens all. */
const foldersInCi = ["108219f3-failed", "d310bc3d-updated-tidied", "e9259330-single"];

test.each(isSoak ? Object.keys(recorded) : foldersInCi)("opens and updates %s", async (name) => {
  const project = unpacked(name);
  const out = project.path("out");
  const description = () => readFileSync(`${out}/.acme/run.json`, "utf8");
  const before = description();
  const isWhole = !/failed|killed/.test(name);
  const kept = isWhole ? 3 : 2;
  expect(await describeRun(out)).toMatchObject({ calls: 3, done: kept, lost: 0 });
  expect(await valuesIn(out)).toEqual([10, 20, 30].slice(0, kept));
  expect(readFileSync(await writeReport(out), "utf8")).toContain(`"counts":{"done":${kept},`);
  expect(await project.plan("resume", "out")).toMatchObject({ kept, outdated: [], warnings: [] });
  expect(description()).toBe(before);

  await project.succeeds("resume", "out");
  expect(project.takeCalls()).toEqual(isWhole ? [] : ["c.dat"]);
  expect(JSON.parse(description()).schema).toBe(5);
  project.write({ "b.dat": "5" });
  await project.succeeds("resume", "out", "--update");
  expect([project.takeCalls(), await valuesIn(out)]).toEqual([["b.dat"], [10, 50, 30]]);
});
