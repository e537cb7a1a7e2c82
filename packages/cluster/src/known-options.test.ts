// A local cluster rejects unknown options before anything is started.
import { expect, test } from "vitest";
import { LocalCluster, type LocalClusterOptions } from "./local-cluster.js";

test.each([
  [{ nWorker: 1 }, /^nWorker: there is no such option, perhaps nWorkers; there are nWorkers, /],
  [{ workers: "x" }, /^workers: .*, perhaps nWorkers;/],
  [{ python: { workers: 1, exectable: "python3" } }, /^python\.exectable: .*, perhaps executable;/],
])("%j is refused", async (options, message) => {
  const start = LocalCluster.start(options as LocalClusterOptions);
  await expect(start).rejects.toMatchObject({
    code: "LOCAL_CLUSTER",
    message: expect.stringMatching(message),
  });
});
