// Two stages from the shell and from JavaScript: views say what is outdated, and the second stage waits for the first.
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { expect, it, onTestFinished } from "vitest";
import { AcmeCommand } from "../harness/acme-command.js";
import { itInSoak } from "../soak-mode.js";

const timeout = 180_000;

function project(files: Readonly<Record<string, string>>) {
  const cwd = mkdtempSync(join(tmpdir(), "acme-stages-"));
  const env = { ACME_HOME: join(cwd, ".home") };
  const write = (name: string, text: string) => writeFileSync(join(cwd, name), text);
  const remove = (name: string) => rmSync(join(cwd, name), { recursive: true, force: true });
  for (const [name, text] of Object.entries(files)) write(name, text);
  onTestFinished(() => remove(""));
  return { cwd, env, write, remove, acme: new AcmeCommand(cwd, env) };
}

const waitAndCopy = 'while [ -e hold.log ]; do sleep 0.1; done; cp "$1.raw" "$1.clean"\n';

itInSoak("follows a first stage of commands", { timeout }, async () => {
  const { acme, write, remove } = project({ "a.raw": "1", "b.raw": "2", "one.sh": waitAndCopy });
  const common = ["-i", "a,b", "--local", "--ignore", "*.log", "--update"];
  const one = ["map", "-c", "sh one.sh {0}", "-o", "one", ...common];
  const two = ["map", "-c", "cp {0}.clean {0}.final", "-o", "two", ...common];
  write("hold.log", "");
  await acme.run(...one, "--detach");
  const { stderr } = await acme.run(...two, "--detach", "--after", "one");
  expect(stderr).toMatch(/waits for the earlier stage .*one/);
  expect((await acme.run("results", "two")).stderr).toMatch(/waiting for +the earlier stage/);
  remove("hold.log");
  expect((await acme.run("results", "two", "--wait")).exitCode).toBe(0);
  expect(acme.lines("b.final")).toEqual(["2"]);
  write("b.raw", "30");
  const listed = await acme.run("runs");
  expect((listed.stdout + listed.stderr).match(/2\/2, 1 outdated/g)).toHaveLength(2);
  expect((await acme.run(...two)).stderr).toMatch(/WARNING: 1 result is outdated: the earlier/);
  write("one.sh", `${waitAndCopy}true\n`);
  expect((await acme.describe("two")).outdated).toBe(2);
});

itInSoak("sees the edit of a batch script, but not of its directives", { timeout }, async () => {
  const script = (time: string, word: string) =>
    `#!/bin/sh\n#SBATCH --array=0-1\n#SBATCH --time=${time}\necho ${word} > out$SLURM_ARRAY_TASK_ID\n`;
  const { acme, write } = project({ "job.sh": script("5", "a") });
  await acme.run("sbatch", "--local", "--wait", "--output-dir", "run", "job.sh");
  write("job.sh", script("9", "a"));
  expect((await acme.describe("run")).outdated).toBe(0);
  write("job.sh", script("9", "b"));
  expect((await acme.describe("run")).changes).toEqual([
    expect.stringMatching(/job.sh changed: ind/),
  ]);
});

itInSoak("doubts results whose table of inputs has more than new rows", { timeout }, async () => {
  const { acme, write } = project({ "table.csv": "age\n1\n" });
  await acme.run("map", "-c", "echo {age}", "-i", "table.csv", "-o", "out", "--local");
  write("table.csv", "age\n1\n2\n");
  expect((await acme.describe("out")).doubtful).toBe(0);
  write("table.csv", "age\n12\n");
  expect((await acme.describe("out")).doubtful).toBe(1);
});

it("checks the module of a JavaScript function without loading it", { timeout }, async () => {
  const text = (factor: number) =>
    'import { appendFileSync } from "node:fs";\nappendFileSync("loaded.log", "x");\n' +
    `export const scale = (x) => ${factor} * x;\n`;
  const { acme, cwd, write, remove } = project({ "model.mjs": text(2) });
  await acme.run("map", "model.mjs#scale", "-i", "1,2", "-o", "out", "--local", "--workers", "1");
  remove("loaded.log");
  write("model.mjs", `// A comment.\n${text(2)}`);
  expect((await acme.describe("out")).changes).toEqual([]);
  write("model.mjs", text(3));
  expect((await acme.describe("out")).changes).toEqual([
    expect.stringMatching(/^2 results are outdated: .*model.mjs/),
  ]);
  expect(existsSync(join(cwd, "loaded.log"))).toBe(false);
});

itInSoak("waits for a map of the same program, unless it needs a reader", { timeout }, async () => {
  const acme = new URL("../../../packages/acme/dist/bundle/index.js", import.meta.url);
  const program = `
    import { ParallelMap, range } from "${acme}";
    const options = { local: true, nWorkers: 1, progress: false };
    const map = () => new ParallelMap((x) => new Promise((done) => setTimeout(done, 200, x)), range(8));
    const second = (after) => new ParallelMap((x) => x, [7]).compute({ ...options, output: "memory", after });
    for await (const _ of map().run({ ...options, outputDir: "free" })) {
      console.log(await second("free"));
      break;
    }
    for await (const _ of map().run({ ...options, outputDir: "held", maxInFlight: 2 })) {
      console.log(await second("held").catch((error) => error.code));
      break;
    }`;
  const { cwd, env } = project({ "main.mjs": program });
  const { stdout } = await execa(process.execPath, ["main.mjs"], { cwd, env });
  expect(stdout.split("\n")).toEqual(["[ 7 ]", "EARLIER_STAGE"]);
});
