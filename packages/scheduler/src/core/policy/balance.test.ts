// Whole graphs in virtual time: all threads are kept busy, and little moves or piles up for it.
import { describe, expect, it } from "vitest";
import { type TimedTask, timedRun } from "../../fixtures/timed-run.js";

const block = 20e6;
const times = <T>(length: number, make: (i: number) => T) =>
  Array.from({ length }, (_, i) => make(i));

type Add = (name: string, ms: number, bytes?: number, ...inputs: number[]) => number;

describe.each([
  { workers: 4, threads: 1, isDask: false },
  { workers: 12, threads: 2, isDask: false },
  { workers: 4, threads: 1, isDask: true },
  { workers: 12, threads: 2, isDask: true },
])("$workers workers of $threads threads, Dask's: $isDask", (kind) => {
  const threads = kind.workers * kind.threads;
  const count = 20 * threads;

  /** The time over that of a perfect split, blocks that have moved, and the most that a thread had. */
  function run(graph: (add: Add) => unknown) {
    const tasks: TimedTask[] = [];
    graph((name, ms, bytes = 0, ...inputs) => {
      // Workers that end at the very same moment are served more evenly than real ones.
      const unevenMs = (ms || 0.05) * (1 + Math.sin(tasks.length) / 10);
      return tasks.push({ name, ms: unevenMs, bytes, inputs }) - 1;
    });
    const { tookMs, movedBytes, peakBytes } = timedRun(tasks, kind);
    const time = (tookMs * threads) / tasks.reduce((sum, { ms }) => sum + ms, 0);
    return { time, moved: movedBytes / block, held: peakBytes / block / kind.threads };
  }

  it("balances short tasks by the cost of their long dependents", () => {
    const { time, moved, held } = run((add) =>
      times(count, () => add("fit", 100, 0, add("load", 1, block, add("name", 0)))),
    );
    expect(time).toBeLessThan(1.2);
    expect(moved).toBeLessThan(count / 20);
    expect(held).toBeLessThan(4);
  });

  it("estimates downstream work through a fork and a join", () => {
    const { time, moved } = run((add) =>
      times(count, () => {
        const name = add("name", 0);
        add("fit", 100, 0, ...times(2, () => add("load", 1, block, name)));
      }),
    );
    expect(time).toBeLessThan(1.25);
    expect(moved).toBeLessThan(count / 10);
  });

  it("steals short tasks when their dependents turn out to be long", () => {
    const { time } = run((add) =>
      times(2 * count, (i) => add("fit", i < count ? 0 : 80, 0, add("name", 0))),
    );
    expect(time).toBeLessThan(1.25);
  });

  it("reads the blocks of a few opened files only as they are used", () => {
    const { time, held } = run((add) => {
      for (const file of times(5, () => add("open", 0))) {
        times(count, () => add("fit", 100, 0, add("read", 1, block, file)));
      }
    });
    expect(time).toBeLessThan(1.15);
    expect(held).toBeLessThan(4);
  });

  it("does not throttle short tasks because of work behind a barrier", () => {
    const graph = (isUsedAgain: boolean) => (add: Add) => {
      const parts = times(5 * count, () => add("part", 0.5));
      const mean = add("mean", 0, 0, ...parts);
      if (isUsedAgain) for (const part of parts) add("minus", 0.5, 0, part, mean);
    };
    expect(run(graph(true)).time).toBeLessThan(1.1 * run(graph(false)).time);
  });
});

describe("a map whose tasks have all been tiny so far", () => {
  /** While many are queued, the first 125 go to one worker. */
  const tookMs = (msOf: (i: number) => number) => {
    const tasks = times(400, (i) => ({ name: "f", ms: msOf(i) || 0.01 }));
    return timedRun(tasks, { workers: 4 }, { f: 0.01 }).tookMs;
  };

  it("has all tasks behind a long task stolen at once", () => {
    expect(tookMs((i) => (i === 0 || i === 120 ? 5_000 : 0))).toBeLessThan(5_300);
  });

  it("is rebalanced if some tasks take longer, even if none is overdue", () => {
    expect(tookMs((i) => (i < 125 && i % 10 === 0 ? 80 : 0))).toBeLessThan(600);
  });
});
