// The records that the library writes for real programs. Each program also runs without the library, and
// must print the same.
import { execFileSync, spawnSync } from "node:child_process";
import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { hasCompiler, needsCompiler } from "./fixtures/needs-compiler.js";
import { observerLibrary } from "./observer-library.js";

type Variables = Readonly<Record<string, string>>;

let folder: string;

function write(path: string, text = "", mode = 0o644): void {
  mkdirSync(dirname(join(folder, path)), { recursive: true });
  writeFileSync(join(folder, path), text, { mode });
}

function recordText([program = "", ...args]: readonly string[], variables: Variables = {}): string {
  const library = observerLibrary();
  if (typeof library === "string") throw new Error(library);
  const run = (more: Variables) => {
    const env = { PATH: `${folder}/bin:/usr/bin:/bin`, ...variables, ...more };
    const { stdout, stderr, status, error } = spawnSync(program, args, { cwd: folder, env });
    if (error !== undefined) throw error;
    return { stdout: String(stdout), stderr: String(stderr), status };
  };
  const expected = run({});
  expect(expected).toMatchObject({ status: 0, stderr: "" });
  write("records");
  const records = join(folder, "records");
  expect(run({ LD_PRELOAD: library.path, ACME_FILE_RECORDS: records })).toEqual(expected);
  expect(statSync(records).mode & 0o100).toBe(0);
  return readFileSync(records, "utf8");
}

/** Returns the gaps and the records about the test's folder, which is written as `~`, without versions. */
function observe(command: readonly string[], variables: Variables = {}): string[] {
  const records = recordText(command, variables).matchAll(/([^\0]*)\0([^\0]*)\0([^\0]*)\0/g);
  const lines = [...records].map(([, head = "", path, second]) =>
    `${head.replace(/( \d+){7}$/, "")} ${path} ${second}`.trim().replaceAll(folder, "~"),
  );
  return [...new Set(lines)].filter((line) => /^G |^. ~/.test(line));
}

const calling = (words: string) => observe(["./calls", ...words.split(" ")]);
const script = (text: string, variables?: Variables) =>
  observe(["bash", "--norc", "-c", text], variables);
const only = (kind: string, lines: string[]) => lines.filter((line) => line[0] === kind);

beforeEach(needsCompiler);
beforeAll(() => {
  folder = realpathSync(mkdtempSync(join(tmpdir(), "acme-records-")));
  if (!hasCompiler) return;
  for (const path of ["data/a.txt", "log", "env/site-packages/x.py"]) write(path, "text\n");
  symlinkSync("data/a.txt", join(folder, "link"));
  symlinkSync("data", join(folder, "current"));
  symlinkSync("nowhere", join(folder, "dangling"));
  const cc = (...args: string[]) => execFileSync("cc", ["-w", ...args], { cwd: folder });
  const source = fileURLToPath(new URL("./fixtures/library-calls.c", import.meta.url));
  const linking = ["-ldl", "-Wl,--enable-new-dtags,-rpath,$ORIGIN/plugins"];
  cc(source, "-o", "calls", ...linking);
  cc(source, "-o", "fortified", "-O1", "-D_FORTIFY_SOURCE=2", "-D_FILE_OFFSET_BITS=64", "-ldl");
  write("plugins/empty.c", "int main() {}");
  cc("plugins/empty.c", "-shared", "-o", "plugins/libplugin.so");
  cc("plugins/empty.c", "-static", "-o", "static");
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

describe("a test of a path", () => {
  const functions = "stat lstat fstatat __xstat statx syscall access faccessat euidaccess eaccess";
  it.each(functions.split(" "))("with %s is recorded, and follows links", (name) => {
    const paths = "data link dangling absent log/below /dev/null";
    const expected = ["T ~/data d", "T ~/link f", "N ~/dangling", "N ~/absent", "N ~/log/below"];
    expect(calling(`${name} ${paths}`)).toEqual(expected);
    const { size, mtimeNs, ino, ctimeNs, dev } = statSync(join(folder, "log"), { bigint: true });
    const time = (ns: bigint) => `${ns / 10n ** 9n} ${ns % 10n ** 9n}`;
    expect(recordText(["./fortified", name, "log"])).toBe(
      `T ${size} ${time(mtimeNs)} ${ino} ${time(ctimeNs)} ${dev}\0${folder}/log\0f\0`,
    );
  });

  it("is recorded for Node", () => {
    const node = [process.execPath, "-e", "fs.statSync('log')"];
    expect(observe(node)).toContain("T ~/log f");
  });

  it("is not recorded in installed software, whose reads are", () => {
    const file = `${folder}/env/site-packages/x.py`;
    expect(recordText(["./calls", "stat", file, "/usr/bin/env", "/etc/absent"])).toBe("");
    expect(recordText(["./calls", "stat", "/library/absent"])).toBe("N\0/library/absent\0\0");
    expect(only("R", observe(["cat", file]))).toHaveLength(1);
  });
});

it.each([
  ["fstatat-in-walk a.txt absent", ["Z ~/data/a.txt", "N ~/data/absent"]],
  ["opendir data absent log", ["L ~/data", "N ~/absent", "T ~/log f"]],
  ["scandir data absent log", ["L ~/data", "N ~/absent", "T ~/log f"]],
  ["fdopendir current", ["L ~/data"]],
  ["glob data/*.txt", ["P ~/data/*.txt ~"]],
  ["glob **/[^a]\\*[", ["P ~/*/[!a][*][[] ~"]],
  ["glob {a,b}", ["G pattern calls"]],
  ["glob [[:digit:]]", ["G pattern calls"]],
  // The newer version would crash for lack of gl_lstat.
  ["old-glob log", ["P ~/log ~"]],
  ["ftw data/", ["P ~/data/**/* ~", "T ~/data/ d"]],
  ["nftw a*", ["P ~/a[*]/**/* ~", "N ~/a*"]],
  ["nftw-with-unknown-flag data", ["P ~/data/**/* ~", "T ~/data d"]],
  ["fts_open data", ["P ~/data/**/* ~", "T ~/data d"]],
  ["readlink link log absent", ["K ~/link data/a.txt", "N ~/absent"]],
  ["realpath link ./log absent", ["J ~/link ~/data/a.txt", "N ~/absent"]],
  ["realpath-allocating link", ["J ~/link ~/data/a.txt"]],
  ["canonicalize_file_name link", ["J ~/link ~/data/a.txt"]],
  ["chdir . absent current", ["N ~/absent", "J ~/current ~/data"]],
  ["open-folder data/ current absent", ["J ~/current ~/data", "N ~/absent"]],
  ["open-unnamed current", []],
  ["mkdir-rmdir new data", ["F ~/new", "D ~/new", "T ~/data d"]],
  ["append log absent", ["A ~/log ~/log"]],
  ["fopen-a log", ["A ~/log ~/log"]],
  ["fopen-a+ log", ["A ~/log ~/log", "R ~/log ~/log"]],
  ["spawn-read link absent", ["R ~/link ~/data/a.txt", "N ~/absent"]],
  ["spawn-write out", ["W ~/out ~/out"]],
  ["spawn-elsewhere a.txt", ["G unreadable /bin/true"]],
  ["dlopen plugins/libplugin.so ./absent.so", ["C ~/plugins/libplugin.so", "N ~/./absent.so"]],
  // The loader finds these through the RUNPATH and the $ORIGIN of the caller.
  ["dlopen libplugin.so", ["C ~/plugins/libplugin.so"]],
  ["dlopen $ORIGIN/plugins/libplugin.so", ["C ~/plugins/libplugin.so"]],
  ["dlclose libplugin.so", ["C ~/plugins/libplugin.so"]],
  ["report libplugin.so", ["C ~/plugins/libplugin.so"]],
  ["deepbind libplugin.so", ["G deepbind calls", "C ~/plugins/libplugin.so"]],
])("%s gives %j", (words, expected) => {
  expect(calling(words)).toEqual(expected);
});

it("records the fortified and 64-bit functions", () => {
  expect(observe(["./fortified", "realpath", "link"])).toEqual(["J ~/link ~/data/a.txt"]);
  expect(observe(["./fortified", "glob", `${folder}/*`])).toEqual(["P ~/*"]);
  expect(observe(["./fortified", "scandir", "data"])).toEqual(["L ~/data"]);
});

it("always gives Julia a gap", () => {
  copyFileSync("/bin/true", join(folder, "julia"));
  expect(observe(["./julia"])).toEqual(["G deepbind julia"]);
});

describe("a program that calls the kernel itself", () => {
  const source = fileURLToPath(new URL("./fixtures/own-calls.c", import.meta.url));
  const compile = (name: string, options: string) =>
    execFileSync("cc", ["-w", source, "-o", name, ...options.split(" ")], { cwd: folder });
  const run = (name: string) => script(`./${name} log`).filter((line) => /^[GR]/.test(line));

  const onX64: [string, string, string[]][] = [
    ["own", "-DRAW_OPEN -O2", ["G kernel ./own"]],
    ["own", "-DRAW_OPEN -Os -s", ["G kernel ./own"]],
    ["own", "-DRAW_OPEN -O0", ["G kernel ./own"]],
    ["own", "-DRAW_OTHER -O2", []],
    ["uv", "-DRAW_OPEN -O2", []],
    ["uvfit", "-DRAW_OPEN -O2", ["G kernel ./uvfit"]],
  ];

  it.each(process.arch === "x64" ? onX64 : [])("%s with %s gives %j", (name, options, expected) => {
    compile(name, options);
    expect(run(name)).toEqual(expected);
  });

  it.for([
    ["-DBY_NUMBER", ["R ~/log ~/log"]],
    ["-DRING_OPEN", ["G ring own"]],
    ["-DRING_POLLED", ["G ring own"]],
    ["-DRING_EPOLL", []],
    ["-DBY_NUMBER -Wl,--no-as-needed,-rpath,. -L. -luring", ["G ring own", "R ~/log ~/log"]],
  ] as const)("through syscall() with %s", ([options, expected]) => {
    execFileSync("cc", ["plugins/empty.c", "-shared", "-o", "liburing.so"], { cwd: folder });
    compile("own", options);
    // Containers often forbid io_uring. The program then opens nothing.
    const isForbidden = spawnSync("./own", ["log"], { cwd: folder }).status === 2;
    const found = script("./own log; true").filter((line) => /^[GR]/.test(line));
    expect(found).toEqual(isForbidden ? [] : expected);
  });
});

describe("Python", () => {
  const listings = (...args: string[]) => only("L", observe(["python3", "-B", ...args]));

  it("lists no folder by searching for modules", () => {
    write("tool/__init__.py");
    write("spaces/part.py");
    const lines = [
      "import os, tool, spaces.part",
      "open('new', 'w').close(); os.remove('new')",
      "import csv, importlib.metadata",
      "list(importlib.metadata.distributions())",
      "importlib.invalidate_caches(); import colorsys",
    ].join("\n");
    write("tool/__main__.py", lines);
    write("imports.py", lines);
    expect(listings("imports.py")).toEqual([]);
    expect(listings("-m", "tool")).toEqual([]);
    expect(listings("-c", lines)).toEqual([]);
  });

  it.each([
    ["os.listdir('.')", "L ~/."],
    ["os.listdir(here)", "L ~"],
    ["os.path.isdir(here) and os.listdir(here)", "L ~"],
    ["import glob; glob.glob('*.txt')", "L ~/."],
    ["import pathlib; list(pathlib.Path(__file__).parent.glob('*'))", "L ~"],
    ["list(os.walk(here))", "L ~/data"],
  ])("lists a folder with %s", (line, record) => {
    write("lists.py", `import csv, os\nhere = os.path.dirname(__file__)\n${line}`);
    expect(listings("lists.py").map((one) => one.replace(/~\/$/, "~"))).toContain(record);
  });
});

it("takes only real launchers for launchers", () => {
  const launchers = "mpirun.openmpi mpiexec.hydra condor_submit qemu-aarch64 systemd-run ssh.real";
  const others = "screen_ligands.sh flux_balance.R hydra_train.py rr_intervals condor_counts.py";
  const names = `${launchers} ${others}`.split(" ");
  for (const name of names) write(`bin/${name}`, "#!/bin/sh\n", 0o755);
  expect(only("G", script(names.join(";")))).toEqual(
    launchers.split(" ").map((name) => `G launcher ~/bin/${name}`),
  );
});

describe("srun", () => {
  const job = { SLURM_JOB_ID: "1", SLURM_JOB_NUM_NODES: "1", SLURMD_NODENAME: "node1" };
  // This stand-in reads a file of its own, and starts a fixed task.
  beforeAll(() => write("bin/srun", "#!/bin/sh\nread line < log\ncat data/a.txt\n", 0o755));

  it.each([
    "cat",
    "-n 1 -c2 --mem 1G --export=ALL,A=1 -l cat",
    "--exclusive cat -i --input x ssh",
    "--export ALL -- cat",
  ])("%s is observed in a job of one node", (words) => {
    const records = script(`srun ${words}`, job);
    expect(only("G", records)).toEqual([]);
    expect(only("R", records)).toEqual(["R ~/data/a.txt ~/data/a.txt"]);
  });

  it.each<[string, Variables, string?]>([
    ["cat", { SLURM_JOB_NUM_NODES: "2" }],
    ["cat", { SLURM_EXPORT_ENV: "NONE" }],
    ["absent", {}],
    ["--export=NONE cat", {}],
    ["--exp A=1 cat", {}],
    ["--container-image=x cat", {}],
    ["--mem 1G --chdir data cat", {}],
    ["-lDdata cat", {}],
    ["-i log cat", {}],
    ["cat : cat", {}],
    ["-n 1 ./static", {}, "static"],
    ["--unknown static", {}, "static"],
  ])("%s with %j has a gap", (words, variables, reason = "launcher") => {
    const records = script(`srun ${words}`, { ...job, ...variables });
    expect(only("G", records)).toEqual([`G ${reason} ~/bin/srun`]);
    expect(only("R", records)).toEqual([]);
  });
});

it.each([
  ["LD_PRELOAD= lmod bash load tool other/1.0", {}],
  ["tclsh8 bin/modulecmd.tcl bash load tool", {}],
  ["./site-command bash load tool", { MODULES_CMD: "./site-command" }],
])("%s has no gap, and later programs are observed", (command, variables) => {
  for (const path of ["modules/tool/1.0", "modules/other/1.0"]) write(path);
  const text = '#!/bin/sh\nread line < log\necho "$LD_PRELOAD$ACME_FILE_RECORDS"\n';
  for (const path of ["bin/lmod", "bin/tclsh8", "site-command"]) write(path, text, 0o755);
  const MODULEPATH = `/absent::${folder}/modules`;
  const records = script(`${command}; cat data/a.txt`, { MODULEPATH, ...variables });
  expect(records.filter((line) => /^[GIR]/.test(line))).toEqual([
    "I ~/modules/tool",
    "R ~/data/a.txt ~/data/a.txt",
  ]);
});
