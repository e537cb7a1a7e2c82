// The entries of e2e/results/soaks.md: the stress tests of e2e/src/soak, and the test files with all
// their repeats and their bounds on time.
import { relative } from "node:path";
import { execa } from "execa";
import { repository } from "../harness/circumstances.js";
import { type Findings, findingsPath } from "../soak/findings.js";
import { soaks } from "../soak/soaks.js";
import { type Entry, runReporting, runVitest, vitestCommand } from "./entry.js";

/** Projects of vitest that the soak would only repeat, or whose files belong to systems. */
const leftOut = ["unit", "unit-fresh", "systems"];
/** Projects whose files are too short to be worth a start of vitest each. */
const runWhole = ["speed", "unit-long", "e2e"];

export async function soakEntries(): Promise<Entry[]> {
  return [...[...soaks.keys()].map(stressEntry), ...(await testEntries())];
}

function stressEntry(name: string): Entry {
  const command = [process.execPath, "e2e/dist/soak/main.js", name];
  return {
    name: `soak/${name}`,
    files: [`e2e/src/soak/${name}.ts`, `e2e/src/soak/${name}/${name}.ts`],
    run: (signal) =>
      runReporting({ command, signal }, findingsPath(name), ({ failures }: Findings) => ({
        failures,
      })),
  };
}

async function testEntries(): Promise<Entry[]> {
  const list = ["node_modules/vitest/vitest.mjs", "list", "--filesOnly", "--json"];
  const { stdout } = await execa(process.execPath, list, { cwd: repository });
  const listed: { file: string; projectName: string }[] = JSON.parse(stdout);
  const groups = new Map<string, { project: string; files: string[] }>();
  for (const { file, projectName: project } of listed) {
    if (leftOut.includes(project)) continue;
    const path = relative(repository, file);
    const name = runWhole.includes(project)
      ? project
      : path.replace(/^e2e\/src\/|\.test\.ts$/g, "");
    groups.set(name, { project, files: [...(groups.get(name)?.files ?? []), path] });
  }
  const env = { ACME_TEST_SOAK: "1" };
  return [...groups]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, { project, files }]) => ({
      name: `tests/${name}`,
      files,
      run: (signal) => runVitest({ command: vitestCommand(project, files), env, signal }),
    }));
}
