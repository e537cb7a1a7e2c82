// The first commands of the README, after the installation that it links to: from the
// address of this repository to a first result. What is installed is its last commit.
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { expect, it, onTestFinished } from "vitest";
import { readSource } from "../code-rules/repository.js";
import { examplesIn } from "../docs/examples.js";
import { npmEnvironment } from "../npm.js";
import { skipWithReason } from "../skip-with-reason.js";
import { isSoak } from "../soak-mode.js";
import { lastCommitUrl } from "./last-commit.js";
import { isNetworkFailure, mapWhenPacked } from "./tarballs.js";

/** The first shell example of a page that contains `text`. */
function commandsWith(page: string, text: string): string {
  const examples = examplesIn(readSource(page).text);
  return (
    examples.find(({ language, code }) => language === "sh" && code.includes(text))?.code ?? ""
  );
}

it("the README's first commands install and run", { timeout: 900_000 }, async (context) => {
  const folder = mkdtempSync(join(tmpdir(), "acme-from-url-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const home = join(folder, "home");
  mkdirSync(home);
  // The default of npm 12, which npm 11 can be given too.
  writeFileSync(join(home, ".npmrc"), "allow-git=none\n");
  const install = commandsWith("docs/guide/installing.md", "npm install git+");
  const url = await lastCommitUrl(folder);
  expect(install).toContain("git+file:///path/to/acme");
  const firstMap = commandsWith("README.md", "acme map");
  const commands = install.replace("git+file:///path/to/acme", url) + firstMap;
  const project = join(folder, "analysis");
  mkdirSync(project);
  // Downloading and unpacking every dependency again would test only npm and pnpm.
  const caches = {
    npm_config_cache: process.env.npm_config_cache ?? join(homedir(), ".npm"),
    XDG_DATA_HOME: process.env.XDG_DATA_HOME ?? join(homedir(), ".local/share"),
  };
  const env = { ...npmEnvironment(), ...caches, HOME: home, ACME_HOME: join(home, ".acme") };
  const run = (script: string) =>
    execa("sh", ["-ec", script], { cwd: project, env, timeout: 800_000 });
  try {
    await run(commands);
  } catch (error) {
    if (!isNetworkFailure(error)) throw error;
    skipWithReason(context, "no package registry can be reached", error);
    return;
  }
  expect(readFileSync(join(project, "fits/report.html"), "utf8")).toContain("<title>fit");
  const table = await run("node_modules/.bin/acme results fits --table");
  const [head = [], ...rows] = table.stdout.split("\n").map((line) => line.split(","));
  expect(rows.map((row) => row[head.indexOf("loss")])).toEqual(["4", "1", "0", "1", "4"]);

  for (const command of ["acme", "acme-scheduler", "acme-worker"]) {
    expect((await run(`node_modules/.bin/${command} --help`)).stdout).toContain(
      `Usage: ${command}`,
    );
  }
  writeFileSync(
    join(project, "sum.mjs"),
    'import { ParallelMap } from "@acme/acme";\n' +
      "const sums = new ParallelMap((x, y) => x + y, [2, 4], 4);\n" +
      'console.log(await sums.compute({ output: "memory" }));\n',
  );
  // What is installed later leaves it as it is.
  if (isSoak) await run("npm install --no-audit yaml");
  expect((await run("node sum.mjs")).stdout).toBe("[ 6, 8 ]");
  if (isSoak) expect(await mapWhenPacked(project)).toBe("[ 2, 4 ]");
});
