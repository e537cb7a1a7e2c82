// Failures of tasks and of calls in one list, each once, and kinds with true counts.
import { expect, it } from "vitest";
import { countFailures, groupByKind, listIncidents, matchesSearch } from "./incidents.js";

const failure = (row: number, more = {}) => ({
  atMs: 1000 * row,
  key: `parse-${row}`,
  function: "parse",
  worker: "tcp://w1",
  error: `ValueError: row ${row} of "/data/run ${row}/a.csv" is empty`,
  traceback: "",
  arguments: `${row}`,
  ...more,
});
const call = (index: number) => ({
  index,
  atMs: 100 + index,
  attempt: 1,
  error: `Error: sample ${index} is bad`,
  traceback: "",
  inputs: `${index}`,
  worker: "tcp://w2",
  output: "hm",
  log: null,
});
const map = {
  id: "m",
  name: "align",
  state: "failed" as const,
  calls: 100,
  done: 63,
  failed: 37,
  reused: 0,
  callMs: null,
  hasProfile: true,
  startedMs: 0,
  endedMs: 9,
  folder: null,
  container: null,
  reportCommand: null,
  failures: [call(8), call(3)],
  kinds: [
    { kind: "Error: sample … is bad", count: 36, firstMs: 110, lastMs: 900 },
    { kind: "TypeError: x", count: 1, firstMs: 500, lastMs: 500 },
  ],
};

it("numbers failures from the start, even if older ones were dropped", () => {
  const tasks = { count: 12, failures: [failure(9), failure(8)] };
  const all = listIncidents(tasks, [map]);
  expect(all.map(({ number, name }) => [number, name])).toEqual([
    [11, "parse-8"],
    [12, "parse-9"],
    [13, "call 8"],
    [14, "call 3"],
  ]);
  expect(countFailures(tasks, [map])).toEqual({ tasks: 12, calls: 37 });
});

it("groups errors that differ only in numbers, paths and quoted names", () => {
  const odd = failure(5, { error: "KeyError: x" });
  const tasks = { count: 3, failures: [odd, failure(2), failure(1)] };
  const kinds = groupByKind(listIncidents(tasks, [map]), [map]);
  expect(kinds.map(({ count, function: name, error }) => [count, name, error])).toEqual([
    [36, "align", "Error: sample … is bad"],
    [2, "parse", 'ValueError: row … of "…" is empty'],
    [1, "parse", "KeyError: x"],
    [1, "align", "TypeError: x"],
  ]);
});

it("distinguishes messages that Python puts in quotes", () => {
  const errors = [
    "ValueError('row 1 is bad')",
    "ValueError('no rows')",
    "ValueError('row 2 is bad')",
  ];
  const failures = errors.map((error, i) => failure(i, { error }));
  const kinds = groupByKind(listIncidents({ count: 3, failures }, []), []);
  expect(kinds.map(({ count, error }) => [count, error])).toEqual([
    [2, "ValueError: row … is bad"],
    [1, "ValueError('no rows')"],
  ]);
});

it("lists all calls that the scheduler keeps, and counts those of maps that it has forgotten", () => {
  const calls = [{ map: "m", failures: [call(8), call(3), call(50)] }];
  const tasks = { count: 0, failures: [], callCount: 40, calls };
  expect(countFailures(tasks, [map])).toEqual({ tasks: 0, calls: 40 });
  expect(listIncidents(tasks, [map]).map((one) => one.arguments)).toEqual(["8", "3", "50"]);
});

it("knows the first and last time of a kind, also beyond the calls that are kept", () => {
  const kinds = groupByKind(listIncidents({ count: 0, failures: [] }, [map]), [map]);
  expect(kinds).toMatchObject([
    { firstMs: 103, lastMs: 900 },
    { firstMs: 500, lastMs: 500 },
  ]);
});

it("finds failures by any of their texts", () => {
  const [first, , third] = listIncidents({ count: 1, failures: [failure(1)] }, [map]);
  const found = [
    matchesSearch(first!, " ROW 1 "),
    matchesSearch(first!, "W2"),
    matchesSearch(third!, "HM"),
  ];
  expect(found).toEqual([true, false, true]);
});
