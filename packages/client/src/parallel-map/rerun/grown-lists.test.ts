// Tests which changes of a list count as appended lines.
import { hash } from "node:crypto";
import { expect, it } from "vitest";
import { isAppendedVersion } from "./grown-lists.js";

it.each([
  ["a\nb\n", "a\nb\nc\n", true],
  ["a\nb", "a\nb\nc\n", true],
  ["a\nb", "a\nbc\n", false],
  ["a\nb\n", "c\na\nb\n", false],
  ["a\nb\n", "a\n", false],
  ["", "a\n", false],
])("detects whether %j has only gained lines in %j", (before, now, expected) => {
  const stamp = { bytes: before.length, mtimeMs: 0, sha256: hash("sha256", before) };
  expect(isAppendedVersion(Buffer.from(now), stamp)).toBe(expected);
});
