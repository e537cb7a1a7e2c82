// The test files that take too long for every commit: the project `soak` of vitest.config.ts.
// What they check is theirs to say.
import { execa } from "execa";
import { repository } from "../harness/circumstances.js";
import type { Findings } from "./findings.js";

export async function tests(findings: Findings): Promise<void> {
  const options = { cwd: repository, reject: false, stdio: "inherit" } as const;
  const { exitCode } = await execa(process.execPath, ["scripts/test.mjs", "--soak"], options);
  findings.check(exitCode === 0, "tests of the project soak failed");
}
