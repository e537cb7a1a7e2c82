// The pages in e2e/results: Markdown with one section for each benchmark, soak or outside system.
// They are the only record that is committed, so renewing one section keeps all others.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { repository } from "./circumstances.js";

export const summaryPath = (
  name:
    | "bench"
    | `bench-${"everyday" | "joblib" | "newest" | "notebook" | "pools" | "sbatch" | "storage"}`
    | "soaks"
    | "systems",
): string => join(repository, "e2e/results", `${name}.md`);

/** The text of each section by its title; what comes before the first has the title "". */
export function readSections(path: string): Map<string, string> {
  const [opening = "", ...parts] = readFileSync(path, "utf8").split(/^## (.*)$/m);
  const sections = new Map([["", opening.trim()]]);
  for (let i = 0; i < parts.length; i += 2) sections.set(parts[i]!, parts[i + 1]!.trim());
  return sections;
}

/** Replaces a section in its place, or adds it at the end. */
export function renewSection(path: string, title: string, paragraphs: readonly string[]): void {
  writeSections(path, readSections(path).set(title, paragraphs.filter(Boolean).join("\n\n")));
}

export function writeSections(path: string, sections: ReadonlyMap<string, string>): void {
  const parts = [...sections].map(([name, text]) => (name === "" ? text : `## ${name}\n\n${text}`));
  writeFileSync(path, `${parts.join("\n\n")}\n`);
}

/** A Markdown table with aligned columns, the first row being the head. */
export function alignedTable(rows: readonly (readonly string[])[]): string {
  const widths = rows[0]!.map((_, at) => Math.max(...rows.map((row) => row[at]!.length)));
  const line = (row: readonly string[]) =>
    `| ${row.map((cell, at) => cell.padEnd(widths[at]!)).join(" | ")} |`;
  const rule = `| ${widths.map((width) => "-".repeat(width)).join(" | ")} |`;
  return [line(rows[0]!), rule, ...rows.slice(1).map(line)].join("\n");
}
