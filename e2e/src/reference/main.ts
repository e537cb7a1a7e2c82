// `pnpm docs:reference`: writes the generated pages of docs/reference, and deletes obsolete ones.
// Ends with 1 if a source lacks something, such as a description; the pages are written all the same.
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { repositoryRoot } from "../code-rules/repository.js";
import { readApi } from "./api-model.js";
import { obsoletePages, referencePages } from "./pages.js";

const pages = await referencePages(await readApi());
for (const path of obsoletePages(pages)) {
  rmSync(join(repositoryRoot, path));
  process.stdout.write(`deleted ${path}\n`);
}
for (const [path, { text, problems }] of pages) {
  mkdirSync(dirname(join(repositoryRoot, path)), { recursive: true });
  writeFileSync(join(repositoryRoot, path), text);
  process.stdout.write(`wrote ${path}\n`);
  for (const problem of problems) process.stderr.write(`  ${problem}\n`);
  if (problems.length > 0) process.exitCode = 1;
}
