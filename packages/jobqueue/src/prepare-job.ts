// Resolves the options of a cluster's jobs against the configuration, and creates their log folder.

import { join } from "node:path";
import { homeFolder, loadConfig } from "@acme/config";
import { clustersFolder } from "@acme/credentials";
import { makeFolder } from "@acme/credentials/process-space";
import { clusterOptionNames, type JobQueueOptions } from "./cluster-options.js";
import type { BatchSystem } from "./drivers/driver.js";
import type { JobOptions } from "./options/job-options.js";
import { resolveJob } from "./options/resolve-job.js";
import { parseOption } from "./options/settings.js";
import { removeOldLogs } from "./shell/job-logs.js";
import { shellLimits } from "./shell/limits.js";

export function prepareJob(system: BatchSystem, options: JobQueueOptions, name: string) {
  const allLogs = join(clustersFolder(), "..", "logs");
  removeOldLogs(allLogs, clustersFolder(), Date.now() - shellLimits.logRetentionMs);
  const defaultLogs = join(allLogs, name);
  const job = resolveJob(pickJobOptions(options), {
    system,
    config: loadConfig(),
    nodePath: process.execPath,
    logDirectory: defaultLogs,
    homeDir: homeFolder(),
    env: process.env,
  });
  // Create the log folder. The batch system does not, and jobs would fail without it.
  const logs = job.logDirectory;
  const canCreateLogs = logs === defaultLogs || (logs !== null && !logs.includes("$"));
  if (canCreateLogs) parseOption("logDirectory", () => makeFolder(logs));
  return { job, ownLogs: job.logDirectory === defaultLogs ? defaultLogs : null };
}

export const pickJobOptions = (options: JobQueueOptions): JobOptions =>
  Object.fromEntries(Object.entries(options).filter(([name]) => !(name in clusterOptionNames)));
