// Starts a scheduler in a thread of this process, and writes its contact file to the cluster directory.

import { formatAddress } from "@acme/comm";
import { refuseUnlessEncrypted, writeContactFile } from "@acme/credentials";
import { dashboardLink } from "@acme/credentials/dashboard-link";
import { hostScheduler } from "@acme/scheduler/host";
import type { JobQueueOptions } from "../cluster-options.js";
import type { OwnedDirectory } from "./own-directory.js";
import type { SchedulerHandle } from "./scheduler-option.js";

/** @throws SchedulerStartError, ContactFileError, TlsRequiredError */
export async function schedulerInProcess(
  host: string,
  { schedulerPort = 0, logLevel = "warn", security: requested }: JobQueueOptions,
  { security, files, folder, token }: OwnedDirectory,
): Promise<SchedulerHandle> {
  const isUnencrypted = requested === false;
  const listen = [formatAddress(isUnencrypted ? "tcp" : "tls", host, schedulerPort)];
  await refuseUnlessEncrypted(listen);
  const scheduler = await hostScheduler({
    listen,
    security: isUnencrypted ? undefined : security,
    httpAddress: "127.0.0.1:0",
    httpToken: token,
    logLevel,
  });
  const { id, address, addresses, httpPort, httpHost, ended } = scheduler;
  const contactInfo = { id, address, addresses, httpPort, httpHost, folder };
  try {
    // Workers find the scheduler through this file.
    writeContactFile(files.contact, contactInfo);
  } catch (error) {
    await scheduler.close("the cluster of jobs could not start");
    throw error;
  }
  const close = (reason?: string) => scheduler.close(reason);
  const unref = () => scheduler.unref();
  const link = httpPort === null ? null : dashboardLink({ host: httpHost, port: httpPort }, token);
  const location = { place: "process", address, dashboardLink: link, ref: null } as const;
  return { ...location, ended, unref, close, release: close };
}
