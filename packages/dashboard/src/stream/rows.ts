// Assigns the task stream's lanes to rows. Each thread gets its own row if there is room. Otherwise a row
// represents one or more workers, and shows the share of their threads that are busy. A lane holds the bars of one
// thread, or a worker's transfers or waiting tasks. Start at `arrangeRows`.

import type { TimelineLane } from "@acme/protocol/dashboard";
import { addTo } from "@acme/runtime/values";

export interface Row {
  readonly workers: readonly string[];
  /** The number of threads in the row. If there are several, the row shows the busy share. */
  readonly threads: number;
  /** The row's lane, or −1 if it combines several. */
  readonly lane: number;
  /** The timeline's thread number. Negative for lanes of transfers or of tasks waiting for subtasks. */
  readonly thread: number;
  readonly top: number;
  readonly height: number;
}

export interface Rows {
  readonly rows: readonly Row[];
  /** The row index of each lane, or −1 if the lane is hidden. */
  readonly rowOfLane: Int32Array;
  readonly height: number;
  /** Zero if each thread has its own row. */
  readonly workersPerRow: number;
}

const minRowHeight = 7;
const maxRowHeight = 24;
/** The height of a transfer or waiting row relative to a thread's row. */
const slimRowRatio = 0.6;

type Worker = readonly [address: string, lanes: readonly number[]];

/** @param availableHeight - height in pixels that the rows may take */
export function arrangeRows(
  lanes: readonly TimelineLane[],
  availableHeight: number,
  workerFilter: ReadonlySet<string> | null = null,
): Rows {
  const byWorker = new Map<string, number[]>();
  for (const [lane, { worker }] of lanes.entries()) {
    if (workerFilter !== null && !workerFilter.has(worker)) continue;
    addTo(byWorker, worker, lane);
  }
  const workers = [...byWorker];
  const isThread = (lane: number) => (lanes[lane] as TimelineLane).thread >= 0;
  const laneWeight = (lane: number) => (isThread(lane) ? 1 : slimRowRatio);
  const weight = workers
    .flatMap(([, workerLanes]) => workerLanes)
    .reduce((sum, lane) => sum + laneWeight(lane), 0);
  const maxRows = Math.floor(availableHeight / minRowHeight);
  if (weight <= maxRows) return rowPerLane(lanes, workers, availableHeight / weight);
  const workersPerRow = Math.ceil(workers.length / maxRows);
  const groups: Worker[][] = [];
  for (let i = 0; i < workers.length; i += workersPerRow) {
    groups.push(workers.slice(i, i + workersPerRow));
  }
  const height = clampRowHeight(availableHeight / groups.length);
  const rowOfLane = new Int32Array(lanes.length).fill(-1);
  const rows = groups.map((group, i): Row => {
    const threads = group.flatMap(([, workerLanes]) => workerLanes.filter(isThread));
    for (const lane of threads) rowOfLane[lane] = i;
    const addresses = group.map(([address]) => address);
    const box = { top: i * (height + 1), height };
    return { workers: addresses, threads: threads.length, lane: -1, thread: -1, ...box };
  });
  return { rows, rowOfLane, height: rows.length * (height + 1), workersPerRow };
}

/** Combines all threads into a single row. */
export function singleRow(lanes: readonly TimelineLane[], height: number): Rows {
  const rowOfLane = Int32Array.from(lanes, ({ thread }) => (thread < 0 ? -1 : 0));
  const threads = Math.max(
    1,
    rowOfLane.reduce((sum, row) => sum + row + 1, 0),
  );
  const row = { workers: [], threads, lane: -1, thread: -1, top: 0, height };
  return { rows: [row], rowOfLane, height, workersPerRow: 0 };
}

const clampRowHeight = (heightPerRow: number): number =>
  Math.max(minRowHeight, Math.min(maxRowHeight, Math.floor(heightPerRow))) - 1;

function rowPerLane(
  lanes: readonly TimelineLane[],
  workers: readonly Worker[],
  heightPerRow: number,
): Rows {
  const rows: Row[] = [];
  const rowOfLane = new Int32Array(lanes.length).fill(-1);
  let top = 0;
  for (const [address, workerLanes] of workers) {
    const threadOf = (lane: number) => (lanes[lane] as TimelineLane).thread;
    // Order the lanes: threads by number, then transfers, then waiting tasks.
    const rank = (lane: number) => (threadOf(lane) < 0 ? 1e9 - threadOf(lane) : threadOf(lane));
    for (const lane of [...workerLanes].sort((a, b) => rank(a) - rank(b))) {
      const thread = threadOf(lane);
      const height = clampRowHeight(thread < 0 ? heightPerRow * slimRowRatio : heightPerRow);
      rowOfLane[lane] = rows.length;
      rows.push({ workers: [address], threads: 1, lane, thread, top, height });
      top += height + 1;
    }
    // Leave a gap between workers.
    top += 2;
  }
  return { rows, rowOfLane, height: top, workersPerRow: 0 };
}
