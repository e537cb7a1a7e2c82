// The cluster that a map gets by itself in a program that was handed to `spark-submit`: registered when this
// package is imported. How workers are started is not known here.
import type { ClusterProvider, ProvideOptions } from "@acme/client";
import { standardError } from "@acme/runtime";
import { awaitWorkers } from "../sites/await-workers.js";
import { mostUnasked } from "../sites/slurm-provider.js";
import { StatusLine } from "../sites/status-line.js";
import { isUnderSpark } from "./launch-spark.js";
import { SparkCluster } from "./spark-cluster.js";

/** Until it is said that it goes on with those that are there. */
const waitMs = 60_000;

export const sparkProvider: ClusterProvider = {
  name: "spark",
  title: "Spark executors",

  isAvailable: isUnderSpark,
  startedProgram: isUnderSpark,

  async start({ isQuiet = false, signal, setupTimeout, ...wish }: ProvideOptions) {
    const { workers, calls = 2, memPerWorker: memory, host } = wish;
    const line = new StatusLine("acme", isQuiet ? { write: () => true } : standardError, "Spark");
    const network = { host, interface: wish.interface };
    const cluster = await SparkCluster.start({ nWorkers: workers, memory, ...network });
    try {
      // Neither the program nor spark-submit has said how many.
      if (cluster.nWorkers === 0) await cluster.scale(Math.max(1, Math.min(calls, mostUnasked)));
      const timeoutMs = setupTimeout === undefined ? waitMs : setupTimeout * 1_000;
      const waitsOn = setupTimeout === undefined;
      // Nobody is at the terminal of an application.
      const rest = { atLeast: 1, answerMs: 0, ask: null };
      await awaitWorkers(cluster, line, { ...rest, timeoutMs, waitsOn, signal });
      return cluster;
    } catch (error) {
      await cluster.close();
      throw error;
    }
  },
};
