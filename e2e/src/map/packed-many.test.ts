// A hundred thousand printing calls in few files. `packed.test.ts` has the same with fewer calls.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { AcmeCommand } from "../harness/acme-command.js";
import { killTwiceAndUpdate } from "./packed-kills.js";

test("100,000 calls, killed twice and updated, stay below 1,000 files", {
  timeout: 1_800_000,
}, async () => {
  const cwd = mkdtempSync(join(tmpdir(), "acme-packed-"));
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
  const most = await killTwiceAndUpdate(new AcmeCommand(cwd, {}), 100_000);
  process.stderr.write(`the run folder had at most ${most} files\n`);
  expect(most).toBeLessThanOrEqual(1_000);
});
