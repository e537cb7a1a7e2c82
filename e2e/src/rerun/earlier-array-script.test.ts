// Repeats `acme sbatch` in a project whose run folder acme 0.4.0 has written with RATE=5 and OFFSET=10. That
// release saw `$RATE` and list.txt in the script, but neither OFFSET in arithmetic nor unit.txt in an awk program.
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { brotliDecompressSync } from "node:zlib";
import { expect, it, vi } from "vitest";
import { AcmeCommand } from "../harness/acme-command.js";
import { itInSoak } from "../soak-mode.js";
import { Project } from "./fixtures/project.js";

vi.setConfig({ testTimeout: 240_000 });

/** The files of the project, in base64. */
const recorded: Record<string, string> = JSON.parse(
  brotliDecompressSync(
    readFileSync(new URL("./fixtures/earlier-array-script.json.br", import.meta.url)),
  ).toString(),
);

function unpacked() {
  const project = new Project();
  for (const [path, content] of Object.entries(recorded)) {
    mkdirSync(dirname(project.path(path)), { recursive: true });
    writeFileSync(project.path(path), content, "base64");
  }
  const submit = async (variables: Record<string, string>, ...words: string[]) => {
    const acme = new AcmeCommand(project.cwd, { RATE: "5", OFFSET: "10", ...variables });
    return (await acme.run("sbatch", "--local", "--wait", ...words, "job.sh")).stderr;
  };
  return { project, submit };
}

it("keeps the results, and from then on notices a variable that the release missed", async () => {
  const { project, submit } = unpacked();
  expect(await submit({})).toContain("indices 1-2 of job.sh have succeeded before");
  const script = readFileSync(project.path("job.sh"), "utf8");
  project.write({ "job.sh": script.replace("\n", "\n#SBATCH --time=9\n") });
  expect(await submit({})).toContain("indices 1-2 of job.sh have succeeded before");
  expect(await submit({ OFFSET: "20" })).toContain("are outdated: the variable OFFSET changed");
});

itInSoak("notices what the release noticed, and updates only after a change", async () => {
  const { project, submit } = unpacked();
  expect(await submit({ RATE: "6" })).toContain("are outdated: the variable RATE changed");
  project.write({ "list.txt": "b\na\nc\n" });
  expect(await submit({})).toContain("list.txt changed");
  project.write({ "list.txt": "a\nb\nc\n" });
  expect(await submit({}, "--update")).toContain("indices 1-2 of job.sh have succeeded before");
  await submit({ OFFSET: "20" }, "--update");
  expect(new AcmeCommand(project.cwd, {}).lines("made").sort().join()).toBe(
    "a 5 11,a 5 21,b 5 12,b 5 22",
  );
});
