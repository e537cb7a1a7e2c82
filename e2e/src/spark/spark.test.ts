// The short way through a cluster on Spark: two executors on this machine, maps, and the end.
// Inference and losses are tried on each version of Spark (systems/spark-cases.ts).
import { beforeEach, it } from "vitest";
import { computesAsLocally, withWorkers } from "./contract.js";
import { localPlace, needSpark, sparkMs } from "./place.js";

beforeEach(needSpark);

it("computes what a local cluster does", { timeout: 2 * sparkMs }, () =>
  withWorkers(localPlace, localPlace.most, computesAsLocally),
);
