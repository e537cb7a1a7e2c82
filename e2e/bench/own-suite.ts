// A suite with a run, a record and a section of docs/benchmarks.md of its own.
// Measures nothing, reads no file, and knows none of the figures.
import { originOf } from "./origin.js";
import { medianIn } from "./table.js";

/** The texts of a record, by workload. */
export type Sections = ReadonlyMap<string, string>;

export interface OwnSuite {
  /** Also that of its place in the page, and of its record after `bench-`. */
  readonly name: "everyday" | "joblib" | "notebook" | "pools" | "sbatch" | "storage";
  readonly workloads: readonly string[];
  /** What follows the line on when and where it was measured. */
  paragraphs(sections: Sections): string[];
}

/** The paragraphs of the section. @throws Error if the record lacks a figure, or mixes runs */
export function sectionOf({ name, workloads, paragraphs }: OwnSuite, sections: Sections): string[] {
  const measured = workloads.filter((workload) => sections.has(workload));
  if (measured.length === 0) {
    return [`\`pnpm bench ${name}\` measures these figures and enters them here.`];
  }
  const { machine, date, versions } = originOf(sections, name, measured);
  return [`Measured on ${date} on ${machine}, with ${versions}.`, ...paragraphs(sections)];
}

/** @throws Error if the record lacks the figure */
export function measuredMedian(
  sections: Sections,
  workload: string,
  figure: string,
  system = "acme",
): number {
  const value = medianIn(sections.get(workload) ?? "", figure, system);
  if (value === undefined) throw new Error(`${workload} has no figure "${figure}" of ${system}`);
  return value;
}
