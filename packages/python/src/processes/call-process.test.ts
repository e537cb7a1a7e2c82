// Goal: a Python process reports raw records of what its calls use. Method: real functions in a temporary
// project. They run without the preloaded library, or play its part by appending to its file.
import { spawnSync } from "node:child_process";
import {
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, expect, it, type TestContext } from "vitest";
import { CallProcess } from "./call-process.js";
import { pythonIn } from "./fixtures/python-in.js";

let home: string;
let python: CallProcess;
let callCount = 0;
beforeEach(() => {
  home = realpathSync(mkdtempSync(join(tmpdir(), "records-")));
  write({ "data/a.txt": "1", "data/b.txt": "22", "data/sub/c.txt": "333" });
});
afterEach(async () => {
  await python?.exit();
  rmSync(home, { recursive: true });
});

function write(files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(home, name)), { recursive: true });
    writeFileSync(join(home, name), text);
  }
}

/** A function whose argument is the body of a function in the user's module. */
const served = (top = "") => ({
  text: `import glob, os, pathlib, sys
${top}
def f(body):
    exec(compile("def g():\\n " + body.replace("\\n", "\\n "), __file__, "exec"), globals())
    return g()`,
  filename: "f.py",
  path: join(home, "f.py"),
  name: "f",
  form: "value" as const,
});

function start(context: TestContext, hasLibrary = false): void {
  const records = hasLibrary ? join(home, "records") : undefined;
  if (records) write({ records: "" });
  const env = {
    FIRST: "1",
    ...process.env,
    ...{ A: "1", B: "2", C: "3" },
    PYTHONPATH: join(home, "site-packages"),
    // A new `__pycache__` in `site-packages` looks like an installation, which ends a process's reuse.
    PYTHONDONTWRITEBYTECODE: "1",
    ACME_FILE_RECORDS: records,
  };
  python = new CallProcess({ executable: pythonIn(context, home, home), cwd: home, env, records });
}

async function load(context: TestContext, top = "", hasLibrary = false): Promise<void> {
  start(context, hasLibrary);
  await python.load(served(top), "any code");
}

const call = (body: string) =>
  python.call({ args: [body], keywords: {}, environment: { ACME_SEED: `${++callCount}` } }, [], {
    countsWrites: true,
  });

/** The last records of these kinds, without versions, and with `~` for the project. */
function recorded(kinds: string): string[] {
  const text = (python.files?.records ?? "").replaceAll(home, "~");
  return [...text.matchAll(/([^\0]*)\0([^\0]*)\0([^\0]*)\0/g)]
    .filter(([, head = ""]) => kinds.includes(head.charAt(0)))
    .map(([, head = "", path, second]) =>
      `${head.replace(/( \d+){7}/, "")} ${path} ${second}`.trim(),
    );
}

async function expectRecords(kinds: string, cases: Readonly<Record<string, readonly string[]>>) {
  const found: Record<string, string[]> = {};
  for (const body of Object.keys(cases)) {
    await call(`${body}\nreturn 0`);
    found[body] = recorded(kinds);
  }
  expect(found).toEqual(cases);
}

it("reports the project after a load, and nothing for a call that uses nothing", async (context) => {
  await load(context);
  expect(python.files).toMatchObject({ hasLibrary: false, project: [home, home] });
  expect(python.files?.modules).toEqual([[join(home, "f.py")]]);
  await call("return 1");
  const nothing = { records: "", hasLibrary: false, wroteNothing: false };
  expect(python.files).toEqual({ ...nothing, uses: [[join(home, "f.py"), "ran", "f"]] });
  await call("return 1");
  expect(python.files).toEqual(nothing);
});

it("records opened, renamed and removed files in order if there is no library", async (context) => {
  await load(context);
  await call("open('data/b.txt').close()");
  const { mtimeNs, ctimeNs, ino, dev } = statSync(join(home, "data/b.txt"), { bigint: true });
  const time = (ns: bigint) => `${ns / 10n ** 9n} ${ns % 10n ** 9n}`;
  expect(python.files?.records).toBe(
    `R 2 ${time(mtimeNs)} ${ino} ${time(ctimeNs)} ${dev}\0${home}/data/b.txt\0\0`,
  );
  await expectRecords("RUWAMDN", {
    "open('x', 'w'); open('x', 'a'); open('x', 'r+')": ["W ~/x", "A ~/x", "U ~/x"],
    "os.replace('x', 'y'); os.remove('y')": ["M ~/y ~/x", "D ~/y"],
    "for _ in 'ab': open('x', 'w'); os.remove('x')": ["W ~/x", "D ~/x", "W ~/x", "D ~/x"],
    "os.open('z', os.O_RDWR | os.O_CREAT)": ["W ~/z"],
    "try: open('none')\nexcept OSError: pass": ["N ~/none"],
    "open(glob.__file__); open(os.devnull, 'w')": [],
  });
});

it("records globs, and the listings that are not made for one", async (context) => {
  await load(context, "import importlib.metadata\nfrom pathlib import Path");
  await expectRecords("PQ", {
    "glob.glob('data/*.txt')": ["P ~/data/*.txt ~"],
    "glob.glob(os.getcwd() + '/**/c*')": ["P ~/*/c*"],
    "list(glob.iglob(b'**/c**', recursive=True))": ["P ~/**/c* ~"],
    "glob.glob('*', root_dir='data') if sys.version_info >= (3, 10) else Path('data').glob('*')": [
      "P ~/data/* ~/data",
    ],
    "list(Path('data').glob('*/?.txt'))": ["P ~/data/*/?.txt ~/data"],
    "list(Path().rglob('*.txt'))": ["P ~/**/*.txt ~"],
    "os.listdir()": ["Q ~"],
    "list(os.scandir(b'data'))": ["Q ~/data stat"],
    "list(os.walk('data'))": ["Q ~/data", "Q ~/data/sub"],
    "list(getattr(Path, 'walk', os.walk)(Path('data')))": ["Q ~/data", "Q ~/data/sub"],
    "list(Path('data').iterdir())": ["Q ~/data"],
    "list(importlib.metadata.distributions()); importlib.invalidate_caches(); import csv": [],
  });
});

it("records the sizes and ages that the user's code asks for", async (context) => {
  write({ "site-packages/lib.py": "import os\ndef size(path): return os.path.getsize(path)" });
  await load(context, "import lib, pickle, posix\nP = 'data/a.txt'");
  const [size, age] = ["S ~/data/a.txt", "Y ~/data/a.txt"];
  await expectRecords("SY", {
    "os.path.getsize(P)": [size],
    "max([P], key=os.path.getmtime)": [age],
    "os.stat(P).st_size": [size],
    "posix.lstat(path=P).st_ctime_ns": [age],
    "pathlib.Path(P).stat().st_mtime": [age],
    "pathlib.Path(P).lstat()": [size, age],
    "os.stat(P).st_mode": [],
    "os.path.getsize('data'); lib.size(P); os.path.isfile(P); pathlib.Path(P).exists()": [],
    "assert os.stat in os.supports_dir_fd and pickle.loads(pickle.dumps(os.stat)) is os.stat": [],
  });
});

it("records the variables that the user's code reads", async (context) => {
  write({ "site-packages/lib.py": "import os\nos.getenv('B')\nos.environ['LIB'] = '1'" });
  const top = "import lib, subprocess\nE = os.environ\nE.get('AT_IMPORT')";
  await load(context, top);
  expect(recorded("V")).toEqual(["V AT_IMPORT"]);
  await expectRecords("V", {
    "E['A']; E.get('NONE'); 'B' in E; os.getenv('C')": ["V A", "V NONE", "V B", "V C"],
    "os.environb[b'A']; os.path.expandvars('$B'); os.path.expanduser('~')": ["V A", "V B"],
    "E.copy(); dict(E); {**E}; list(E.items()); repr(E); subprocess.run('true', env=E)": [],
    "{k: E[k] for k in E}; [E[k] for k in sorted(E)]; list(E)": [],
    "E['FIRST']": ["V FIRST"],
    "env = dict(E); env['A']; env.get('NONE')": ["V A"],
    "{k: v for k, v in E.items()}['B']": ["V B"],
    "E['A'] = '1'; E['A']; del E['B']; E.get('B'); E['ACME_SEED']": [],
    "E.setdefault('NEW', '1'); E.pop('C')": ["V NEW", "V C"],
    "E['NEW']; E.get('C')": [],
  });
  expect(await python.unload()).toBeUndefined();
  expect(await python.reset(served(top))).toBeUndefined();
  await python.load(served(top), "any code");
  await expectRecords("V", { "os.getenv('A'); os.getenv('NEW'); E['LIB']": ["V A", "V NEW"] });
});

it.for(["fork", "spawn", "forkserver"])("records what a %s pool uses", async (method, context) => {
  const task = `def task():
    return os.getenv('A'), os.getenv('OWN'), os.listdir('data'), open('data/a.txt').read()`;
  await load(context, `import multiprocessing\n${task}`);
  await call(`os.environ['OWN'] = '1'
with multiprocessing.get_context('${method}').Pool(1) as pool: pool.apply(task)`);
  expect(recorded("VQR")).toEqual(["V A", "Q ~/data", "R ~/data/a.txt"]);
});

it("records installed packages for each load, and modules without source", async (context) => {
  write({
    "site-packages/sitecustomize.py": "",
    "site-packages/lib/__init__.py": "",
    "site-packages/space/part.py": "",
    "source.py": "",
  });
  spawnSync("python3", ["-c", "import py_compile as p; p.compile('source.py', 'built.pyc')"], {
    cwd: home,
  });
  await load(context, "import lib");
  expect(recorded("I")).toEqual(["I ~/site-packages/lib/__init__.py"]);
  await expectRecords("IC", { "import lib, csv, space.part": ["I ~/site-packages/space"] });
  expect(await python.unload()).toBeUndefined();
  expect(await python.reset(served("import lib"))).toBeUndefined();
  await python.load(served("import lib"), "any code");
  expect(recorded("I")).toContain("I ~/site-packages/lib/__init__.py");
  await expectRecords("IC", { "import built": ["C ~/built.pyc"] });
});

it("records the same in a spare process, whose packages may keep its wrappers", async (context) => {
  write({
    "site-packages/lib.py": "from os import listdir, stat",
    // A spare imports these programs for notebooks, which need cloudpickle.
    "site-packages/sitecustomize.py":
      "import sys\nfor name in 'kernel.notebook', 'storing.pickled': sys.modules['_acme.' + name] = sys",
  });
  start(context);
  await python.prepare({ ...served(), pickled: { path: [] } as never }, ["lib"]);
  await python.load(served("import lib"));
  await expectRecords("QSY", {
    "lib.listdir('data'); lib.stat('data/a.txt').st_size": ["Q ~/data", "S ~/data/a.txt"],
    "assert lib.stat in os.supports_dir_fd": [],
  });
});

it("does not take a generated module for the user's", async (context) => {
  write({ ".cache/made.py": "" });
  await load(context);
  await call("sys.path.append(os.path.abspath('.cache')); import made");
  expect(python.files?.modules).toBeUndefined();
});

const library = `fd = os.open(os.environ["ACME_FILE_RECORDS"], os.O_WRONLY | os.O_APPEND)
def record(text): os.write(fd, text.replace("|", "\\0").encode())`;

it("passes on the library's records once and unfiltered, before its own", async (context) => {
  await load(context, library, true);
  await call("os.getenv('A'); open('data/a.txt'); open('x', 'w'); record('N|/etc/x||W|/y')");
  expect(python.files).toMatchObject({ records: "N\0/etc/x\0\0V\0A\0\0", hasLibrary: true });
  expect(readFileSync(join(home, "records"), "utf8")).toBe(`${"\0".repeat(10)}W\0/y`);
  await expectRecords("WNG", { "record('||')": ["W /y"], pass: [] });
  await call("record('W|/' + 'x' * 2**22 + '||')");
  expect(recorded("WG").map(({ length }) => length)).toEqual([2 ** 22 + 3]);
  expect(statSync(join(home, "records")).size).toBe(0);
  await expectRecords("WG", { "record('W|/z||'); os.fchmod(fd, 0o700)": ["W /z", "G records"] });
});

it("loses no record that is appended between calls", async (context) => {
  await load(context, library, true);
  const count = 20_000;
  await call(`if os.fork() == 0:\n for i in range(${count}): record(f'W|/{i}||')\n os._exit(0)`);
  const found = recorded("WG");
  while (found.at(-1) !== `W /${count - 1}`) {
    await call("pass");
    found.push(...recorded("WG"));
  }
  expect(found).toEqual(Array.from({ length: count }, (_, at) => `W /${at}`));
});

it("tracks caches and unchanged files with the library", async (context) => {
  const cached = `@functools.lru_cache
def cached(): open('data/a.txt'); record('R 1 1 1 1 1 1 1|/compiled||')`;
  await load(context, `import functools\n${library}\n${cached}`, true);
  await call("cached()");
  expect(python.files?.caches?.[0]?.paths).toEqual([join(home, "data/a.txt"), "/compiled"]);
  await expect(call("record('N|/x||'); 1 / 0")).rejects.toThrow();
  expect(python.files?.wroteNothing).toBe(process.platform === "linux");
  await expect(call("os.remove('data/b.txt'); 1 / 0")).rejects.toThrow();
  expect(python.files?.wroteNothing).toBe(false);
});

it("keeps the wrappers out of tracebacks", async (context) => {
  await load(context);
  for (const body of [
    "os.environ['NONE']",
    "os.stat('none')",
    "os.listdir('none')",
    "glob.glob(1)",
  ]) {
    const error = (await call(body).catch((thrown) => thrown)) as Error;
    const text = `${JSON.stringify(error)}${error.stack}`;
    expect(text).toContain("f.py");
    expect(text).not.toContain("/_acme/");
  }
});
