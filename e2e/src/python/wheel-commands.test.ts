// The commands that pip installs from the repository's plain URL, in an environment that is not
// activated, and the use of their runs by the npm package. pip installs the last commit.
import {
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { execa } from "execa";
import { afterAll, describe, expect, it, onTestFinished } from "vitest";
import { contactIn, startMs } from "../cluster-processes/processes.js";
import { repositoryRoot } from "../code-rules/repository.js";
import { installTarballs, packAll, publishablePackages } from "../packaging/tarballs.js";
import type { SkippableContext } from "../skip-with-reason.js";
import { slurmFarm } from "../slurm/farm.js";
import { Installation, installingMs } from "./installed.js";

/** Each doubles its input, but fails for 2 as long as the file `broken` exists. */
const doublers = {
  "a Python function": ["double.py#double"],
  "a JavaScript function": ["double.mjs#double"],
  "a program": ["--command", "sh double.sh {0}", "--reads", "json"],
};

const sources = {
  "double.py": `import os
def double(x):
    assert x != 2 or not os.path.exists("broken")
    return 2 * x`,
  "double.mjs": `import { existsSync } from "node:fs";
export function double(x) {
  if (x === 2 && existsSync("broken")) throw new Error("broken");
  return 2 * x;
}`,
  "double.sh": '[ "$1" != 2 ] || [ ! -e broken ] || exit 1; echo $(($1 * 2))',
  "where.py": `import os, sys
def interpreter(_): return sys.executable
def job(_): return int(os.environ["SLURM_JOB_ID"])`,
};

let installed: Promise<Installation> | undefined;
let root: string | undefined;
afterAll(() => root && rmSync(root, { recursive: true, force: true }));

/** Where the nodes of the SLURM see it. */
async function install(context: SkippableContext): Promise<Installation> {
  const farm = await slurmFarm(context);
  root = mkdtempSync(join(farm.shared, "wheel-"));
  const installation = new Installation(root, farm.env);
  await installation.create(context);
  await installation.pip("install", `git+${pathToFileURL(repositoryRoot)}`);
  const tarballs = await packAll(publishablePackages(), join(root, "tarballs"));
  await installTarballs(join(root, "npm"), [...tarballs.values()]);
  return installation;
}

/** A new folder with the sources, and the commands of both installations to run there. */
async function project(context: SkippableContext) {
  installed ??= install(context);
  const installation = await installed;
  const cwd = mkdtempSync(join(installation.folder, "project-"));
  for (const [name, text] of Object.entries(sources)) writeFileSync(join(cwd, name), text);
  const run =
    (file: string) =>
    (args: readonly string[], env: Readonly<Record<string, string>> = {}) =>
      execa(file, args, { cwd, env: { ...installation.env, ...env }, reject: false });
  const wheel = run(installation.command("acme"));
  const npm = run(join(installation.folder, "npm/node_modules/.bin/acme"));
  return { installation, cwd, run, wheel, npm };
}

const oneCall = ["--input", "0:1", "--output", "memory", "--local"];

describe("the wheel", { timeout: installingMs }, () => {
  it("runs Python functions in its environment, unless another is active", async (context) => {
    const { installation, cwd, wheel } = await project(context);
    const interpreter = async (env = {}) =>
      JSON.parse((await wheel(["map", "where.py#interpreter", ...oneCall], env)).stdout);
    expect(await interpreter()).toBe(installation.python);
    const other = join(cwd, "other");
    await execa("python3", ["-m", "venv", "--without-pip", other]);
    expect(await interpreter({ VIRTUAL_ENV: other })).toBe(join(other, "bin/python"));
    const PATH = [join(other, "bin"), process.env.PATH].join(delimiter);
    expect(await interpreter({ CONDA_PREFIX: other, PATH })).toBe(join(other, "bin/python3"));
  });

  it("takes Node from ACME_NODE, the active environment, then the PATH", async (context) => {
    const { cwd, wheel } = await project(context);
    const environmentWith = (version: string) => {
      mkdirSync(join(cwd, version, "bin"), { recursive: true });
      writeFileSync(join(cwd, version, "bin/node"), `#!/bin/sh\necho ${version}`, { mode: 0o700 });
      return join(cwd, version);
    };
    const [old, recent] = [environmentWith("v18.0.0"), environmentWith("v99.0.0")];
    const version = (env: Record<string, string>) => wheel(["--version"], env);
    const { stdout: ours } = await version({});
    expect(ours).toMatch(/\d+\.\d+\.\d+/);
    expect((await version({ CONDA_PREFIX: recent })).stdout).toBe("v99.0.0");
    expect((await version({ VIRTUAL_ENV: old })).stdout).toBe(ours);
    const named = { ACME_NODE: process.execPath, CONDA_PREFIX: recent, PATH: "" };
    expect((await version(named)).stdout).toBe(ours);
    const refused = await version({ ACME_NODE: join(old, "bin/node") });
    expect(refused.exitCode).toBe(1);
    expect(refused.stderr).toMatch(/^acme needs Node 20.19 or newer, but .* is v18.*conda-forge/s);
  });

  it("includes the scheduler with its dashboard, and the worker", async (context) => {
    const { installation, cwd, run, wheel } = await project(context);
    const flags = ["--name", "wheel", "--scheduler-file", "s.json", "--dashboard-address", ":0"];
    const scheduler = run(installation.command("acme-scheduler"))(flags);
    onTestFinished(() => void scheduler.kill());
    await expect.poll(() => contactIn(join(cwd, "s.json")), { timeout: startMs }).toBeDefined();
    const worker = run(installation.command("acme-worker"))(["--cluster", "wheel"]);
    onTestFinished(() => void worker.kill());
    const map = ["map", "double.mjs#double", "-i", "3,4", "--output", "memory"];
    expect((await wheel([...map, "--cluster", "wheel"])).stdout).toBe("6\n8");

    const link = new URL(/http:\S+token=\S+/.exec((await wheel(["status", "wheel"])).stdout)![0]);
    const headers = { authorization: `Bearer ${link.searchParams.get("token")}` };
    for (const file of ["status", "dashboard.js", "dashboard.css"]) {
      expect((await fetch(new URL(file, link), { headers })).status, file).toBe(200);
    }
    // The signal reaches Node, which ends in order.
    scheduler.kill("SIGTERM");
    expect(await scheduler).toMatchObject({ exitCode: 0 });
  });

  it("detaches a run into SLURM jobs, and names itself in the log", async (context) => {
    const { installation, cwd, wheel } = await project(context);
    const bin = join(cwd, "bin");
    mkdirSync(bin);
    symlinkSync(installation.command("acme"), join(bin, "acme"));
    const PATH = [bin, process.env.PATH].join(delimiter);
    const jobs = ["-p", "8GBXS", "-w", "2", "--detach"];
    const submitted = await wheel(["map", "where.py#job", "-i", "0:4", "-o", "out", ...jobs], {
      PATH,
    });
    expect(submitted.stderr).toContain("wait until it ends: acme results out --wait");
    const { stdout } = await wheel(["results", "out", "--wait", "--table"]);
    expect(stdout.match(/^\d,\d,\d+,done,/gm)).toHaveLength(4);
    const log = readFileSync(join(cwd, "out/.acme/coordinator.log"), "utf8");
    expect(log).toContain("to see the results: acme results");
    expect(log).not.toContain("npx");
  });

  describe.for(Object.entries(doublers))("shares a run of %s", ([, doubler]) => {
    it.for([
      ["wheel", "npm"],
      ["npm", "wheel"],
    ] as const)("from %s to %s", async ([first, second], context) => {
      const { installation, cwd, run, ...acme } = await project(context);
      writeFileSync(join(cwd, "broken"), "");
      const map = ["map", ...doubler, "-i", "1:4", "-o", "out", "--local", "-w", "1"];
      // What a call has tested also counts for the later calls of its process.
      expect((await acme[first]([...map, "--ignore", "broken"])).exitCode).toBe(1);
      rmSync(join(cwd, "broken"));

      // The run must not depend on the installation that has started it.
      const locate = ["-c", "import acme_js; print(acme_js.__file__)"];
      const gone =
        first === "npm"
          ? join(installation.folder, "npm")
          : dirname((await run(installation.python)(locate)).stdout);
      renameSync(gone, `${gone}-gone`);
      onTestFinished(() => renameSync(`${gone}-gone`, gone));
      const resumed = await acme[second](["resume", "out"]);
      expect(resumed.stderr).toContain("kept 2 from before");
      expect(resumed.exitCode).toBe(0);
      const { stdout } = await acme[second](["results", "out", "--table"]);
      expect(stdout).toMatch(/^0,1,2,done.*\n1,2,4,done.*\n2,3,6,done/m);
      const update = await acme[second](["resume", "out", "--update"]);
      expect(update.stderr).toContain("all 3 results already exist");
    });
  });
});
