// The short way through a cluster on Spark: two executors on this machine, maps, and the end.
// Inference and losses are tried on each version of Spark (systems/spark-cases.ts).
import { beforeEach, it } from "vitest";
import { computesAsLocally, runsUnderSubmit, withWorkers } from "./contract.js";
import { localPlace, needSpark, sparkMs } from "./place.js";

beforeEach(needSpark);
const options = { timeout: 2 * sparkMs };

it("computes what a local cluster does", options, () =>
  withWorkers(localPlace, localPlace.most, computesAsLocally),
);

it("runs programs of spark-submit", options, () => runsUnderSubmit(localPlace));
