// Which Python worker is best asked a question: one of the client's release with little to do. A worker
// that runs out of memory is ended with everything it holds, so none gets more than it can take.

import { smallFrameBytes } from "@acme/protocol";
import { groupBy } from "@acme/runtime/values";
import type { WorkerState } from "../../engine/model.js";
import type { UpdateGraph } from "../../events.js";
import { coreLimits } from "../../limits.js";
import type { QuestionTask } from "../../outbox.js";
import { processMemory } from "../data/memory.js";

/** The process beside the scheduler, where a worker could stand. */
export const helper = "helper";

export interface Asked {
  task: QuestionTask;
  /** Large buffers of the graph go along: whoever unfolded it first has looked for them. */
  isWhole: boolean;
  /** Who is at it; null: nobody yet. */
  doer: WorkerState | typeof helper | null;
  /** Workers that could not do it; one that comes back is another one. */
  failed: Set<WorkerState>;
}

interface Candidates {
  readonly open: ReadonlyMap<number, Asked>;
  readonly workers: ReadonlyMap<string, ReadonlySet<WorkerState>>;
}

/** What each worker is at that only Python can do. */
type AtWork = ReadonlyMap<unknown, readonly Asked[]>;

function atWork({ open }: Candidates): AtWork {
  return groupBy(open.values(), ({ doer }): unknown => doer);
}

/** A worker that has not failed at it, of the same dask if there is one. */
export function leastBusy(questions: Candidates, question: Asked): WorkerState | null {
  const { workers } = questions;
  const wanted = question.task.type === "unfold" ? question.task.dask : null;
  const same = wanted === null ? undefined : workers.get(wanted);
  const busy = atWork(questions);
  const found = same === undefined ? null : leastBusyOf(same, question, busy);
  if (found !== null) return found;
  let best: WorkerState | null = null;
  for (const others of workers.values()) {
    const one = others === same ? null : leastBusyOf(others, question, busy);
    if (one !== null && (best === null || isBusier(best, one, busy))) best = one;
  }
  return best;
}

/** Of a few; who was asked last is looked at last. */
function leastBusyOf(
  workers: Iterable<WorkerState>,
  question: Asked,
  busy: AtWork,
): WorkerState | null {
  let best: WorkerState | null = null;
  let looks = coreLimits.questionCandidates;
  const bytes = bytesFor(question);
  for (const worker of workers) {
    if (question.failed.has(worker) || !hasRoom(worker, bytes, busy)) continue;
    if (worker.status !== "init" && (best === null || isBusier(best, worker, busy))) best = worker;
    looks -= 1;
    if (looks === 0) break;
  }
  return best;
}

function isBusier(one: WorkerState, other: WorkerState, busy: AtWork): boolean {
  const more = (busy.get(one)?.length ?? 0) - (busy.get(other)?.length ?? 0);
  if (more !== 0) return more > 0;
  return one.processing.size * other.nthreads > other.processing.size * one.nthreads;
}

/** A worker of the same dask that has nothing to do. */
export function idleBeside(
  questions: Candidates,
  question: Asked,
  doer: WorkerState,
): WorkerState | null {
  const same = [...(questions.workers.get(doer.versions.dask ?? "") ?? [])];
  const idle = same.filter(({ processing }) => processing.size === 0);
  return leastBusyOf(idle, question, atWork(questions));
}

/** There are workers, and none of them will ever have the memory. */
export function isTooLarge(questions: Candidates, question: Asked): boolean {
  const bytes = bytesFor(question);
  for (const workers of questions.workers.values()) {
    for (const worker of workers) if (couldTake(worker, bytes)) return false;
  }
  return questions.workers.size > 0;
}

export const bytesFor = ({ task, isWhole }: Asked): number =>
  task.type === "unfold" ? graphBytes(task.message, isWhole) : 0;

/** Bytes that are sent for it: large buffers of a graph stay here, unless they are asked for. */
export function graphBytes({ expr_ser }: UpdateGraph, isWhole = false): number {
  let bytes = 0;
  for (const [at, { byteLength }] of (expr_ser?.frames ?? []).entries()) {
    if (isWhole || at === 0 || byteLength <= smallFrameBytes) bytes += byteLength;
  }
  return bytes;
}

/** Whether a worker has the memory now. Of small graphs nobody notices any. */
function hasRoom(worker: WorkerState, bytes: number, busy: AtWork): boolean {
  if (bytes <= coreLimits.smallGraphBytes) return true;
  const atHand = (busy.get(worker) ?? []).reduce((sum, question) => sum + bytesFor(question), 0);
  return roomOf(worker) - processMemory(worker).process >= taken(bytes + atHand);
}

/** Whether it would have the memory if it held nothing. */
const couldTake = (worker: WorkerState, bytes: number): boolean =>
  bytes <= coreLimits.smallGraphBytes || roomOf(worker) >= taken(bytes);

export const isLarge = (question: Asked): boolean =>
  bytesFor(question) > coreLimits.smallGraphBytes;

const taken = (bytes: number): number => bytes * coreLimits.unfoldedBytesPerByte;

function roomOf({ memoryLimitBytes }: WorkerState): number {
  if (memoryLimitBytes === null || memoryLimitBytes === 0) return Number.POSITIVE_INFINITY;
  return memoryLimitBytes * coreLimits.unfoldMemoryShare;
}
