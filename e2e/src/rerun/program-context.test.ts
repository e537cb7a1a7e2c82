// Calls get the directory, variables, time zone and arguments of their program, also when it is resumed.
import fs from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { execa } from "execa";
import { expect, it } from "vitest";
import { itInSoak } from "../soak-mode.js";
import { Project } from "./fixtures/project.js";

const require = createRequire(import.meta.url);

function projectWith(files: Record<string, string>): Project {
  const project = new Project({ "package.json": '{ "type": "module" }', ...files });
  fs.mkdirSync(project.path("node_modules/@acme"), { recursive: true });
  for (const name of ["@acme/acme", "tsx"]) {
    const folder = dirname(require.resolve(`${name}/package.json`));
    fs.symlinkSync(folder, project.path(`node_modules/${name}`));
  }
  return project;
}

const node = ({ cwd, variables }: Project, ...words: string[]) =>
  execa(process.execPath, words, { cwd, env: { TZ: "UTC", ...variables }, reject: false });

const config = `import { parseArgs } from "node:util";
  export const { values } = parseArgs({ options: { scale: { type: "string", default: "1" } } });`;

it("workers that were started earlier follow the program", async () => {
  const project = projectWith({
    "data.txt": "first",
    "second/data.txt": "second",
    "config.mjs": config,
    "main.mjs": `import fs from "node:fs";
      import { Client, command, LocalCluster, ParallelMap } from "@acme/acme";
      import { values } from "./config.mjs";
      const cluster = await LocalCluster.start({ nWorkers: 1, threadsPerWorker: 1 });
      const client = await Client.connect(cluster, { closesCluster: true });
      const look = (path) =>
        [fs.readFileSync(path, "utf8"), new Date(0).getHours(), process.env.STUDY, values.scale].join();
      const map = async (fn, input) =>
        console.log((await new ParallelMap(fn, [input]).compute({ output: "memory" }))[0].trim());
      await client.submit(look, ["data.txt"]).result();
      await map(look, "data.txt");
      process.chdir("second");
      Object.assign(process.env, { TZ: "Asia/Tokyo", STUDY: "B" });
      await map(look, "data.txt");
      await map(command("printenv", ["{0}"], { output: "text" }), "STUDY");
      delete process.env.STUDY;
      await map(look, "data.txt");
      await client.close();`,
  });
  project.variables = { STUDY: "A" };
  const { stdout, stderr } = await node(project, "main.mjs", "--scale", "10");
  expect(stdout.split("\n"), stderr).toEqual([
    "first,0,A,10",
    "second,9,B,10",
    "B",
    "second,9,,10",
  ]);
});

it("resume restores the arguments and the zone, and stops for a variable that is gone", async () => {
  const project = projectWith({
    "config.mjs": config,
    "main.mjs": `import fs from "node:fs";
      import { ParallelMap } from "@acme/acme";
      import { values } from "./config.mjs";
      Object.assign(process.env, { RATE: "3.125", UNUSED: "1", TZ: "Asia/Tokyo" });
      const cost = (x) => {
        if (x > 1 && !fs.existsSync("back")) throw new Error("the disk is away");
        const rate = x > 1 ? Number(process.env.RATE ?? 1) : 1;
        return { cost: x * rate * values.scale + new Date(0).getHours() };
      };
      await new ParallelMap(cost, [1, 2]).compute({ outputDir: "out", local: true, nWorkers: 1 });`,
  });
  await node(project, "main.mjs", "--scale", "1000.000");
  const readable = fs
    .readdirSync(project.path("out"), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .filter((path) => /3\.125|1000\.000/.test(fs.readFileSync(path, "latin1")))
    .map((path) => [fs.statSync(path).mode & 0o777, fs.readFileSync(path).includes("3.125")]);
  expect(readable).toEqual([[0o600, false]]);

  project.write({ back: "" });
  expect(await project.fails("resume", "out")).toContain("the variable RATE, which was set");
  project.variables = { RATE: "3.125" };
  await project.succeeds("resume", "out");
  const { stdout } = await project.run("results", "out", "--table", "jsonl");
  expect(stdout.split("\n").map((line) => JSON.parse(line).cost)).toEqual([1009, 6259]);
});

itInSoak("resume stops for a lost variable of a command that has no result yet", async () => {
  const project = new Project({ "job.sh": 'test -e back && echo "$RATE"' });
  project.variables = { RATE: "3" };
  await project.fails("map", "--command", "sh job.sh", "--times", "1", "--output-dir", "out");
  project.write({ back: "" });
  project.variables = {};
  expect(await project.fails("resume", "out")).toContain("the variable RATE, which was set");
  await project.succeeds("resume", "out", "--accept-changes");
});

itInSoak("another command line or zone is a doubt only for code that reads it", async () => {
  const project = projectWith({
    "config.mjs": config,
    "main.mjs": `import { ParallelMap } from "@acme/acme";
      import { values } from "./config.mjs";
      const functions = {
        plain: (x) => new Date(x).toISOString() + process.argv[1].length,
        scaled: (x) => x * values.scale,
        local: (x) => new Date(2020, x).getTime(),
      };
      for (const [name, fn] of Object.entries(functions)) {
        const map = new ParallelMap(fn, [1]).compute({ outputDir: name, local: true, nWorkers: 1 });
        console.log(await map.then(() => "", (error) => /the [a-z ]+ changed/.exec(error.message)[0]));
      }
      console.log("end");`,
  });
  const stops = async (...args: string[]) =>
    (await node(project, "main.mjs", ...args)).stdout.split("\n").slice(0, -1);
  expect(await stops()).toEqual(["", "", ""]);
  expect(await stops("--scale", "2")).toEqual(["", "the command line changed", ""]);
  project.variables = { TZ: "Asia/Tokyo" };
  expect(await stops()).toEqual(["", "", "the time zone changed"]);
});

itInSoak("workers find what the main file imports through tsx", async () => {
  const project = projectWith({
    "tsconfig.json": JSON.stringify({ compilerOptions: { paths: { "@/*": ["./src/*"] } } }),
    "src/double.ts": "export const double = (x: number) => 2 * x;",
    "main.ts": `import { ParallelMap } from "@acme/acme";
      import { double } from "@/double";
      const options = { output: "memory", local: true, nWorkers: 1 } as const;
      console.log(String(await new ParallelMap((x: number) => double(x) + 1, [1, 2]).compute(options)));
      const late = async (name: string) => (await import(\`./src/\${name}.ts\`)).double(4);
      console.log(String(await new ParallelMap(late, ["double"]).compute(options)));`,
  });
  const { stdout, stderr } = await node(project, "--import", "tsx", "main.ts");
  expect(stdout, stderr).toBe("3,5\n8");
});
