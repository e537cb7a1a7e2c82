// Asks git what is checked out.
import { execFileSync } from "node:child_process";
import { repository } from "../harness/circumstances.js";
import { isCode, type Tree } from "./decisions.js";

const git = (...args: string[]): string[] =>
  execFileSync("git", args, { cwd: repository, encoding: "utf8", maxBuffer: 2 ** 26 })
    .split(/[\0\n]/)
    .filter((line) => line !== "");

export const headCommit = (): string => git("rev-parse", "--short=9", "HEAD").join("");

export const treeOf = (commit: string): Tree =>
  new Map(
    git("ls-tree", "-rz", commit).map((line) => line.split("\t").reverse() as [string, string]),
  );

/** The code that differs from a commit, whether by an edit, a new file or a later commit. */
export function changedSince(commit: string): string[] {
  const folders = ["packages", "python", "scripts", "e2e"];
  return [
    ...git("diff", "--name-only", "-z", commit),
    ...git("ls-files", "--others", "--exclude-standard", "-z", ...folders),
  ].filter(isCode);
}
