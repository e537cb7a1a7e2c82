// Describes an institution's SLURM conventions as data, so that a new site needs only configuration.
// Includes the built-in sites.
import { existsSync } from "node:fs";
import { createServer } from "node:net";
import { networkInterfaces, userInfo } from "node:os";
import { formatStamp } from "@acme/config";
import type { JobQueueOptions } from "../cluster-options.js";
import { JobClusterError } from "../errors.js";

/** Defaults and conventions of one SLURM site; see {@link defineSite}. */
export interface Site {
  /** Name of the setup function, used as the prefix of its messages. */
  readonly name: string;
  /** Pattern of the site's host names, on which maps without a client use this site's settings. */
  readonly hostNames?: RegExp | undefined;
  /** Partitions that must not be used for workers. */
  readonly excludedPartitions?: readonly string[] | undefined;
  /** Pattern that extracts the gigabytes per worker from a partition name, such as `/^(\d+)GB/`. */
  readonly sizeInName?: RegExp | undefined;
  /** Safety margin below a partition's memory limit, such as `"100 MiB"`. */
  readonly memCushion?: string | undefined;
  /** Seconds to wait for the first workers. */
  readonly timeoutS?: number | undefined;
  /** Seconds that a prompt waits before taking its default answer. */
  readonly interactiveWaitS?: number | undefined;
  /** Default number of workers. */
  readonly nWorkers?: number | undefined;
  /** Default memory per worker; `"auto"` derives it from the partition. */
  readonly memPerWorker?: string | undefined;
  /** Whether `"auto"` requests all the memory that the partition's QOS allows a job; default false. */
  readonly memFromQos?: boolean | undefined;
  /** Default number of cores per worker; null derives it from the memory. */
  readonly coresPerWorker?: number | null | undefined;
  /** Whether to reuse an existing client, and to fall back to local workers without SLURM. */
  readonly isForgiving?: boolean | undefined;
  /** Folder for job logs, with `{user}` and `{stamp}` substituted. Used only if the part before those exists. */
  readonly logDirectory?: string | undefined;
  /** Address prefix that selects the scheduler's network, such as `"172.18.90."`. */
  readonly schedulerNetwork?: string | undefined;
  /** First and last port that the site's firewall lets through, used with `schedulerNetwork`. */
  readonly openPorts?: readonly [number, number] | undefined;
  /** Additional cluster options. */
  readonly options?: JobQueueOptions | undefined;
}

/** The defaults for a generic SLURM cluster. */
export const genericSite = {
  name: "slurmClusterSetup",
  excludedPartitions: [],
  memCushion: "100 MiB",
  timeoutS: 60,
  interactiveWaitS: 10,
  nWorkers: 1,
  memPerWorker: "auto",
  coresPerWorker: 1,
  isForgiving: false,
} as const satisfies Site;

// The settings of the sites below come from their own documentation and tools.

/** Ernst Strüngmann Institute, Frankfurt. */
export const esiSite: Site = {
  name: "esiClusterSetup",
  hostNames: /^esi-sv/,
  excludedPartitions: ["PREPO", "ESI"],
  sizeInName: /^(\d+)GB/,
  nWorkers: 2,
  coresPerWorker: null,
  memFromQos: true,
  interactiveWaitS: 120,
  isForgiving: true,
  logDirectory: "/cs/slurm/{user}/{user}_{stamp}",
};

/** Cooperative Brain Imaging Center, Frankfurt. */
export const bicSite: Site = {
  name: "bicClusterSetup",
  hostNames: /^bic-sv/,
  sizeInName: /^(\d+)GB/,
  nWorkers: 2,
  coresPerWorker: null,
  memFromQos: true,
  memCushion: "500 MiB",
  timeoutS: 120,
  interactiveWaitS: 120,
  isForgiving: true,
  logDirectory: "/mnt/hpc/home/{user}/slurm/{user}_{stamp}",
  schedulerNetwork: "172.18.90.",
  openPorts: [60_001, 63_000],
};

/** The sites that are recognized by host name. */
export const knownSites: readonly Site[] = [esiSite, bicSite];

// Returns a site's log folder, scheduler address and ports for this machine and user. Omits those that do
// not apply, as on a machine outside the site.
export async function localSiteOptions(site: Site, now: Date): Promise<JobQueueOptions> {
  return { ...logOptions(site, now), ...(await networkOptions(site)) };
}

function logOptions({ logDirectory }: Site, now: Date): JobQueueOptions {
  if (logDirectory === undefined) return {};
  const fixedPrefix = logDirectory.slice(0, logDirectory.search(/\{|$/));
  if (!existsSync(fixedPrefix)) return {};
  const values = new Map([
    ["user", userInfo().username],
    ["stamp", formatStamp(now)],
  ]);
  return {
    logDirectory: logDirectory.replace(/\{(\w+)\}/g, (all, name) => values.get(name) ?? all),
  };
}

async function networkOptions(site: Site): Promise<JobQueueOptions> {
  const { schedulerNetwork, openPorts } = site;
  if (schedulerNetwork === undefined) return {};
  const addresses = Object.values(networkInterfaces()).flatMap((each) => each ?? []);
  const host = addresses.find(({ address }) => address.startsWith(schedulerNetwork))?.address;
  if (host === undefined) return {};
  if (openPorts === undefined) return { host };
  const range = openPorts.join(":");
  return {
    host,
    schedulerPort: await findFreePort(host, openPorts),
    workerExtraArgs: ["--worker-port", range, "--nanny-port", range],
  };
}

/** @throws JobClusterError */
export async function findFreePort(host: string, [first, last]: readonly [number, number]) {
  for (let port = first; port <= last; port += 1) {
    if (await isPortFree(host, port)) return port;
  }
  throw new JobClusterError(`no port of ${host} from ${first} to ${last} is free`);
}

function isPortFree(host: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once("error", () => resolve(false));
    server.listen({ host, port, exclusive: true }, () => server.close(() => resolve(true)));
  });
}
