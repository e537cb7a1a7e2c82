// Which files become outputs after calls that were not observed.
import { expect, test } from "vitest";
import type { RevisionRecord } from "../model/dependency.js";
import { Observations } from "../model/observations.js";
import { linesAfterCalls } from "./ended-calls.js";

const madeAt = (ms: number) => ({ bytes: 1, mtimeMs: ms, ctimeMs: ms, bornMs: ms });

/** The paths that become outputs of a revision whose calls are not observed, and that has no snapshot. */
function outputsAfter(startedMs: number | undefined): string[] {
  const revision: RevisionRecord = { revision: 0, settings: [], gap: "observation is off" };
  const lines = linesAfterCalls({
    revisions: new Map([[0, revision]]),
    startedMs,
    observations: new Observations(),
    revision: 0,
    cwd: "/study",
    untilMs: 3_000,
    listing: () =>
      new Map([
        ["/study/input.csv", madeAt(1_000)],
        ["/study/new.csv", madeAt(2_500)],
      ]),
    isDeclared: () => false,
    lists: new Set(),
  });
  return lines.flatMap((line) => ("outputs" in line && line.outputs?.map(([path]) => path)) || []);
}

test("the files that are newer than the start of unobserved calls are their outputs", () => {
  expect(outputsAfter(2_000)).toEqual(["/study/new.csv"]);
});

test("a map that was killed before its first call has made no file", () => {
  expect(outputsAfter(undefined)).toEqual([]);
});
