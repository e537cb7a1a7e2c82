// What is left of the output of progress bars.
import { expect, test } from "vitest";
import { asOnTerminal } from "./terminal-output.js";

test.each([
  ["a bar", "start\n\r 0%|  |\r\x1b[32m100%|##|\x1b[0m\nend\n", "start\n100%|##|\nend\n"],
  ["a bar that ends in a return", "1/2\r2/2\r", "2/2"],
  ["Windows' line ends", "a\r\nb\r\n", "a\nb\n"],
  ["an erased line", "loading data\r\x1b[Kdone\x1b[?25h", "done"],
  ["nested bars", "\router 0\n\rinner 0\x1b[A\n\rinner 9\x1b[A\router 1\n", "outer 1\ninner 9"],
  ["backspaces", "1/9\b\b\b9/9", "9/9"],
  ["a link", "\x1b]8;;file:///a\x1b\\name\x1b]8;;\x07\x1b(B", "name"],
  ["moves beyond the text", "a\x1b[999999999B\x1b[999999999Gb", "ab"],
])("%s", (_, printed, shown) => expect(asOnTerminal(printed)).toBe(shown));
