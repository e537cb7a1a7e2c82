// The line about the calls that warned.
import { expect, test } from "vitest";
import { showWarningsHint } from "./advice.js";
import { WarnedCalls, warningIn } from "./warned-calls.js";

const howToRead = (id: number) => `see ${id}`;

test("counts a call once, and names the most frequent category and its first calls first", () => {
  const warned = new WarnedCalls();
  expect(warned.text(40, howToRead)).toBeUndefined();
  warned.add({ index: 2, categories: ["Rare"] });
  for (const index of [30, 9, 20, 5]) warned.add({ index, categories: ["Slow"] });
  warned.add({ index: 12, categories: ["Rare", "Slow"] });
  warned.add({ index: 13, categories: [] });
  expect(warned.text(40, howToRead)).toBe(
    "6 of 40 calls warned: Slow (calls 5, 9, 12 and 2 more), Rare (calls 2, 12); see 5",
  );
});

test("gives the number of a call that an update has moved", () => {
  const warned = new WarnedCalls();
  warned.add({ index: 0, taskId: 7, categories: ["Slow"] });
  expect(warned.text(1, howToRead, true)).toBe("1 of 1 call warned: Slow (task_id 7); see 7");
});

test("names the options with which a map without files shows the warnings", () => {
  expect(showWarningsHint({ advice: "shell" })).toMatch(/with --output files$/);
  expect(showWarningsHint({})).toMatch(/with verbose: true$/);
  expect(showWarningsHint({ advice: "python", progress: false })).toMatch(
    /with verbose=True and progress=True$/,
  );
  expect(showWarningsHint({ verbose: true })).toMatch(/above$/);
});

test("the text of a warning is its first line in the log", () => {
  const log = "loading\nfit.py:3: Slow: took 3 s: too long\n  warn(text)\nfit.py:4: Slow: again\n";
  expect([warningIn(log, "Slow"), warningIn(log, "Rare")]).toEqual([
    "took 3 s: too long",
    undefined,
  ]);
});
