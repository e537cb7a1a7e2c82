// The table beside the flame graph: time of functions themselves, and with what they call.
import type { ProfileNode } from "@acme/protocol/dashboard";
import { expect, it } from "vitest";
import { formatLocation, hottestFunctions } from "./hottest.js";

const call = (name: string, value: number, children: ProfileNode[] = []): ProfileNode => {
  return { name, file: "/x/a.ts", line: 7, value, children };
};

it("sums calls from all callers, and counts recursive calls once", () => {
  const walk = call("walk", 60, [call("walk", 50, [call("read", 20)]), call("read", 5)]);
  const root = { name: "", file: "", line: 0, value: 100, children: [walk, call("read", 40)] };
  const place = "a.ts:7";
  expect(hottestFunctions(root)).toEqual([
    { name: "read", place, own: 65, whole: 65 },
    { name: "walk", place, own: 35, whole: 60 },
  ]);
});

it("formats locations without folders, and as empty without a file", () => {
  expect(formatLocation({ file: "C:\\x\\a.ts", line: 0 })).toBe("a.ts");
  expect(formatLocation({ file: "", line: 3 })).toBe("");
});
