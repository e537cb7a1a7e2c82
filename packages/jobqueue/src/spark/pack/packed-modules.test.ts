// An archive has the packages of a program however they were installed, and each finds those that it needs.
import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { findModulesFolder, packedModules, programModules } from "./packed-modules.js";
import { checkNode } from "./packed-node.js";

let home: string;
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), "acme-modules-"));
});
afterEach(() => rmSync(home, { recursive: true, force: true }));

function write(path: string, text: string): void {
  const file = join(home, path);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, text);
}

function link(path: string, target: string): void {
  const file = join(home, path);
  mkdirSync(dirname(file), { recursive: true });
  symlinkSync(target, file);
}

/** A package whose value is its name, and those of what it needs. */
function install(folder: string, name: string, ...needs: readonly string[]): void {
  const values = needs.map((need) => ` + " " + require("${need}")`);
  write(`${folder}/package.json`, JSON.stringify({ name, main: "index.js" }));
  write(`${folder}/index.js`, `module.exports = "${name}"${values.join("")};`);
}

/** What a package is in the archive, where this machine's own are gone. */
function unpacked(from: string, name: string, visible = new Map<string, string>()): string {
  const place = mkdtempSync(join(tmpdir(), "acme-unpacked-"));
  try {
    for (const entry of packedModules(join(home, from, "node_modules"), visible)) {
      const path = join(place, entry.path);
      mkdirSync(dirname(path), { recursive: true });
      if ("linkTo" in entry) symlinkSync(entry.linkTo, path);
      else cpSync(entry.file, path);
    }
    rmSync(home, { recursive: true });
    return execFileSync(process.execPath, ["-p", `require("${name}")`], {
      cwd: place,
      encoding: "utf8",
    }).trim();
  } finally {
    rmSync(place, { recursive: true, force: true });
  }
}

it("packs what npm installs", () => {
  install("node_modules/a", "a", "b", "c");
  install("node_modules/a/node_modules/b", "inner-b");
  install("node_modules/b", "b");
  install("node_modules/c", "c", "b");
  expect(unpacked("", "a")).toBe("a inner-b c b");
});

it("packs what pnpm installs in a workspace, where links lead out of the program's folder", () => {
  const store = "node_modules/.pnpm";
  install(`${store}/a@1/node_modules/a`, "a", "b");
  install(`${store}/b@1/node_modules/b`, "b");
  link(`${store}/a@1/node_modules/b`, "../../b@1/node_modules/b");
  link("app/node_modules/a", "../../node_modules/.pnpm/a@1/node_modules/a");
  expect(unpacked("app", "a")).toBe("a b");
});

it("packs packages that are developed beside the program, also those that need each other", () => {
  install("app", "app");
  install("one", "one", "two");
  install("two", "two", "b");
  install("two/node_modules/b", "b");
  link("app/node_modules/one", "../../one");
  link("one/node_modules/two", join(home, "two"));
  link("two/node_modules/one", "../../one");
  link("two/node_modules/app", "../../app");
  link("two/node_modules/gone", "../../gone");
  expect(unpacked("app", "one")).toBe("one two b");
});

it("keeps sibling packages as siblings", () => {
  install("one", "one");
  install("two", "two", "../one");
  link("app/node_modules/one", "../../one");
  link("app/node_modules/two", "../../two");
  expect(unpacked("app", "two")).toBe("two one");
});

it("exposes a nested package at the top level", () => {
  install("node_modules/a", "a");
  install("node_modules/a/dist/node_modules/@x/b", "b", "c");
  install("node_modules/a/dist/node_modules/c", "c");
  const visible = new Map([["@x/b", join(home, "node_modules/a/dist/node_modules/@x/b")]]);
  expect(unpacked("", "@x/b", visible)).toBe("b c");
});

it("omits only files that programs never load", () => {
  const loaded = ["index.js", "doc/node.js", "test/index.js", "prompt.md", "types.ts", "latest.js"];
  const read = ["index.d.ts", "index.js.map", "index.test.js", "README.md", "ChangeLog.md"];
  for (const name of [...loaded, ...read]) write(`node_modules/a/${name}`, "");
  const paths = [...packedModules(join(home, "node_modules"), new Map())].map(({ path }) => path);
  expect(paths.sort()).toEqual(loaded.map((name) => `node_modules/a/${name}`).sort());
});

it("finds packages above the program's folder, as node does", () => {
  install("node_modules/@acme/acme", "acme");
  mkdirSync(join(home, "deep/node_modules"), { recursive: true });
  expect(findModulesFolder("@acme/acme", join(home, "deep"))).toBe(join(home, "node_modules"));
  expect(findModulesFolder("@acme/other", home)).toBeNull();
});

it("detects whether a Node binary runs on other machines", () => {
  const details = { version: "v22.1.0", platform: "linux", arch: "x64", glibc: "2.28" };
  const plain = [
    "linux-vdso.so.1",
    "/lib64/ld-linux-x86-64.so.2",
    "/lib/libc.so.6",
    "/lib/libstdc++.so.6",
  ];
  const judge = (changes: object) =>
    checkNode("/bin/node", { ...details, libraries: plain, ...changes });
  expect(judge({})).toMatchObject({
    description: "node 22.1.0 for x64 machines with glibc 2.28 or newer",
    warning: null,
  });
  const distribution = [...plain, "/usr/lib/libnode.so.115"];
  expect(judge({ libraries: distribution }).warning).toContain("libnode.so.115");
  expect(judge({ glibc: undefined, libraries: [] }).warning).toContain("musl");
  expect(() => judge({ platform: "darwin" })).toThrow("--node 22");
});

it("packs the program's own modules under the paths that they have", () => {
  install("node_modules/a", "a");
  write("analysis.mjs", "");
  write("lib/rates.ts", "");
  write("lib/rates.test.ts", "");
  write("data/table.csv", "");
  write(".git/hook.js", "");
  const packed = programModules(home).map(({ path }) => path);
  expect(packed).toEqual([`program${home}/analysis.mjs`, `program${home}/lib/rates.ts`]);
});
