// What happens to the log of an earlier attempt of a batch script's call.
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { startedCallsFolder, startedCallsVariable } from "../begun-calls.js";
import { type BatchScript, logLocation } from "./batch-script.js";
import { killMessages, noteScriptKill, recordScriptLog } from "./kill-notes.js";
import { ScriptLog } from "./script-logs.js";

function project(pattern: string, appends = false) {
  const home = mkdtempSync(join(tmpdir(), "acme-logs-"));
  onTestFinished(() => rmSync(home, { recursive: true }));
  const folder = join(home, "logs");
  mkdirSync(folder);
  const env = { SLURM_ARRAY_JOB_ID: "100", SLURM_ARRAY_TASK_ID: "4" };
  const place = logLocation(pattern, { arrayId: 100 } as BatchScript, { folder, env });
  const attempt = async (text: string) => {
    const log = await ScriptLog.open(place, async () => appends);
    log.write(text);
    log.close();
    return log;
  };
  const read = (name: string) => [name, readFileSync(join(folder, name), "utf8")];
  return { home, attempt, logs: () => Object.fromEntries(readdirSync(folder).map(read)) };
}

it.each([
  ["%A_%a.out", false, { "100.1_4.out.old": "a", "100.2_4.out.old": "b", "100_4.out": "c" }],
  ["%j", false, { "104.1.old": "a", "104.2.old": "b", 104: "c" }],
  ["%A_%a.out", true, { "100_4.out": "abc" }],
  // sbatch overwrites these too.
  ["%a.out", false, { "4.out": "c" }],
  ["%A.out", false, { "100.out": "c" }],
])("keeps the logs of three attempts: %s, appending: %s", async (pattern, appends, expected) => {
  const { attempt, logs } = project(pattern, appends);
  for (const text of "abc") await attempt(text);
  expect(logs()).toEqual(expected);
});

it("notes a kill once, in the killed attempt's log, although the next attempt has started", async () => {
  const { home, attempt, logs } = project("%A_%a");
  onTestFinished(() => void vi.unstubAllEnvs());
  for (const job of ["7_0", "8_0"]) {
    vi.stubEnv(startedCallsVariable, startedCallsFolder(home, job));
    const { path, archivePath = "" } = await attempt(`${job}\n`);
    recordScriptLog(0, [archivePath, path]);
  }
  noteScriptKill(home, 0, "7_0", "time");
  noteScriptKill(home, 0, "7_0", "time");
  expect(logs()).toEqual({ "100.1_4.old": `7_0\n${killMessages.time}`, "100_4": "8_0\n" });
});
