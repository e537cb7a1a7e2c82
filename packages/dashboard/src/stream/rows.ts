// Which lanes of the task stream share a row. With few threads each has a row of its own; with more than
// there is room for, a row is a worker, or a group of workers, and shows how many of its threads work.

import type { TimelineLane } from "@acme/protocol/dashboard";
import { addTo } from "@acme/runtime/values";

export interface Row {
  readonly workers: readonly string[];
  /** More than one: the row shows a share of them. */
  readonly threads: number;
  /** That of the only lane; −1: there are several. */
  readonly lane: number;
  /** As numbered by the timeline; below 0 it is none: transfers, or a task that waits for others. */
  readonly thread: number;
  readonly top: number;
  readonly height: number;
}

export interface Rows {
  readonly rows: readonly Row[];
  /** Of each lane; −1: it is not shown. */
  readonly rowOfLane: Int32Array;
  readonly height: number;
  /** 0: each thread has a row. */
  readonly workersPerRow: number;
}

const leastHeight = 7;
const mostHeight = 24;
/** Of rows that are no threads, beside one that is. */
const slimShare = 0.6;

type Worker = readonly [address: string, lanes: readonly number[]];

/** @param room - height in pixels that the rows may take */
export function arrange(
  lanes: readonly TimelineLane[],
  room: number,
  only: ReadonlySet<string> | null = null,
): Rows {
  const byWorker = new Map<string, number[]>();
  for (const [lane, { worker }] of lanes.entries()) {
    if (only !== null && !only.has(worker)) continue;
    addTo(byWorker, worker, lane);
  }
  const workers = [...byWorker];
  const isThread = (lane: number) => (lanes[lane] as TimelineLane).thread >= 0;
  const weigh = (lane: number) => (isThread(lane) ? 1 : slimShare);
  const weight = workers.flatMap(([, own]) => own).reduce((sum, lane) => sum + weigh(lane), 0);
  const most = Math.floor(room / leastHeight);
  if (weight <= most) return rowPerLane(lanes, workers, room / weight);
  const workersPerRow = Math.ceil(workers.length / most);
  const groups: Worker[][] = [];
  for (let i = 0; i < workers.length; i += workersPerRow) {
    groups.push(workers.slice(i, i + workersPerRow));
  }
  const height = heightOf(room / groups.length);
  const rowOfLane = new Int32Array(lanes.length).fill(-1);
  const rows = groups.map((group, i): Row => {
    const threads = group.flatMap(([, own]) => own.filter(isThread));
    for (const lane of threads) rowOfLane[lane] = i;
    const addresses = group.map(([address]) => address);
    const place = { top: i * (height + 1), height };
    return { workers: addresses, threads: threads.length, lane: -1, thread: -1, ...place };
  });
  return { rows, rowOfLane, height: rows.length * (height + 1), workersPerRow };
}

/** All threads in one. */
export function inOneRow(lanes: readonly TimelineLane[], height: number): Rows {
  const rowOfLane = Int32Array.from(lanes, ({ thread }) => (thread < 0 ? -1 : 0));
  const threads = Math.max(
    1,
    rowOfLane.reduce((sum, row) => sum + row + 1, 0),
  );
  const row = { workers: [], threads, lane: -1, thread: -1, top: 0, height };
  return { rows: [row], rowOfLane, height, workersPerRow: 0 };
}

const heightOf = (room: number): number =>
  Math.max(leastHeight, Math.min(mostHeight, Math.floor(room))) - 1;

function rowPerLane(
  lanes: readonly TimelineLane[],
  workers: readonly Worker[],
  room: number,
): Rows {
  const rows: Row[] = [];
  const rowOfLane = new Int32Array(lanes.length).fill(-1);
  let top = 0;
  for (const [address, own] of workers) {
    const threadOf = (lane: number) => (lanes[lane] as TimelineLane).thread;
    // Threads by number, then transfers, then tasks that wait.
    const rank = (lane: number) => (threadOf(lane) < 0 ? 1e9 - threadOf(lane) : threadOf(lane));
    for (const lane of [...own].sort((a, b) => rank(a) - rank(b))) {
      const thread = threadOf(lane);
      const height = heightOf(thread < 0 ? room * slimShare : room);
      rowOfLane[lane] = rows.length;
      rows.push({ workers: [address], threads: 1, lane, thread, top, height });
      top += height + 1;
    }
    // Workers stand apart.
    top += 2;
  }
  return { rows, rowOfLane, height: top, workersPerRow: 0 };
}
