// The provider that starts a Spark cluster for a map in a program launched by `spark-submit`. It is
// registered when this package is imported.
import type { ClusterProvider, ProvideOptions } from "@acme/futures";
import { standardError } from "@acme/runtime";
import { awaitFirstWorker, jobOptionsFor } from "../sites/map-jobs.js";
import { StatusLine } from "../sites/status-line.js";
import { isUnderSpark } from "./launch-spark.js";
import { SparkCluster } from "./spark-cluster.js";

export const sparkProvider: ClusterProvider = {
  name: "spark",
  title: "Spark executors",

  isAvailable: isUnderSpark,
  startedProgram: isUnderSpark,

  async start(request: ProvideOptions) {
    const { workers: nWorkers, needs, memPerWorker, host, isQuiet } = request;
    const line = new StatusLine("acme", isQuiet ? { write: () => true } : standardError, "Spark");
    const { walltime, account, jobScriptPrologue, gpus } = jobOptionsFor("spark", request).options;
    if ((walltime ?? account ?? request.jobOptions) !== undefined) {
      line.print("warning: walltime, account and job options have no effect on Spark");
    }
    const size = { nWorkers, cores: needs?.cpus, memory: needs?.memoryBytes ?? memPerWorker };
    const cluster = await SparkCluster.start({
      ...size,
      jobScriptPrologue,
      gpus,
      host,
      interface: request.interface,
    });
    return awaitFirstWorker(cluster, line, request);
  },
};
