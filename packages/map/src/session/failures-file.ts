// Writes `failures.json` in the run folder: the calls that failed in this session, with their arguments and
// errors, and the earlier failures of calls that it left out.

import { writeFile } from "node:fs/promises";
import { otherTaskId } from "@acme/changes";
import { removeFileSync } from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import type { MapFailure } from "../errors/map-errors.js";
import { type FailureRecord, toFailureRecord } from "../report/failure-text.js";
import { messageLimits } from "../report/limits.js";
import { readJson } from "../status/records.js";
import type { OwnedRun } from "./planning/open-run.js";

export class FailuresFile {
  readonly #records: FailureRecord[] = [];
  #failedCount = 0;

  add(failure: MapFailure): void {
    this.#failedCount += 1;
    if (this.#records.length < messageLimits.failuresWritten)
      this.#records.push(toFailureRecord(failure));
  }

  /** Writes the file. If no call failed, removes the file of an earlier session instead. */
  async write(
    run: OwnedRun,
    callCount: number,
    skippedPositions: ReadonlySet<number>,
  ): Promise<void> {
    const { name, failures: path } = run.storedRun.paths;
    run.owner.refuseUnlessHeld();
    const earlier = earlierFailures(run, skippedPositions);
    const failed = this.#failedCount + earlier.failed;
    if (failed === 0) return removeFileSync(path);
    const failures = [...this.#records, ...earlier.records]
      .slice(0, messageLimits.failuresWritten)
      .sort((a, b) => a.index - b.index);
    const content = { schema: 1, function: name, calls: callCount, failed, failures };
    await writeFile(path, `${JSON.stringify(content, null, 2)}\n`);
  }
}

/** Counts the failures of the calls that were left out, and returns their records with their present positions. */
function earlierFailures({ calls, storedRun }: OwnedRun, skippedPositions: ReadonlySet<number>) {
  if (skippedPositions.size === 0) return { failed: 0, records: [] };
  const positions = new Map(
    calls.flatMap(({ id, at, failure }) =>
      failure && at !== undefined && skippedPositions.has(at) ? [[id, at] as const] : [],
    ),
  );
  const readFailures = () =>
    readJson<{ failures: FailureRecord[] }>(storedRun.paths.failures)?.failures;
  const records = (orElse(readFailures, undefined) ?? []).flatMap(
    ({ index, taskId = index, ...rest }) => {
      const at = positions.get(taskId);
      return at === undefined ? [] : { index: at, ...otherTaskId(storedRun.calls, at), ...rest };
    },
  );
  return { failed: positions.size, records };
}
