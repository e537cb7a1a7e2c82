// `pnpm docs:reference`: writes the generated pages of docs/reference.
// Ends with 1 if a source lacks something, such as a description; the pages are written all the same.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { repositoryRoot } from "../code-rules/repository.js";
import { readApi } from "./api-model.js";
import { referencePages } from "./pages.js";

for (const [path, { text, problems }] of await referencePages(await readApi())) {
  writeFileSync(join(repositoryRoot, path), text);
  process.stdout.write(`wrote ${path}\n`);
  for (const problem of problems) process.stderr.write(`  ${problem}\n`);
  if (problems.length > 0) process.exitCode = 1;
}
