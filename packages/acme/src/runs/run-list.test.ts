// The table that `acme runs` prints.
import type { ListedRun } from "@acme/map";
import { expect, it } from "vitest";
import { runsText } from "./run-list.js";

it("shows folder, function, state, progress and start, and why a state is unknown", () => {
  const nowMs = new Date(2026, 0, 2, 12, 0, 0).getTime();
  const started = new Date(nowMs - 5 * 60_000).toISOString();
  const base = {
    function: "fit",
    name: "fit",
    cause: null,
    isDetached: false,
    started,
    outdated: null,
    doubtful: null,
    changes: [],
  };
  const unread = { calls: null, done: null, failed: null };
  const finished = { state: "done", calls: 9, done: 9, failed: 0 } as const;
  const runs: ListedRun[] = [
    { ...base, folder: "/a", state: "running", isDetached: true, calls: 9, done: 4, failed: 1 },
    { ...base, folder: "/b", state: "interrupted", calls: null, done: 2, failed: 0 },
    { ...base, folder: "/c", state: "unknown", cause: "EACCES", ...unread },
    { ...base, ...finished, folder: "/d", outdated: 2, doubtful: 1 },
    { ...base, ...finished, folder: "/e", changes: ["too large"] },
  ];
  const lines = runsText(runs, nowMs).trimEnd().split("\n");
  const start = "11:55:00 (5 min ago)";
  expect(lines.map((line) => line.split(/ {2,}/))).toEqual([
    ["FOLDER", "FUNCTION", "STATE", "PROGRESS", "STARTED"],
    ["/a", "fit", "running (detached)", "4/9, 1 failed", start],
    ["/b", "fit", "interrupted", "2/?", start],
    ["/c", "fit", "unknown", "-", start],
    ["/d", "fit", "done", "9/9, 2 outdated, 1 doubtful", start],
    ["/e", "fit", "done", "9/9, not checked", start],
    ["/c: EACCES"],
  ]);
});
