// Finds the results of cancelled calls that finish anyway, so that the container can have them too.
// Changes nothing.

import { setTimeout as sleep } from "node:timers/promises";
import { callLimits } from "@acme/calls";
import {
  describeResult,
  forEachFile,
  type KnownRun,
  ResultListing,
  RunState,
  taskIdAt,
  type WrittenResult,
} from "@acme/runs";
import { storageLimits } from "@acme/runs/limits";

type Done = ReadonlyMap<number, unknown>;
type OnResult = (index: number, result: WrittenResult) => void;

/**
 * Passes them on, by position, until no more arrive.
 *
 * @param done - the calls that have a result; `onResult` adds to it
 */
export async function collectLateResults(
  known: KnownRun,
  done: Done,
  onResult: OnResult,
): Promise<void> {
  const collect = known.rules.kind === "packed" ? collectFromPacks : collectFromFiles;
  for (let before = -1; before !== done.size; ) {
    await sleep(callLimits.cancelledMs);
    before = done.size;
    await collect(known, done, onResult);
  }
}

async function collectFromPacks(known: KnownRun, done: Done, onResult: OnResult): Promise<void> {
  const state = await RunState.load(known);
  const open = Array.from({ length: state.count }, (_, at) => at).filter((at) => !done.has(at));
  for (const { at, result } of await state.callsAt(open)) {
    if (result !== undefined) onResult(at as number, result.written);
  }
}

async function collectFromFiles({ run, paths, calls }: KnownRun, done: Done, onResult: OnResult) {
  const numbers = (run.count ?? storageLimits.callsOnDisk) + calls.removed.length;
  const listing = await ResultListing.read(paths.written, paths.name, numbers);
  const late: [number, string][] = [];
  for (let at = 0; at < (run.count ?? listing.end); at++) {
    const file = done.has(at) ? undefined : listing.fileOf(taskIdAt(calls, at));
    if (file !== undefined) late.push([at, file]);
  }
  await forEachFile(late, async ([at, file]) => {
    const result = await describeResult(paths.written, file, run.runId);
    if (result !== undefined) onResult(at, result);
  });
}
