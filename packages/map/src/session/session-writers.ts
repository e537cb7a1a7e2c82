// A session (one start or resume of a run) writes its journal, error files, warnings and provenance in the
// background. `SessionWriters` holds those writers for `RunSession`. Its `release` waits for them in the right
// order, before another process may take the run.

import {
  type CallState,
  compactPacks,
  dropCopied,
  FolderWatch,
  type Journal,
  removeTemporaries,
  type SessionLocation,
} from "@acme/runs";
import { cleanUpIfEmpty } from "@acme/runtime/files";
import { ErrorFiles } from "./error-files.js";
import { FailuresFile } from "./failures-file.js";
import type { AcceptedPlan } from "./planning/accept-run.js";
import type { OwnedRun } from "./planning/open-run.js";
import { RunFileWriter } from "./run-warnings.js";
import { SessionArguments } from "./session-arguments.js";
import { ProvenanceWriter } from "./session-records.js";
import type { SessionSetup } from "./session-setup.js";

/** How a session ended. With `done` and `failed`, every call has finished. */
export type SessionOutcome = "done" | "failed" | "cancelled";

interface SessionIdentity {
  readonly session: number;
  readonly codeHash: string;
  /** The number of results kept from earlier sessions. */
  readonly found: number;
}

export class SessionWriters {
  readonly watch: FolderWatch;
  readonly errors: ErrorFiles;
  readonly runFile: RunFileWriter;
  readonly failures = new FailuresFile();
  readonly arguments: SessionArguments;
  /** The packs that another process may still be reading when the session ends. */
  readonly packsInUse = new Set<string>();
  /** Undefined until the plan is stored. */
  accepted: AcceptedPlan | undefined;
  /** Where the calls run. Undefined until they begin. */
  location: SessionLocation | undefined;
  readonly #provenance: ProvenanceWriter;
  readonly #run: OwnedRun;
  readonly #identity: SessionIdentity;

  constructor(setup: SessionSetup, identity: SessionIdentity) {
    const { storedRun, owner } = setup.run;
    this.#run = setup.run;
    this.#identity = identity;
    this.runFile = new RunFileWriter(storedRun, setup.warnings, owner);
    this.watch = new FolderWatch(owner);
    this.#provenance = new ProvenanceWriter(setup);
    this.errors = new ErrorFiles(storedRun, setup.errorFiles, owner);
    this.arguments = new SessionArguments(setup);
  }

  /** The plan must have been accepted. */
  get journal(): Journal {
    return (this.accepted as AcceptedPlan).journal;
  }

  get #progress() {
    const { session, codeHash, found } = this.#identity;
    return { session, where: this.location, codeHash, found, calls: this.journal.summary };
  }

  beginProvenance(): Promise<unknown> {
    return this.#provenance.begin(this.#progress);
  }

  /** Stops the work that is done periodically. */
  async stop(): Promise<void> {
    await this.#provenance.whenIdle();
    await this.watch.end();
  }

  /**
   * Frees the space of what an update has superseded in packs. This comes before the journal's last line, since a
   * pack that is newer than the journal is verified whenever the run is opened.
   */
  async #compact(): Promise<void> {
    const { owner, storedRun, calls, kept } = this.#run;
    const isOutdated = ({ at, newest }: CallState) => newest && at !== undefined && !kept.has(at);
    if (storedRun.run.output !== "packed" || !calls.some(isOutdated)) return;
    await this.journal.sync();
    // The run is whole without it, and the next update tries again.
    await compactPacks(owner, storedRun, this.packsInUse).catch(() => {});
  }

  /** Records the end, waits for all writers, and releases the run to other processes. */
  async release(outcome: SessionOutcome | "detached", dropsFiles = false): Promise<void> {
    const { owner, storedRun } = this.#run;
    const { paths } = storedRun;
    const journal = this.accepted?.journal;
    await this.stop();
    try {
      if (this.watch.lost.aborted || journal === undefined) return;
      await removeTemporaries(owner, paths.payload);
      if (paths.written !== paths.payload) {
        await removeTemporaries(owner, paths.written);
        await cleanUpIfEmpty(paths.written);
      }
      await this.arguments.save();
      if ((outcome === "done" || outcome === "failed") && !dropsFiles) await this.#compact();
      journal.add({ state: "ended", t: Date.now(), outcome });
      const synced = Promise.all([journal.sync(), this.errors.written(), this.runFile.written()]);
      const ended = new Date().toISOString();
      await this.#provenance.write({ ...this.#progress, ended, outcome }, synced);
      // Delete before releasing the run, since the next update may link to these files. Leftover files are
      // harmless.
      if (dropsFiles) await dropCopied(owner, storedRun, { withRemoved: false }).catch(() => 0);
    } finally {
      await journal?.close();
      // Release even after an error such as a full disk, so that the next owner does not have to wait.
      await (this.watch.lost.aborted ? owner.abandon() : owner.release());
    }
  }
}
