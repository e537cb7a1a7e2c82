// Maps that stop before any call because their inputs or code are ambiguous: each remedy gives the right values, and
// a run that already has such calls is still resumed.
import { existsSync } from "node:fs";
import { execa } from "execa";
import { expect, it } from "vitest";
import { Project } from "./fixtures/project.js";

/** @returns what it said */
async function stops(project: Project, ...words: string[]): Promise<string> {
  const { exitCode, stderr } = await project.run(...words);
  expect(exitCode, stderr).toBe(2);
  return stderr;
}

async function values(project: Project, ...words: string[]): Promise<unknown[]> {
  const { exitCode, stdout, stderr } = await project.run("map", ...words, "--output", "memory");
  expect(exitCode, stderr).toBe(0);
  return stdout.split("\n").map((line) => JSON.parse(line));
}

it("a total stops a new or updated run, unless it is meant or the run already has it", async () => {
  const project = new Project({ "t.csv": "id,n\na,1\nb,5\nTotal,6\n" });
  const map = (table: string) => [
    "map",
    "-c",
    "sh -c 'echo {id} >> $CALLS; test -e ok'",
    "-i",
    table,
    "-o",
    "out",
  ];
  expect(await stops(project, ...map("t.csv"))).toMatch(/line 4 \(Total, 6\).*"t.csv#all-rows"/);
  expect([existsSync(project.path("out/.acme")), project.takeCalls()]).toEqual([false, []]);
  await project.fails(...map("t.csv#all-rows"));
  expect(project.takeCalls()).toEqual(["Total", "a", "b"]);
  project.write({ ok: "" });
  expect(await project.succeeds(...map("t.csv"))).toContain("looks like a total");
  expect(project.takeCalls()).toEqual(["Total", "a", "b"]);
  project.write({ "t.csv": "id,n\na,1\nb,5\nc,2\nTotal,8\n" });
  expect(await stops(project, ...map("t.csv"), "--update")).toContain("no call was made");
  expect(project.takeCalls()).toEqual([]);
});

it("a Python function stops only for what it reads", async () => {
  const project = new Project({
    "t.csv": "subject_id,fit,mem\na,False,1GB\n",
    "f.py": `
def flag(row): return not row["fit"]
def other(subject): return subject["subject_id"]
def misspelt(subject): return str(subject)
def sized(row): return row.get("mem")
`,
  });
  const table = ["-i", "t.csv"];
  expect(await stops(project, "map", "f.py#flag", ...table)).toContain("--type fit=boolean");
  expect(await values(project, "f.py#flag", ...table, "--type", "fit=boolean")).toEqual([true]);
  expect(await values(project, "f.py#other", ...table)).toEqual(["a"]);
  expect(await stops(project, "map", "f.py#misspelt", "-i", "subjet=a")).toContain(
    "Did you mean subject",
  );
  expect(await stops(project, "map", "f.py#sized", ...table, "--mem-per-call", "{mem}")).toContain(
    "reads mem, but",
  );
});

it("a program that reads the array's index stops until it is set", async () => {
  const project = new Project({ "job.sh": "echo $((SLURM_ARRAY_TASK_ID * 2))" });
  const map = ["-c", "sh job.sh", "-i", "case=3,4"];
  const remedy = /--env (\S+)/.exec(await stops(project, "map", ...map, "--detach"))?.[1];
  expect(await values(project, ...map, "--env", `${remedy}`)).toEqual(["6", "8"]);
});

it("an ambiguous column of readTable() stops the maps that may use it", async () => {
  const project = new Project({
    "t.csv": "id,ok\na,FALSE\n",
    "main.mjs": `
import { ParallelMap, readTable } from "${import.meta.resolve("@acme/client")}";
const show = (fn, inputs) =>
  new ParallelMap(fn, inputs).compute({ debug: true, output: "memory" }).then(String, (error) => error.code);
const rows = readTable("t.csv");
console.log(await show((row) => row.id, rows), await show((row) => !row.ok, rows));
console.log(await show((ok) => !ok, rows.map(({ ok }) => ok)));
console.log(await show((row) => !row.ok, readTable("t.csv", { types: { ok: "boolean" } })));
`,
  });
  const { stdout } = await execa(process.execPath, ["main.mjs"], { cwd: project.cwd });
  expect(stdout).toBe("a AMBIGUOUS\nAMBIGUOUS\ntrue");
});
