// The short way through a cluster on Spark: two executors on this machine, maps, Bayesian inference, and
// the end. Losses are tried on each version of Spark (systems/spark-cases.ts).
import { beforeEach, it } from "vitest";
import { computesAsLocally, infersAsLocally, runsUnderSubmit, withWorkers } from "./contract.js";
import { localPlace, needSpark, sparkMs } from "./place.js";

beforeEach(needSpark);
const options = { timeout: 2 * sparkMs };

it("computes and infers what a local cluster does", options, () =>
  withWorkers(localPlace, localPlace.most, async (cluster, client) => {
    await computesAsLocally(cluster, client);
    await infersAsLocally(cluster, client);
  }),
);

it("runs programs of spark-submit", options, () => runsUnderSubmit(localPlace));
