// Fills in the scheduler's host, port and interface from `scheduler-options` in the configuration. As in
// dask-jobqueue, the interface defaults to that of the workers.
import type { Config } from "@acme/config";
import type { JobQueueOptions } from "../cluster-options.js";
import type { BatchSystem } from "../drivers/driver.js";
import { optionalText, readInteger, type Setting } from "./settings.js";

/** @throws JobOptionError naming the setting */
export function withSchedulerSettings(
  options: JobQueueOptions,
  system: BatchSystem,
  config: Config,
): JobQueueOptions {
  const find = (key: string): Setting => {
    const name = `jobqueue.${system}.${key}`;
    return { name, value: config.get<unknown>(name, null) };
  };
  const port = readInteger(find("scheduler-options.port"), 0);
  const withPort = { ...options, schedulerPort: options.schedulerPort ?? port ?? undefined };
  if (options.host !== undefined || options.schedulerInterface !== undefined) return withPort;
  const host = optionalText(find("scheduler-options.host"));
  if (host !== null) return { ...withPort, host };
  const schedulerInterface = optionalText(find("scheduler-options.interface"));
  if (schedulerInterface !== null) return { ...withPort, schedulerInterface };
  return {
    ...withPort,
    interface: options.interface ?? optionalText(find("interface")) ?? undefined,
  };
}
