// Submits calls: packs them, assigns keys, and queues them for the next graph update. A packing error fails the
// submission's futures instead of being thrown. `submitCalls` is for calls of one function. It builds on
// `submitBatches`, whose caller supplies the packing.

import { CallTimeoutError } from "@acme/calls";
import type { TaskKey } from "@acme/protocol";
import { onAbort, Timer } from "@acme/runtime";
import { TooManyPendingError } from "../errors.js";
import { BorrowedFutures } from "../future.js";
import { contentKeys } from "../graph/call-keys.js";
import type { PackContext } from "../graph/pack.js";
import type { CallsToPack, TaskBatch } from "../graph/task-batch.js";
import { checkTeams } from "../mpi/check-teams.js";
import { packByName } from "../python/pack-python.js";
import { batchOptions, type CallLimits, packerFor, type TaskOptions } from "../task-options.js";
import type { FutureRecord } from "./future-record.js";
import type { Session } from "./session.js";
import { Submission } from "./submission.js";

/** Returns the context for packing this client's calls. */
export const packContext = (session: Session, borrowedFutures?: BorrowedFutures): PackContext => ({
  name: (value) => value.keyFor(session, borrowedFutures),
  packFunction: session.isDask ? packByName : undefined,
  onRanks: (ranks) => void checkTeams(session, ranks),
});

/** Submits calls of one function. If `keys` is null, the keys are content hashes. */
export function submitCalls(
  session: Session,
  calls: CallsToPack,
  keys: readonly TaskKey[] | null,
  options: TaskOptions & CallLimits,
): Submission {
  return submitBatches(session, calls.callArgs.length, keys, options, async (context) => {
    const { template, packedArgs, warnings } = await packerFor(calls.fn, options).pack(
      calls,
      context,
    );
    for (const { code, message } of warnings) session.warnOnce(code, message);
    const taskKeys = keys ?? contentKeys(template, packedArgs);
    return [
      { template, keys: taskKeys, packedArgs, desired: true, options: batchOptions(options) },
    ];
  });
}

/**
 * Starts packing batches, and queues them once they are packed.
 *
 * @param count - the number of futures
 * @param keys - the futures' keys in order, or null to use the keys of the batches
 * @param pack - creates the batches; called synchronously
 * @throws ClientClosedError, TooManyPendingError, the reason of a signal that has aborted
 */
export function submitBatches(
  session: Session,
  count: number,
  keys: readonly TaskKey[] | null,
  limits: CallLimits & Pick<TaskOptions, "signal">,
  pack: (context: PackContext) => Promise<readonly TaskBatch[]>,
): Submission {
  const { maxPending = session.maxPending } = limits;
  session.assertOpen();
  limits.signal?.throwIfAborted();
  if (session.pending + count > maxPending) {
    throw new TooManyPendingError(session.pending, maxPending);
  }
  const submission = new Submission(keys);
  const borrowedFutures = new BorrowedFutures();
  session.packing += count;
  void submission.done.then(() => {
    session.packing -= count;
    borrowedFutures.end();
  });
  cancelOnAbortOrTimeout(session, submission, limits);
  pack(packContext(session, borrowedFutures)).then(
    (batches) => {
      const taskKeys = keys ?? batches.flatMap((batch) => batch.keys);
      try {
        session.assertOpen();
      } catch (error) {
        submission.fail(error);
        return;
      }
      session.graphs.add({
        batches,
        keys: taskKeys,
        onPosted: (records) => {
          submission.markPosted(records);
          const { firedEarly, releasedEarly } = submission;
          if (firedEarly.length > 0) session.fired.fire(firedEarly.map((at) => records[at]!));
          for (const index of releasedEarly) session.release(records[index]!);
        },
      });
      submission.markNamed(taskKeys);
    },
    (error) => submission.fail(error),
  );
  return submission;
}

/** Cancels the unfinished calls when the signal aborts or the time limit expires. */
function cancelOnAbortOrTimeout(
  session: Session,
  submission: Submission,
  { signal, timeLimitMs }: CallLimits & Pick<TaskOptions, "signal">,
): void {
  const unsettledRecords = () => (submission.records ?? []).filter((record) => !record.isSettled);
  if (timeLimitMs !== undefined) {
    const timer = new Timer(async () => {
      await submission.done;
      session.giveUp(unsettledRecords(), new CallTimeoutError(timeLimitMs));
    }, timeLimitMs);
    // The time limit alone must not keep the process alive.
    timer.unref();
    // Keep the time limit until the futures are released, since a lost result may have to be computed
    // again.
    const hasEnded = (record: FutureRecord) => record.status === "cancelled";
    void submission.done.then(() => {
      whenAll(submission.records ?? [], hasEnded, () => timer.clear());
    });
  }
  if (signal !== undefined) {
    void submission.done.then(() => {
      const records = unsettledRecords();
      if (records.length === 0) return;
      const stopListening = onAbort(signal, () => session.giveUp(records));
      // Remove the listener once the tasks have settled, since the signal may live much longer.
      whenAll(records, (record) => record.isSettled, stopListening);
    });
  }
}

function whenAll(
  records: readonly FutureRecord[],
  hasEnded: (record: FutureRecord) => boolean,
  callback: () => void,
): void {
  const remaining = new Set(records.filter((record) => !hasEnded(record)));
  if (remaining.size === 0) callback();
  for (const record of remaining) {
    const stop = record.watch(() => {
      if (!hasEnded(record)) return;
      stop();
      remaining.delete(record);
      if (remaining.size === 0) callback();
    });
  }
}
