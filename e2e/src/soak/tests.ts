// The test files that take too long for every commit, and those of CI with all their repeats and
// their bounds on time. scripts/test-sets.json lists the projects.
import { execa } from "execa";
import { repository } from "../harness/circumstances.js";
import type { Findings } from "./findings.js";

export async function tests(findings: Findings): Promise<void> {
  const options = { cwd: repository, reject: false, stdio: "inherit" } as const;
  const { exitCode } = await execa(process.execPath, ["scripts/test.mjs", "--soak"], options);
  findings.check(exitCode === 0, "some of the tests failed");
}
