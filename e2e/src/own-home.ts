// Runs before every file of end-to-end tests: clusters of one file neither see nor end those of
// another, whether it runs at the same time or left something behind. Files share processes, so each
// also leaves the variables and the working directory as it found them.
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { afterAll, vi } from "vitest";

const [variables, cwd] = [{ ...process.env }, process.cwd()];
process.env.ACME_HOME = mkdtempSync(join(variables.ACME_HOME ?? "", "file-"));

afterAll(() => {
  vi.unstubAllEnvs();
  for (const name of Object.keys(process.env)) if (!(name in variables)) delete process.env[name];
  Object.assign(process.env, variables);
  process.chdir(cwd);
});
