// Writes `failures.json` in the run folder: the calls that failed in this session, with their arguments and
// errors, and the earlier failures of calls that it left out.

import { writeFile } from "node:fs/promises";
import { otherTaskId } from "@acme/runs";
import { removeFileSync } from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import type { MapFailure } from "../errors/map-errors.js";
import { type FailureRecord, recordOf } from "../report/failure-text.js";
import { messageLimits } from "../report/limits.js";
import { readJson } from "../status/records.js";
import type { OwnedRun } from "./open-run.js";

export class FailuresFile {
  readonly #records: FailureRecord[] = [];
  #failed = 0;

  add(failure: MapFailure): void {
    this.#failed += 1;
    if (this.#records.length < messageLimits.failuresWritten) this.#records.push(recordOf(failure));
  }

  /** Writes the file. If no call failed, removes the file of an earlier session instead. */
  async write(run: OwnedRun, calls: number, leftOut: ReadonlySet<number>): Promise<void> {
    const { name, failures: path } = run.storedRun.paths;
    run.owner.refuseUnlessHeld();
    const earlier = earlierFailures(run, leftOut);
    const failed = this.#failed + earlier.failed;
    if (failed === 0) return removeFileSync(path);
    const failures = [...this.#records, ...earlier.records]
      .slice(0, messageLimits.failuresWritten)
      .sort((a, b) => a.index - b.index);
    const content = { schema: 1, function: name, calls, failed, failures };
    await writeFile(path, `${JSON.stringify(content, null, 2)}\n`);
  }
}

/** Counts the failures of the calls that were left out, and returns their records with their present positions. */
function earlierFailures({ calls, storedRun }: OwnedRun, leftOut: ReadonlySet<number>) {
  if (leftOut.size === 0) return { failed: 0, records: [] };
  const positions = new Map(
    calls.flatMap(({ id, at, failure }) =>
      failure && at !== undefined && leftOut.has(at) ? [[id, at] as const] : [],
    ),
  );
  const read = () => readJson<{ failures: FailureRecord[] }>(storedRun.paths.failures)?.failures;
  const records = (orElse(read, undefined) ?? []).flatMap(({ index, taskId = index, ...rest }) => {
    const at = positions.get(taskId);
    return at === undefined ? [] : { index: at, ...otherTaskId(storedRun.calls, at), ...rest };
  });
  return { failed: positions.size, records };
}
