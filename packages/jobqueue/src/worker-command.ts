// Builds the job script commands that start the workers: `workerCommand` for acme's, and `pythonCommand` for any
// Dask workers beside them. They use absolute paths, since Node and acme may not be on a compute node's PATH. They
// contain no secrets, since any user can read command lines.
import { join } from "node:path";
import { daskEnvironment, pythonFolderEnvironment } from "@acme/credentials";
import { pythonWorkerPrefix } from "@acme/protocol";
import { shellQuote } from "@acme/runtime/text";
import { withoutArrayVariables } from "./array-variables.js";
import type { BatchSystem } from "./drivers/driver.js";
import { doubleQuote } from "./drivers/script-text.js";
import { type ResolvedJob, threadsPerWorker } from "./options/job-options.js";

interface WorkerLaunch {
  /** Absolute path of the worker's entry script. */
  readonly entry: string;
  /** The cluster directory. Null if only the scheduler's address is known. */
  readonly clusterFolder: string | null;
  readonly address: string | null;
  /** A shell expression that expands to the job's name. */
  readonly slotExpression: string;
  /** Whether these paths and `nodePath` contain variables for the node's shell to expand. */
  readonly isOpen?: boolean | undefined;
}

export function workerCommand(job: ResolvedJob, launch: WorkerLaunch): string {
  const { processes, memoryBytes, nanny } = job;
  const memory = memoryBytes === null ? 0 : Math.floor(memoryBytes / processes);
  const quotePath = launch.isOpen ? doubleQuote : shellQuote;
  return [
    quotePath(job.nodePath),
    quotePath(launch.entry),
    launch.clusterFolder === null
      ? shellQuote(launch.address ?? "")
      : `--cluster ${quotePath(launch.clusterFolder)}`,
    `--name "${launch.slotExpression}"`,
    `--nthreads ${threadsPerWorker(job)}`,
    `--memory-limit ${memory}`,
    ...(processes === 1 ? [] : [`--nworkers ${processes}`]),
    ...(nanny ? [] : ["--no-nanny"]),
    `--death-timeout ${job.deathTimeoutMs}ms`,
    ...(job.interface === null ? ["--host auto"] : [`--interface ${shellQuote(job.interface)}`]),
    ...commonFlags(job),
    ...(job.gpus === 0 ? [] : [`--gpus ${job.gpus}`]),
    ...job.workerExtraArgs,
  ].join(" ");
}

/** Returns the flags that acme's and Dask's workers have in common. */
function commonFlags(job: ResolvedJob): string[] {
  const { localDirectory } = job;
  const resources = Object.entries(job.resources).map(([name, value]) => `${name}=${value}`);
  return [
    ...(localDirectory === null ? [] : [`--local-directory ${doubleQuote(localDirectory)}`]),
    ...(resources.length === 0 ? [] : [`--resources ${shellQuote(resources.join(" "))}`]),
  ];
}

/**
 * Returns the command that runs unmodified Dask workers in the background until the job ends, or undefined
 * if the job has none. Certificates are passed as paths on the shared file system, never as text.
 */
export function pythonCommand(
  job: ResolvedJob,
  launch: Pick<WorkerLaunch, "clusterFolder" | "address" | "slotExpression"> & {
    readonly system: BatchSystem;
  },
): string | undefined {
  const { python } = job;
  if (python === null) return undefined;
  const { clusterFolder: folder, address, slotExpression } = launch;
  const file = (name: string): string => join(folder ?? "", `${name}.pem`);
  const files = { ca: file("ca"), cert: file("cert"), key: file("key") };
  const variables = folder === null ? new Map<string, string>() : daskEnvironment("", files);
  // The address comes from the contact file instead.
  variables.delete("DASK_SCHEDULER_ADDRESS");
  const contact = folder === null ? null : shellQuote(join(folder, "scheduler.json"));
  const scheduler = contact === null ? shellQuote(address ?? "") : `--scheduler-file ${contact}`;
  const command = [
    // A job runs in the folder from which it was submitted.
    ...Object.entries(pythonFolderEnvironment()).map(([name, value]) => `${name}=${value}`),
    ...Array.from(variables, ([name, value]) => `${name}=${shellQuote(value)}`),
    ...withoutArrayVariables(launch.system, job, python.executable),
    ...[shellQuote(python.executable), "-m distributed.cli.dask_worker", scheduler],
    ...[`--name "${pythonWorkerPrefix}${slotExpression}"`, `--nworkers ${python.workers}`],
    // Even without a dashboard, a Dask worker serves unauthenticated metrics, so bind them to loopback.
    ...[`--nthreads ${python.threadsPerWorker}`, "--no-dashboard --dashboard-address 127.0.0.1:0"],
    ...(job.interface === null ? [] : [`--interface ${shellQuote(job.interface)}`]),
    `--death-timeout ${Math.ceil(job.deathTimeoutMs / 1000)}`,
    ...commonFlags(job),
  ].join(" ");
  return `${contact === null ? command : rerunOnNewScheduler(command, contact)} &`;
}

/** Reruns a command whenever a new scheduler rewrites the contact file, as Dask workers exit with their scheduler. */
function rerunOnNewScheduler(command: string, contact: string): string {
  return [
    "while kill -0 $$ 2>/dev/null; do",
    `  if acme_contact=$(cat ${contact} 2>/dev/null) && [ "$acme_contact" != "\${acme_served:-}" ]; then`,
    "    acme_served=$acme_contact",
    `    ${command} || true`,
    "  fi",
    "  sleep 1",
    "done",
  ].join("\n");
}
