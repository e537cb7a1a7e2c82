// The cluster providers for maps that name their batch system. Only SLURM is detected automatically,
// because `qsub` alone could belong to any of four systems.
import type { ClusterProvider, ProvideOptions } from "@acme/futures";
import { standardError } from "@acme/runtime";
import { formatBytes, pluralize } from "@acme/runtime/text";
import { definedOnly } from "@acme/runtime/values";
import * as clusters from "../batch-clusters.js";
import type { JobQueueOptions } from "../cluster-options.js";
import type { BatchSystem } from "../drivers/driver.js";
import { eachText, jobNeeds } from "./gpu-shares.js";
import { awaitFirstWorker, coordinatorMemoryMib, jobOptionsFor, startsEmpty } from "./map-jobs.js";
import { coordinatorText, mib, parseMemory } from "./memory-request.js";
import { StatusLine } from "./status-line.js";
import { mapWorkerCount } from "./worker-count.js";

const systems = [
  ["pbs", "PBS", clusters.PBSCluster],
  ["sge", "Grid Engine", clusters.SGECluster],
  ["lsf", "LSF", clusters.LSFCluster],
  ["moab", "Moab", clusters.MoabCluster],
  ["htcondor", "HTCondor", clusters.HTCondorCluster],
  ["oar", "OAR", clusters.OARCluster],
] as const;

export const batchProviders: readonly ClusterProvider[] = systems.map(
  ([name, title, clusterClass]) => ({
    name,
    title: `${title} jobs`,
    isAvailable: ({ batchSystem }) => batchSystem === name,

    async start(request) {
      const line = new StatusLine(
        "acme",
        request.isQuiet ? { write: () => true } : standardError,
        title,
      );
      const options = batchOptionsFor(name, request);
      const coordinatorNote = coordinatorText(
        coordinatorMemoryMib(request),
        (options.coordinatorBytes ?? 0) / mib,
      );
      const workerSizeText = `${sizeText(options)} ${eachText(options.processes)}${coordinatorNote}`;
      if (startsEmpty(request)) return clusterClass.start({ ...options, nWorkers: undefined });
      line.print(`asking ${title} for ${pluralize(options.nWorkers, "worker")}: ${workerSizeText}`);
      return awaitFirstWorker(await clusterClass.start(options), line, request);
    },
  }),
);

/** Returns a map's cluster options, with one call per worker. Unspecified options come from the configuration. */
export function batchOptionsFor(system: BatchSystem, request: ProvideOptions) {
  const { workers, cpus, memory } = jobNeeds(request);
  const memoryMib = memory === undefined ? null : parseMemory(memory);
  const job = jobOptionsFor(system, request);
  const { configured } = job;
  const userDirectives = [configured.directives, request.jobOptions ?? []].flat();
  const canAddMemory =
    system === "sge"
      ? memoryMib !== null && !userDirectives.some((line) => sgeMemoryPattern.test(line))
      : (memoryMib ?? configured.memoryBytes) !== null && !configured.isMemoryFixed;
  const addedMib = canAddMemory ? coordinatorMemoryMib(request) : 0;
  const requestMib = memoryMib === null ? null : memoryMib + addedMib;
  const directives =
    system === "sge" ? gridEngineDirectives(userDirectives, cpus, requestMib) : userDirectives;
  return {
    ...job.options,
    ...definedOnly({
      queue: request.partition,
      memory: memoryMib === null ? undefined : memoryMib * mib,
      coordinatorBytes: addedMib === 0 ? undefined : addedMib * mib,
      jobExtraDirectives: directives.length === 0 ? undefined : directives,
    }),
    cores: cpus,
    processes: workers,
    nWorkers: mapWorkerCount(request) ?? 1,
  } satisfies JobQueueOptions;
}

const sgeMemoryPattern = /mem\w*=/;

/** Requests cores and memory under their usual names, unless the user has given the site's own directives. */
function gridEngineDirectives(
  userDirectives: readonly string[],
  cpus: number,
  memoryMib: number | null,
): string[] {
  const lacks = (pattern: RegExp) => !userDirectives.some((line) => pattern.test(line));
  return [
    ...(cpus > 1 && lacks(/(^|\s)-pe\s/) ? [`-pe smp ${cpus}`] : []),
    ...(memoryMib !== null && lacks(sgeMemoryPattern) ? [`-l mem_free=${memoryMib}M`] : []),
    ...userDirectives,
  ];
}

function sizeText({ cores, memory, gpus }: ReturnType<typeof batchOptionsFor>): string {
  const sizes = [
    pluralize(cores, "core"),
    memory && formatBytes(memory),
    gpus && pluralize(gpus, "GPU"),
  ];
  return sizes.filter(Boolean).join(", ");
}
