// Code that is edited after a run was submitted: calls of a program wait or run again, and those of a
// JavaScript function run the submitted modules. Real runs on this machine.
import { existsSync, readFileSync, rmSync } from "node:fs";
import { availableParallelism } from "node:os";
import { describeRun } from "@acme/client";
import { expect, onTestFinished, test, vi } from "vitest";
import { itInSoak } from "../soak-mode.js";
import { readContainer } from "./fixtures/container.js";
import { Project } from "./fixtures/project.js";

const patient = { timeout: 60_000 };
const resultsOf = async (project: Project, name: string) =>
  (await readContainer(project.path(`out/${name}.h5`))).results.flat();
const warningsOf = async (project: Project) =>
  (await describeRun(project.path("out")).catch(() => undefined))?.warnings.join("\n") ?? "";
const mapOf = (inputs: string, ...more: string[]) => [
  ...["map", "--command", "sh fit.sh {0}", "--reads", "numbers", "--input", inputs, "-o", "out"],
  // One call at a time, so that an edit meets only the call that makes it.
  ...["--cpus-per-call", `${availableParallelism()}`, ...more],
];

/** Each call runs its hook once, before and after it reads the helper. */
const fit = `echo $1 >> "$CALLS"
hook() { if [ -f "$1" ]; then text=$(cat "$1"); rm "$1"; eval "$text"; fi; }
hook before.$1; . ./helper.sh; hook after.$1; echo $((k * $1))`;

test("a call that overlapped an edit runs again, and calls wait until the edit is undone", async () => {
  const project = new Project({
    "fit.sh": fit,
    "helper.sh": "k=10\n",
    ...{ "before.1": "echo k=77 > helper.sh", "after.1": "echo k=10 > helper.sh" },
    "before.2": "echo 'exit 1' > helper.sh",
    "before.3": "chmod +x fit.sh",
  });
  const running = project.run(...mapOf("1,2,3"));
  await expect.poll(() => warningsOf(project), patient).toMatch(/helper\.sh was edited.*undo/);
  project.write({ "helper.sh": "k=10\n" });
  const { exitCode, stderr } = await running;
  expect([exitCode, stderr.match(/calls wait/g)?.length], stderr).toEqual([0, 1]);
  expect(project.takeCalls()).toEqual(["1", "1", "2", "2", "3"]);
  expect([await resultsOf(project, "sh"), await warningsOf(project)]).toEqual([[10, 20, 30], ""]);
});

itInSoak("a run whose script stays edited stops with the reason, and fails no call", async () => {
  vi.stubEnv("ACME_EDIT_WAIT_SECONDS", "1");
  onTestFinished(() => void vi.unstubAllEnvs());
  // The call only waits for the edit. If it made it, the script would be one of the run's outputs.
  const wait = "until grep -q 20 helper.sh; do sleep 0.1; done";
  const project = new Project({ "fit.sh": fit, "helper.sh": "k=10\n", "before.2": wait });
  const failing = project.fails(...mapOf("1,2,3"));
  await expect.poll(() => existsSync(project.path("before.2")), patient).toBe(false);
  project.write({ "helper.sh": "k=20\n" });
  const why = /stopped because \S*helper\.sh was edited.*--update/;
  expect(await failing).toMatch(why);
  expect(await describeRun(project.path("out"))).toMatchObject({ failed: 0 });
  expect(await warningsOf(project)).toMatch(why);
  await project.succeeds(...mapOf("1,2,3", "--update"));
  expect([await resultsOf(project, "sh"), await warningsOf(project)]).toEqual([[20, 40, 60], ""]);
});

test("a program that rewrites its own script unchanged still finishes", async () => {
  const project = new Project({ "fit.sh": 'echo $1 >> "$CALLS"; touch fit.sh; echo $1' });
  expect(await project.succeeds(...mapOf("1,2"))).toContain("seems to save");
  expect([project.takeCalls().length, await resultsOf(project, "sh")]).toEqual([4, [1, 2]]);
});

const modules = (k: number) => ({
  "near.mjs": `export const near = ${k}, url = import.meta.url;`,
  "old.cjs": `exports.old = require("./k.json") * Number(__filename.endsWith("study/old.cjs"));`,
  "k.json": `${k}`,
  "late.mjs": `export default ${k};`,
  "fit.mjs": `import fs from "node:fs"; import { setTimeout as sleep } from "node:timers/promises";
    import { near, url } from "./near.mjs"; import { old } from "./old.cjs";
    export async function fit(x) {
      if (!fs.existsSync("began")) {
        fs.writeFileSync("began", "");
        while (!fs.existsSync("edited")) await sleep(50);
        process.exit(1);
      }
      const late = (await import("./late.mjs")).default;
      return [x * ${k}, near, old, late, Number(url.endsWith("study/near.mjs"))];
    }`,
});

test("later workers and coordinators run the submitted modules, and an update the new ones", async () => {
  const project = new Project(modules(2));
  // The marker of the killed attempt would be an outdated output.
  const flags = ["-i", "1,2", "-o", "out", "--detach", "--ignore", "began"];
  await project.succeeds("map", "./fit.mjs#fit", ...flags);
  await expect.poll(() => existsSync(project.path("began")), patient).toBe(true);
  project.write(modules(3));
  for (const name of ["near.mjs", "k.json"]) rmSync(project.path(name));
  const { pid } = JSON.parse(readFileSync(project.path("out/.acme/detached-state.json"), "utf8"));
  process.kill(pid, "SIGKILL");
  project.write({ edited: "" });
  await project.succeeds("results", "out", "--wait");
  expect(await resultsOf(project, "fit")).toEqual([2, 2, 2, 2, 1, 4, 2, 2, 2, 1]);
  project.write(modules(3));
  expect(await project.fails("resume", "out", "--detach")).toContain("was edited");
  await project.succeeds("resume", "out", "--update", "--detach");
  await project.succeeds("results", "out", "--wait");
  expect(await resultsOf(project, "fit")).toEqual([3, 3, 3, 3, 1, 6, 3, 3, 3, 1]);
});
