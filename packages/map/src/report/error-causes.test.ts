// The causes of errors from JavaScript and from Python's tracebacks.
import { errorKind, withCauses } from "@acme/protocol/dashboard";
import { expect, test } from "vitest";
import { causeText, tracebackErrors } from "./error-causes.js";

const raised = (error: string) =>
  `Traceback (most recent call last):\n  File "a.py", line 1, in f\n    | b\n${error}`;
const from = "\n\nThe above exception was the direct cause of the following exception:\n\n";
const during = "\n\nDuring handling of the above exception, another exception occurred:\n\n";

test("lists a traceback's causes and contexts, the direct one first", () => {
  const chain = `KeyError${during}${raised("OSError: a\nb")}${from}${raised("RuntimeError: c")}`;
  expect(tracebackErrors(chain)).toEqual({
    error: "RuntimeError: c",
    cause: "OSError: a b\nKeyError",
  });
  expect(tracebackErrors(raised("KeyError: 1")).cause).toBeUndefined();
});

test("the members of a group count as causes", () => {
  const group = `  + Exception Group Traceback (most recent call last):
  |   File "a.py", line 1, in f
  | ExceptionGroup: all (2 sub-exceptions)
  +-+---------------- 1 ----------------
    | Traceback (most recent call last):
    |   File "a.py", line 2, in g
    | ValueError: a
    +---------------- 2 ----------------
    | OSError: b
    +------------------------------------`;
  expect(tracebackErrors(group).cause).toBe("ValueError: a\nOSError: b");
  expect(causeText(new AggregateError([new TypeError("a"), 7]))).toBe("TypeError: a\n7");
});

test("a long chain keeps its original error, and a cycle ends", () => {
  const root = new Error("root");
  const chain = [1, 2, 3, 4, 5, 6, 7].reduce((cause, n) => new Error(`${n}`, { cause }), root);
  root.cause = chain;
  const text = causeText(chain);
  expect(text).toBe("Error: 6\nError: 5\nError: 4\nError: 3\nError: root");
  expect(causeText({ cause: text })).toBe(text);
});

test("the dashboard's kinds differ by cause, but not by its values", () => {
  expect(errorKind(withCauses("Error: no fit\nat all", "OSError: disk 7\nKeyError: 'a'"))).toBe(
    "Error: no fit; caused by OSError: disk …; caused by KeyError: '…'",
  );
});
