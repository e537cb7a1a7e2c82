// What every summary says beside its figures: when which commit ran, on which machine, with which
// versions. Knows no figure.
import { execFileSync } from "node:child_process";
import { cpus } from "node:os";
import { fileURLToPath } from "node:url";

/** The root of this checkout; sources and compiled files are equally deep below it. */
export const repository = fileURLToPath(new URL("../../../", import.meta.url));

/** The commit of a checkout, with a remark if its code has been edited since. */
export function commitOf(checkout: string): string {
  const git = (...args: string[]) => execFileSync("git", args, { cwd: checkout, encoding: "utf8" });
  const changed = git("status", "--porcelain", "--", "packages", "e2e/src", "e2e/bench").trim();
  return `${git("rev-parse", "--short=9", "HEAD").trim()}${changed === "" ? "" : " (modified)"}`;
}

export const machine = (): string =>
  `${cpus()[0]?.model.trim() ?? "unknown"}, ${cpus().length} cores`;

export const versionList = (versions: Readonly<Record<string, string>>): string =>
  Object.entries({ node: process.version, ...versions })
    .map((pair) => pair.join(" "))
    .join(", ");

/** A Markdown list, in which `fieldIn` finds each fact again. */
export function circumstances(versions: Readonly<Record<string, string>> = {}): string {
  return [
    `- date: ${new Date().toISOString().slice(0, 10)}`,
    `- commit: ${commitOf(repository)}`,
    `- machine: ${machine()}`,
    `- versions: ${versionList(versions)}`,
  ].join("\n");
}

export function fieldIn(text: string, name: "date" | "commit" | "machine" | "versions"): string {
  return new RegExp(`^- ${name}: (.*)$`, "m").exec(text)?.[1] ?? "";
}
