// A call that continues from checkpoints is started several times, and two starts must never run at once.
// `takeTurn` waits until the previous start is over, and claims the next. `digestOf` fingerprints the call's files,
// which shows whether a start has made progress.
import { hash } from "node:crypto";
import { readFileSync } from "node:fs";
import { hostname } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { statNow } from "@acme/runtime/files";
import { runningTask } from "@acme/runtime/task";
import { orElse } from "@acme/runtime/values";
import { queryJobState } from "../command/slurm-queries.js";
import { startLimits } from "../limits.js";
import { isOver, type StartRecord } from "./core/start-rules.js";
import { readStarts, StartFile } from "./start-files.js";

export interface Turn {
  readonly file: StartFile;
  readonly earlier: readonly StartRecord[];
}

/** @throws errors of the file system; the reason of the task's signal */
export async function takeTurn(folder: string, id: number, graceMs: number): Promise<Turn> {
  const signal = runningTask()?.signal;
  let seen = { aliveMs: Number.NaN, atMs: 0 };
  const hasEnded = async ({ end, aliveMs, job, host }: StartRecord) => {
    if (end !== undefined) return true;
    if (aliveMs !== seen.aliveMs) seen = { aliveMs, atMs: performance.now() };
    const isOnThisHost = host === hostname();
    const ageMs = Date.now() - aliveMs - (isOnThisHost ? 0 : startLimits.clockSkewMs);
    const silentMs = Math.max(performance.now() - seen.atMs, ageMs);
    const jobState = job === undefined ? undefined : await queryJobState(job);
    return isOver({ silentMs, jobState, isOnThisHost, graceMs });
  };
  for (let waitMs: number = startLimits.tickMs; ; waitMs *= 2) {
    const earlier = readStarts(folder, id);
    const last = earlier.at(-1);
    const mayStart = last === undefined || (await hasEnded(last));
    const file = mayStart ? StartFile.create(folder, id, earlier.length + 1) : undefined;
    // The last start may have added to its record while SLURM was asked.
    if (file !== undefined) return { file, earlier: readStarts(folder, id).slice(0, -1) };
    await sleep(Math.min(waitMs, startLimits.beatMs), undefined, signal && { signal });
  }
}

/** Small files count by content, so that a call which begins anew and writes the same again makes no progress. */
export function digestOf(paths: readonly string[]): string {
  const latest = [...new Set(paths.toReversed())].slice(0, startLimits.comparedFiles).sort();
  const states = latest.flatMap((path) =>
    orElse(() => {
      const stats = statNow(path);
      if (!stats?.isFile()) return [];
      const isSmall = stats.size <= startLimits.comparedBytes;
      return [path, stats.size, isSmall ? hash("sha256", readFileSync(path)) : stats.mtimeMs];
    }, []),
  );
  return hash("sha256", JSON.stringify(states));
}
