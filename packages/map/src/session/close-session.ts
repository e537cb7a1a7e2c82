// Ends a session: reviews the files that its calls used, finishes the container, and releases the run.

import {
  callsIn,
  ensureRoomForRecords,
  gitAttributes,
  type ResultOrigin,
  type RunPaths,
  type WrittenResult,
} from "@acme/runs";
import { collectLateResults } from "./late-results.js";
import { dropKeptContainer } from "./planning/accept-run.js";
import type { OwnedRun } from "./planning/open-run.js";
import type { SessionContainer } from "./session-container.js";
import type { SessionFiles } from "./session-files.js";
import type { SessionSetup } from "./session-setup.js";
import type { SessionOutcome, SessionWriters } from "./session-writers.js";

/** What closing needs of a `RunSession`. */
interface ClosingSession {
  readonly opened: OwnedRun;
  readonly paths: RunPaths;
  readonly origin: ResultOrigin;
  readonly lost: AbortSignal;
  readonly files: SessionFiles;
  readonly container: SessionContainer;
  readonly done: Map<number, WrittenResult>;
  readonly skipped: ReadonlySet<number>;
  accept(): Promise<void>;
  recordResult(index: number, written: WrittenResult): void;
}

export interface Closing {
  readonly outcome: SessionOutcome;
  /** The number of calls, or Infinity if lazy inputs were not read to the end. */
  readonly count: number;
  /** Whether cancelled calls may still finish. */
  readonly continues: boolean;
  readonly git: SessionSetup["git"];
  /** Fails the calls at these positions, which had succeeded. */
  readonly revoke: ((positions: readonly number[]) => void) | undefined;
}

export async function closeSession(
  session: ClosingSession,
  writers: SessionWriters,
  closing: Closing,
): Promise<void> {
  const { continues } = closing;
  let { outcome } = closing;
  const { kind = "files" } = session.opened.storedRun.rules;
  let isComplete = false;
  await writers.watch.lookNow();
  try {
    if (!session.lost.aborted) {
      await session.accept();
      await ensureRoomForRecords(session.paths);
      // Collect late results only if a container must list them. Otherwise their files are enough.
      if (continues && (kind === "files" || kind === "packed")) {
        await collectLateResults(session.opened.storedRun, session.done, (i, late) =>
          session.recordResult(i, late),
        );
      }
      const damaged = await reviewFiles(session, writers, { waits: outcome !== "cancelled" });
      if (damaged.length > 0) closing.revoke?.(damaged);
      if (damaged.length > 0 && outcome === "done") outcome = "failed";
      // Do not build the single file for a cancelled run: it would be incomplete, and the per-call files
      // have the results.
      const skipsContainer = outcome === "cancelled" && kind === "single";
      if (!skipsContainer) isComplete = await writeResults(session, writers, closing);
    }
  } finally {
    await session.container.stop();
    const dropsFiles = outcome !== "cancelled" && session.container.replacesFiles && isComplete;
    await writers.release(outcome, dropsFiles);
  }
}

/**
 * Records warnings about files that changed during the calls, and deletes an old container that is no
 * longer needed.
 *
 * @returns the positions of the results that another call has damaged
 */
async function reviewFiles(
  session: ClosingSession,
  writers: SessionWriters,
  options: { readonly waits: boolean },
): Promise<readonly number[]> {
  const { storedRun, kept } = session.opened;
  const provenance = {
    revision: storedRun.run.revision ?? 0,
    codeHash: session.origin.codeHash,
    endedMs: 0,
  };
  const results = new Map([...session.done.keys()].map((at) => [at, kept.get(at) ?? provenance]));
  const { warnings, damaged = [] } = (await session.files.end(results, options)) ?? {};
  if (warnings === undefined) await session.files.save();
  else writers.runFile.replaceWarnings("files", warnings);
  session.files.indexOutputs();
  const loss = await dropKeptContainer(
    session.opened,
    writers.accepted?.keptContainer,
    session.done,
  );
  if (loss !== undefined) writers.runFile.warn(loss);
  return damaged;
}

/** @returns whether the container has the results of all calls, so that their files are not needed */
async function writeResults(
  session: ClosingSession,
  writers: SessionWriters,
  { count, git, continues }: Closing,
): Promise<boolean> {
  const callCount = Number.isFinite(count) ? count : callsIn(session.done);
  const isComplete = await session.container.finish(callCount, gitAttributes(await git), {
    hasLateResults: continues,
  });
  const isRewritten = !session.opened.isContainerComplete && !session.opened.isSettled;
  if (isRewritten && isComplete && session.container.replacesFiles)
    await writers.runFile.markTidied();
  await writers.failures.write(session.opened, callCount, session.skipped);
  return isComplete;
}
