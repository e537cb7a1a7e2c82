// Which paths count as the user's, among real folders of the kinds that clusters have.
import {
  chownSync,
  mkdirSync,
  mkdtempSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { afterAll, describe, expect, it, vi } from "vitest";
import type { Environment } from "../today/variables.js";
import { UserFiles } from "./user-files.js";

const root = realpathSync(mkdtempSync(join(tmpdir(), "acme-user-files-")));
const project = join(root, "project");
afterAll(() => rmSync(root, { recursive: true }));

// The real one may be below a temporary or a system folder, where other rules apply.
const home = "/lab/home/ada";
vi.stubEnv("HOME", home);
afterAll(() => vi.unstubAllEnvs());

for (const path of [
  ...["conda/conda-meta/history", "project/venv/pyvenv.cfg", "R/fit/Meta/package.rds"],
  ...["jdk-21/bin/java", "jdk-21/lib/modules", "R2023a/bin/matlab", "R2023a/toolbox/a.m"],
  ...["node-v20.1.0/bin/node", "node-v20.1.0/include/node.h", "pipeline-1.2/bin/align.sh"],
  ...["checkout-1.2/bin/a.sh", "checkout-1.2/lib/a.sh", "checkout-1.2/.git/HEAD"],
  ...["project/tool-1.2/bin/a.sh", "project/tool-1.2/lib/a.sh", "model/lib/libmodel.so"],
  ...["project/a.db", "project/memo/load/func_code.py"],
  ...["bin/mine", "project/bin/mine", "tmp/data/a.csv", "tmp/a.csv", "tmp/RtmpAb/a"],
]) {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  writeFileSync(join(root, path), "");
}
symlinkSync("node-v20.1.0", join(root, "current"));

const absolute = (path: string) => resolve(root, path.replace(/^~/, home));

/** The classifier of a run that this machine has planned, by default after all files were made. */
const userFiles = (folder: string, env: Environment = {}, lookedMs = Infinity) =>
  new UserFiles([folder], env, { folder, lookedMs });

describe("UserFiles", () => {
  it("leaves out the observer's records, also if the temporary folder is the project", () => {
    const files = userFiles(absolute("tmp"), { TMPDIR: absolute("tmp") });
    expect(files.has(absolute("tmp/a.csv"))).toBe(true);
    expect(files.has(absolute("tmp/acme-observe-1000/7-a.records"))).toBe(false);
  });

  const files = userFiles(project, { MODULEPATH: "/apps/modules:/apps/more" });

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

  const hashed = "0cc175b9c0f1b6a831c399e269772661";
  it.for([
    [`project/memo/load/${hashed}/output.pkl`, "cache"],
    [`project/samples/${hashed}/metadata.json`, "data"],
    ["project/.cache/s01.npy", "cache"],
    ["~/.cache/pooch/atlas.nii", "cache"],
    ["~/.cache/huggingface/token", undefined],
    ["project/.cache/jax/a", undefined],
    ["project/a.db-journal", undefined],
    ["project/trial-journal", "data"],
    ["~/.mne/mne-python.json", "settings"],
    ["~/.config/matplotlib/matplotlibrc", "settings"],
    ["~/.astropy/config/astropy.cfg", "settings"],
    ["~/.keras/models/index.json", undefined],
    ["~/.conda/settings.json", undefined],
    ["~/.ssh/config", undefined],
    ["~/.study/results.csv", "data"],
    ["/usr/local/share/atlases/mni.nii", "data"],
  ])("%s has the role %s", ([path = "", role]) => expect(files.roleOf(absolute(path))).toBe(role));

  it("counts the project's folders if the project is itself a virtual environment", () => {
    const inVenv = userFiles(join(project, "venv"));
    expect(inVenv.has(join(project, "venv/bin/mine.sh"))).toBe(true);
    expect(inVenv.has(join(project, "venv/lib/python3.11/site-packages/a.py"))).toBe(false);
  });

  it("counts data in a scratch folder that also serves as TMPDIR", () => {
    const scratch = userFiles("/lab/project", { TMPDIR: "/scratch/ada" });
    const names = ["a.fa", "reads/a.fq", "tmp.x1/a", "RtmpAb/a"];
    const counted = names.filter((name) => scratch.has(`/scratch/ada/${name}`));
    expect(counted).toEqual(["a.fa", "reads/a.fq"]);
  });

  it("counts data in a scratch folder that also serves as XDG_CACHE_HOME", () => {
    const counted = (folder: string) => {
      const scratch = userFiles("/lab/project", { XDG_CACHE_HOME: folder });
      return ["a.fa", "reads/a.fq", "pip/a"].filter((name) => scratch.has(`${folder}/${name}`));
    };
    expect(counted("/scratch/ada")).toEqual(["a.fa", "reads/a.fq"]);
    expect(counted("/scratch/ada/cache")).toEqual([]);
  });

  it("counts a file in a temporary folder if it was there before the run", () => {
    const paths = ["data/a.csv", "a.csv", "RtmpAb/a", "none/a"].map((name) =>
      join(root, "tmp", name),
    );
    const counted = (lookedMs: number) => {
      const temporary = userFiles("/lab/project", { TMPDIR: join(root, "tmp") }, lookedMs);
      return paths.filter((path) => temporary.has(path) && temporary.isTemporary(path));
    };
    expect(counted(Infinity)).toEqual(paths.slice(0, 2));
    expect(counted(0)).toEqual([]);
  });

  const onPath = userFiles(project, { PATH: `${root}/bin:${project}/bin:/usr/bin` });
  const isInstalled = (path: string) => onPath.isInstalled(absolute(path), { isExecuted: true });

  it("counts the user's own programs, whether or not they are on the PATH", () => {
    const programs = [
      "bin/mine",
      "project/bin/mine",
      "/lab/build/align",
      "conda/bin/gawk",
      "/usr/bin/sort",
    ];
    expect(programs.filter(isInstalled)).toEqual(["conda/bin/gawk", "/usr/bin/sort"]);
  });

  it("takes another's program on the PATH for installed, unless it is in the project", () => {
    // Root gives the files away. For all others, root's own program serves.
    const isRoot = process.getuid?.() === 0;
    const programs = ["bin/theirs", "project/bin/theirs"];
    for (const path of programs.map(absolute)) {
      if (isRoot) writeFileSync(path, "");
      else symlinkSync("/bin/sh", path);
      if (isRoot) chownSync(path, 65534, 65534);
    }
    expect(programs.filter(isInstalled)).toEqual(["bin/theirs"]);
  });

  it("does not count tests for the folders of tools, or for those above the project", () => {
    const folders = [
      "project/raw",
      "project/.cache",
      "project",
      "/",
      "~/.local",
      "env/site-packages",
    ];
    expect(folders.filter((path) => files.hasFolder(absolute(path)))).toEqual(["project/raw"]);
  });

  it.for<[string, string[]]>([
    ["/lab/project", []],
    ["/tmp/study/project", []],
    ["/usr/src/.cache/app", ["/usr/src/other/a"]],
  ])("tells data from caches and the system for a project in %s", ([folder, beside]) => {
    // The parent of the last project is a cache.
    const parent = folder.includes(".cache") ? [] : ["../a.csv"];
    const data = ["a.csv", "/data/a.csv", "~/a.csv", ...parent, ...beside];
    const paths = new Set([
      ...data,
      ...[
        "../a.csv",
        ".cache/a",
        ".acme/a",
        "__pycache__/a.pyc",
        "models--a/b",
        "fit.sum-12.py311.nbi",
      ],
      ...["env/site-packages/a/b.csv", "memo/func_code.py", "/etc/passwd", "/usr/share/a"],
      ...[
        "/usr/src/other/a",
        "/tmp/a",
        "/tmp/data/a",
        "/tmp/tmpab/a",
        "/dev/shm/a",
        "/var/tmp/a/b",
      ],
      ...["/node/tmp/a", "/node/tmp/b/c", "/huggingface/a", "/models/hub/a", "~/.keras/a"],
    ]);
    const env = { TMPDIR: "/node/tmp", HF_HOME: "/models", HF_HUB_CACHE: "/huggingface" };
    const ours = userFiles(folder, env, 0);
    const has = (path: string) => ours.has(resolve(folder, path.replace(/^~/, home)));
    expect([...paths].filter(has)).toEqual(data);
  });
});
