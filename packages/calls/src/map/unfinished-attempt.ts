// Records what a call has used and written while it still runs. A call that continues from its checkpoints
// needs this: its result also depends on what the starts that were killed have read.
import { randomUUID } from "node:crypto";
import { renameSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { AttemptLine, Dependency } from "@acme/runs/write";
import { cleanUpSync, makeSubfolder } from "@acme/runtime/files";
import type { FileActivity } from "../observe/file-activity.js";
import { startsFolder } from "../starts/start-files.js";
import type { ProcessWatch } from "./process-watch.js";
import type { SessionWatch } from "./session-watch.js";

/** The line has a file of its own, which is replaced, because each version repeats the one before. */
export class UnfinishedAttempt {
  readonly #session: SessionWatch;
  readonly #id: number;
  readonly #name = `2-${randomUUID()}.ndjson`;

  constructor(session: SessionWatch, id: number) {
    this.#session = session;
    this.#id = id;
  }

  /**
   * @param process - the process that the function runs in, unless the call is a program
   * @throws errors of the file system
   */
  write(activity: FileActivity, process: ProcessWatch | undefined, stale: readonly string[]): void {
    const session = this.#session;
    const { folder, revision, cwd } = session.rules;
    const head = { state: "failed", i: this.#id, revision, cwd, t: Date.now() } as const;
    // A thread records these only once, so they must not be in a line that is replaced.
    const common = [...(process?.takeCommon(session) ?? []), ...session.newCommonEntries(activity)];
    if (common.length > 0) session.record({ ...head, common });
    session.flush();
    const kept: readonly Dependency[] = process?.persistent.entries ?? [];
    const line: AttemptLine = {
      ...head,
      isUnfinished: true,
      used: [...kept, ...activity.used, ...activity.loaded],
      outputs: activity.outputs,
      gaps: [...new Set([...(process?.gaps ?? []), ...activity.gaps])],
      stale,
    };
    const draft = join(startsFolder(dirname(folder)), this.#name);
    makeSubfolder(folder);
    writeFileSync(draft, `${JSON.stringify(line)}\n`, { flush: true });
    renameSync(draft, join(folder, this.#name));
  }

  /** Deletes the line, once the attempt has a complete one. */
  remove(): void {
    cleanUpSync(join(this.#session.rules.folder, this.#name));
  }
}
