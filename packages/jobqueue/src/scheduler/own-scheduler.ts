// A scheduler in a thread of this process, announced in the cluster's directory.
// Must not know how workers are started.
import { randomBytes } from "node:crypto";
import { rmSync } from "node:fs";
import { formatAddress, type Security } from "@acme/comm";
import {
  type Certificates,
  type ClusterDirectory,
  createClusterDirectory,
  createPassingCluster,
  refuseUnlessEncrypted,
  writeContactFile,
} from "@acme/credentials";
import { dashboardLink } from "@acme/credentials/dashboard-link";
import { hostScheduler } from "@acme/scheduler/host";
import type { JobQueueOptions } from "../cluster-options.js";
import type { BatchSystem } from "../drivers/driver.js";
import type { HeldScheduler } from "./scheduler-option.js";

/** @throws SchedulerStartError, ContactFileError, TlsRequiredError */
export async function schedulerInProcess(
  host: string,
  { schedulerPort = 0, logLevel = "warn", security: asked }: JobQueueOptions,
  { security, files, folder, token }: OwnDirectory,
): Promise<HeldScheduler> {
  const isPlain = asked === false;
  const listen = [formatAddress(isPlain ? "tcp" : "tls", host, schedulerPort)];
  await refuseUnlessEncrypted(listen);
  const scheduler = await hostScheduler({
    listen,
    security: isPlain ? undefined : security,
    httpAddress: "127.0.0.1:0",
    httpToken: token,
    logLevel,
  });
  const { id, address, addresses, httpPort, httpHost, ended } = scheduler;
  const source = { id, address, addresses, httpPort, httpHost, folder };
  try {
    // How workers find it.
    writeContactFile(files.contact, source);
  } catch (error) {
    await scheduler.close("the cluster of jobs could not start");
    throw error;
  }
  const close = (reason?: string) => scheduler.close(reason);
  const unref = () => scheduler.unref();
  const link = httpPort === null ? null : dashboardLink({ host: httpHost, port: httpPort }, token);
  const where = { place: "process", address, dashboardLink: link, ref: null } as const;
  return { ...where, ended, unref, close, release: close };
}

// The directory of a cluster of jobs: one that goes with this process, one that outlives it because
// its scheduler does, or somebody else's.

/** A directory that is this cluster's own. */
export interface OwnDirectory extends ClusterDirectory {
  /** Safe to call again. */
  remove(): void;
}

/** @throws CredentialsError, ClusterNameError */
export function ownDirectory(system: BatchSystem, options: JobQueueOptions): OwnDirectory {
  const { security, scheduler } = options;
  const given = typeof security === "object" ? (security as Security) : undefined;
  const certificates = given as Certificates | undefined;
  if (scheduler === undefined || !("in" in scheduler) || scheduler.in === "process") {
    return createPassingCluster("jobqueue", { certificates });
  }
  const name = scheduler.name ?? `${system}-${randomBytes(4).toString("hex")}`;
  return owned(createClusterDirectory(name, { certificates }));
}

/** One that is there, and will be removed with its cluster. */
export function owned(directory: ClusterDirectory): OwnDirectory {
  const { folder } = directory;
  return { ...directory, remove: () => rmSync(folder, { recursive: true, force: true }) };
}
