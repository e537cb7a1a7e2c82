// How a script's partition reaches its jobs when it names clusters.
import { expect, it } from "vitest";
import { hasSeveralClusters, slurmOptions } from "./resources.js";

it.each([
  ["a", false],
  ["allegro", false],
  ["a,b", true],
  ["all", true],
])("looks up the partition only if --clusters=%s is one cluster", (clusters, isSeveral) => {
  const directives = new Map(Object.entries({ clusters, partition: "far" }));
  const { partition, jobOptions } = slurmOptions(directives);
  expect(hasSeveralClusters(directives)).toBe(isSeveral);
  expect(partition).toBe(isSeveral ? undefined : "far");
  expect(jobOptions?.includes("--partition=far")).toBe(isSeveral);
});
