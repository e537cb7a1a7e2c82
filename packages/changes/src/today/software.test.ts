// Which package or program a file belongs to, and its version, in real folders laid out as installers do.
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, expect, test } from "vitest";
import {
  findProgram,
  installedPattern,
  isChosenByPath,
  softwareOf,
  softwareVersion,
} from "./software.js";

const root = realpathSync(mkdtempSync(join(tmpdir(), "acme-software-")));
afterAll(() => rmSync(root, { recursive: true }));

function write(name: string, text = "", mode = 0o644): string {
  const path = join(root, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text, { mode });
  return path;
}

test.each([
  ["/env/site-packages/numpy/core/a.so", "/env/site-packages/numpy"],
  ["/env/site-packages/six.py", "/env/site-packages/six"],
  ["/env/site-packages/__pycache__/six.cpython-312.pyc", "/env/site-packages/six"],
  [
    "/usr/local/lib/python3.12/dist-packages/mne/a.py",
    "/usr/local/lib/python3.12/dist-packages/mne",
  ],
  ["/p/node_modules/a/node_modules/@lab/b/lib/c.js", "/p/node_modules/a/node_modules/@lab/b"],
  ["/R/lme4/Meta/nsInfo.rds", "/R/lme4"],
  ["/env/site-packages/numpy-2.1.0.dist-info/METADATA", undefined],
  ["/env/site-packages/acme_js/_map.py", undefined],
  ["/p/node_modules/@acme/calls/index.js", undefined],
  ["/usr/lib/python3/dist-packages/numpy/a.py", "/usr/lib/python3/dist-packages/numpy"],
  ["/conda/share/a.txt", undefined],
])("%s belongs to %s", (path, software) => {
  expect(softwareOf(path, { isExecuted: false })).toBe(software);
});

test("an executed program counts, unless it is the system's or the worker's own Node", () => {
  const programs = ["/conda/bin/samtools", "/usr/bin/sort", "/bin/sh", process.execPath];
  expect(programs.flatMap((path) => softwareOf(path, { isExecuted: true }) ?? [])).toEqual([
    "/conda/bin/samtools",
  ]);
});

write("site-packages/numpy-2.1.0.dist-info/METADATA");
write("site-packages/PyYAML-6.0-py3.12.egg-info/top_level.txt", "_yaml\nyaml\n");
write("site-packages/scikit_learn-1.5.2.dist-info/RECORD", "sklearn/base.py,sha256=x,1\n");
write("node_modules/@lab/fit/package.json", '{ "name": "@lab/fit", "version": "1.2.3" }');
write("R/lme4/DESCRIPTION", "Package: lme4\nVersion: 1.1-35\n");

test.each([
  ["site-packages/numpy", "numpy 2.1.0"],
  ["site-packages/yaml", "PyYAML 6.0"],
  ["site-packages/sklearn", "scikit_learn 1.5.2"],
  ["site-packages/none", ""],
  ["node_modules/@lab/fit", "@lab/fit 1.2.3"],
  ["R/lme4", "lme4 1.1-35"],
  ["R/none", ""],
])("the version of %s is %j", (name, version) => {
  expect(softwareVersion(join(root, name))).toBe(version);
});

test("a program has another version if its content differs, but not after a reinstallation", () => {
  const [first, again, other] = ["1", "1", "2"].map((text) =>
    softwareVersion(write("conda/fit", text)),
  );
  expect([first, again, other]).toEqual(["#1 6b86b273ff34fce1", first, "#1 d4735e3a265e16ee"]);
});

test("an environment module has another version if the site adds one or changes its default", () => {
  const folder = dirname(write("modules/gcc/12"));
  const versions = [
    () => {},
    () => write("modules/gcc/12"),
    () => write("modules/gcc/13"),
    () => symlinkSync("12", join(folder, "default")),
    () => write("modules/gcc/.version", "13"),
  ].map((change) => {
    change();
    return softwareVersion(folder);
  });
  expect(versions.map((one) => versions.indexOf(one))).toEqual([0, 0, 2, 3, 4]);
});

test("finds the first executable file of a name on the PATH, without links to its folder", () => {
  write("plain/fit");
  write("folder/fit/a");
  const [program] = ["v1/fit", "v2/fit"].map((name) => write(name, "", 0o755));
  symlinkSync("v1", join(root, "current"));
  const searchPath = ["plain", "folder", "current", "v2"].map((name) => join(root, name)).join(":");
  expect([findProgram("fit", searchPath), findProgram("none", searchPath)]).toEqual([
    program,
    undefined,
  ]);
});

test("of the system's programs, only interpreters are told from their namesakes", () => {
  const programs = ["/usr/bin/cat", "/usr/bin/python3.11", "/usr/bin/Rscript", "/conda/bin/cat"];
  expect(programs.filter(isChosenByPath)).toEqual(programs.slice(1));
});

// The layouts of npm, pnpm and `acme spark pack`.
test.each([
  ["/p/node_modules/yaml/dist/index.js", "yaml"],
  ["/p/node_modules/.pnpm/a@1/node_modules/@scope/a/index.js", "@scope/a"],
  ["/p/node_modules/.elsewhere/1/node_modules/ws/index.js", "ws"],
  ["/p/node_modules/.elsewhere/0/calls/dist/bundle/index.js", undefined],
  ["/p/node_modules/.prisma/client/index.js", undefined],
])("%s belongs to %s", (file, name) => expect(installedPattern.exec(file)?.[1]).toBe(name));
