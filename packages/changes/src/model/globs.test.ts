// Patterns expand to the paths that bash finds in a real folder.
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { folderNames } from "../today/file-stamp.js";
import { escapeGlob, expandGlob } from "./globs.js";

const root = mkdtempSync(join(tmpdir(), "acme-globs-"));
afterAll(() => rmSync(root, { recursive: true }));

for (const name of [
  ...["a.txt", "b.txt", "ab.txt", "B.txt", "a.csv", "a_txt", ".hidden.txt", ".old/a.txt"],
  ...["s/a.txt", "s1/a.txt", "s1/deep/er/a.txt", "s2/b.csv", "s10/a.txt", "s3", "run[1]/a.txt"],
  ...["odd/a+b (1).txt", "odd/a-b", "odd/a]b", "odd/a^b", "odd/a*b", "odd/a[b", "odd/a\nb"],
  ...["odd/{a,b}$", "text/ü.txt", "text/𠮷.txt"],
]) {
  mkdirSync(dirname(join(root, name)), { recursive: true });
  writeFileSync(join(root, name), "");
}
symlinkSync("../s2", join(root, "odd/linked"));

const expanded = (pattern: string) =>
  expandGlob(`${escapeGlob(root)}/${pattern}`, folderNames).map((path) =>
    path.slice(root.length + 1),
  );

function ofBash(pattern: string): string[] {
  const script = `shopt -s nullglob globstar; IFS=
    for path in $1; do
      if [ -d "$path" ]; then printf '%s/\\0' "\${path%/}"; elif [ -e "$path" ]; then printf '%s\\0' "$path"; fi
    done`;
  const env = { PATH: process.env.PATH, LC_ALL: "C.UTF-8" };
  const text = execFileSync("bash", ["--norc", "-c", script, "bash", pattern], { cwd: root, env });
  return String(text).split("\0").slice(0, -1).sort();
}

test.each([
  ...["*", "*.txt", "?.txt", "a*", "a.*", "*b*", "a.txt", "s1", "*/", "s*/", "s*/*", "*/a.txt"],
  ...["[ab].txt", "[!a].txt", "[a-b]*.txt", "[A-Z].txt", "s[0-9]/a.txt", "s?", "s[!1]", "s??/*"],
  ...["**/a.txt", "**/*.csv", "s1/**/a.txt", "**/er/*", "s*/**/*.txt", "s1/deep/*/a.txt"],
  ...[".old/*", "odd/linked/*", "odd/*/b.csv", "run[[]1]/*", "odd/a[*]b", "odd/a?b", "odd/a[b"],
  ...["odd/a[]^-]b", "odd/a[!]]b", "odd/a+b (?).*", "odd/{a,b}$*", "text/?.txt", "text/[ü].txt"],
])("%s matches what it does in bash", (pattern) => {
  const paths = ofBash(pattern);
  expect(paths).not.toEqual([]);
  // Unlike bash, Python follows links below `**`.
  const linked = pattern === "**/*.csv" ? ["odd/linked/b.csv"] : [];
  expect(expanded(pattern)).toEqual([...new Set([...paths, ...linked])].sort());
});

test.each(["*.none", "none", "none/*", "a.txt/*", "a.txt/", "[z-a].txt", "run[1]/*"])(
  "%s matches nothing, as in bash",
  (pattern) => expect([expanded(pattern), ofBash(pattern)]).toEqual([[], []]),
);

test("a final ** stands for all that is below a folder, and hidden files match only after a dot", () => {
  expect(expanded("s1/**")).toEqual(ofBash("s1/**").filter((path) => path !== "s1/"));
  expect(expanded(".*.txt")).toEqual([".hidden.txt"]);
});

test.each(["run[1]/a.txt", "odd/a*b", "odd/a[b"])("the escaped %s matches only itself", (name) => {
  expect(expanded(escapeGlob(name))).toEqual([name]);
});

test("lists only the folders in which a pattern has to choose", () => {
  const listed: string[] = [];
  expandGlob(`${escapeGlob(root)}/s1*/deep/*`, (folder) => {
    listed.push(folder.slice(root.length));
    return folderNames(folder);
  });
  expect(listed).toEqual(["", "/s1/deep", "/s10/deep"]);
});
