// The progress bar's format, and how rarely it writes.
import { expect, onTestFinished, test, vi } from "vitest";
import { formatProgressBar, ProgressBar } from "./progress-bar.js";

const state = { done: 21, failed: 0, total: 21, elapsedMs: 106_000 };

test("formats the bar like tqdm", () => {
  expect(formatProgressBar(state, 51)).toBe(" 100%|############| 21/21 [01:46<00:00, 5.0s/it]");
  const half = { done: 50, failed: 2, total: 100, elapsedMs: 10_000 };
  expect(formatProgressBar(half, 62)).toBe(
    "  50%|######      | 50/100 [00:10<00:10, 5.0it/s, 2 failed]",
  );
});

test("fits any terminal, and marks an unknown remaining time", () => {
  const none = { done: 0, failed: 0, total: 7, elapsedMs: 0 };
  expect(formatProgressBar(none, 42)).toBe("   0%|           | 0/7 [00:00<?, ?it/s]");
  expect(formatProgressBar(none, 20)).toBe("0/7 <?");
  expect(formatProgressBar({ ...none, done: 1, elapsedMs: 3_700_000 }, 60)).toContain(
    "1:01:40<6:10:00",
  );
  expect(formatProgressBar(state, 300).length).toBe(100);
});

test("a hundred thousand updates in a second are a dozen writes on a terminal", () => {
  const written: string[] = [];
  let nowMs = 0;
  const stream = { isTTY: true, columns: 80, write: (text: string) => written.push(text) };
  const bar = new ProgressBar(100_000, stream, () => nowMs);
  for (let i = 1; i <= 100_000; i++) {
    nowMs += 0.01;
    bar.update({ done: i, failed: 0 });
  }
  bar.end();
  expect(written.length).toBeGreaterThan(9);
  expect(written.length).toBeLessThan(15);
  expect(written.at(-2)).toContain("100000/100000");
  expect(written.at(-1)).toBe("\n");
});

test("without a terminal, prints periodic lines and a final line", () => {
  const written: string[] = [];
  let nowMs = 0;
  const bar = new ProgressBar(300, { write: (text) => written.push(text) }, () => nowMs);
  for (let i = 1; i <= 300; i++) {
    nowMs += 100;
    bar.update({ done: i, failed: 0 });
  }
  bar.end();
  expect(written).toEqual([
    "acme: 100/300 [00:10<00:20, 10.0it/s]\n",
    "acme: 200/300 [00:20<00:10, 10.0it/s]\n",
    "acme: 300/300 [00:30<00:00, 10.0it/s]\n",
    "acme: 300/300 [00:30<00:00, 10.0it/s]\n",
  ]);
});

test("prints one line if an update comes just before the timer", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const written: string[] = [];
  const bar = new ProgressBar(300, { write: (text) => written.push(text) }, () => Date.now());
  vi.advanceTimersByTime(9_999);
  vi.setSystemTime(Date.now() + 1);
  bar.update({ done: 100, failed: 0 });
  vi.advanceTimersByTime(9_999);
  expect(written).toEqual(["acme: 100/300 [00:10<00:20, 10.0it/s]\n"]);
  vi.advanceTimersByTime(1);
  expect(written).toHaveLength(2);
});

test("shows the count and the rate if the total is unknown", () => {
  const open = { done: 1_200, failed: 3, total: Number.POSITIVE_INFINITY, elapsedMs: 10_000 };
  expect(formatProgressBar(open, 80)).toBe("1200 [00:10<?, 120it/s, 3 failed]");
});

test("the rate excludes calls from earlier sessions", () => {
  const resumed = { done: 60, failed: 0, resumed: 50, total: 100, elapsedMs: 10_000 };
  expect(formatProgressBar(resumed, 60)).toContain("60/100 [00:10<00:40, 1.0it/s]");
});
