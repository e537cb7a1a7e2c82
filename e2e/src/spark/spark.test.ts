// The short way through a cluster on Spark: two executors on this machine, maps, and the end.
// Inference and losses are tried on each version of Spark (systems/spark-cases.ts).
import { beforeEach, it } from "vitest";
import { computesAsLocally, withWorkers } from "./contract.js";
import { localPlace, needSpark, sparkMs } from "./place.js";

// The first run on a machine installs PySpark, which can take longer than the default limit of a hook.
beforeEach(needSpark, sparkMs);

it("computes what a local cluster does", { timeout: 2 * sparkMs }, () =>
  withWorkers(localPlace, localPlace.most, computesAsLocally),
);
