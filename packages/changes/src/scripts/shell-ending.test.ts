// Which last commands of a batch script hide a failure.
import { expect, it } from "vitest";
import { findMaskingCommand } from "./shell-ending.js";

it.each([
  ["fit\necho done", "echo"],
  ["fit; echo 'a > b'", "echo"],
  ["fit | tee log", "tee"],
  ["set -eu\nfit\necho done", undefined],
  ["echo start\nfit", undefined],
  ["echo start\nfit \\\n  date", undefined],
  ["fit\necho $x > out", undefined],
])("%j ends with %s", (body, expected) => {
  expect(findMaskingCommand(`#!/bin/bash\n${body}\n`)).toBe(expected);
});
