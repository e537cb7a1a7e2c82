// Which clusters a map starts for calls of different sizes, and how they share its workers.

import { workerOverheadBytes } from "@acme/futures";
import { expect, it } from "vitest";
import type { CallRequests } from "../../inputs/call-requests.js";
import { repeatInputs } from "../../inputs/inputs.js";
import type { MapDefinition } from "../../options/compute-options.js";
import { dispatchLimits } from "../limits.js";
import { jobGroups } from "./job-groups.js";
import { describeLargestCalls, nextLimits, shareWorkers, sizeClasses } from "./size-classes.js";

function fit() {}

function planOf(
  gigabytes: readonly number[],
  options: MapDefinition["options"] = {},
): MapDefinition {
  const requests = { memPerCall: { values: gigabytes.map((count) => count * 1e9) } };
  return { fn: fit, inputs: { ...repeatInputs(gigabytes.length, fit, []), requests }, options };
}

const summary = (groups: ReturnType<typeof jobGroups>) =>
  groups.map(({ suffix, clusterRequest: { needs, workers, calls } }) => {
    return [suffix, ((needs?.memoryBytes ?? 0) - workerOverheadBytes) / 1e9, workers, calls];
  });

it("has one group, named after the function, for calls of one size", () => {
  const definition = { fn: fit, inputs: repeatInputs(5, fit, []), options: { nWorkers: 2 } };
  expect(jobGroups(definition, new Set([3]))).toMatchObject([
    { suffix: "", clusterRequest: { jobName: "fit", workers: 2, calls: 4 } },
  ]);
});

it("keeps the names and sizes of groups, whichever calls are left", () => {
  const definition = planOf([30, 1, 1, 7, 1, 1, 8], { nWorkers: 4 });
  expect(summary(jobGroups(definition))).toEqual([
    ["", 1, 2, 4],
    ["-size2", 8, 1, 2],
    ["-size3", 30, 1, 1],
  ]);
  expect(summary(jobGroups(definition, new Set([1, 2, 4, 5, 6])))).toEqual([
    ["", 1, 0, 0],
    ["-size2", 8, 1, 1],
    ["-size3", 30, 1, 1],
  ]);
});

it.each([{ local: true }, { allocation: true }, { stopClient: false }])(
  "sizes one cluster for the largest call that is left with %j",
  (options) => {
    const groups = jobGroups(planOf([30, 1, 8], options), new Set([0]));
    expect(summary(groups)).toEqual([["", 8, undefined, 2]]);
  },
);

it("sorts many sizes into a few that cover their calls, and gives GPUs only to calls that need some", () => {
  const column = (of: (index: number) => number) => ({
    values: Array.from({ length: 500 }, (_, index) => of(index)),
  });
  const requests = {
    memPerCall: column((index) => 1e8 * (index + 1)),
    cpusPerCall: column((index) => 1 + (index % 17)),
    gpusPerCall: column((index) => index % 3),
  } satisfies CallRequests;
  const classes = sizeClasses(requests, 500);
  expect(classes).toHaveLength(dispatchLimits.jobSizes);
  expect(new Set(classes.flatMap(({ indexes }) => indexes)).size).toBe(500);
  for (const { request, indexes } of classes) {
    for (const name of ["memPerCall", "cpusPerCall", "gpusPerCall"] as const) {
      expect(request[name]).toBe(Math.max(...indexes.map((at) => requests[name].values[at] ?? 0)));
    }
    expect(indexes.every((at) => (at % 3 === 0) === (request.gpusPerCall === 0))).toBe(true);
  }
});

it.each([
  [10, [1000, 1, 1], [8, 1, 1]],
  [6, [200, 100], [4, 2]],
  [2, [5, 0, 5, 5], [1, 0, 1, 0]],
  [100, [2, 3], [2, 3]],
])("shares %i workers among %j calls as %j", (total, calls, shares) => {
  expect(shareWorkers(total, calls)).toEqual(shares);
});

it("names the calls that decide the size of a job", () => {
  const requests = {
    memPerCall: { values: [1e9, 64e9, 2e9], column: "mem" },
    cpusPerCall: { values: [8, 1, 1], column: "cpus", rows: [7, 7, 8] },
  };
  expect(describeLargestCalls(requests, [0, 1, 2])).toBe("row 7 (8 CPUs) and row 2 (64 GB)");
});

const load = (calls: number, workers: number, limit: number) => ({ calls, workers, limit });

it.each([
  ["takes one worker for a size without any", [load(99, 4, 4), load(9, 0, 0)], [3, 0]],
  ["hands it on once it has left", [load(99, 3, 3), load(9, 0, 0)], [3, 1]],
  ["moves no worker that has calls left", [load(5, 3, 3), load(900, 1, 1)], [3, 1]],
  ["moves those of a size that is done", [load(0, 1, 3), load(900, 1, 1)], [0, 3]],
  ["leaves limits alone that nobody needs", [load(1, 3, 3), load(1, 1, 1)], [3, 1]],
  ["corrects a total that is too high", [load(9, 4, 4), load(9, 1, 1)], [3, 1]],
])("%s", (_, loads, limits) => {
  expect(nextLimits(4, loads)).toEqual(limits);
});

it("treats the begin time of a resumed run as past if calls have already run", () => {
  const definition = { ...planOf([1, 8]), delayedStart: { hasCome: false } };
  const starts = (keepsJobOptions: boolean, done: number[]) =>
    jobGroups({ ...definition, keepsJobOptions }, new Set(done)).map(
      ({ clusterRequest }) => clusterRequest.delayedStart,
    );
  expect(starts(true, [0])).toEqual([{ hasCome: true }, { hasCome: true }]);
  for (const start of [...starts(true, []), ...starts(false, [0])])
    expect(start).toBe(definition.delayedStart);
});
