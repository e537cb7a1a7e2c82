// The short way through a cluster on Spark: two executors on this machine, maps, Bayesian inference, a
// loss, and the end. All other losses are tried on each version of Spark (systems/spark-cases.ts).
import { beforeEach, it } from "vitest";
import {
  computesAsLocally,
  infersAsLocally,
  runsUnderSubmit,
  survives,
  withWorkers,
  worker,
} from "./contract.js";
import { localPlace, needSpark, sparkMs } from "./place.js";

beforeEach(needSpark);
const options = { timeout: 2 * sparkMs };

it("computes and infers what a local cluster does, and replaces a lost worker", options, () =>
  withWorkers(localPlace, localPlace.most, async (cluster, client) => {
    await computesAsLocally(cluster, client);
    await infersAsLocally(cluster, client);
    await survives(worker)(cluster, client);
  }),
);

it("runs programs of spark-submit", options, () => runsUnderSubmit(localPlace));
