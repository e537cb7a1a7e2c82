// Two real users share a project. The colleague gets the results and continues the run, but learns no secret of its
// owner, and executes none of their code without consent.
import {
  chmodSync,
  chownSync,
  cpSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { execa } from "execa";
import { expect, it, type TestContext } from "vitest";
import { program } from "../harness/acme-command.js";
import { pythonFor } from "../python/site.js";
import { skipWithReason } from "../skip-with-reason.js";
import { firstInCi, itInSoak } from "../soak-mode.js";

const root = fileURLToPath(new URL("../../../", import.meta.url));
const [owner, colleague, group] = [60_001, 60_002, 60_000];
const secret = "made-up-5f0c1e7a";

/** A folder of the group with a project in it, and a shell for each user. */
function sharedProject(context: TestContext) {
  if (process.getuid?.() !== 0) skipWithReason(context, "becoming another user needs root", "");
  const top = mkdtempSync(join(tmpdir(), "acme-colleagues-"));
  context.onTestFinished(() => rmSync(top, { recursive: true, force: true, maxRetries: 5 }));
  chownSync(top, 0, group);
  chmodSync(top, 0o2775);
  const as = (uid: number) => (lines: string) => {
    const start = [
      `umask 002; mkdir -p "$HOME" study; cd study`,
      `acme() { "${process.execPath}" "${program}" "$@"; }`,
    ];
    const env = {
      PATH: process.env.PATH,
      PYTHONPATH: `${root}python/src:${top}/site-packages`,
      HOME: join(top, `home-${uid}`),
      SLURM_CONF: join(top, "none"),
      KEY: secret,
    };
    const options = { uid, gid: group, cwd: top, env, extendEnv: false, reject: false, all: true };
    return execa("sh", ["-c", [...start, lines].join("\n")], options);
  };
  const computed = (project: string): number =>
    JSON.parse(readFileSync(join(top, project, "out/provenance.json"), "utf8")).sessions.at(-1)
      .calls.computed;
  return { top, asOwner: as(owner), asColleague: as(colleague), computed };
}

const file = (name: string, text: string) => `cat > ${name} <<'END'\n${text}\nEND`;

/** In each map, call `i` returns `i` plus the length of the secret. The last call fails unless there is a file `go`. */
const maps = {
  JavaScript: {
    files: [
      file("helper.mjs", `// ${secret}\nexport const add = (a, b) => a + b;`),
      file(
        "study.mjs",
        `import { existsSync } from "node:fs";
        import { ParallelMap } from "${root}packages/client/dist/index.js";
        import { add } from "./helper.mjs";
        const key = process.env.KEY;
        function ask(i) { if (i === 2 && !existsSync("go")) throw new Error("not yet"); return add(i, key.length); }
        await new ParallelMap(ask, [0, 1, 2]).compute({ outputDir: "out", nWorkers: 1 });`,
      ),
    ].join("\n"),
    command: `"${process.execPath}" study.mjs`,
  },
  Python: {
    files: [
      file("helper.py", `# ${secret}\ndef add(a, b): return a + b`),
      file(
        "study.py",
        [
          "import os, numpy, helper",
          "from acme_js import ParallelMap",
          'KEY = os.environ["KEY"]',
          "LARGE = numpy.frombuffer(KEY.encode() * 70_000, numpy.uint8)",
          "def ask(i):",
          '    assert i < 2 or os.path.exists("go")',
          "    return helper.add(i, len(KEY)) + 0 * len(LARGE)",
          'ParallelMap(ask, [0, 1, 2], output_dir="out", n_workers=1).compute()',
        ].join("\n"),
      ),
    ].join("\n"),
    command: "/usr/bin/python3 study.py",
  },
  "a program": {
    files: file("ask.sh", `[ $1 -lt 2 ] || [ -e go ] || exit 1; echo $(($1 + \${#TOKEN}))`),
    command:
      'acme map -c "sh ask.sh {0}" --reads json -i 0:3 -w 1 -o out --env TOKEN=$KEY --prologue "export A=$KEY"',
  },
  "a batch script": {
    files: file(
      "job.sh",
      `#!/bin/sh\n#SBATCH --array=0-2\n# ${secret}\n[ $SLURM_ARRAY_TASK_ID -lt 2 ] || [ -e go ]`,
    ),
    command:
      'acme sbatch --local --wait --output-dir out --export=ALL,TOKEN=$KEY --then "true $KEY" job.sh',
  },
};

/** The test environment is in root's home, so the users get the system's Python and a copy of its one other package. */
async function providePython(context: TestContext, top: string): Promise<void> {
  const find = "import cloudpickle; print(cloudpickle.__path__[0])";
  const { stdout } = await execa(pythonFor(context), ["-c", find]);
  cpSync(stdout, join(top, "site-packages/cloudpickle"), { recursive: true });
}

const cases = firstInCi(2, Object.entries(maps));

it.for(cases)("a colleague continues the run of %s", async ([name, map], context) => {
  const { top, asOwner, asColleague, computed } = sharedProject(context);
  if (name === "Python") await providePython(context, top);
  const started = await asOwner(`${map.files}\n${map.command}`);
  expect(computed("study"), started.all).toBe(2);
  // A copy lacks the private files, and has other paths.
  const seen = await asColleague("grep -rls $KEY out; acme resume out --trust; cp -rp . ../copy");
  expect(seen).toMatchObject({ stdout: "", stderr: expect.stringContaining("only they can read") });
  for (const project of ["copy", "study"]) {
    const continued = await asColleague(`cd ../${project}; touch go; ${map.command}`);
    expect(continued.exitCode, continued.all).toBe(0);
    expect(computed(project), continued.all).toBe(1);
  }
  const { stdout } = await asOwner("grep -rls $KEY out; acme results out --table jsonl");
  const rows = stdout.split("\n").map((line) => JSON.parse(line));
  expect(rows.map(({ status }) => status)).toEqual(["done", "done", "done"]);
  if (name !== "a batch script") expect(rows.map((row) => row.result_0)).toEqual([16, 17, 18]);
});

it("an earlier release's run needs consent, and is private once its owner resumes it", async (context) => {
  const { top, asOwner, asColleague } = sharedProject(context);
  const { files, command } = maps["a program"];
  await asOwner(`${files}\ntouch go; ${command} --cleanup-payload`);
  // Undo what this release does. "S3C" is as long as the ellipsis.
  const out = join(top, "study/out");
  for (const path of ["sh.h5", ".acme/attributes.msgpack"].map((one) => join(out, one))) {
    const bytes = readFileSync(path);
    bytes.write("S3C", bytes.indexOf("…"));
    writeFileSync(path, bytes);
  }
  const read = (name: string) => JSON.parse(readFileSync(join(out, name), "utf8"));
  const provenance = read("provenance.json");
  Object.assign(provenance.sessions[0], read(".acme/private-sessions.json").sessions[0]);
  writeFileSync(join(out, "provenance.json"), JSON.stringify(provenance));
  await asOwner("rm out/.acme/private-* out/.acme/summary-*; chmod -R g+r out");
  const search = "grep -rls -e $KEY -e TOKEN=S3C out";
  const refused = await asColleague(`${search} | wc -l; acme resume out`);
  expect(refused).toMatchObject({ exitCode: 1, stdout: "4" });
  expect(refused.stderr).toContain("--trust");
  expect((await asColleague("acme resume out --trust --dry-run")).exitCode).toBe(0);
  const resumed = await asOwner("acme resume out");
  expect(resumed.exitCode, resumed.all).toBe(0);
  const { stdout } = await asColleague(`${search}; acme results out --table jsonl`);
  expect(stdout.split("\n").map((line) => JSON.parse(line).result_0)).toEqual([16, 17, 18]);
  expect(JSON.stringify(read(".acme/private-sessions.json"))).toContain(`export A=${secret}`);
});

itInSoak("functions among another user's inputs are not loaded", async (context) => {
  const { asOwner, asColleague } = sharedProject(context);
  const map = (inputs: string) =>
    `import { ParallelMap } from "${root}packages/client/dist/index.js";
    await new ParallelMap(function ask(f) { return f(); }, ${inputs})
      .compute({ outputDir: "out", nWorkers: 1, resume: { update: true } });`;
  await asOwner(
    [
      file("theirs.mjs", 'console.log("loaded"); export const one = () => 1;'),
      file("a.mjs", `import { one } from "./theirs.mjs"; ${map("[one, one]")}`),
      `"${process.execPath}" a.mjs`,
    ].join("\n"),
  );
  const updated = await asColleague(
    `${file("b.mjs", map("[() => 2, () => 3]"))}\n"${process.execPath}" b.mjs`,
  );
  expect(updated, updated.all).toMatchObject({ exitCode: 0, stdout: "" });
});
