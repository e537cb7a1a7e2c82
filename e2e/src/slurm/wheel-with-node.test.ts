// The wheel that contains Node, where the PATH has no Node, npm, git or compiler. CI installs it with pip,
// and the soak with uv too.
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { expect, it } from "vitest";
import { Installation, installingMs, pythonProject } from "../python/installed.js";
import { isSoak } from "../soak-mode.js";
import { slurmFarm } from "./farm.js";

const program = `
import os
def f(x):
    return f"{os.environ.get('SLURMD_NODENAME', 'here')} {os.readlink(f'/proc/{os.getppid()}/exe')}"
`;

/** Returns a folder with the system's programs, except those that the wheel must not need. */
function programsWithoutNode(parent: string): string {
  const folder = join(parent, "programs");
  mkdirSync(folder);
  for (const name of readdirSync("/usr/bin")) {
    if (/^(?:node|nodejs|np[mx]|git|cc|gcc)$/.test(name)) continue;
    symlinkSync(join("/usr/bin", name), join(folder, name));
  }
  return folder;
}

/** The installed wheel has a library that works, and that needs no newer glibc than its tag says. */
async function expectPortableObserver(cwd: string, taggedGlibc: number): Promise<void> {
  const [python = ""] = readdirSync(join(cwd, "venv/lib"));
  const native = "site-packages/acme_js/node_modules/@acme/calls/native";
  const library = join(cwd, "venv/lib", python, native, `observe-${process.arch}.so`);
  const { stdout } = await execa("objdump", ["-T", library]);
  expect(stdout).not.toMatch(/\*UND\*.*GLIBC_/);
  // The library must not be what narrows the tag.
  expect(taggedGlibc).toBeLessThanOrEqual(28);
  const records = join(cwd, "records");
  writeFileSync(records, "");
  await execa("cat", [records], { env: { LD_PRELOAD: library, ACME_FILE_RECORDS: records } });
  expect(readFileSync(records, "utf8")).toContain(`\0${records}\0`);
}

it("runs maps here and on SLURM with its own Node", { timeout: installingMs }, async (context) => {
  const farm = await slurmFarm(context);
  const cwd = mkdtempSync(join(farm.shared, "with-node-"));
  const installation = new Installation(cwd, farm.env);
  await installation.create(context);
  const build = ["-m", "pip", "wheel", "--no-deps", "--wheel-dir", "wheels", pythonProject];
  await execa(installation.python, build, { cwd, env: { ACME_BUNDLE_NODE: "1" } });
  const [name = ""] = readdirSync(join(cwd, "wheels"));
  expect(name).toMatch(/-py3-none-manylinux_2_\d\d_(?:x86_64|aarch64)\.whl$/);
  const wheel = join(cwd, "wheels", name);
  const listed = await execa(installation.python, ["-m", "zipfile", "-l", wheel]);
  expect(listed.stdout).toContain("acme_js/node/LICENSE");

  const ofUv = { UV_TOOL_DIR: join(cwd, "tools"), UV_TOOL_BIN_DIR: join(cwd, "tools/bin") };
  const env = { ...installation.env, ...ofUv, PATH: programsWithoutNode(cwd) };
  const run = (file: string, ...args: string[]) => execa(file, args, { cwd, env });
  await run(installation.command("pip"), "install", "--no-compile", wheel);
  await expectPortableObserver(cwd, Number(/manylinux_2_(\d+)/.exec(name)?.[1]));
  const prefixes = ["venv"];
  if (isSoak) {
    await installation.pip("install", "uv");
    await run(
      installation.command("uv"),
      "tool",
      "install",
      "--python",
      installation.python,
      wheel,
    );
    prefixes.push("tools");
  }

  writeFileSync(join(cwd, "f.py"), program);
  for (const prefix of prefixes) {
    const acme = join(cwd, prefix, "bin/acme");
    for (const [place, flags] of [
      ["here", ["--local"]],
      ["node\\d", ["--mem-per-call", "200MB"]],
    ] as const) {
      const folder = `${prefix}${flags[0]}`;
      await run(acme, "map", "f.py#f", "--input", "0:1", "-o", folder, ...flags);
      const { stdout } = await run(acme, "results", folder, "--table");
      expect(stdout).toMatch(new RegExp(`${place} ${cwd}/${prefix}/\\S+/acme_js/node/bin/node`));
    }
  }
});
