// When an update replaces a result, the run keeps the old version as a cache (see state/replaced-results.ts). This file
// deletes those versions when the disk or quota is full, so that they never cause a run to lack space.
//
// `ensureRoomForRecords` tests for space in advance, and `deleteReplaced` does the deleting.

import { randomBytes, randomUUID } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { cleanUp, existsNow, isOutOfSpace, systemErrorCode } from "@acme/runtime/files";
import { replacedLimits } from "../limits.js";
import { packsBefore } from "../packs/pack-reader.js";
import { reopenRun } from "../records/find-run.js";
import { readRunFile } from "../records/run-description.js";
import type { StoredRun } from "../records/run-file.js";
import type { Ownership } from "../records/run-owner.js";
import type { RunPaths } from "../records/run-paths.js";
import { deleteReplacedFiles } from "../state/replaced-results.js";
import { RunState } from "../state/run-state.js";

export const lacksRoom = (error: unknown): boolean =>
  isOutOfSpace(error) || systemErrorCode(error) === "disk-full";

/** Deletes the cached old versions of a run's results. Returns whether there was anything to delete. */
export async function deleteReplaced(
  owner: Pick<Ownership, "delete">,
  storedRun: StoredRun,
): Promise<boolean> {
  const { run, paths } = storedRun;
  if (run.output !== "packed") return existsNow(paths.replaced) && owner.delete(paths.replaced);
  // Only whole packs can go. Workers append to those of the latest revision alone.
  const state = await RunState.load(await reopenRun(storedRun));
  const calls = [...(await state.calls()), ...(await state.removedCalls())];
  const needed = new Set(calls.map(({ newest }) => newest?.written.packed?.pack));
  const unneeded = packsBefore(state.packs.scanned, state.storedRun.run.revision ?? 0).filter(
    (pack) => !needed.has(pack),
  );
  for (const pack of unneeded) await owner.delete(join(paths.payload, pack));
  return unneeded.length > 0;
}

/**
 * Deletes replaced results unless there is room for a run's small records. A quota shows only in a failed write,
 * and even becoming the run's owner needs a file.
 */
export async function ensureRoomForRecords(runPaths: RunPaths): Promise<void> {
  const { records, replaced } = runPaths;
  const run = await readRunFile(runPaths.run).catch(() => undefined);
  if (run?.output === "packed" ? !run.revision : !existsNow(replaced)) return;
  const paths = Array.from({ length: replacedLimits.probeFiles }, () =>
    join(records, `.room.${process.pid}.${randomUUID()}.tmp`),
  );
  // Random bytes, since a file system may compress others.
  const bytes = randomBytes(replacedLimits.probeBytes / paths.length);
  const writes = await Promise.allSettled(paths.map((path) => writeFile(path, bytes)));
  await Promise.all(paths.map((path) => cleanUp(path)));
  if (!writes.some((one) => one.status === "rejected" && lacksRoom(one.reason))) return;
  if (run?.output !== "packed") return void deleteReplacedFiles(runPaths);
  const withoutOwnership = { delete: cleanUp };
  await deleteReplaced(withoutOwnership, await reopenRun({ paths: runPaths }));
}
