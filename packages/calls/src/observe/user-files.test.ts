// Which paths count as the user's, among real folders of the kinds that clusters have.
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { homedir, tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { UserFiles } from "./user-files.js";

const root = realpathSync(mkdtempSync(join(tmpdir(), "acme-user-files-")));
const project = join(root, "project");
afterAll(() => rmSync(root, { recursive: true }));

for (const path of [
  ...["conda/conda-meta/history", "project/venv/pyvenv.cfg", "R/fit/Meta/package.rds"],
  ...["jdk-21/bin/java", "jdk-21/lib/modules", "R2023a/bin/matlab", "R2023a/toolbox/a.m"],
  ...["node-v20.1.0/bin/node", "node-v20.1.0/include/node.h", "pipeline-1.2/bin/align.sh"],
  ...["checkout-1.2/bin/a.sh", "checkout-1.2/lib/a.sh", "checkout-1.2/.git/HEAD"],
  ...["project/tool-1.2/bin/a.sh", "project/tool-1.2/lib/a.sh", "model/lib/libmodel.so"],
]) {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  writeFileSync(join(root, path), "");
}
symlinkSync("node-v20.1.0", join(root, "current"));

const absolute = (path: string) => resolve(root, path.replace(/^~/, homedir()));

describe("UserFiles", () => {
  const files = new UserFiles([project], {
    MODULEPATH: `/apps/modules:/apps/more`,
    PATH: "/lab/bin",
  });

  it.for([
    ...["conda/bin/gawk", "conda/share/awk/join.awk", "project/venv/bin/activate"],
    ...["project/venv/pyvenv.cfg", "R/fit/R/fit.rdb", "jdk-21/conf/net.properties"],
    ...["R2023a/toolbox/a.m", "node-v20.1.0/bin/node", "current/bin/node", "/apps/more/gcc/12"],
    ...["/lab/modulefiles/tools", "project/node_modules/a/index.js", "project/.git/HEAD"],
    ...["~/.bashrc", "~/.bash_profile", "~/.condarc", "~/.julia/packages/A/src/A.jl"],
  ])("excludes %s", (path) => expect(files.has(absolute(path))).toBe(false));

  it.for([
    ...["conda/genomes/a.fa", "conda/resources/a.fa", "node-v20.1.0/conf/a.yml", "R/fit.R"],
    ...["pipeline-1.2/bin/align.sh", "pipeline-1.2/resources/a.fa", "checkout-1.2/lib/a.sh"],
    ...["project/tool-1.2/lib/a.sh", "project/lmod/a.csv", "project/lib/perl5/Mine.pm"],
    ...["model/lib/libmodel.so", "~/.local/bin/mine.sh", "~/.Rprofile", "project/.bashrc"],
  ])("includes %s", (path) => expect(files.has(absolute(path))).toBe(true));

  it("counts the project's folders if the project is itself a virtual environment", () => {
    const inVenv = new UserFiles([join(project, "venv")], {});
    expect(inVenv.has(join(project, "venv/bin/mine.sh"))).toBe(true);
    expect(inVenv.has(join(project, "venv/lib/python3.11/site-packages/a.py"))).toBe(false);
  });

  it("counts data in a scratch folder that also serves as TMPDIR", () => {
    const scratch = new UserFiles(["/lab/project"], { TMPDIR: "/scratch/ada" });
    const names = ["a.fa", "reads/a.fq", "tmp.x1/a", "RtmpAb/a"];
    const counted = names.filter((name) => scratch.has(`/scratch/ada/${name}`));
    expect(counted).toEqual(["a.fa", "reads/a.fq"]);
  });

  it("counts an executed program unless it is on the PATH outside the project", () => {
    const programs = ["/lab/bin/align", "/lab/build/align", "/usr/bin/sort"];
    expect(programs.filter((path) => files.hasProgram(path))).toEqual(["/lab/build/align"]);
  });

  it.for(["/lab/project", "/tmp/study/project", "/usr/src/.cache/app"])(
    "agrees with places.py for a project in %s",
    (folder) => {
      const paths = [
        ...[
          "a.csv",
          "../a.csv",
          ".cache/a",
          ".acme/a",
          "__pycache__/a.pyc",
          "models--a/b",
          "a.nbi",
        ],
        ...["env/site-packages/a/b.csv", "memo/func_code.py", "/data/a.csv", "/etc/passwd"],
        ...[
          "/usr/share/a",
          "/usr/src/other/a",
          "/tmp/a",
          "/tmp/data/a",
          "/tmp/tmpab/a",
          "/dev/shm/a",
        ],
        ...["/var/tmp/a/b", "/node/tmp/a", "/node/tmp/b/c", "/models/a", "~/.keras/a", "~/a.csv"],
      ].map((path) => resolve(folder, path.replace(/^~/, homedir())));
      const env = { TMPDIR: "/node/tmp", HF_HOME: "/models" };
      const texts = join(
        createRequire(import.meta.url).resolve("@acme/python/package.json"),
        "../texts",
      );
      const program = `import sys, places
print(*filter(places.Places([sys.argv[1]]).is_users_data, sys.argv[2:]), sep="\\n")`;
      const ofPython = execFileSync("python3", ["-BS", "-c", program, folder, ...paths], {
        cwd: texts,
        env: { ...env, PATH: process.env.PATH, HOME: homedir() },
        encoding: "utf8",
      });
      const ours = new UserFiles([folder], env);
      expect(paths.filter((path) => ours.has(path))).toEqual(ofPython.trim().split("\n"));
    },
  );
});
