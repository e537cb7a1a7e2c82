// A call's report is lost if the call ends while its detached run has no coordinator. For a call that continues
// from checkpoints, this file recovers the duration, host and job from the records of its starts (see
// `starts/start-files.ts`). Those records have neither its memory use nor its worker.
import { existsSync } from "node:fs";
import { openSeries, type StartRecord, totalMs } from "../starts/core/start-rules.js";
import { readStarts, startsFolder } from "../starts/start-files.js";

interface MissedUsage {
  readonly ms: number;
  readonly host: string;
  readonly job: string | undefined;
}

/** @param revision - that of the call's result */
export function usageOfStarts(
  starts: readonly StartRecord[],
  revision: number,
): MissedUsage | undefined {
  const last = starts.at(-1);
  if (last?.revision !== revision || last.end === "stopped") return undefined;
  const series = [...openSeries(starts.slice(0, -1), revision), last];
  return { ms: totalMs(series), host: last.host, job: last.job };
}

/**
 * Returns the lookup for a run's calls, or undefined if it has no starts. A call that needed only one start
 * leaves no record.
 *
 * @param records - the folder of a run's records
 */
export function missedUsageIn(
  records: string,
): ((id: number, revision: number) => MissedUsage | undefined) | undefined {
  const folder = startsFolder(records);
  if (!existsSync(folder)) return undefined;
  return (id, revision) => usageOfStarts(readStarts(folder, id), revision);
}
