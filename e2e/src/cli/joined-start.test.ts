// `acme serve`, some maps and the commands on results start from one script with a code cache.
import {
  chmodSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { execa } from "execa";
import { expect, onTestFinished, test } from "vitest";
import { AcmeCommand, program } from "../harness/acme-command.js";

function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "acme-joined-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

test("the cache is reused, replaced if damaged, and ignored unless it is private", async () => {
  const env = { TMPDIR: newFolder(), NODE_DISABLE_COMPILE_CACHE: undefined };
  const serve = async () => {
    const { stdout } = await execa(process.execPath, [program, "serve"], { env, input: "" });
    expect(JSON.parse(stdout)).toHaveProperty("protocol");
  };
  await Promise.all([serve(), serve()]);
  const folder = join(env.TMPDIR, `acme-compile-cache-${process.getuid?.()}`);
  const [name = "", ...others] = readdirSync(folder);
  expect(others).toEqual([]);
  const cache = join(folder, name);
  const { ino } = statSync(cache);
  await serve();
  expect(statSync(cache).ino).toBe(ino);
  const damaged = readFileSync(cache).fill(7, 1e6, 2e6);
  writeFileSync(cache, damaged);
  chmodSync(folder, 0o777);
  await serve();
  expect(readFileSync(cache).equals(damaged)).toBe(true);
  chmodSync(folder, 0o700);
  await serve();
  expect(readFileSync(cache).equals(damaged)).toBe(false);
});

test("a user's modules get the same instances of acme's packages", async () => {
  const cwd = newFolder();
  symlinkSync(
    fileURLToPath(new URL("../../node_modules", import.meta.url)),
    join(cwd, "node_modules"),
  );
  const source = `
import { writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { ParallelMap } from "@acme/acme";
const joined = globalThis[Symbol.for("acme.joinedModules")];
if (joined) {
  const own = joined.find(import.meta.resolve("@acme/client")).ParallelMap;
  const required = createRequire(import.meta.url)("@acme/client").ParallelMap;
  writeFileSync("same", [own === ParallelMap, own === required].join() + "\\n");
}
export const f = (name) => name.length;`;
  writeFileSync(join(cwd, "f.mjs"), source);
  const acme = new AcmeCommand(cwd, { ACME_HOME: join(cwd, "home") });
  // The input makes the command take this for a Python map.
  const map = await acme.run("map", "f.mjs#f", "-i", "a.py,bc.py", "-o", "out", "--local");
  expect(map.exitCode, map.stderr).toBe(0);
  expect(acme.lines("same")).toEqual(["true,true"]);
  expect((await acme.table("out")).map((row) => row.result_0)).toEqual([4, 5]);
});
