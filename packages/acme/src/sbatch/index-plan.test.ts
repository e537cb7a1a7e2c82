// Which indices a run has after its script's `#SBATCH --array` line was edited, or overridden by the command line.
import { expect, test } from "vitest";
import { parseArray } from "./directive-values.js";
import { mergeIndices } from "./index-plan.js";

const scriptWith = (line: string) => `#!/bin/sh\n${line && `#SBATCH --array=${line}`}\ntrue\n`;

test.each([
  // The run's indices, the earlier line, the new line, the command line, and what is removed.
  ["1-3", "1-3", "1-2", "", [3]],
  ["1-3", "1-3%2", "1-2%5", "", [3]],
  ["1-3", "1-3%2", "1-3%1", "", []],
  ["0-8:2", "0-8:2", "0-4:2", "", [6, 8]],
  ["1-4", "1-4", "1-4:2", "", [2, 4]],
  ["1-4", "1-4", "2,4", "", [1, 3]],
  ["1-4", "1-4", "1-2,4-5", "", [3]],
  ["1-4", "3-4", "1-3", "", [4]],
  ["1-5", "1-3", "1-2", "", [3]],
  ["1-2", "1-9", "1-4", "", []],
  ["1-4", "1-4", "1-2", "3", [4]],
  ["1-3", "1-3", "4-6", "", []],
  ["1-3", "1-3", "3-6", "", []],
  ["1-6", "1-3", "3-6", "", []],
  ["4-6", "4-6", "1-4", "", []],
  ["1-6", "4-6", "1-3", "", []],
  ["1-3", "1-3", "1-3", "1-2", []],
  ["1-3", "", "1-2", "", []],
  ["1-3", "1-3", "", "1-2", []],
  ["1-3", "1-N", "1-N", "1-2", []],
])("run %s, line %s to %s, --array=%s", (run, before, now, typed, removed) => {
  const array = parseArray(typed || now);
  const earlier = { indices: parseArray(run).indices, text: scriptWith(before) };
  const all = new Set([...earlier.indices, ...array.indices]);
  expect(mergeIndices({ array, dependsOnRange: false, text: scriptWith(now) }, earlier)).toEqual({
    indices: [...all].filter((index) => !(removed as number[]).includes(index)).sort(),
    removed,
  });
});
