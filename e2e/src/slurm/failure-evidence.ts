// Describes the farm after a failed test. A timeout does not say what the test was waiting for, and the
// cleanup removes the jobs and logs that would.
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import type { TestContext } from "vitest";
import type { SlurmFarm } from "./farm.js";

const linesPerLog = 40;

/** Prints the evidence if the test has failed. Call it before the cleanup; `onTestFailed` would run too late. */
export async function printFailureEvidence(
  { task }: TestContext,
  farm: SlurmFarm,
  folder: string,
): Promise<void> {
  if (task.result?.state !== "fail") return;
  process.stderr.write(`${await failureEvidence(farm, folder).catch(String)}\n`);
}

/** Returns the queue, the nodes, the processes, and the end of the controller's log and of those in `folder`. */
async function failureEvidence(farm: SlurmFarm, folder: string): Promise<string> {
  const output = async (file: string, ...args: string[]): Promise<string> =>
    `--- ${file}\n${await farm.run(file, args).catch(String)}`;
  const names = await readdir(folder, { recursive: true });
  const logs = names.filter((name) => /\.(log|out|err)$/.test(name));
  const sections = await Promise.all([
    output("squeue", "--format=%i %T %M %R %k"),
    output("sinfo", "--format=%N %T %E"),
    output("ps", "-ww", "-C", "node,MainThread,salloc,srun", "-o", "pid,ppid,stat,etime,args"),
    endOfLog(`${farm.env.ACME_FARM_DIR}/log/slurmctld.log`),
    ...logs.map((name) => endOfLog(join(folder, name))),
  ]);
  return [...sections, `--- files in ${folder}`, ...names].join("\n");
}

async function endOfLog(path: string): Promise<string> {
  const text = await readFile(path, "utf8").catch(String);
  return [`--- ${path}`, ...text.trimEnd().split("\n").slice(-linesPerLog)].join("\n");
}
