// Finds the records of a detached run after its folder was renamed, using a file descriptor opened earlier.
// This needs Linux; on other systems a renamed folder is treated as deleted.
import { openSync, readlinkSync } from "node:fs";
import { relative, resolve } from "node:path";
import { readRecord, type Submission } from "../status/records.js";

export class FolderHandle {
  readonly #run: Submission;
  /** A path in `/proc` that resolves to the records folder even after a rename. */
  readonly #procFdPath: string | undefined;

  constructor(run: Submission) {
    this.#run = run;
    try {
      this.#procFdPath = `/proc/self/fd/${openSync(run.records, "r")}`;
    } catch {
      this.#procFdPath = undefined;
    }
  }

  /**
   * Returns the run with its new paths, or undefined if they are unknown, as after a rename on another NFS
   * client.
   */
  relocatedRun(): Submission | undefined {
    const run = this.#run;
    try {
      const records = readlinkSync(this.#procFdPath ?? "");
      const folder = resolve(records, relative(run.records, run.folder));
      return readRecord({ records }, "")?.id === run.id ? { ...run, folder, records } : undefined;
    } catch {
      return undefined;
    }
  }

  /** A location at which the outcome can be recorded even if the folder's new path is unknown. */
  get recordsLocation(): Pick<Submission, "records"> | undefined {
    return this.#procFdPath === undefined ? undefined : { records: this.#procFdPath };
  }
}
