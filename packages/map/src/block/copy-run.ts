// A block is a sequence of maps (its steps), each with its own run folder. If a step needs old results from the run
// of an earlier step, `copyRun` gives it a copy of that run. Files that never change are shared by hard links.

import { randomInt } from "node:crypto";
import { constants, copyFile, link, mkdir, open, utimes } from "node:fs/promises";
import { join } from "node:path";
import { callLimits } from "@acme/calls";
import {
  describedRun,
  isTokenName,
  mainRecords,
  type RunPaths,
  type StoredRun,
  writeFrames,
  writeRunFile,
} from "@acme/runs";
import { entriesIn, statNow } from "@acme/runtime/files";
import { encodeValue } from "@acme/serialize";

interface CopyOptions {
  /** The calls whose results the original run still uses. The copy marks them to be computed again. */
  readonly usedIds: readonly number[];
  /** Whether the user has chosen the run's seed. */
  readonly keepsSeed: boolean;
}

/** Copies a run into a new folder. The caller must own the run. */
export async function copyRun(
  { run, paths, calls }: StoredRun,
  folder: string,
  { usedIds, keepsSeed }: CopyOptions,
): Promise<void> {
  await copyFolder(paths.folder, folder, paths);
  const copy = describedRun(run, folder, paths.records !== mainRecords(paths.folder), calls);
  const nextRevision = (run.revision ?? 0) + 1;
  const forced = [
    ...new Map([...(calls.forced ?? []), ...usedIds.map((id) => [id, nextRevision] as const)]),
  ];
  const { frames } = await encodeValue({ ...calls, forced });
  await writeFrames(copy.paths.calls, frames, { replace: true });
  // Both runs give their next call the same number, which must not get the same `ACME_SEED`.
  if (keepsSeed) return;
  const seed = randomInt(callLimits.seeds);
  const earlierSeeds = [
    ...(run.earlierSeeds ?? []),
    { seed: run.seed ?? 0, until: nextRevision - 1 },
  ];
  await writeRunFile(copy.paths.run, { ...run, seed, earlierSeeds }, { replace: true });
}

async function copyFolder(from: string, to: string, paths: RunPaths): Promise<void> {
  const unchanging = [join(paths.folder, `${paths.name}_payload`), paths.objects, paths.replaced];
  const isUnchanging = unchanging.some((one) => `${from}/`.startsWith(`${one}/`));
  await mkdir(to, { mode: statNow(from)?.mode });
  for (const entry of entriesIn(from)) {
    const [source, target] = [join(from, entry.name), join(to, entry.name)];
    if (entry.isDirectory()) await copyFolder(source, target, paths);
    if (!entry.isFile() || isTokenName(entry.name)) continue;
    const copy = () => copyWithTimes(source, target, from !== paths.logs);
    await (isUnchanging ? link(source, target).catch(copy) : copy());
  }
}

async function copyWithTimes(source: string, target: string, syncs: boolean): Promise<void> {
  const stats = statNow(source);
  if (stats === undefined) return;
  await copyFile(source, target, constants.COPYFILE_FICLONE);
  await utimes(target, stats.atimeMs / 1000, stats.mtimeMs / 1000);
  if (!syncs) return;
  await using file = await open(target, "r");
  await file.sync();
}
