// pip replaces the previous release by this checkout, while runs of that release have failed, are running,
// or wait in SLURM's queue. All of them must finish, and no finished call may run again.
import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { execa } from "execa";
import { expect, it } from "vitest";
import { repositoryRoot } from "../code-rules/repository.js";
import { Installation, installingMs, pythonProject } from "../python/installed.js";
import { slurmFarm } from "../slurm/farm.js";

const previousRelease = { version: "0.6.0", commit: "7902ee64" };

const functions = {
  python: ["square.py#square"],
  javascript: ["square.mjs#square"],
  program: ["--command", "bash square.sh {0} {1}", "--reads", "json"],
};
const inJobs = ["--detach", "--mem-per-call", "200MB"];
const flagsOfState = {
  failed: ["--local"],
  background: ["--local", "--detach"],
  running: inJobs,
  queued: inJobs,
};
type State = keyof typeof flagsOfState;

const kinds = ["python", "javascript", "program", "notebook"] as const;
const runsOf = (...states: State[]) =>
  states.flatMap((state) => kinds.map((kind) => ({ name: `${state}-${kind}`, state, kind })));
type Run = ReturnType<typeof runsOf>[number];

it("continues the runs of the previous release", { timeout: 2 * installingMs }, async (context) => {
  const farm = await slurmFarm(context);
  context.onTestFinished(() => farm.reset());
  const cwd = mkdtempSync(join(farm.shared, "upgrade-"));
  cpSync(fileURLToPath(new URL("./fixtures/upgrade", import.meta.url)), cwd, { recursive: true });
  mkdirSync(join(cwd, "attempts"));
  const installation = new Installation(cwd, farm.env);
  await installation.create(context);

  const options = { cwd, env: installation.env, stdin: "ignore" } as const;
  const acme = (...words: string[]) => execa(installation.command("acme"), words, options);
  const start = ({ name, state, kind }: Run) => {
    const flags = flagsOfState[state];
    if (kind === "notebook") {
      return execa(installation.python, ["notebook.py", name, ...flags], options);
    }
    return acme(
      "map",
      ...functions[kind],
      "-i",
      "0:4",
      "-s",
      name,
      "-o",
      name,
      "-w",
      "1",
      ...flags,
    );
  };
  const attemptsOf = (name: string) =>
    readdirSync(join(cwd, "attempts"))
      .map((file) => file.split("."))
      .flatMap(([run, input]) => (run === name ? [Number(input)] : []))
      .sort();
  const setPartitions = async (state: string) => {
    for (const name of (await farm.run("sinfo", ["--noheader", "--format=%R"])).split("\n")) {
      await farm.run("scontrol", ["update", `partition=${name}`, `state=${state}`]);
    }
  };

  const url = `git+${pathToFileURL(repositoryRoot)}@${previousRelease.commit}`;
  await installation.pip("install", url);
  expect((await acme("--version")).stdout).toBe(previousRelease.version);
  const failed = runsOf("failed");
  const started = runsOf("background", "running");
  const waiting = ["array", ...started.map(({ name }) => name)];
  const markers = [
    ...failed.map(({ name }) => `${name}.fails`),
    ...waiting.map((x) => `${x}.waits`),
  ];
  for (const marker of markers) writeFileSync(join(cwd, marker), "");
  for (const run of failed) await expect(start(run)).rejects.toMatchObject({ exitCode: 1 });
  for (const run of started) await start(run);
  await acme("sbatch", "array.sh");
  for (const name of waiting) {
    await expect.poll(() => attemptsOf(name), { timeout: 120_000 }).toContain(2);
  }

  const queued = runsOf("queued");
  await setPartitions("down");
  try {
    for (const run of queued) await start(run);
    await installation.pip("install", "--force-reinstall", "--no-deps", pythonProject);
  } finally {
    await setPartitions("up");
  }
  for (const marker of markers) rmSync(join(cwd, marker));

  for (const { name } of [...started, ...queued]) await acme("results", name, "--wait");
  for (const run of failed) await start(run);
  for (const { name, state } of [...failed, ...started, ...queued]) {
    const rows = (await acme("results", name, "--table", "jsonl")).stdout.split("\n");
    expect(
      rows.map((row) => JSON.parse(row).result_0),
      name,
    ).toEqual([0, 1, 4, 9]);
    expect(attemptsOf(name), name).toEqual(state === "failed" ? [0, 1, 2, 2, 3] : [0, 1, 2, 3]);
  }
  await acme("results", "array.sh", "--wait");
  await acme("sbatch", "--wait", "array.sh");
  expect(attemptsOf("array")).toEqual([0, 1, 2, 3]);
  expect((await execa("sh", ["-c", "cat index-*.out"], options)).stdout).toBe("0\n1\n4\n9");
  await expect.poll(() => farm.run("squeue", ["--noheader"])).toBe("");
});
