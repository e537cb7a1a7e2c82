// Decides whether a file that a call has read is "fresh": written during the same call, like a child
// process's scratch file. This relies on the ctime, which comes from the file server's clock and may be in
// whole seconds. In doubt, a file is not fresh. It then remains an input, and at worst results are
// recomputed.
import { dirname } from "node:path";
import { type FileStamp, stampFrom } from "@acme/runs/write";
import { existsNow, type FileClock, readFileClock } from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import type { ObservedFiles } from "../task-context.js";

/** The kernel dates files by a clock that may be one tick behind. */
const tickMs = 10;
const secondMs = 1_000;

/** When a call ran, and when the run last checked its files before starting calls, by this host's clock. */
interface CallTimes {
  readonly plannedMs: number;
  readonly startMs: number;
  readonly endMs: number;
}

const isWholeSecond = (fileMs: number): boolean => fileMs % secondMs === 0;

/** Returns bounds on how far the file system's clock is ahead. Both are zero unless the probe proves an offset. */
function clockOffset(clock: FileClock | undefined): { leastMs: number; mostMs: number } {
  if (clock !== undefined) {
    const stepMs = isWholeSecond(clock.fileMs) ? secondMs : 0;
    const leastMs = clock.fileMs - clock.afterMs;
    const mostMs = clock.fileMs + stepMs - clock.beforeMs;
    if (leastMs > tickMs || mostMs < -tickMs) return { leastMs, mostMs };
  }
  return { leastMs: 0, mostMs: 0 };
}

/** @param clock - the clock of the file's own file system, or undefined if unknown */
export function changedDuringCall(
  changedMs: number,
  { plannedMs, startMs, endMs }: CallTimes,
  clock: FileClock | undefined,
): boolean {
  const { leastMs, mostMs } = clockOffset(clock);
  const earliestMs = startMs + leastMs - tickMs;
  if (changedMs > endMs + mostMs + tickMs) return false;
  if (changedMs >= startMs + mostMs - tickMs) return true;
  // The timestamp is too coarse to decide. A file that predates the plan is an input, however recent it is.
  const latestMs = changedMs + (isWholeSecond(changedMs) ? secondMs : 0);
  return latestMs > earliestMs && changedMs > plannedMs + mostMs;
}

interface OpenedFile {
  readonly path: string;
  readonly stamp: FileStamp;
  readonly isFresh: boolean;
}

/** Follows the reads of one Python process, or of the programs that one thread runs. */
export class FreshFiles {
  /** The clock of the run folder's file system, the only place where we may write a probe. Null if probing failed. */
  #clock: FileClock | null | undefined;
  /**
   * The file versions last classified as fresh. They are remembered because the next call may start in the
   * same tick.
   */
  #lastFreshVersions = new Set<string>();

  /**
   * Marks each file that a call has read as fresh or not, and omits scratch files that have already been
   * deleted.
   *
   * @param plan - the folder of the run's observations, and when the plan checked the files
   */
  classify(
    { reads, times }: Pick<ObservedFiles, "reads" | "times">,
    plan: { readonly folder: string; readonly lookedMs: number },
  ): OpenedFile[] {
    if (reads.length === 0 || times === undefined) return [];
    if (this.#clock === undefined) {
      this.#clock = orElse(() => readFileClock(dirname(plan.folder)), null);
    }
    const callTimes = { ...times, plannedMs: plan.lookedMs };
    const freshVersions = new Set<string>();
    const openedFiles = reads.flatMap(({ path, stats }): OpenedFile[] => {
      const stamp = stampFrom(path, stats);
      const clock = this.#clock?.device === stats.dev ? this.#clock : undefined;
      if (!changedDuringCall(stats.ctimeMs, callTimes, clock))
        return [{ path, stamp, isFresh: false }];
      if (!existsNow(path)) return [];
      const version = JSON.stringify([path, stamp]);
      freshVersions.add(version);
      // With whole-second timestamps, a file that each call rewrites can look unchanged. So count it as
      // fresh even if the last call saw the same version.
      return [
        {
          path,
          stamp,
          isFresh: isWholeSecond(stats.ctimeMs) || !this.#lastFreshVersions.has(version),
        },
      ];
    });
    if (freshVersions.size > 0) this.#lastFreshVersions = freshVersions;
    return openedFiles;
  }
}
