// Converts the flags of `acme-worker` to options for its workers and nannies. Corresponds to Dask's
// distributed/cli/dask_worker.py.
//
// The entry point is `buildWorkerOptions`. Its helpers follow: listen addresses, worker and thread counts, memory,
// ports and GPUs.

import { isIP } from "node:net";
import { networkInterfaces } from "node:os";
import { interfaceAddress, isLoopback, isWildcard, urlHost } from "@acme/comm";
import { parseBytes, parseDurationMs } from "@acme/config/units";
import { AcmeError, UsageError, valueOfFlag } from "@acme/protocol";
import { listedGpus } from "@acme/runtime";
import type { Flags } from "./cli-flags.js";
import { assignDevices } from "./exec/start.js";
import type { FoundScheduler } from "./find-scheduler.js";
import { shellLimits } from "./limits.js";
import type { SupervisedWorker } from "./nanny/nanny-server.js";
import { defaultWorkFolder } from "./shell/machine.js";

interface HostContext extends Machine {
  /** Name of the workers if none is given. */
  readonly name: string;
  readonly validate: boolean;
  /** The environment variables, in which a batch system may list the job's GPUs. */
  readonly environment: Readonly<Record<string, string | undefined>>;
}

/** Returns the options of each worker. An invalid flag causes an error that names it. */
export function buildWorkerOptions(
  flags: Flags,
  { address: scheduler, security, contactFile }: FoundScheduler,
  context: HostContext,
): SupervisedWorker[] {
  const shape = workerShape(flags.nworkers, flags.nthreads, context);
  if (shape === null) {
    throw new UsageError(
      `--nworkers: ${JSON.stringify(flags.nworkers)} makes no workers; give a number, or auto`,
    );
  }
  rejectConflicts(flags, shape.nworkers);
  const { nworkers } = shape;
  const baseName = flags.name ?? context.name;
  const commonOptions = {
    scheduler,
    contactFile,
    contactAddress: flags.contactAddress,
    nthreads: shape.nthreads,
    memoryLimitBytes: valueOfFlag("--memory-limit", () =>
      memoryLimitBytes(flags.memoryLimit, shape, context),
    ),
    localDirectory: flags.localDirectory ?? defaultWorkFolder(),
    resources: parseResources(flags.resources),
    nanny: null,
    security,
    logLevel: flags.logLevel,
    validate: context.validate,
    deathTimeoutMs: deathTimeoutMs(flags),
    finishesTasks: flags.finishTasks,
    leaveGraceMs: flags.lifetime === undefined ? undefined : shellLimits.lifetimeGraceMs,
  };
  const location = listenLocation(flags, scheduler);
  const gpus = gpuOptions(flags, nworkers, context);
  const usedPorts = new Set<number>();
  const dividePorts = (flag: string, ports = "0") => assignPorts(flag, ports, nworkers, usedPorts);
  const workerPorts = dividePorts("--worker-port", flags.workerPort ?? location.port);
  const nannyPorts = dividePorts("--nanny-port", flags.nannyPort);
  return workerPorts.map((ports, index) => ({
    worker: {
      ...commonOptions,
      ...gpus?.[index],
      name: nworkers === 1 ? baseName : `${baseName}-${index}`,
      listen: ports.map((port) => `${location.root}:${port}`),
    },
    nannyListen: nannyPorts[index]!.map((port) => `${location.root}:${port}`),
  }));
}

export function deathTimeoutMs({ deathTimeout }: Flags): number | null {
  if (deathTimeout === undefined) return null;
  return valueOfFlag("--death-timeout", () => parseDurationMs(deathTimeout));
}

/** @param random - 0 to 1, for the stagger */
export function lifetimeMs({ lifetime, lifetimeStagger }: Flags, random: number): number | null {
  if (lifetime === undefined) return null;
  const staggerMs = valueOfFlag("--lifetime-stagger", () => parseDurationMs(lifetimeStagger));
  const ms = valueOfFlag("--lifetime", () => parseDurationMs(lifetime));
  return Math.max(0, ms + (random * 2 - 1) * staggerMs);
}

/** Rejects the same flag combinations as Dask. */
function rejectConflicts(flags: Flags, nworkers: number): void {
  const { listenAddress, contactAddress, workerPort, host, nanny } = flags;
  if (nworkers > 1 && !nanny) {
    throw new UsageError("--no-nanny runs one worker: leave out --nworkers");
  }
  if (contactAddress !== undefined && listenAddress === undefined) {
    throw new UsageError("--contact-address needs --listen-address");
  }
  if (listenAddress === undefined) return;
  if (nworkers > 1) throw new UsageError("--listen-address is for one worker, not --nworkers");
  if (workerPort !== undefined || host !== undefined) {
    throw new UsageError("--listen-address cannot be combined with --host or --worker-port");
  }
}

function listenLocation(
  flags: Flags,
  scheduler: string,
): { root: string; port: string | undefined } {
  const { listenAddress } = flags;
  if (listenAddress !== undefined) {
    const parts = /^([a-z]+:\/\/.*):(\d+)$/.exec(listenAddress);
    if (parts !== null) return { root: parts[1] as string, port: parts[2] };
    throw new UsageError(`--listen-address: ${listenAddress} is not like tls://0.0.0.0:9000`);
  }
  const protocol = flags.protocol ?? scheduler.slice(0, scheduler.indexOf("://"));
  const host = listenHost(flags, scheduler);
  return { root: `${protocol}://${urlHost(host)}`, port: undefined };
}

function listenHost(flags: Flags, scheduler: string): string {
  if (flags.host !== undefined) return flags.host.replace(/^\[|\]$/g, "");
  if (flags.interface !== undefined) return interfaceAddress(flags.interface);
  const schedulerHost = parseHost(scheduler);
  if (isIP(schedulerHost) !== 0 && !isLocalAddress(schedulerHost)) {
    throw new UsageError(
      `The scheduler is on another machine (${schedulerHost}), from which a worker that listens on ` +
        "127.0.0.1 cannot be reached: give --host or --interface",
    );
  }
  return "127.0.0.1";
}

function parseHost(address: string): string {
  const parts = /^[a-z]+:\/\/(?:\[([^\]]*)\]|([^:/]*))/.exec(address);
  return parts?.[1] ?? parts?.[2] ?? "";
}

function isLocalAddress(host: string): boolean {
  if (isLoopback(host) || isWildcard(host)) return true;
  return Object.values(networkInterfaces()).some((entries) =>
    entries?.some(({ address }) => address === host),
  );
}

/** Divides the GPUs among the workers. Undefined without `--gpus`. */
function gpuOptions(flags: Flags, nworkers: number, { environment }: HostContext) {
  if (flags.gpus === undefined) return undefined;
  const resources = parseResources(flags.resources);
  const shares = shareGpus(visibleGpus(flags.gpus, environment), nworkers);
  return shares.map(({ devices, announced }) => ({
    gpus: devices,
    resources: { ...(announced > 0 && { GPU: announced }), ...resources },
  }));
}

function parseResources(text: string | undefined): Record<string, number> {
  const pairs = (text ?? "").split(/[\s,]+/).filter(Boolean);
  return Object.fromEntries(
    pairs.map((pair) => {
      const [name, value] = pair.split("=");
      if (name && value && Number.isFinite(Number(value))) return [name, Number(value)];
      throw new UsageError(`--resources wants NAME=NUMBER pairs, not "${pair}"`);
    }),
  );
}

interface Machine {
  readonly cores: number;
  readonly memoryBytes: number;
}

interface WorkerShape {
  readonly nworkers: number;
  readonly nthreads: number;
}

/**
 * Returns the worker and thread counts by Dask's rules: `auto` divides the cores, and a negative count is
 * relative to the number of cores.
 *
 * @returns null if `nworkers` is invalid
 */
function workerShape(
  nworkers: string,
  nthreads: number | undefined,
  { cores }: Machine,
): WorkerShape | null {
  if (nworkers === "auto") return splitCores(cores);
  const requested = Number(nworkers);
  const count = requested < 0 ? cores + 1 + requested : requested;
  if (!Number.isInteger(count) || count < 1 || nworkers.trim() === "") return null;
  return { nworkers: count, nthreads: nthreads ?? Math.max(1, Math.floor(cores / count)) };
}

/** Uses one process per core on small machines, and otherwise about as many processes as threads per process. */
function splitCores(cores: number): WorkerShape {
  let nworkers = cores <= 4 ? cores : Math.ceil(Math.sqrt(cores));
  while (cores % nworkers !== 0) nworkers += 1;
  return { nworkers, nthreads: cores / nworkers };
}

/**
 * Parses the memory limit as Dask does: `auto` (proportional to threads), a fraction, or a size. The result
 * is capped at the machine's memory.
 *
 * @returns the limit in bytes, or null for no limit
 * @throws ConfigError if the text is not a size
 */
function memoryLimitBytes(
  text: string,
  { nworkers, nthreads }: WorkerShape,
  { cores, memoryBytes }: Machine,
): number | null {
  if (text === "auto") {
    const share = Math.min(1, (nthreads * nworkers) / cores);
    return Math.floor((memoryBytes * share) / nworkers);
  }
  const bytes = parseBytes(text, { wholeBytes: memoryBytes });
  return bytes === 0 ? null : Math.min(bytes, memoryBytes);
}

/** Thrown if a port range is invalid or too small. */
class PortsError extends AcmeError {
  readonly code = "PORTS";
}

/**
 * Divides a port range among the workers.
 *
 * @param usedPorts - ports that are already assigned; the new ports are added to it
 * @returns each worker's ports, in the order to try them
 * @throws PortsError naming the flag
 */
function assignPorts(
  flag: string,
  text: string,
  nworkers: number,
  usedPorts: Set<number>,
): number[][] {
  const range = parsePortRange(flag, text);
  if (range.length === 1 && range[0] === 0) return Array.from({ length: nworkers }, () => [0]);
  const freePorts = range.filter((port) => !usedPorts.has(port));
  for (const port of freePorts) usedPorts.add(port);
  if (freePorts.length < nworkers) {
    throw new PortsError(
      `${flag} ${text} leaves ${freePorts.length} ports for ${nworkers} workers: give a range such as ` +
        "3000:3026",
    );
  }
  const portsByWorker: number[][] = Array.from({ length: nworkers }, () => []);
  for (const [index, port] of freePorts.entries()) portsByWorker[index % nworkers]?.push(port);
  return portsByWorker;
}

function parsePortRange(flag: string, text: string): number[] {
  const parts = /^(\d{1,5})(?::(\d{1,5}))?$/.exec(text);
  const first = Number(parts?.[1]);
  const last = Number(parts?.[2] ?? first);
  if (parts === null || last > 65_535 || last < first) {
    throw new PortsError(
      `${flag}: ${JSON.stringify(text)} is not a port or a port range such as 3000:3026`,
    );
  }
  return Array.from({ length: last - first + 1 }, (_, i) => first + i);
}

/**
 * Returns the names of the job's GPUs from the environment. Grid Engine separates them with spaces.
 *
 * @param count - the number of GPUs to assume if the environment does not list them
 */
export function visibleGpus(count: number, environment: HostContext["environment"]): string[] {
  const listedDevices =
    listedGpus(environment) ?? environment.SGE_HGR_gpu?.split(/[\s,]+/).filter(Boolean);
  return listedDevices ?? Array.from({ length: count }, (_, index) => String(index));
}

/** Divides GPUs among workers. A shared GPU counts as a resource only of its first worker, so it is counted once. */
export function shareGpus(devices: readonly string[], nworkers: number) {
  const announced = new Set<string>();
  return assignDevices(devices, nworkers).map((share) => {
    const newDevices = share.filter((device) => !announced.has(device));
    for (const device of newDevices) announced.add(device);
    return { devices: share, announced: newDevices.length };
  });
}
