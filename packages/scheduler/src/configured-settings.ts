// Converts Dask's `distributed.scheduler` configuration to scheduler options. Warns about unsupported
// settings, unless they have Dask's default value.
//
// The entry point is `withSettings`, which merges the result of `configuredSettings` with explicit options.
// `configuredCertificates` separately reads the paths of the TLS files.

import type { SecurityFiles } from "@acme/comm";
import { type Config, describeOrigin, loadConfig } from "@acme/config";
import { definedOnly } from "@acme/runtime/values";
import type { SchedulerServerOptions } from "./shell/scheduler-server.js";

const section = "distributed.scheduler";

/** The supported settings, which are read either in this file or by clients. */
const supportedSettings = new Set([
  "allowed-failures",
  "bandwidth",
  "blocked-handlers",
  "default-task-durations",
  "idle-timeout",
  "no-workers-timeout",
  "unknown-task-duration",
  "validate",
  "work-stealing",
  "worker-ttl",
  "active-memory-manager.start",
  "locks.lease-timeout",
]);

const measuredReason = "prefetching is sized from measured task durations";
const noPythonReason = "this scheduler runs no Python";
const ownDashboardReason = "this scheduler has its own dashboard";

/** Unsupported Dask settings, each with its default and the reason why it has no effect. */
const unsupportedSettings = new Map<string, readonly [usual: unknown, reason: string]>([
  ["contact-address", [null, "set --host to the address that others are to use"]],
  ["default-data-size", ["1kiB", "workers report the size of each result"]],
  ["reuse-broadcast-comm", [true, "connections are always kept"]],
  ["events-cleanup-delay", ["1h", "the oldest events are dropped when the log is full"]],
  ["work-stealing-interval", ["1s", "a worker steals work as soon as it is idle"]],
  ["worker-saturation", [1.1, measuredReason]],
  ["rootish-taskgroup", [5, measuredReason]],
  ["rootish-taskgroup-dependencies", [5, measuredReason]],
  ["preload", [[], noPythonReason]],
  ["preload-argv", [[], noPythonReason]],
  ["allowed-imports", [["dask", "distributed"], noPythonReason]],
  ["active-memory-manager.interval", ["2s", "it runs every 2 s"]],
  ["active-memory-manager.measure", ["optimistic", "it uses process memory"]],
  [
    "active-memory-manager.policies",
    [[{ class: "distributed.active_memory_manager.ReduceReplicas" }], noPythonReason],
  ],
  ["locks.lease-validation-interval", ["10s", "leases are checked every second"]],
  ["dashboard.status.task-stream-length", [1000, ownDashboardReason]],
  ["dashboard.tasks.task-stream-length", [100_000, ownDashboardReason]],
  ["dashboard.tls.ca-file", [null, ownDashboardReason]],
  ["dashboard.tls.key", [null, ownDashboardReason]],
  ["dashboard.tls.cert", [null, ownDashboardReason]],
  ["dashboard.bokeh-application.allow-websocket-origin", [["*"], ownDashboardReason]],
  ["dashboard.bokeh-application.keep-alive-milliseconds", [500, ownDashboardReason]],
  ["dashboard.bokeh-application.check-unused-sessions-milliseconds", [500, ownDashboardReason]],
  [
    "http.routes",
    [
      ["prometheus", "info", "json"]
        .map((name) => `distributed.http.scheduler.${name}`)
        .concat(["health", "proxy", "statics"].map((name) => `distributed.http.${name}`)),
      ownDashboardReason,
    ],
  ],
]);

type ConfiguredOptions = Pick<
  SchedulerServerOptions,
  "core" | "validate" | "idleTimeoutMs" | "blockedOps"
>;

/**
 * Reads the scheduler options from the configuration.
 *
 * @param warn - called for each setting that has no effect
 * @throws ConfigError naming the file that contains an invalid value
 */
export function configuredSettings(
  config: Config,
  warn: (text: string) => void,
): ConfiguredOptions {
  for (const [name, value] of flattenSettings(config.get(section, {}), "")) {
    const [defaultValue, reason] = unsupportedSettings.get(name) ?? [
      undefined,
      "this scheduler has no such setting",
    ];
    if (supportedSettings.has(name) || JSON.stringify(value) === JSON.stringify(defaultValue))
      continue;
    const locationText = describeOrigin(config.origin(`${section}.${name}`) ?? {});
    const location = locationText === undefined ? "" : ` (${locationText})`;
    warn(`the setting ${section}.${name}${location} has no effect: ${reason}`);
  }
  const path = (name: string) => `${section}.${name}`;
  /** Omits an option that is not configured, so that it keeps its default. Null would override that. */
  const readOption = <K extends string, T>(name: string, key: K, read: (path: string) => T) =>
    config.has(path(name)) ? ({ [key]: read(path(name)) } as { [_ in K]: T }) : {};
  const duration = (settingPath: string) => config.getDurationMs(settingPath, null);
  return {
    ...readOption("idle-timeout", "idleTimeoutMs", duration),
    ...readOption("validate", "validate", (settingPath) => config.getBoolean(settingPath, false)),
    ...readOption("blocked-handlers", "blockedOps", (settingPath) =>
      (config.get<unknown[]>(settingPath) ?? []).map(String),
    ),
    core: {
      ...readOption("allowed-failures", "allowedFailures", (settingPath) =>
        config.getNumber(settingPath, 3),
      ),
      ...readOption("bandwidth", "bandwidthBytesPerSecond", (settingPath) =>
        config.getBytes(settingPath, 100e6),
      ),
      ...readOption("no-workers-timeout", "noWorkersTimeoutMs", duration),
      ...readOption("worker-ttl", "workerTtlMs", duration),
      ...readOption("work-stealing", "workStealing", (settingPath) =>
        config.getBoolean(settingPath, true),
      ),
      ...readOption("unknown-task-duration", "unknownDurationMs", (settingPath) =>
        config.getDurationMs(settingPath, 500),
      ),
      ...readOption("active-memory-manager.start", "managesMemory", (settingPath) =>
        config.getBoolean(settingPath, true),
      ),
      ...readOption("default-task-durations", "defaultDurationsMs", (settingPath) =>
        readDurationsMs(config, settingPath),
      ),
    },
  };
}

/**
 * Merges explicit options with Dask's configuration. The explicit options take precedence.
 *
 * @param warn - called for each setting that has no effect
 * @throws ConfigError
 */
export function withSettings(
  options: SchedulerServerOptions,
  warn: (text: string) => void,
): SchedulerServerOptions {
  const settings = configuredSettings(loadConfig(), warn);
  const core = { ...settings.core, ...definedOnly(options.core ?? {}) };
  return { ...settings, ...definedOnly(options), core };
}

function readDurationsMs(config: Config, path: string): Map<string, number> {
  const durations = config.get<Record<string, unknown> | null>(path) ?? {};
  // Parse each value under a fixed key, because function names may contain dots.
  return new Map(
    Object.entries(durations).map(([name, value]) => {
      const singleConfig = config.with({ [section]: { "one-duration": value } });
      return [name, singleConfig.getDurationMs(`${section}.one-duration`, 0)];
    }),
  );
}

/** Yields each setting's value under its dotted Dask name. */
function* flattenSettings(tree: unknown, prefix: string): Iterable<[string, unknown]> {
  for (const [key, value] of Object.entries(tree ?? {})) {
    const name = `${prefix}${key.replaceAll("_", "-")}`;
    const isSection = value !== null && typeof value === "object" && !Array.isArray(value);
    if (isSection && !supportedSettings.has(name)) yield* flattenSettings(value, `${name}.`);
    else yield [name, value];
  }
}

// The variables that locate configuration files. Certificates are read only from those files, which local
// clients and workers also use. Other variables are ignored, because a shell set up for one acme cluster
// would pass its certificates on to the next.

const configPathVariables = ["DASK_CONFIG", "DASK_ROOT_CONFIG", "ACME_CONFIG", "ACME_ROOT_CONFIG"];

/** Returns the configured TLS files, or an empty object unless both a certificate and a CA are set. */
export function configuredCertificates(
  env: Readonly<Record<string, string | undefined>>,
  homeDir: string,
): SecurityFiles {
  const files = Object.fromEntries(configPathVariables.map((name) => [name, env[name]]));
  const config = loadConfig({ env: files, homeDir });
  const path = (name: string) => config.getString(`distributed.comm.tls.${name}`, null);
  const [tlsCaFile, tlsCert] = [path("ca-file"), path("scheduler.cert")];
  if (tlsCaFile === null || tlsCert === null) return {};
  return { tlsCaFile, tlsCert, tlsKey: path("scheduler.key") ?? undefined };
}
