// Converts Dask's `distributed.scheduler` configuration to scheduler options. Warns about unsupported
// settings, unless they have Dask's default value.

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

const byMeasure = "prefetching is sized from measured task durations";
const noPython = "this scheduler runs no Python";
const ownDashboardText = "this scheduler has its own dashboard";

/** Unsupported Dask settings, each with its default and the reason why it has no effect. */
const without = new Map<string, readonly [usual: unknown, reason: string]>([
  ["contact-address", [null, "set --host to the address that others are to use"]],
  ["default-data-size", ["1kiB", "workers report the size of each result"]],
  ["reuse-broadcast-comm", [true, "connections are always kept"]],
  ["events-cleanup-delay", ["1h", "the oldest events are dropped when the log is full"]],
  ["work-stealing-interval", ["1s", "a worker steals work as soon as it is idle"]],
  ["worker-saturation", [1.1, byMeasure]],
  ["rootish-taskgroup", [5, byMeasure]],
  ["rootish-taskgroup-dependencies", [5, byMeasure]],
  ["preload", [[], noPython]],
  ["preload-argv", [[], noPython]],
  ["allowed-imports", [["dask", "distributed"], noPython]],
  ["active-memory-manager.interval", ["2s", "it runs every 2 s"]],
  ["active-memory-manager.measure", ["optimistic", "it uses process memory"]],
  [
    "active-memory-manager.policies",
    [[{ class: "distributed.active_memory_manager.ReduceReplicas" }], noPython],
  ],
  ["locks.lease-validation-interval", ["10s", "leases are checked every second"]],
  ["dashboard.status.task-stream-length", [1000, ownDashboardText]],
  ["dashboard.tasks.task-stream-length", [100_000, ownDashboardText]],
  ["dashboard.tls.ca-file", [null, ownDashboardText]],
  ["dashboard.tls.key", [null, ownDashboardText]],
  ["dashboard.tls.cert", [null, ownDashboardText]],
  ["dashboard.bokeh-application.allow-websocket-origin", [["*"], ownDashboardText]],
  ["dashboard.bokeh-application.keep-alive-milliseconds", [500, ownDashboardText]],
  ["dashboard.bokeh-application.check-unused-sessions-milliseconds", [500, ownDashboardText]],
  [
    "http.routes",
    [
      ["prometheus", "info", "json"]
        .map((name) => `distributed.http.scheduler.${name}`)
        .concat(["health", "proxy", "statics"].map((name) => `distributed.http.${name}`)),
      ownDashboardText,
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
    const [usual, reason] = without.get(name) ?? [undefined, "this scheduler has no such setting"];
    if (supportedSettings.has(name) || JSON.stringify(value) === JSON.stringify(usual)) continue;
    const locationText = describeOrigin(config.origin(`${section}.${name}`) ?? {});
    const location = locationText === undefined ? "" : ` (${locationText})`;
    warn(`the setting ${section}.${name}${location} has no effect: ${reason}`);
  }
  const path = (name: string) => `${section}.${name}`;
  /** Omits an option that is not configured, so that it keeps its default. Null would override that. */
  const set = <K extends string, T>(name: string, key: K, read: (path: string) => T) =>
    config.has(path(name)) ? ({ [key]: read(path(name)) } as { [_ in K]: T }) : {};
  const duration = (at: string) => config.getDurationMs(at, null);
  return {
    ...set("idle-timeout", "idleTimeoutMs", duration),
    ...set("validate", "validate", (at) => config.getBoolean(at, false)),
    ...set("blocked-handlers", "blockedOps", (at) => (config.get<unknown[]>(at) ?? []).map(String)),
    core: {
      ...set("allowed-failures", "allowedFailures", (at) => config.getNumber(at, 3)),
      ...set("bandwidth", "bandwidthBytesPerSecond", (at) => config.getBytes(at, 100e6)),
      ...set("no-workers-timeout", "noWorkersTimeoutMs", duration),
      ...set("worker-ttl", "workerTtlMs", duration),
      ...set("work-stealing", "workStealing", (at) => config.getBoolean(at, true)),
      ...set("unknown-task-duration", "unknownDurationMs", (at) => config.getDurationMs(at, 500)),
      ...set("active-memory-manager.start", "managesMemory", (at) => config.getBoolean(at, true)),
      ...set("default-task-durations", "defaultDurationsMs", (at) => durationsOf(config, at)),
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
  given: SchedulerServerOptions,
  warn: (text: string) => void,
): SchedulerServerOptions {
  const settings = configuredSettings(loadConfig(), warn);
  const core = { ...settings.core, ...definedOnly(given.core ?? {}) };
  return { ...settings, ...definedOnly(given), core };
}

function durationsOf(config: Config, path: string): Map<string, number> {
  const given = config.get<Record<string, unknown> | null>(path) ?? {};
  // Parse each value under a fixed key, because function names may contain dots.
  return new Map(
    Object.entries(given).map(([name, value]) => {
      const one = config.with({ [section]: { "one-duration": value } });
      return [name, one.getDurationMs(`${section}.one-duration`, 0)];
    }),
  );
}

/** Yields each setting's value under its dotted Dask name. */
function* flattenSettings(tree: unknown, before: string): Iterable<[string, unknown]> {
  for (const [key, value] of Object.entries(tree ?? {})) {
    const name = `${before}${key.replaceAll("_", "-")}`;
    const isLevel = value !== null && typeof value === "object" && !Array.isArray(value);
    if (isLevel && !supportedSettings.has(name)) yield* flattenSettings(value, `${name}.`);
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
