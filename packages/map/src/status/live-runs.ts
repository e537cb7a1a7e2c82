// Finds the process that currently owns each of this user's recent runs, so that a cluster can be traced to
// its run.
import { forEachFile, ownerOf } from "@acme/runs";
import { loadIndexedRun, readSessions } from "./list-runs.js";
import { type IndexedRun, indexedRuns } from "./run-index.js";

/** @internal A run that a process is working on. */
export interface LiveRun {
  readonly folder: string;
  readonly host: string;
  readonly pid: number;
  /** Address of its scheduler; null until it has a worker. */
  readonly scheduler: string | null;
}

/** @internal Lists the runs that have an owner, skipping unreadable runs. */
export async function liveRuns(): Promise<LiveRun[]> {
  const runs: LiveRun[] = [];
  await forEachFile(await indexedRuns().catch(() => []), async (entry) => {
    const run = await loadLiveRun(entry).catch(() => undefined);
    if (run !== undefined) runs.push(run);
  });
  return runs;
}

async function loadLiveRun(entry: IndexedRun): Promise<LiveRun | undefined> {
  const storedRun = await loadIndexedRun(entry);
  const owner = storedRun && (await ownerOf(storedRun.paths.records));
  if (storedRun === undefined || owner === undefined) return undefined;
  const session = (await readSessions(storedRun)).at(-1);
  const scheduler = session?.outcome === undefined ? (session?.scheduler ?? null) : null;
  return { folder: entry.folder, host: owner.host, pid: owner.pid, scheduler };
}
