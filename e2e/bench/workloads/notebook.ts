// One Python script on ACME and on acme_js, from its start to its exit: its time, and the memory of all
// its processes. What the script does is in python/one-import.py.
import { mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { proportionalBytes } from "#e2e/harness/cpu-meter.js";
import { notebookFigures } from "../notebook-section.js";
import { type Repetition, workMs } from "../repetition.js";
import type { Sample, Workload } from "../workload.js";

const pollMs = 100;
const beside = { others: ["dask"], environment: "esi-acme", insecure: true } as const;
const sameScript =
  'one script that starts its workers, from its start to its exit. "dask" is ACME, "acme" is acme_js';

/** @param onPoll - called repeatedly with the script's process id @returns seconds */
async function runScript(
  repetition: Repetition,
  parameters: object,
  onPoll?: (pid: number) => void,
) {
  const cwd = mkdtempSync(join(repetition.folder, "script-"));
  const module = repetition.isOurs ? "acme_js" : "acme";
  const { file, args } = repetition.command("one-import.py", { ...parameters, module });
  const env = { PYTHONPATH: join(repetition.checkout, "python/src"), ACME_NODE: process.execPath };
  // No system is to wait for the disk because of what another has written or deleted.
  await execa("sync");
  const [, { wallSeconds }] = await repetition.measure(async () => {
    const script = execa(file, args, { cwd, env, stdin: "ignore", timeout: workMs });
    const timer = onPoll && setInterval(() => onPoll(script.pid!), pollMs);
    await script.finally(() => clearInterval(timer));
  });
  rmSync(cwd, { recursive: true });
  return wallSeconds;
}

function ofResults(name: string, calls: number, side: number): Workload {
  return {
    name,
    measures: `${calls} calls that each return ${side} × ${side} float64, on 2 workers: ${sameScript}`,
    ...beside,
    async run(repetition) {
      const parameters = { calls: repetition.quick ? calls / 10 : calls, side, workers: 2 };
      return { [notebookFigures.time]: await runScript(repetition, parameters) };
    },
  };
}

async function withSharedArray(repetition: Repetition): Promise<Sample> {
  const parameters = { calls: 4, workers: 4, sharedBytes: repetition.quick ? 1e8 : 1e9 };
  const peak = { anonymous: 0, all: 0 };
  const seconds = await runScript(repetition, parameters, (pid) => {
    const { anonymous, all } = proportionalBytes(pid);
    peak.anonymous = Math.max(peak.anonymous, anonymous);
    peak.all = Math.max(peak.all, all);
  });
  return {
    [notebookFigures.anonymous]: peak.anonymous / 1e9,
    [notebookFigures.proportional]: peak.all / 1e9,
    [notebookFigures.time]: seconds,
  };
}

export const notebook: readonly Workload[] = [
  ofResults("notebook-tiny", 500, 2),
  ofResults("notebook-557kb", 400, 264),
  {
    name: "notebook-shared",
    measures: `4 calls on 4 workers that all read one array of 1 GB at the same time: ${sameScript}`,
    ...beside,
    run: withSharedArray,
  },
];
