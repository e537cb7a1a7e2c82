// The jobs that a detached run has submitted, a file per submission in its private folder: several
// machines write there, and appending to one file is not safe on NFS.
import { readdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { slotName } from "../core/index.js";
import type { JobRef } from "../drivers/driver.js";
import type { JobWatch } from "../shell/watchdog.js";

export interface RecordedJob {
  readonly ref: JobRef;
  /** What marks it in the queue. */
  readonly tag: string;
}

/** In place of a watchdog: these jobs are to outlive the process that submits them. */
export function recordingWatch(folder: string, tag: string): JobWatch {
  const nothing = () => {};
  const submitted = (refs: readonly JobRef[]) => {
    if (refs[0] === undefined) return;
    const path = join(folder, `jobs-${slotName(refs[0])}`);
    writeFileSync(path, JSON.stringify(refs.map((ref) => ({ ref, tag }))));
    renameSync(path, `${path}.json`);
  };
  return { submitted, submitting: nothing, detach: nothing, dismiss: nothing, takeOver: nothing };
}

/** None once the run has ended and its folder is gone. */
export function recordedJobs(folder: string): RecordedJob[] {
  try {
    const files = readdirSync(folder).filter((name) => /^jobs-.*\.json$/.test(name));
    return files.flatMap((name) => JSON.parse(readFileSync(join(folder, name), "utf8")));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return [];
    throw error;
  }
}
