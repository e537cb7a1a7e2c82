// A short test of a cluster on Spark: two local executors, maps, and shutdown.
// systems/spark-cases.ts tests inference and losses on each version of Spark.
import { beforeEach, it } from "vitest";
import { computesAsLocally, withWorkers } from "./contract.js";
import { localPlace, needSpark, sparkMs } from "./place.js";

// The first run on a machine installs PySpark, which can take longer than the default limit of a hook.
beforeEach(needSpark, sparkMs);

it("a Spark cluster gives the same results as a local one", { timeout: 2 * sparkMs }, () =>
  withWorkers(localPlace, localPlace.most, computesAsLocally),
);
