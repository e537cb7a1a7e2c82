// What the user reads when calls failed.
import { inspect } from "node:util";
import { LostDataError } from "@acme/futures";
import { ResultShapeError } from "@acme/runs";
import { expect, test } from "vitest";
import type { MapFailure } from "../errors/map-errors.js";
import { range } from "../inputs/ranges.js";
import { createMapError, failureKind } from "./failure-text.js";

const nowhere = { attempts: 1, worker: "", host: "", jobId: "", logTail: "" };

function failing(indexes: readonly number[], details: Partial<MapFailure> = {}) {
  const failures = indexes.map((index) => {
    const error = new RangeError(`no inverse of ${index}`);
    const args = [index, { big: new Array(1_000).fill("long text") }];
    return { ...nowhere, index, args, error, ...details };
  });
  return createMapError({
    name: "invert",
    count: 20,
    done: 20 - indexes.length,
    failures,
    failedIndexes: indexes,
    resultsContainer: "/data/out/invert.h5",
    resumeHint: "",
  });
}

function failingWith(error: Error): string {
  const failures = [{ ...nowhere, index: 0, args: [1, 2], error }];
  const run = { name: "invert", count: 1, done: 0, failures, failedIndexes: [0] };
  return createMapError({ ...run, resultsContainer: undefined, resumeHint: "" }).message;
}

test("shows counts, arguments, and the function's own error with its stack", () => {
  const error = failing([3]);
  expect(error.code).toBe("MAP_FAILED");
  expect(error.message).toMatch(
    /^1 of 20 calls of invert failed \(the other 19 are done; container/,
  );
  expect(error.message).toContain("call 3, invert(3, { big: [");
  expect(error.message).toMatch(/RangeError: no inverse of 3\n {6,}at /);
  expect(error.failures[0]?.args[0]).toBe(3);
  expect(error.cause).toBeInstanceOf(RangeError);
});

test("shows only the first few of many failures", () => {
  const error = failing(range(20));
  expect(error.message).toMatch(/^20 of 20 calls of invert failed\n/);
  expect(error.message.match(/^call \d+,/gm)).toHaveLength(5);
  expect(error.message).toContain("… and 15 more: see failures and failedIndexes");
  expect(error.failedIndexes).toHaveLength(20);
  const longest = Math.max(...error.message.split("\n").map((line) => line.length));
  expect(longest).toBeLessThan(400);
});

test("shows an error that many calls share only once", () => {
  const error = new Error("fit cannot be started on n7: it is in no folder of PATH");
  const { message } = failing(range(20), { error });
  expect(message.match(/in no folder of PATH/g)).toHaveLength(1);
  expect(message).toMatch(/\n {2}20 times: calls 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, …$/);
});

test("counts equal failures even if they are not kept, or differ only in the call", () => {
  const error = new Error("no license");
  const failures = range(100).map((index) => ({ ...nowhere, index, args: [index], error }));
  const shape = (index: number) => new ResultShapeError(index, "[4, 4]", "[15]");
  const refused = [200, 201].map((i) => ({ ...nowhere, index: i, args: [i], error: shape(i) }));
  const all = [...failures, ...refused];
  const { message } = createMapError({
    name: "fit",
    count: 1_000,
    done: 0,
    failures: all,
    failedIndexes: range(1_000),
    failuresOfKind: new Map([[failureKind(failures[0]!), 998]]),
    resultsContainer: undefined,
    resumeHint: "",
  });
  expect(message.match(/^call \d+,/gm)).toEqual(["call 0,", "call 200,"]);
  expect(message).toContain("\n  998 times: calls 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, …");
  expect(message).toContain("\n  2 times: calls 200, 201");
  expect(message).not.toContain("… and");
});

test("an uncaught error prints a short message", () => {
  const error = failing(range(20));
  expect(error.failures).toHaveLength(20);
  const printed = inspect(error);
  expect(printed).toContain("20 of 20 calls of invert failed");
  expect(printed.match(/no inverse of 7/g)).toBeNull();
});

test("omits the stack of acme's own errors", () => {
  const message = failingWith(new LostDataError("invert-0", "all its holders left"));
  expect(message).toMatch(/LostDataError: the value of invert-0 .* retry\(\)$/);
});

test("the stack ends where the function was called", () => {
  const error = new Error("boom");
  error.stack = [
    "Error: boom",
    "    at invert (file:///home/ada/tasks.js:3:9)",
    "    at callOnce (file:///x/client/dist/bundle/part-CCEHOZLC.js:19:25)",
    "    at runEach (file:///x/client/dist/bundle/part-CCEHOZLC.js:12:20)",
  ].join("\n");
  const message = failingWith(error);
  expect(message).toMatch(/call 0, invert\(1, 2\):\n {2}Error: boom\n {6}at invert \(.*:3:9\)$/);
});

test("shows a failed call's attempts, location and last output", () => {
  const details = { attempts: 3, worker: "tls://10.0.0.7:4001", host: "n7", jobId: "815_2" };
  const { message } = failing([3], { ...details, logTail: "step 1\nstep 2" });
  expect(message).toContain(" 3 attempts, on n7, job 815_2:\n");
  expect(message).toMatch(/\n {2}last output:\n {4}step 1\n {4}step 2/);
});

test("Python exceptions that wrap different errors are different kinds of failure", () => {
  const during = "During handling of the above exception, another exception occurred:";
  const kind = (inner: string) => {
    const stack = `Traceback (most recent call last):\n  File "a.py"\n${inner}\n\n${during}\n\nRuntimeError: no model`;
    const fields = { name: "RuntimeError", pythonType: "builtins.RuntimeError", stack };
    const error = Object.assign(new Error("no model"), fields);
    return failureKind({ ...nowhere, index: 0, args: [], error });
  };
  expect(kind("KeyError: 'a'")).toBe(kind("KeyError: 'b'"));
  expect(kind("KeyError: 'a'")).not.toBe(kind("OSError: 'a'"));
  const group = "  | ExceptionGroup: all\n  +-+------- 1 -------\n    | ";
  expect(kind(`${group}KeyError`)).not.toBe(kind(`${group}OSError`));
});
