// Starts a scheduler in the current thread with Dask's configuration, as scheduler-host.ts does in a thread of its
// own.
import { withSettings } from "../configured-settings.js";
import { makeLogger } from "./log.js";
import { startScheduler } from "./scheduler-server.js";

/** @throws ConfigError, ListenError */
export const startConfiguredScheduler: typeof startScheduler = (options = {}, parts = {}) => {
  const logger = makeLogger(options.logLevel ?? "info", parts.onLog);
  return startScheduler(
    withSettings(options, (text) => logger.warn(text)),
    parts,
  );
};
