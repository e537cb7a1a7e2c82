// Writes `failures.json` in the run folder: the calls that failed in this session, with their arguments and
// errors.

import { writeFile } from "node:fs/promises";
import type { Ownership, RunPaths } from "@acme/runs";
import { removeFileSync } from "@acme/runtime/files";
import type { MapFailure } from "../errors/map-errors.js";
import { type FailureRecord, recordOf } from "../report/failure-text.js";
import { messageLimits } from "../report/limits.js";

export class FailuresFile {
  readonly #records: FailureRecord[] = [];
  #failed = 0;

  add(failure: MapFailure): void {
    this.#failed += 1;
    if (this.#records.length < messageLimits.failuresWritten) this.#records.push(recordOf(failure));
  }

  /** Writes the file. If no call failed, removes the file of an earlier session instead. */
  async write(owner: Ownership, { name, failures: path }: RunPaths, calls: number): Promise<void> {
    owner.refuseUnlessHeld();
    if (this.#failed === 0) return removeFileSync(path);
    const failures = this.#records.sort((a, b) => a.index - b.index);
    const content = { schema: 1, function: name, calls, failed: this.#failed, failures };
    await writeFile(path, `${JSON.stringify(content, null, 2)}\n`);
  }
}
