// `acme accept` and `acme redo` answer the last stop of a run, for just its changes.
import { appendFileSync, cpSync, readFileSync, rmSync } from "node:fs";
import { expect, it } from "vitest";
import { itInSoak } from "../soak-mode.js";
import { Project } from "./fixtures/project.js";

const timeout = 120_000;
const script = 'echo $1 >> "$CALLS"; grep "^$1," ages.csv | cut -d, -f2 | cat - $1.txt > $1.out';

function study() {
  const files = { "a.txt": "1", "b.txt": "2", "c.txt": "3", "ages.csv": "a,20\nb,30\n" };
  const project = new Project({ ...files, "age.sh": script });
  const map = (inputs: string, ...flags: string[]) => [
    ...["map", "--command", "sh age.sh {id}", "-i", `id=${inputs}`, "-o", "out", ...flags],
  ];
  const callsOf = async (words: string[]) => {
    await project.succeeds(...words);
    return project.takeCalls();
  };
  return { project, map, callsOf };
}

it("keeps results for just the changes that the stop has named", { timeout }, async () => {
  const { project, map, callsOf } = study();
  await callsOf(map("a,b"));
  expect(await project.fails("accept", "out")).toContain("has no stop to answer");
  project.write({ "ages.csv": "a,20\nb,30\nc,40\n" });
  const stop = await project.fails(...map("a,b,c"));
  expect(stop).toContain("ages.csv has only grown: calls 0, 1 (id=a; id=b). These 2 calls took ");
  expect(stop).toMatch(/ redo out\n.* accept out\n.*: --input ages\.csv$/);
  project.write({ "b.txt": "22" });
  expect(await project.succeeds("accept", "out")).toContain("keeping 2 results");
  // The same table, written again.
  project.write({ "ages.csv": "a,20\nb,30\nc,40\n" });
  const second = await project.fails(...map("a,b,c"));
  expect(second).toMatch(/inputs: b\.txt changed: call 1 \(id=b\)\. .*\nThat call took /);
  await project.succeeds("redo", "out");
  expect(await callsOf(map("a,b,c"))).toEqual(["b", "c"]);
  expect(readFileSync(project.path("b.out"), "utf8")).toBe("30\n22");
  expect(await project.succeeds(...map("a,b,c", "--update"))).toMatch(/^acme: all 3 results .*$/);
});

itInSoak("asks again after the next change, and about other inputs", { timeout }, async () => {
  const { project, map, callsOf } = study();
  await callsOf(map("a,b"));
  project.write({ "a.txt": "11" });
  await project.fails("resume", "out");
  await project.succeeds("accept", "out");
  expect(await project.fails("accept", "out")).toContain("has been answered");
  expect(await callsOf(["resume", "out"])).toEqual([]);
  expect(readFileSync(project.path("out/provenance.json"), "utf8")).toContain("a.txt changed");
  expect(await project.fails("redo", "out")).toContain("has no stop to answer");
  project.write({ "a.txt": "111" });
  await project.fails("resume", "out");
  expect(await project.succeeds("resume", "out", "--accept-changes")).toContain(
    "--accept-changes keeps 1 result despite a change: a.txt changed: call 0 (id=a)",
  );
  await project.fails(...map("a,b,c"));
  await project.succeeds("redo", "out");
  expect(await project.fails(...map("a,c"))).toContain("1 input removed");
  expect(await callsOf(map("a,b,c"))).toEqual(["c"]);
});

itInSoak("takes another answer, and holds for code and in a copy", { timeout }, async () => {
  const { project, map, callsOf } = study();
  await callsOf(map("a,b"));
  project.write({ "age.sh": `${script}; true`, "a.txt": "11" });
  await project.fails(...map("a,b"));
  await project.succeeds("redo", "out");
  await project.succeeds("accept", "out");
  expect(await callsOf(map("a,b", "--update"))).toEqual([]);
  project.write({ "b.txt": "22" });
  await project.fails(...map("a,b"));
  await project.succeeds("accept", "out");
  cpSync(project.cwd, `${project.cwd}-copy`, { recursive: true });
  project.cwd += "-copy";
  expect(await callsOf(map("a,b", "--update"))).toEqual([]);
  project.write({ "age.sh": `${script}; :` });
  expect(await callsOf(map("a,b", "--update"))).toEqual(["a", "b"]);
});

itInSoak("answers a detached map, but not while it runs", { timeout }, async () => {
  const { project, map, callsOf } = study();
  const waits = 'until [ ! -e "$CALLS.hold" ]; do sleep 0.1; done';
  project.write({ "age.sh": `${script}; ${waits}` });
  const words = map("a,b", "--update", "--detach", "--ignore", "*.hold");
  await project.succeeds(...words);
  await callsOf(["results", "out", "--wait"]);
  rmSync(project.path("a.out"));
  expect(await project.fails(...words)).toContain("a.out is missing: call 0 (id=a)");
  await project.succeeds("redo", "out");
  project.write({ "../calls.txt.hold": "" });
  await project.succeeds(...words);
  expect(await project.fails("accept", "out")).toMatch(/is being computed|holds a detached run/);
  rmSync(project.path("../calls.txt.hold"));
  expect(await callsOf(["results", "out", "--wait"])).toEqual(["a"]);
});

itInSoak("answers acme sbatch by the script's name", { timeout }, async () => {
  const line = 'sed -n "$SLURM_ARRAY_TASK_ID p" list.txt >> "$CALLS"';
  const project = new Project({ "job.sh": `#!/bin/sh\n${line}\n`, "list.txt": "a\nb\n" });
  for (const [answer, item, last, calls] of [
    [undefined, "", 2, ["a", "b"]],
    ["accept", "c\n", 3, ["c"]],
    ["redo", "d\n", 4, ["a", "b", "c", "d"]],
  ] as const) {
    const words = ["sbatch", `--array=1-${last}`, "job.sh"];
    appendFileSync(project.path("list.txt"), item);
    if (answer !== undefined) {
      expect(await project.fails(...words)).toContain(` ${answer} `);
      await project.succeeds(answer, "job.sh");
    }
    await project.succeeds(...words);
    expect(project.takeCalls()).toEqual(calls);
  }
});

itInSoak("lets a resume go on despite a changed table of inputs", { timeout }, async () => {
  const { project, callsOf } = study();
  project.write({ "ids.csv": "id\na\nb\n" });
  await callsOf(["map", "--command", "sh age.sh {id}", "-i", "ids.csv", "-o", "out"]);
  project.write({ "ids.csv": "id\na\n" });
  expect(await project.fails("resume", "out")).toContain(" accept out");
  expect(await project.fails("redo", "out")).toContain("only the stored inputs");
  await project.succeeds("accept", "out");
  expect(await callsOf(["resume", "out"])).toEqual([]);
  expect(await callsOf(["resume", "out"])).toEqual([]);
});

itInSoak("doubts a table that a JavaScript module reads at import", { timeout }, async () => {
  const module = `import fs from "node:fs";
const ages = new Map(fs.readFileSync("ages.csv", "utf8").split("\\n").map((row) => row.split(",")));
export function age(id) { fs.appendFileSync(process.env.CALLS, id + "\\n"); return Number(ages.get(id)); }`;
  const { project, callsOf } = study();
  project.write({ "age.mjs": module });
  const map = (ids: string) => ["map", "./age.mjs#age", "-i", ids, "-o", "out", "--update"];
  await callsOf(map("a,b"));
  appendFileSync(project.path("ages.csv"), "c,40\n");
  expect(await project.fails(...map("a,b,c"))).toContain("ages.csv has only grown");
  await project.succeeds("accept", "out");
  expect(await callsOf(map("a,b,c"))).toEqual(["c"]);
  project.write({ "ages.csv": "a,20\nb,30\nc,41\nd,50\n" });
  await project.fails(...map("a,b,c,d"));
  await project.succeeds("accept", "out");
  expect(await callsOf(map("a,b,c,d"))).toEqual(["c", "d"]);
});
