// environment.yml, with micromamba: one command gives all that a notebook and a shell need.
import { symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { expect, it } from "vitest";
import { TestFolder } from "../cluster-processes/processes.js";
import { repositoryRoot } from "../code-rules/repository.js";
import { npmEnvironment } from "../npm.js";
import { skipWithReason } from "../skip-with-reason.js";
import { installingMs, pythonProject } from "./installed.js";

const functions = {
  "node.ts": "export const f = (_: number): string => process.execPath;",
  "python.py": "import h5py, ipykernel, pandas, sys\ndef f(_): return sys.executable",
};

it("installs Node, Python and acme, which work without activation", {
  timeout: installingMs,
}, async (context) => {
  await execa("micromamba", ["--version"]).catch((error) =>
    skipWithReason(context, "micromamba is not installed", error),
  );
  using folder = new TestFolder();
  const prefix = folder.file("environment");
  const file = join(repositoryRoot, "environment.yml");
  const create = ["create", "--yes", "--prefix", prefix, "--file", file];
  await execa("micromamba", create, { cwd: folder.path, env: npmEnvironment() });

  // A PATH with a shell, but neither Node nor Python.
  symlinkSync("/bin/sh", folder.file("sh"));
  const env = { PATH: folder.path, HOME: folder.path };
  const resultOf = async (name: keyof typeof functions) => {
    writeFileSync(folder.file(name), functions[name]);
    const map = ["map", `${name}#f`, "--input", "0:1", "--output", "memory", "--local"];
    const options = { cwd: folder.path, env, extendEnv: false };
    return JSON.parse((await execa(join(prefix, "bin/acme"), map, options)).stdout);
  };
  expect(await resultOf("node.ts")).toBe(join(prefix, "bin/node"));
  expect(await resultOf("python.py")).toBe(join(prefix, "bin/python"));

  const bundling = { ACME_BUNDLE_NODE: "1", ACME_NODE: join(prefix, "bin/node") };
  const build = ["-m", "pip", "wheel", "--no-deps", pythonProject];
  await expect(
    execa(join(prefix, "bin/python"), build, { cwd: folder.path, env: bundling }),
  ).rejects.toThrow(/cannot go into the wheel, since it needs libraries.*nodejs\.org/);
});
