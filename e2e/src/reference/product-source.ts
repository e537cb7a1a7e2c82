// The source files of the product, for the pages that list what the code contains.
// Tests, fixtures and the dashboard's browser code are left out.
import { listPaths, readSource, type SourceFile } from "../code-rules/repository.js";

export function productSources(): SourceFile[] {
  return listPaths("packages")
    .filter((path) => /^packages\/(?!dashboard\/)[^/]+\/src\/.*\.ts$/.test(path))
    .filter((path) => !path.includes("/scenarios/"))
    .map(readSource)
    .filter(({ isTest }) => !isTest);
}

/** The first group of every match. */
export const matches = (text: string, pattern: RegExp): string[] =>
  Array.from(text.matchAll(pattern), ([, found = ""]) => found);
