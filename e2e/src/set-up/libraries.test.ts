// Loops from the documentation of npm libraries give the same values as maps, and a second run computes nothing.
import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, it } from "vitest";
import { runNpm } from "../npm.js";
import { linkAcme, runProgram, writeProgram, writeProject } from "./fixtures/beside-loop.js";
import { libraries, loops, stops } from "./fixtures/library-loops.js";

const folder = realpathSync(mkdtempSync(join(tmpdir(), "acme-libraries-")));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

beforeAll(async () => {
  // better-sqlite3 compiles its addon, with the headers of this Node.
  writeProject(folder, {
    "package.json": JSON.stringify({ private: true, allowScripts: { "better-sqlite3": true } }),
  });
  const headers = `--nodedir=${join(process.execPath, "../..")}`;
  await runNpm(["npm", "install", "--no-audit", "--no-fund", headers, ...libraries], {
    cwd: folder,
  });
  linkAcme(folder);
}, 900_000);

function write(title: string, text: string): string {
  const name = title.replace(/\W/g, "-");
  const map = `mapOver(f, inputs, { outputDir: "runs/${name}" })`;
  writeProgram(folder, `${name}.mjs`, `${text}\nconsole.log(JSON.stringify(await ${map}));`);
  return `${name}.mjs`;
}

describe.concurrent("with the usual set-up", { timeout: 240_000 }, () => {
  it.for(Object.entries(loops))("%s equals the loop", async ([title, text], { expect }) => {
    const name = write(title, text);
    const loop = await runProgram(folder, name, "loop");
    expect(loop.exitCode, loop.stderr).toBe(0);
    const first = await runProgram(folder, name);
    expect(first.stdout, first.stderr).toBe(loop.stdout);
    const second = await runProgram(folder, name);
    expect(second.stdout, second.stderr).toBe(loop.stdout);
    expect(second.stderr).toMatch(/all 2 results already exist/);
  });

  it.for(Object.entries(stops))(
    "%s stops the map",
    async ([title, [text, message]], { expect }) => {
      const { exitCode, stderr } = await runProgram(folder, write(title, text));
      expect(stderr).toMatch(message);
      expect(exitCode).toBe(1);
    },
  );
});
