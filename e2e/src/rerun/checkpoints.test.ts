// A call with `--checkpoints` that was killed continues, and its result depends on what all its starts used.
import { existsSync, rmSync } from "node:fs";
import { execa } from "execa";
import { expect, test } from "vitest";
import { itInSoak } from "../soak-mode.js";
import { acmeProgram, Project } from "./fixtures/project.js";

/** Only the first start reads the data. Each adds 1 to the checkpoint, and the first two then never return. */
const kinds = {
  program: {
    words: ["-c", "sh fit.sh {0}", "--reads", "json"],
    file: "fit.sh",
    text: `if [ -e state ]; then value=$(cat state); else value=$(($(cat data.txt) + OFFSET)); fi
echo $((value + 1)) > new; mv new state
[ $((value % 10)) -lt 2 ] && touch waits.log && sleep 60; cat state`,
  },
  Python: {
    words: ["fit.py#fit", "--python", "python3"],
    file: "fit.py",
    text: `import os, time
def first(): return int(open("data.txt").read()) + int(os.environ["OFFSET"])
def fit(_):
    value = int(open("state").read()) if os.path.exists("state") else first()
    with open("new", "w") as file: file.write(str(value + 1))
    os.replace("new", "state")
    if value % 10 < 2: open("waits.log", "w").close(); time.sleep(60)
    return value + 1`,
  },
  JavaScript: {
    words: ["fit.mjs#fit"],
    file: "fit.mjs",
    text: `import fs from "node:fs";
const first = () => +fs.readFileSync("data.txt", "utf8") + +process.env.OFFSET;
export function fit(_) {
  const value = fs.existsSync("state") ? +fs.readFileSync("state", "utf8") : first();
  fs.writeFileSync("new", String(value + 1));
  fs.renameSync("new", "state");
  if (value % 10 < 2) fs.writeFileSync("waits.log", "");
  if (value % 10 < 2) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 60_000);
  return value + 1;
}`,
  },
};
type Kind = keyof typeof kinds;

function setUp(kind: Kind) {
  const { words, file, text } = kinds[kind];
  const project = new Project({ [file]: text, "data.txt": "10" });
  project.variables = { OFFSET: "0" };
  return { project, map: ["map", ...words, "-i", "[1]", "-o", "out", "--checkpoints"] };
}

/** Stops the command once its call has waited long enough for its files to be recorded. */
async function interrupt(project: Project, words: readonly string[]): Promise<void> {
  const how = { cwd: project.cwd, env: project.variables, reject: false };
  const command = execa(process.execPath, [acmeProgram, ...words, "--local", "-w", "1"], how);
  await expect.poll(() => existsSync(project.path("waits.log")), { timeout: 60_000 }).toBe(true);
  await new Promise((resolve) => setTimeout(resolve, 2_000));
  command.kill("SIGINT");
  await command;
  rmSync(project.path("waits.log"));
}

const resultOf = async (project: Project) =>
  JSON.parse((await project.run("results", "out", "--table", "jsonl")).stdout).result_0;

async function hidesNoCorrection(kind: Kind): Promise<void> {
  const { project, map } = setUp(kind);
  await interrupt(project, map);
  project.write({ "data.txt": "22" });
  expect(await project.fails(...map, "--update")).toMatch(/state.*data\.txt/);
  rmSync(project.path("state"));
  await project.succeeds(...map, "--update");
  expect(await resultOf(project)).toBe(23);
}

test("a checkpoint hides no correction: program", { timeout: 120_000 }, () =>
  hidesNoCorrection("program"),
);

for (const kind of ["program", "Python", "JavaScript"] as const)
  itInSoak(
    `a checkpoint that was there before hides no correction: ${kind}`,
    async () => {
      const { project, map } = setUp(kind);
      const { file, text } = kinds[kind];
      project.write({ state: "12" });
      await project.succeeds(...map);
      await project.succeeds(...map);
      expect(await resultOf(project)).toBe(13);
      project.write({ [file]: text.replaceAll("value + 1", "value + 2") });
      expect(await project.fails(...map, "--update")).toMatch(/state.*fit\./);
    },
    120_000,
  );

for (const kind of ["program", "Python", "JavaScript"] as const)
  itInSoak(
    `a call that was killed without the option hides none: ${kind}`,
    async () => {
      const { project, map } = setUp(kind);
      const { file, text } = kinds[kind];
      const plain = map.filter((word) => word !== "--checkpoints");
      // A timer cannot record a JavaScript function that blocks, so it must write after its first second.
      const wait = "Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_100);";
      const slow = text.replace("fit(_) {", `fit(_) { ${wait}`);
      project.write({ [file]: slow });
      await interrupt(project, plain);
      project.write({
        [file]: slow
          .replaceAll("value + 1", "value + 2")
          .replace(/< 2|-lt 2/g, (one) => one.replace("2", "0")),
      });
      expect(await project.fails(...plain, "--update")).toMatch(/state.*fit\./);
      expect(await project.fails(...map, "--update")).toMatch(
        /state.*(?:fit in fit\.\w+ changed|earlier version of the code)/,
      );
      rmSync(project.path("state"));
      await project.succeeds(...map, "--update");
      expect(await resultOf(project)).toBe(12);
    },
    180_000,
  );

for (const kind of ["Python", "JavaScript"] as const)
  itInSoak(`a checkpoint hides no correction: ${kind}`, { timeout: 180_000 }, () =>
    hidesNoCorrection(kind),
  );

for (const kind of ["program", "Python", "JavaScript"] as const) {
  itInSoak(`a result depends on all starts: ${kind}`, { timeout: 300_000 }, async () => {
    const { project, map } = setUp(kind);
    await interrupt(project, map);
    await interrupt(project, ["resume", "out"]);
    await project.succeeds("resume", "out");
    expect(await resultOf(project)).toBe(13);
    expect(await project.succeeds("results", "out")).toContain("3 starts");
    await project.succeeds(...map);
    project.variables = { OFFSET: "10" };
    expect(await project.fails(...map)).toContain("OFFSET");
    project.variables = { OFFSET: "0" };
    const { file, text } = kinds[kind];
    project.write({ [file]: text.replace(/ \+ (int\(os|\+process|OFFSET)/, " - $1") });
    await project.fails(...map);
    project.write({ [file]: text, "data.txt": "20" });
    expect(await project.fails(...map, "--update")).toMatch(/state.*data\.txt/);
  });
}
