// Whether a list has only gained lines, and whether a new file comes last for a script.
import { hash } from "node:crypto";
import { expect, test } from "vitest";
import { linesOfPrefix, nameOrder } from "./list-facts.js";

test.each([
  ["a\nb\n", "a\nb\nc\n", 2],
  ["a\nb", "a\nb\nc", 2],
  ["a\nb", "a\nbc\n", undefined],
  ["a\nb\n", "a\nc\nb\n", undefined],
  ["a\nb\n", "A\nb\nc\n", undefined],
  ["a\nb\n", "a\n", undefined],
  ["", "a\n", undefined],
])("the list %j, which becomes %j", (before, now, lines) => {
  const stamp = { bytes: before.length, mtimeMs: 0, sha256: hash("sha256", before) };
  expect(linesOfPrefix(Buffer.from(now), stamp)).toBe(lines);
});

test.each([
  ["F=(*.fq); samtools sort -n x", "C", "s2", "s10", true],
  ["F=(*.fq)", "C", "s10", "s9", false],
  ["F=(*.fq)", "C.UTF-8", "a", "B", true],
  ["F=(*.fq)", "en_US.UTF-8", "a", "B", false],
  ["F=(*.fq)", "en_US.UTF-8", "c", "B", true],
  ["F=($(ls -1v *.fq))", "C", "s10", "s9", true],
  ["find . | sort -V", "C", "s10", "s9", true],
  ["ls -1 -t *.fq", "C", "b", "a", false],
  ["ls *.fq | sort -r", "C", "b", "a", false],
])("%s with LANG=%s: whether %s comes after %s", (script, LANG, name, other, isAfter) => {
  expect(nameOrder(script, { LANG })(name, other)).toBe(isAfter);
});
