// What has to be so under every cluster manager of Spark, as tests of the file that calls this.
// Must not know what is special about any of them.
import { Client, SparkCluster } from "@acme/acme";
import { beforeAll, it } from "vitest";
import {
  computesAsLocally,
  endsWithProgram,
  executor,
  infersAsLocally,
  reportsLostDriver,
  reportsMissingNode,
  scalesUpAndDown,
  survives,
  worker,
} from "../spark/contract.js";
import { type SparkPlace, sparkMs } from "../spark/place.js";

const nWorkers = 2;

/**
 * All but the last of them on one cluster, since an application takes its time to start.
 *
 * @returns the place, for more tests there
 */
export function itHoldsOnSpark(start: () => Promise<SparkPlace>): () => SparkPlace {
  let place: SparkPlace;
  let cluster: SparkCluster;
  let client: Client;
  beforeAll(async () => {
    place = await start();
    cluster = await SparkCluster.start({ ...place.options, nWorkers });
    client = await Client.connect(cluster);
    return async () => {
      await client.close();
      await cluster.close();
    };
  }, 2 * sparkMs);

  const onCluster = {
    "gives the same results as a local cluster": computesAsLocally,
    "gives the same inference as a local backend": infersAsLocally,
    "replaces a lost executor": survives(executor),
    "replaces a lost worker": survives(worker),
    "grows and shrinks": scalesUpAndDown,
    "reports a lost Spark driver": reportsLostDriver,
  };
  for (const [title, holds] of Object.entries(onCluster)) {
    it(title, { timeout: sparkMs }, async () => {
      await cluster.waitForWorkers(cluster.nWorkers, { timeoutMs: sparkMs });
      await holds(cluster, client);
    });
  }
  it("the cluster shuts down with its program", { timeout: sparkMs }, () => endsWithProgram(place));
  it("gives advice if Node is missing", { timeout: sparkMs }, () => reportsMissingNode(place));
  return () => place;
}
