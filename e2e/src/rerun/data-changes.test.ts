// Harmless changes around the data, with real files: of their metadata, beside them in a folder, and in a run
// that calls read. `changes/src/compare/data-changes.test.ts` has the rules.
import { hash } from "node:crypto";
import fs from "node:fs";
import { createRequire } from "node:module";
import { dirname } from "node:path";
import { expect, it } from "vitest";
import { itInSoak } from "../soak-mode.js";
import { Project } from "./fixtures/project.js";

const timeout = 120_000;
const largeBytes = 20_000_000;
/** Far too many to hash. Such files are sparse, and take no space. */
const hugeBytes = 20_000_000_000;

/** The verdicts of a plan, as in `outdated 0: a.bin changed`. */
async function verdicts(project: Project, words: readonly string[]): Promise<string[]> {
  const plan = await project.plan(...words);
  return (["outdated", "doubtful"] as const).flatMap((verdict) =>
    plan[verdict].map(({ calls, reason }) => `${verdict} ${calls}: ${reason}`),
  );
}

function writeByte(path: string, at: number): void {
  const descriptor = fs.openSync(path, "r+");
  fs.writeSync(descriptor, "x", at);
  fs.closeSync(descriptor);
}

it("compares files by samples if hashing would take too long", { timeout }, async () => {
  const project = new Project();
  const [a, b, c] = ["a", "b", "c"].map((name) => project.path(`${name}.bin`)) as [
    string,
    string,
    string,
  ];
  for (const path of [a, b, c]) {
    fs.writeFileSync(path, "");
    fs.truncateSync(path, hugeBytes);
    fs.utimesSync(path, 1000, 1000);
  }
  const command = "sh -c 'head -c1 $0.bin > $0.dat; chmod g+w $0.bin' {0}";
  const words = ["map", "--command", command, "-i", "a,b,c", "-o", "out"];
  await project.succeeds(...words);
  for (const path of [a, project.path("a.dat")]) fs.chmodSync(path, 0o600);
  fs.linkSync(a, project.path("link"));
  fs.utimesSync(b, 2000, 2000);
  writeByte(c, hugeBytes / 2);
  fs.utimesSync(c, 1000, 1000);
  expect(await verdicts(project, words)).toEqual([
    "outdated 2: c.bin changed",
    "doubtful 1: b.bin was touched, and may have changed",
  ]);
});

it("compares large inputs and outputs by all their bytes", { timeout }, async () => {
  const project = new Project({ "a.bin": "", "b.bin": "", factor: "1" });
  for (const name of ["a.bin", "b.bin"]) fs.truncateSync(project.path(name), largeBytes);
  const command = "sh -c 'cp $0.bin $0.dat; cat factor' {0}";
  const words = ["map", "--command", command, "-i", "a,b", "-o", "out", "--update"];
  await project.succeeds(...words);
  project.write({ factor: "2" });
  await project.succeeds(...words);
  const copy = `${project.cwd}-copy`;
  fs.cpSync(project.cwd, copy, { recursive: true });
  project.cwd = copy;
  // No sample has this byte.
  writeByte(project.path("b.bin"), 100_000);
  expect(await verdicts(project, words)).toEqual(["outdated 1: b.bin changed"]);
  project.write({ factor: "1" });
  expect(await project.succeeds(...words)).toContain("1 kept (1 restored), 0 new, 1 outdated");
});

itInSoak("lets workers hash what long calls have read", { timeout }, async () => {
  const project = new Project({ "a.bin": "" });
  fs.truncateSync(project.path("a.bin"), largeBytes);
  const command = "sh -c 'head -c1 $0.bin; sleep 5' {0}";
  await project.succeeds("map", "--command", command, "-i", "a", "-o", "out");
  const folder = project.path("out/.acme/.observed");
  const lines = fs.readdirSync(folder).map((name) => fs.readFileSync(`${folder}/${name}`, "utf8"));
  const sha256 = hash("sha256", fs.readFileSync(project.path("a.bin")));
  expect(lines.join("")).toContain(sha256);
});

itInSoak("takes no notice of chmod around calls that are not observed", { timeout }, async () => {
  const project = new Project({ "raw/a.txt": "1" });
  const command = "sh -c 'cp raw/$0.txt $0.dat' {0}";
  const words = ["map", "--command", command, "-i", "a", "-o", "out", "--no-observe"];
  await project.succeeds(...words);
  for (const name of ["raw/a.txt", "a.dat"]) fs.chmodSync(project.path(name), 0o600);
  expect(await verdicts(project, words)).toEqual([]);
  project.write({ "raw/a.txt": "2" });
  expect(await verdicts(project, words)).toEqual(["doubtful 0: raw/a.txt changed"]);
});

for (const [command, verdict] of [
  ["ls {0}", []],
  ["du -b . {0}/sub", []],
  ["du -sb {0}", ["outdated 0: s01/raw.txt changed"]],
  ["ls -l {0}", ["outdated 0: s01/raw.txt changed"]],
] as const) {
  itInSoak(`a file of another size in the folder of ${command}`, { timeout }, async () => {
    const project = new Project({ "s01/raw.txt": "1", "s01/sub/a.txt": "1" });
    const words = ["map", "--command", command, "-i", "s01", "-o", "../out"];
    await project.succeeds(...words);
    project.write({ "s01/raw.txt": "22" });
    expect(await verdicts(project, words)).toEqual(verdict);
  });
}

it("makes JavaScript calls depend on the results that they read", { timeout }, async () => {
  const project = new Project({
    "in/0": "1",
    "in/1": "2",
    "first.mjs": `import fs from "node:fs";
      export default (at) => ({ loss: Number(fs.readFileSync("in/" + at, "utf8")) });`,
    "second.mjs": `import { readResults } from "@acme/acme";
      export default async (which) => {
        const results = await readResults("first");
        return which === 9 ? (await results.rows()).length : (await results.value(which)).loss;
      };`,
  });
  fs.mkdirSync(project.path("node_modules/@acme"), { recursive: true });
  const acme = dirname(createRequire(import.meta.url).resolve("@acme/acme/package.json"));
  fs.symlinkSync(acme, project.path("node_modules/@acme/acme"));
  const first = (inputs: string) =>
    project.succeeds("map", "first.mjs", "-i", inputs, "-o", "first", "--update");
  const second = ["map", "second.mjs", "-i", "0,1,9", "-o", "second"];
  await first("0,1");
  await project.succeeds(...second);
  project.write({ "in/0": "01", "in/1": "5" });
  await first("0,1");
  expect(await verdicts(project, second)).toEqual([
    "outdated 1: result 1 of the run first changed",
    "outdated 2: the table of the run first changed",
  ]);
});
