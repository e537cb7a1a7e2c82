// The scheduler process of a `SLURMRunner`. It runs until the client reports that it has finished, or
// disappears.

import { formatAddress, type Security } from "@acme/comm";
import {
  createPassingCluster,
  type PassingCluster,
  removeContactFile,
  writeContactFile,
} from "@acme/credentials";
import { hostScheduler, type SchedulerServer } from "@acme/scheduler/host";
import { drivers } from "../drivers/drivers.js";
import { schedulerHost } from "../scheduler-place.js";
import { Commands } from "../shell/commands.js";
import { type RunnerOptions, type RunnerWorld, runIdentity, runnerDefaults } from "./world.js";
import { WorldWatch } from "./world-watch.js";

export interface SchedulerRole {
  readonly world: RunnerWorld;
  readonly options: RunnerOptions;
  /** Path of the contact file that the other processes wait for. */
  readonly path: string;
  /** Whether the runner has a client process, whose end shuts the cluster down. */
  readonly hasClient: boolean;
  readonly signal: AbortSignal;
  readonly print: (text: string) => void;
}

/** @returns the exit code */
export async function runScheduler(role: SchedulerRole): Promise<number> {
  const directory = createPassingCluster("scheduler");
  try {
    const scheduler = await startScheduler(role, directory);
    try {
      return await waitForEnd(scheduler, role, directory.security);
    } finally {
      removeContactFile(role.path, scheduler);
      await scheduler.close("the runner has ended");
    }
  } finally {
    directory.remove();
  }
}

async function startScheduler(
  role: SchedulerRole,
  directory: PassingCluster,
): Promise<SchedulerServer> {
  const { options, path, world } = role;
  const { security, token, folder, files } = directory;
  const host = await schedulerHost(options, drivers.slurm, new Commands());
  const scheduler = await hostScheduler({
    listen: [formatAddress("tls", host, 0)],
    security,
    httpAddress: "127.0.0.1:0",
    httpToken: token,
    logLevel: options.logLevel ?? "warn",
  });
  const { id, address, addresses, httpPort, httpHost } = scheduler;
  const contactInfo = { id, address, addresses, httpPort, httpHost, folder };
  try {
    // Write the cluster directory's copy first, since processes read it as soon as they find the file at
    // `path`.
    for (const file of [files.contact, path]) {
      writeContactFile(file, { ...contactInfo, ...runIdentity(world) });
    }
    return scheduler;
  } catch (error) {
    await scheduler.close("the runner could not start");
    throw error;
  }
}

async function waitForEnd(
  scheduler: SchedulerServer,
  role: SchedulerRole,
  security: Security,
): Promise<number> {
  const { signal, hasClient, print, options, world } = role;
  const aborted = new Promise<"asked">((resolve) => {
    signal.addEventListener("abort", () => resolve("asked"), { once: true });
    if (signal.aborted) resolve("asked");
  });
  const { timeoutMs = runnerDefaults.timeoutMs } = options;
  const watch = new WorldWatch(scheduler, security, { nWorkers: world.nWorkers, timeoutMs });
  try {
    const endSignals = [scheduler.ended, aborted, ...(hasClient ? [watch.waitForEnd()] : [])];
    const endReason = await Promise.race(endSignals);
    // A signal is the normal end only without a client. 143 is the usual exit code after SIGTERM.
    if (endReason === "asked") return hasClient ? 143 : 0;
    if (endReason === "over") return 0;
    if (endReason !== "client gone") return endReason.error === undefined ? 0 : 1;
    print("the client process has exited: shutting down");
    return 1;
  } finally {
    watch.stop();
  }
}
