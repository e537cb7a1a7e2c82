// Finds the records of a detached run again after its folder was renamed, by a descriptor that was opened before.
// Needs Linux; elsewhere a renamed folder is as good as deleted.
import { openSync, readlinkSync } from "node:fs";
import { relative, resolve } from "node:path";
import { read, type Submission } from "../status/records.js";

export class FolderHandle {
  readonly #run: Submission;
  /** Leads to the records wherever they are. */
  readonly #link: string | undefined;

  constructor(run: Submission) {
    this.#run = run;
    try {
      this.#link = `/proc/self/fd/${openSync(run.records, "r")}`;
    } catch {
      this.#link = undefined;
    }
  }

  /** @returns the run at its new place; undefined if that is not known, as after a rename on another NFS client */
  moved(): Submission | undefined {
    const run = this.#run;
    try {
      const records = readlinkSync(this.#link ?? "");
      const folder = resolve(records, relative(run.records, run.folder));
      return read({ records }, "")?.id === run.id ? { ...run, folder, records } : undefined;
    } catch {
      return undefined;
    }
  }

  /** Where its end can be recorded even so. */
  get place(): Pick<Submission, "records"> | undefined {
    return this.#link === undefined ? undefined : { records: this.#link };
  }
}
