// User-supplied text is laid out in terminal columns, and its control sequences have no effect.
import { expect, it } from "vitest";
import { displayWidth, escapeControlChars, tableLines, truncateToWidth } from "./terminal-text.js";

it.each([
  ["\u001b[2J\u001b]0;title\u0007x", "\ufffd[2J\ufffd]0;title\ufffdx"],
  ["a\r\nb\tc", "a b c"],
  ["\u009b31mred", "\ufffd31mred"],
  ["user\u202egnp.exe", "user\ufffdgnp.exe"],
  ["größe 数 👩‍🔬", "größe 数 👩‍🔬"],
])("shows %j without control characters", (text, shown) => {
  expect(escapeControlChars(text)).toBe(shown);
});

it("measures display width, and truncates between characters", () => {
  expect(["abc", "größe", "数学", "👩‍🔬x", "e\u0301"].map(displayWidth)).toEqual([3, 5, 4, 3, 1]);
  expect(truncateToWidth("数学と計算", 5)).toBe("数学…");
  expect(truncateToWidth("abc", 3)).toBe("abc");
  expect(truncateToWidth("abcd", 3)).toBe("ab…");
});

const rows = [
  ["FUNCTION", "DONE", "EACH"],
  ["a_function_with_a_long_name", "10/20", "1.20 s"],
];

it("narrows the first column, then leaves out the last ones", () => {
  expect(tableLines(rows)[1]).toBe("a_function_with_a_long_name  10/20  1.20 s");
  expect(tableLines(rows, 32)).toEqual([
    "FUNCTION           DONE   EACH",
    "a_function_with_…  10/20  1.20 s",
  ]);
  expect(tableLines(rows, 24)[1]).toBe("a_function_with_…  10/20");
  expect(tableLines(rows, 10)[1]).toBe("a_functio…");
});

it("never makes a line wider than the terminal", () => {
  for (let width = 0; width < 60; width++) {
    for (const line of tableLines(rows, width))
      expect(displayWidth(line)).toBeLessThanOrEqual(width);
  }
});
