// Translates a batch script's `#SBATCH` options into the options of a map: `slurmOptions` for a run on SLURM, and
// `localOptions` for `--local`. Both use `callSize`, the CPUs, memory and time that one call needs.
// `rejectUnsupportedDirectives` refuses the options that acme cannot honour.
import { availableParallelism } from "node:os";
import { workerOverheadBytes } from "@acme/futures";
import type { DetachOptions } from "@acme/map";
import { machineMemoryBytes } from "@acme/runtime";
import { formatWalltime } from "@acme/runtime/text";
import { MapUsageError } from "../errors.js";
import { parseBatchSignal, parseMib, parseMinutes } from "./directive-values.js";
import { type Directives, directiveText } from "./directives.js";

/** The options that cannot work, with the reason and the alternative. */
const unsupportedOptions: Readonly<Record<string, string>> = {
  hold: "the jobs that a run submits later would be held too. Use --begin or --dependency",
  "test-only": "use --dry-run",
  wrap: "put the command into a script, or use acme map --shell --command",
  "export-file": "use --export=ALL,NAME=value",
  container: "the worker would run in it too. Start the container inside the script",
  uid: "run acme as that user",
};

/** @throws MapUsageError */
export function rejectUnsupportedDirectives(directives: Directives): void {
  for (const [name, reason] of Object.entries(unsupportedOptions)) {
    if (directives.has(name)) throw new MapUsageError(`--${name} cannot be used: ${reason}`);
  }
  if (/aftercorr/i.test(directives.get("dependency") ?? "")) {
    throw new MapUsageError(
      "--dependency=aftercorr cannot be used, since an index has no job of its own: use afterok, or put " +
        "both steps into one script",
    );
  }
}

/** The options that acme carries out itself. All others are passed on to the jobs. */
const handledOptions = new Set([
  ...["array", "output", "error", "input", "open-mode", "chdir", "time", "account", "comment"],
  ...["mail-type", "mail-user", "wait", "quiet", "verbose", "parsable"],
]);

/** Returns the size of one call. @throws MapUsageError */
export function callSize(directives: Directives) {
  const readCount = (name: string) => {
    const text = directives.get(name);
    if (text === undefined) return undefined;
    // `--nodes` may be a range.
    if (/^0*[1-9]\d*(?:-\d+)?$/.test(text)) return Number.parseInt(text, 10);
    throw new MapUsageError(`--${name}=${text}: give a whole number of at least 1`);
  };
  const readMib = (name: string) => parseMib(name, directives.get(name) ?? "0") || undefined;
  const cpus = readCount("cpus-per-task") ?? 1;
  const nodes = readCount("nodes") ?? 1;
  const tasks = readCount("ntasks") ?? nodes * (readCount("ntasks-per-node") ?? 1);
  const cpusPerNode =
    cpus * Math.min(tasks, readCount("ntasks-per-node") ?? Math.ceil(tasks / nodes));
  const perCpuMib = readMib("mem-per-cpu");
  const time = directives.get("time");
  return {
    ...{ cpus, tasks, cpusPerNode },
    // SLURM may allocate more CPUs than were requested, and memory per CPU has to grow with them.
    hasMemoryPerCpu: !directives.has("mem"),
    memoryMib: perCpuMib ? perCpuMib * cpusPerNode : readMib("mem"),
    minutes: time === undefined ? undefined : parseMinutes(time),
  };
}

export const usesGpus = (directives: Directives): boolean =>
  [...directives].some(
    ([name, value]) => /^gpus/.test(name) || (name === "gres" && /gpu/.test(value)),
  );

/** Whether `--clusters` leaves the choice of the cluster to sbatch. */
export const hasSeveralClusters = (directives: Directives): boolean =>
  /,|^all$/i.test(directives.get("clusters") ?? "");

export function slurmOptions(directives: Directives): DetachOptions {
  const { memoryMib, minutes } = callSize(directives);
  const [partition, secondPartition] = directives.get("partition")?.split(",") ?? [];
  // This cluster need not have the partition of another.
  const isMultiCluster = hasSeveralClusters(directives);
  const isPassedOn = ([name, value]: readonly [string, string]) => {
    if (name === "mem" || name === "mem-per-cpu") return memoryMib === undefined;
    if (name === "partition") return secondPartition !== undefined || isMultiCluster;
    return name === "signal" ? parseBatchSignal(value) === undefined : !handledOptions.has(name);
  };
  const walltime =
    minutes && (Number.isFinite(minutes) ? formatWalltime(minutes * 60) : "UNLIMITED");
  return {
    batchSystem: "slurm",
    partition: isMultiCluster ? undefined : partition,
    account: directives.get("account"),
    memPerCall: memoryMib && `${memoryMib}MiB`,
    walltime,
    jobOptions: [...directives]
      .filter(isPassedOn)
      .map(([name, value]) => directiveText(name, value)),
  };
}

/** The sizes decide only how many calls run at once, so a laptop can try a script that asks for a large node. */
export function localOptions(directives: Directives): DetachOptions {
  const { cpus, tasks, memoryMib = 0 } = callSize(directives);
  const cpusPerCall = Math.min(cpus * tasks, availableParallelism());
  const workersByMemory = machineMemoryBytes() / (memoryMib * 2 ** 20 + workerOverheadBytes);
  const maxWorkers = Math.floor(Math.min(availableParallelism() / cpusPerCall, workersByMemory));
  const nWorkers = usesGpus(directives) ? 1 : Math.max(1, maxWorkers);
  return { local: true, cpusPerCall, nWorkers, parallelism: nWorkers };
}
