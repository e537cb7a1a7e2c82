// Finds the results of cancelled calls that finish anyway, so that the container can have them too.
// Changes nothing.

import { setTimeout as sleep } from "node:timers/promises";
import {
  describeResult,
  forEachFile,
  type KnownRun,
  ResultListing,
  taskIdAt,
  type WrittenResult,
} from "@acme/runs";
import { mapLimits } from "../../limits.js";

/**
 * Passes them on, by position, until no more arrive.
 *
 * @param done - the calls that have a result; `onResult` adds to it
 */
export async function collectLateResults(
  { run, paths, calls }: KnownRun,
  done: ReadonlyMap<number, unknown>,
  onResult: (index: number, result: WrittenResult) => void,
): Promise<void> {
  const numbers = (run.count ?? mapLimits.callsOnDisk) + calls.removed.length;
  for (let before = -1; before !== done.size; ) {
    await sleep(mapLimits.cancelledMs);
    const listing = await ResultListing.read(paths.written, paths.name, numbers);
    const late: [number, string][] = [];
    for (let at = 0; at < (run.count ?? listing.end); at++) {
      const file = done.has(at) ? undefined : listing.fileOf(taskIdAt(calls, at));
      if (file !== undefined) late.push([at, file]);
    }
    before = done.size;
    await forEachFile(late, async ([at, file]) => {
      const result = await describeResult(paths.written, file);
      if (result !== undefined) onResult(at, result);
    });
  }
}
