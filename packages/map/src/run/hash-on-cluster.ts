// Hashes large input files on workers, for the plan of an update. The calls are not known yet, so this starts
// a temporary cluster unless one already exists.
import type { HashFiles } from "@acme/changes";
import { withClient } from "../dispatch/map-client.js";
import { toClusterRequest } from "../options/cluster-options.js";
import type { MapDefinition } from "../options/compute-options.js";
import type { RunPrinter } from "../report/run-printer.js";
import { hashOnWorkers } from "../rerun/hash-files.js";

export function hashOnCluster(
  options: MapDefinition["options"],
  printer: RunPrinter,
  signal: AbortSignal,
): HashFiles {
  return (paths) => {
    printer.print(
      `large files have new timestamps: workers are comparing the content of ${paths.length}`,
    );
    const clusterRequest = toClusterRequest(options, paths.length, undefined);
    const cluster = { ...options, clusterRequest, signal, stopClient: "auto" } as const;
    return withClient(cluster, (client) => hashOnWorkers(client)(paths));
  };
}
