// A call is killed, with its whole map, in the moment after it has saved a checkpoint. The run still knows what the
// checkpoint came from.
import { readdirSync, readFileSync, rmSync } from "node:fs";
import { orElse } from "@acme/runtime/values";
import { execa } from "execa";
import { expect, test } from "vitest";
import { firstInCi } from "../soak-mode.js";
import { acmeProgram, Project } from "./fixtures/project.js";

/** Each saves the number of `data.txt` in `state`. If there is a `halt.log`, it then stops itself and its worker. */
const kinds = {
  "a program that reads after it has opened its checkpoint": {
    words: ["-c", "sh fit.sh {0}", "--reads", "json"],
    file: "fit.sh",
    text: "[ -e state ] || { cat data.txt > state; [ -e halt.log ] && kill -STOP $PPID $$; }; cat state",
  },
  Python: {
    words: ["fit.py#fit", "--python", "python3"],
    file: "fit.py",
    text: `import os, signal
def fit(_):
    if not os.path.exists("state"):
        with open("new", "w") as file: file.write(open("data.txt").read())
        os.replace("new", "state")
        if os.path.exists("halt.log"): [os.kill(pid, signal.SIGSTOP) for pid in (os.getppid(), os.getpid())]
    return int(open("state").read())`,
  },
  JavaScript: {
    words: ["fit.mjs#fit"],
    file: "fit.mjs",
    text: `import fs from "node:fs";
export function fit(_) {
  if (!fs.existsSync("state")) {
    fs.writeFileSync("state", fs.readFileSync("data.txt"));
    if (fs.existsSync("halt.log")) process.kill(process.pid, "SIGSTOP");
  }
  return +fs.readFileSync("state", "utf8");
}`,
  },
  "Python that reads when it is imported": {
    words: ["fit.py#fit", "--python", "python3"],
    file: "fit.py",
    text: `import os, pathlib, signal
DATA = open("data.txt").read()
def fit(_):
    if not os.path.exists("state"):
        pathlib.Path("state").write_text(DATA)
        if os.path.exists("halt.log"): [os.kill(pid, signal.SIGSTOP) for pid in (os.getppid(), os.getpid())]
    return int(open("state").read())`,
  },
  "JavaScript that runs a program": {
    words: ["fit.mjs#fit"],
    file: "fit.mjs",
    text: `import fs from "node:fs";
import { command } from "${new URL("../../../packages/client/dist/index.js", import.meta.url)}";
const save = command("sh", ["-c", "echo {0} > state; [ -e halt.log ] && kill -STOP $PPID $$; true"]);
export async function fit(_) {
  if (!fs.existsSync("state")) await save(fs.readFileSync("data.txt", "utf8"));
  return +fs.readFileSync("state", "utf8");
}`,
  },
};

/** A process and all that it has started. */
function family(pid: number): number[] {
  const children = readdirSync(`/proc/${pid}/task`).flatMap((thread) =>
    readFileSync(`/proc/${pid}/task/${thread}/children`, "utf8").split(" ").filter(Boolean),
  );
  return [pid, ...children.flatMap((child) => orElse(() => family(Number(child)), []))];
}

const isStopped = (pid: number): boolean =>
  /\) T /.test(orElse(() => readFileSync(`/proc/${pid}/stat`, "utf8"), ""));

test.each(firstInCi(3, Object.entries(kinds)))("%s", async (_, { words, file, text }) => {
  const project = new Project({ [file]: text, "data.txt": "10", "halt.log": "" });
  const map = ["map", ...words, "-i", "[1]", "-o", "out"];
  const how = { cwd: project.cwd, env: project.variables, reject: false };
  const command = execa(process.execPath, [acmeProgram, ...map, "--local", "-w", "1"], how);
  const processes = () => family(command.pid as number);
  await expect
    .poll(() => processes().some(isStopped), { timeout: 60_000, interval: 10 })
    .toBe(true);
  for (const pid of processes().reverse()) orElse(() => process.kill(pid, "SIGKILL"), false);
  await command;
  const result = async () =>
    JSON.parse((await project.run("results", "out", "--table", "jsonl")).stdout).result_0;
  // While nothing has changed, the checkpoint is good.
  await project.succeeds(...map);
  expect(await result()).toBe(10);
  project.write({ "data.txt": "22" });
  expect(await project.fails(...map, "--update")).toMatch(/state.*data\.txt/);
  for (const name of ["state", "halt.log"]) rmSync(project.path(name));
  await project.succeeds(...map, "--update");
  expect(await result()).toBe(22);
});
