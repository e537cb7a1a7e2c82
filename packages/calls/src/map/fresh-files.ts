// Decides whether a file that Python has read was written during the same call, as the scratch file of a
// child process is. It goes by the file's change time, which the server's clock has set, perhaps in whole
// seconds. When in doubt a file is not fresh: it then stays an input, and at worst its results are recomputed.
import { dirname } from "node:path";
import { type FileStamp, stampFrom } from "@acme/runs/write";
import { existsNow, type FileClock, readFileClock } from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import type { ObservedFiles } from "../task-context.js";

/** The kernel dates files by a clock that may be one tick behind. */
const tickMs = 10;
const secondMs = 1_000;

/** When a call ran, and when its plan looked at the files; by this host's clock. */
interface CallTimes {
  readonly plannedMs: number;
  readonly startMs: number;
  readonly endMs: number;
}

const isWholeSecond = (fileMs: number): boolean => fileMs % secondMs === 0;

/** By how much the file system's clock is ahead, at least and at most; zero unless the probe proves otherwise. */
function clockOffset(clock: FileClock | undefined): { leastMs: number; mostMs: number } {
  if (clock !== undefined) {
    const stepMs = isWholeSecond(clock.fileMs) ? secondMs : 0;
    const leastMs = clock.fileMs - clock.afterMs;
    const mostMs = clock.fileMs + stepMs - clock.beforeMs;
    if (leastMs > tickMs || mostMs < -tickMs) return { leastMs, mostMs };
  }
  return { leastMs: 0, mostMs: 0 };
}

/** @param clock - of the file's own file system; undefined if it is not known */
export function changedDuringCall(
  changedMs: number,
  { plannedMs, startMs, endMs }: CallTimes,
  clock: FileClock | undefined,
): boolean {
  const { leastMs, mostMs } = clockOffset(clock);
  const earliestMs = startMs + leastMs - tickMs;
  if (changedMs > endMs + mostMs + tickMs) return false;
  if (changedMs >= startMs + mostMs - tickMs) return true;
  // The time is too coarse to tell. A file from before the plan is the user's, however recent it is.
  const latestMs = changedMs + (isWholeSecond(changedMs) ? secondMs : 0);
  return latestMs > earliestMs && changedMs > plannedMs + mostMs;
}

interface OpenedFile {
  readonly path: string;
  readonly stamp: FileStamp;
  readonly isFresh: boolean;
}

/** Follows the reads of one Python process. */
export class FreshFiles {
  /** Of the file system of the run folder, the only place where a probe may be written. Null: that failed. */
  #clock: FileClock | null | undefined;
  /** The versions that were fresh last. The next call may begin within the same tick of the clock. */
  #last = new Set<string>();

  /**
   * Leaves out the scratch files that are gone already.
   *
   * @param plan - the folder of the run's observations, and when the plan looked at the files
   */
  classify(
    { reads, times }: Pick<ObservedFiles, "reads" | "times">,
    plan: { readonly folder: string; readonly lookedMs: number },
  ): OpenedFile[] {
    if (reads.length === 0 || times === undefined) return [];
    if (this.#clock === undefined) {
      this.#clock = orElse(() => readFileClock(dirname(plan.folder)), null);
    }
    const call = { ...times, plannedMs: plan.lookedMs };
    const fresh = new Set<string>();
    const opened = reads.flatMap(({ path, stats }): OpenedFile[] => {
      const stamp = stampFrom(path, stats);
      const clock = this.#clock?.device === stats.dev ? this.#clock : undefined;
      if (!changedDuringCall(stats.ctimeMs, call, clock)) return [{ path, stamp, isFresh: false }];
      if (!existsNow(path)) return [];
      const version = JSON.stringify([path, stamp]);
      fresh.add(version);
      // In whole seconds, a file that each call writes anew keeps its stamp for a while.
      return [{ path, stamp, isFresh: isWholeSecond(stats.ctimeMs) || !this.#last.has(version) }];
    });
    if (fresh.size > 0) this.#last = fresh;
    return opened;
  }
}
