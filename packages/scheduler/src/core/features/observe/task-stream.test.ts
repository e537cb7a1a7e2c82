// Records of runs: selected by number, by time and by count, and never more than a bound.
import { decodeMessage, encodeMessage, taskKey } from "@acme/protocol";
import { describe, expect, it } from "vitest";
import { coreLimits } from "../../limits.js";
import { queryRuns, recordRun, TaskStream } from "./run-records.js";

const finished = (key: string, stop: number) => ({
  op: "task-finished" as const,
  key,
  run_id: 1,
  nbytes: 8,
  type: null,
  typename: "int",
  startstops: [
    new Map<string, unknown>([
      ["action", "compute"],
      ["start", stop - 1],
      ["stop", stop],
    ]),
  ],
  stimulus_id: "s",
});

/** As a client reads them. */
function runs(...asked: Parameters<typeof queryRuns>): Record<string, unknown>[] {
  const read = decodeMessage(encodeMessage(queryRuns(...asked))) as Map<string, unknown>[];
  return read.map((run) => Object.fromEntries(run));
}

function recorded(...stops: number[]): TaskStream {
  const stream = new TaskStream();
  for (const stop of stops)
    recordRun(stream, taskKey(`x-${stop}`), "tcp://w:1", finished(`x-${stop}`, stop));
  return stream;
}

describe("the stream of runs", () => {
  const keys = (query: Parameters<typeof queryRuns>[1]) =>
    runs(recorded(10, 20, 30, 40), query).map(({ key }) => key);

  it("returns the runs that match a query", () => {
    expect(keys({})).toEqual(["x-10", "x-20", "x-30", "x-40"]);
    expect(keys({ startIndex: 3 })).toEqual(["x-40"]);
    expect(keys({ startS: 20, stopS: 40 })).toEqual(["x-20", "x-30"]);
    expect(keys({ count: 1 })).toEqual(["x-40"]);
    expect(keys({ startS: 15, count: 2 })).toEqual(["x-20", "x-30"]);
    expect(keys({ stopS: 35, count: 1 })).toEqual(["x-30"]);
    expect(runs(null, {})).toEqual([]);
  });

  it("reports each run's worker and outcome, without acme-only fields", () => {
    const stream = recorded(10);
    const [run] = runs(stream, {});
    expect(run).toMatchObject({ key: "x-10", worker: "tcp://w:1", status: "OK", typename: "int" });
    expect(run?.startstops).toEqual(finished("x", 10).startstops);
    expect(Object.keys(run ?? {})).not.toContain("run_id");
  });

  it("includes transfer spans and error texts", () => {
    const stream = new TaskStream();
    const spans = [...finished("x", 1).startstops, new Map([["action", "transfer"]])];
    const texts = { exception_text: "ValueError('no')", traceback_text: "line 1" };
    const erred = { op: "task-erred" as const, key: "x", run_id: 1, stimulus_id: "s", ...texts };
    const sent = { ...erred, exception: new Uint8Array(9), traceback: null, startstops: spans };
    recordRun(stream, taskKey("x"), "w", sent);
    const [run] = runs(stream, {});
    expect(run).toMatchObject({ status: "error", cause: "x", startstops: spans, ...texts });
  });

  it("drops the oldest runs without reusing their indices", () => {
    const stream = new TaskStream();
    const { taskStreamLength, taskStreamPart } = coreLimits;
    const many = taskStreamLength + 3 * taskStreamPart + 1;
    const answer = queryRuns(stream, {});
    for (let i = 0; i < many; i++) recordRun(stream, taskKey(`x-${i}`), "w", finished("x", i));
    const kept = runs(stream, {});
    expect(kept.length).toBeGreaterThanOrEqual(taskStreamLength);
    expect(kept.length).toBeLessThanOrEqual(taskStreamLength + taskStreamPart);
    expect(kept.at(0)?.key).toBe(`x-${many - kept.length}`);
    expect(runs(stream, { startIndex: many - 2 }).map(({ key }) => key)).toEqual([
      `x-${many - 2}`,
      `x-${many - 1}`,
    ]);
    expect(decodeMessage(encodeMessage(answer))).toEqual([]);
  });

  it("returns a selection that excludes runs ending later", () => {
    const stream = recorded(10, 20);
    const answer = queryRuns(stream, {});
    for (let i = 0; i < 2 * coreLimits.taskStreamLength; i++) {
      recordRun(stream, taskKey("later"), "w", finished("later", 30));
    }
    const read = decodeMessage(encodeMessage(answer)) as Map<string, unknown>[];
    expect(read.map((run) => run.get("key"))).toEqual(["x-10", "x-20"]);
  });
});
