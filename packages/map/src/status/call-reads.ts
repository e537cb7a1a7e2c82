// A Python call can read another run's results, through an `acme serve` process. `CallReads` runs in that server,
// and records those reads as dependencies of the call. The preloaded observer library ignores the server, because
// the call depends on the results that it gets, and not on the files that the server opens to find them.
import { appendFileSync, chmodSync, constants } from "node:fs";
import { parseRead } from "@acme/changes";
import { listenToReads } from "@acme/runs";
import { orElse } from "@acme/runtime/values";

/** @internal */
export class CallReads {
  #isLookingUp = false;

  /** @param recordFile - the call's file of records, in the format of `observe.c` */
  constructor(recordFile = process.env.ACME_RUN_READS) {
    if (recordFile === undefined) return;
    const note = (name: string, state: string) => {
      if (this.#isLookingUp && parseRead(name).part !== "run") return;
      try {
        const flag = (constants.O_WRONLY | constants.O_APPEND) as never;
        appendFileSync(recordFile, `O\0${name}\0${state}\0`, { flag });
      } catch {
        // Mode 0o700 marks the file as having lost a record. The observer library uses the same convention.
        orElse(() => chmodSync(recordFile, 0o700), undefined);
      }
    };
    listenToReads({ isOn: () => true, note });
  }

  /** Runs work that only finds a run or waits for it, so that the call depends only on its existence. */
  async lookingUp<T>(work: () => Promise<T>): Promise<T> {
    this.#isLookingUp = true;
    try {
      return await work();
    } finally {
      this.#isLookingUp = false;
    }
  }
}
