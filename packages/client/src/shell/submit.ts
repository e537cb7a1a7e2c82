// From calls to a submission: packs them, names them, and puts them in line for the next graph
// update. What cannot be packed fails its submission, never the process.

import { isAcmeError, type TaskKey } from "@acme/protocol";
import { onAbort, Timer } from "@acme/runtime";
import { CallTimeoutError, FutureUseError, TooManyPendingError } from "../errors.js";
import { Future, Loans } from "../future.js";
import type { CallBatch, CallsToPack, PackedTemplate, PackedValue } from "../graph/call-batch.js";
import { contentKeys } from "../graph/call-keys.js";
import { packCalls } from "../graph/pack.js";
import type { NameRemote, RemoteValue } from "../graph/references.js";
import { schedulerInfo } from "../inspection.js";
import { SourceReference } from "../python/pack-python.js";
import { batchOptions, type CallLimits, type TaskOptions } from "../task-options.js";
import type { FutureRecord } from "./future-record.js";
import type { Session } from "./session.js";
import { Submission } from "./submission.js";

/** How futures inside arguments are named for tasks of this session. */
export function nameFutures(session: Session, loans?: Loans): NameRemote {
  const name = (value: RemoteValue) => {
    if (value instanceof Future) return value.keyFor(session, loans);
    if (value instanceof SourceReference) return session.sources.keyOf(value.facts);
    throw new FutureUseError(
      `${value.describe()} has no meaning here: compute it with the graph it belongs to`,
    );
  };
  name.isDask = session.isDask;
  return name;
}

/** @param keys - null: named by content */
export function submitCalls(
  session: Session,
  calls: CallsToPack,
  keys: readonly TaskKey[] | null,
  options: TaskOptions & CallLimits,
): Submission {
  return submitBatches(session, calls.rows.length, keys, options, async (name) => {
    void lookForTeams(session, options.ranks);
    const made = options.ranks === undefined ? calls : { ...calls, ranks: options.ranks };
    const { template, items, warnings } = await packCalls(made, name);
    for (const { code, message } of warnings) session.warnOnce(code, message);
    return [batchOf(template, items, keys ?? contentKeys(template, items), options)];
  });
}

const batchOf = (
  template: PackedTemplate,
  items: readonly PackedValue[],
  keys: readonly TaskKey[],
  options: TaskOptions,
): CallBatch => ({ template, keys, items, desired: true, options: batchOptions(options) });

/**
 * @param count - how many futures there will be
 * @param keys - of the futures, in order; null: those of the batches
 * @param pack - makes the batches; called at once
 * @throws ClientClosedError, TooManyPendingError, the reason of a signal that has aborted
 */
export function submitBatches(
  session: Session,
  count: number,
  keys: readonly TaskKey[] | null,
  limits: CallLimits & Pick<TaskOptions, "signal">,
  pack: (name: NameRemote) => Promise<readonly CallBatch[]>,
): Submission {
  const { maxPending = session.maxPending } = limits;
  session.assertOpen();
  limits.signal?.throwIfAborted();
  if (session.pending + count > maxPending) {
    throw new TooManyPendingError(session.pending, maxPending);
  }
  const submission = new Submission(keys);
  const loans = new Loans();
  session.packing += count;
  void submission.done.then(() => {
    session.packing -= count;
    loans.end();
  });
  endEarly(session, submission, limits);
  pack(nameFutures(session, loans)).then(
    (batches) => {
      const named = keys ?? batches.flatMap((batch) => batch.keys);
      try {
        session.assertOpen();
      } catch (error) {
        submission.fail(error);
        return;
      }
      session.graphs.add({
        batches,
        keys: named,
        onPosted: (records) => {
          submission.markPosted(records);
          const { firedEarly, releasedEarly } = submission;
          if (firedEarly.length > 0) session.fired.fire(firedEarly.map((at) => records[at]!));
          for (const index of releasedEarly) session.release(records[index]!);
        },
      });
      submission.markNamed(named);
    },
    (error) => submission.fail(error),
  );
  return submission;
}

/** What has not ended when the signal aborts or the time is over is given up, wherever it is. */
function endEarly(
  session: Session,
  submission: Submission,
  { signal, timeLimitMs }: CallLimits & Pick<TaskOptions, "signal">,
): void {
  const unsettled = () => (submission.records ?? []).filter((record) => !record.isSettled);
  if (timeLimitMs !== undefined) {
    const timer = new Timer(async () => {
      await submission.done;
      session.giveUp(unsettled(), new CallTimeoutError(timeLimitMs));
    }, timeLimitMs);
    // Whoever waits for the result keeps the process alive.
    timer.unref();
    // Results may be lost with their worker and computed again: the limit holds until they are released.
    const isOver = (record: FutureRecord) => record.status === "cancelled";
    void submission.done.then(() => {
      whenAll(submission.records ?? [], isOver, () => timer.clear());
    });
  }
  if (signal !== undefined) {
    void submission.done.then(() => {
      const records = unsettled();
      if (records.length === 0) return;
      const stopListening = onAbort(signal, () => session.giveUp(records));
      // Signals often outlive tasks.
      whenAll(records, (record) => record.isSettled, stopListening);
    });
  }
}

function whenAll(
  records: readonly FutureRecord[],
  isOver: (record: FutureRecord) => boolean,
  callback: () => void,
): void {
  const open = new Set(records.filter((record) => !isOver(record)));
  if (open.size === 0) callback();
  for (const record of open) {
    const stop = record.watch(() => {
      if (!isOver(record)) return;
      stop();
      open.delete(record);
      if (open.size === 0) callback();
    });
  }
}

// Looks whether anybody can make calls of several MPI processes. They wait for a team all the same, since
// one may still come; but whoever has forgotten to start any should not wait in silence.

/** The largest number of ranks that was looked for. */
const looked = new WeakMap<Session, number>();

/** Asks once for each client, and again for larger teams. */
export async function lookForTeams(session: Session, ranks: number | undefined): Promise<void> {
  if (ranks === undefined || ranks <= (looked.get(session) ?? 0)) return;
  looked.set(session, ranks);
  try {
    const workers = Object.values((await schedulerInfo(session)).workers);
    const sizes = workers.map(({ resources }) =>
      Number((resources as Map<string, number>).get("MPI") ?? 0),
    );
    const largest = Math.max(0, ...sizes);
    if (workers.length === 0 || largest >= ranks) return;
    const there = largest === 0 ? "there is none" : `the largest has ${largest}`;
    session.warnOnce(
      "no-team",
      `calls on ${ranks} ranks wait for a team of as many MPI processes, and ${there}: start an MPICluster, ` +
        "and connect this client to it",
    );
  } catch (error) {
    // The calls themselves will tell what is wrong with the connection.
    if (!isAcmeError(error)) throw error;
  }
}
