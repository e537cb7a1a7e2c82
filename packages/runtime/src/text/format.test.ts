// Quoting against a real shell; sizes, clocks and bars at their edges.
import { execFileSync } from "node:child_process";
import { expect, it } from "vitest";
import { barText, formatBytes, formatClock, shellQuote } from "./format.js";

it("quotes words so that a shell gives them back unchanged", () => {
  const words = ["plain/a-b.c", "", "it's", "two words", '$HOME `id` "x" \\', "a\nb", "*", "~"];
  const line = `printf '%s|' ${words.map(shellQuote).join(" ")}`;
  expect(execFileSync("sh", ["-c", line], { encoding: "utf8" })).toBe(`${words.join("|")}|`);
  expect(shellQuote("plain/a-b.c")).toBe("plain/a-b.c");
});

it("prints short sizes with one decimal below ten", () => {
  const sizes = [0, 1023, 1024, 10_200, 3.2 * 2 ** 30].map((bytes) => formatBytes(bytes, "short"));
  expect(sizes).toEqual(["0 B", "1023 B", "1.0 KiB", "10 KiB", "3.2 GiB"]);
});

it("shows hours only when there are any, and a full bar only at the end", () => {
  expect([106, 3_599, 3_723].map(formatClock)).toEqual(["01:46", "59:59", "1:02:03"]);
  expect([0, 0.99, 1].map((share) => barText(share, 4, "."))).toEqual(["....", "###.", "####"]);
});
