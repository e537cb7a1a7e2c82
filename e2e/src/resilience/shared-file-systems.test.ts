// Real mounts that behave as shared file systems do: bindfs caches attributes and keeps open files that were
// deleted, as NFS does, and an old form of ext4 has whole seconds, as Lustre has, and lists no file types.
import { spawn } from "node:child_process";
import fs from "node:fs";
import { join } from "node:path";
import { cleanUp, entriesIn, readTextNow, statCached, statNow } from "@acme/runtime/files";
import { execa } from "execa";
import { expect, onTestFinished, type TestContext, test } from "vitest";
import { Project } from "../rerun/fixtures/project.js";
import { skipWithReason } from "../skip-with-reason.js";

/** Runs shell commands that mount something at `mount` in the project. */
async function mounted(context: TestContext, project: Project, commands: string): Promise<string> {
  const path = project.path("mount");
  fs.mkdirSync(path);
  const { failed, stderr } = await execa("sh", ["-c", commands], {
    cwd: project.cwd,
    reject: false,
  });
  if (failed) skipWithReason(context, `this test needs root to mount a file system: ${stderr}`);
  onTestFinished(async () => void (await execa("umount", ["--lazy", path])));
  return path;
}

const caching = "mkdir -p server && bindfs -o attr_timeout=300,entry_timeout=300 server mount";
const oldExt4 =
  "truncate -s 40M disk && /sbin/mke2fs -qF -t ext4 -I 128 -O ^filetype disk && mount -o loop disk mount";

const valuesOf = async (project: Project) =>
  (await project.run("results", "out", "--table", "jsonl")).stdout
    .split("\n")
    .map((line) => JSON.parse(line).value);

test("sees the current state of a file that has changed on the server", async (context) => {
  const project = new Project({ "server/a.txt": "1" });
  const path = join(await mounted(context, project, caching), "a.txt");
  statCached(path);
  project.write({ "server/a.txt": "22" });
  expect([statCached(path)?.size, statNow(path)?.size]).toEqual([1, 2]);
  project.write({ "server/a.txt": "333" });
  expect(readTextNow(path)).toBe("333");
});

test("cleaning up deletes what it can beside an open file, and does not fail", async (context) => {
  const project = new Project({ "server/logs/a.out": "", "server/logs/b/secret": "" });
  const logs = join(await mounted(context, project, caching), "logs");
  await using _open = await fs.promises.open(join(logs, "a.out"));
  expect(await cleanUp(logs)).toBe(false);
  expect(fs.readdirSync(logs)).toEqual([expect.stringMatching(/^\.fuse_hidden/)]);
});

test.for([
  ["a program", ["-c", "sh fit.sh {0}", "--reads", "json", "-i", "mount/a.txt,mount/b.txt"]],
  ["Python", ["fit.py#fit", "-i", "a,b"]],
] as const)(
  "each correction of a file with cached attributes reaches %s",
  async ([, words], context) => {
    const project = new Project({
      "fit.sh": 'echo "{\\"value\\": $(cat $1)}"',
      "fit.py": 'def fit(name): return {"value": int(open(f"mount/{name}.txt").read())}',
    });
    await mounted(context, project, caching);
    const map = ["map", ...words, "-o", "out", "--update"];
    for (const value of [1, 2]) {
      project.write({ "server/a.txt": `${value}`, "server/b.txt": `${value}` });
      await project.succeeds(...map);
      expect(await valuesOf(project)).toEqual([value, value]);
      // So that the next look is answered from the cache.
      for (const name of ["a", "b"]) fs.statSync(project.path(`mount/${name}.txt`));
    }
    expect(await project.plan(...map)).toMatchObject({ kept: 2, warnings: [] });
  },
);

test("with whole-second timestamps, a settings file is an input and a scratch file is not", async (context) => {
  const project = new Project();
  project.cwd = await mounted(context, project, oldExt4);
  const source = `import os, time
def fit(n):
    time.sleep(0.25)
    os.system(f"echo {n} > scratch.txt")
    return {"value": int(open("scratch.txt").read()) * int(open("factor.txt").read())}`;
  project.write({ "fit.py": source, "factor.txt": "2" });
  // With two workers, one call may overwrite the scratch file of another, which rightly fails it.
  const map = ["map", "fit.py#fit", "-i", "0:8", "-o", "out", "-w", "1"];
  await project.succeeds(...map);
  expect(await project.plan(...map)).toMatchObject({ kept: 8 });
  project.write({ "factor.txt": "3" });
  expect(await project.plan(...map)).toMatchObject({ kept: 0 });
});

test("a listing without file types is complete while others delete files", async (context) => {
  const folder = await mounted(context, new Project(), oldExt4);
  for (let at = 0; at < 300; at++) fs.writeFileSync(join(folder, `result_${at}`), "");
  const churn =
    'for (let n = 0; ; n++) { fs.writeFileSync(n + ".tmp", ""); fs.rmSync(n - 20 + ".tmp", { force: true }); }';
  const writer = spawn(process.execPath, ["-e", churn], { cwd: folder, stdio: "ignore" });
  onTestFinished(() => void writer.kill("SIGKILL"));
  // Until Node's own listing has failed a few times, which shows that the race does occur.
  for (let failures = 0, tries = 0; failures < 20; tries++) {
    expect(tries).toBeLessThan(100_000);
    expect(entriesIn(folder).filter(({ name }) => name.startsWith("result_"))).toHaveLength(300);
    await fs.promises.readdir(folder, { withFileTypes: true }).catch(() => failures++);
  }
});
