// dask's own settings of its scheduler: those that apply, and those that are named because they do not.
import { loadConfig } from "@acme/config";
import { expect, it, onTestFinished, vi } from "vitest";
import { configuredSettings, withSettings } from "./configured-settings.js";

function configured(scheduler: object, env: Record<string, string> = {}) {
  const output: string[] = [];
  const places = { DASK_ROOT_CONFIG: "/none", ACME_ROOT_CONFIG: "/none", ...env };
  const defaults = { distributed: { scheduler } };
  const config = loadConfig({ env: places, homeDir: "/none", defaults });
  return { options: configuredSettings(config, (text) => output.push(text)), printed: output };
}

it("override the scheduler's defaults", () => {
  const { options, printed } = configured(
    {
      "allowed-failures": 7,
      bandwidth: "1 GB",
      "blocked-handlers": ["feed"],
      "idle-timeout": "1h",
      "no-workers-timeout": "2 minutes",
      "worker-ttl": null,
      "work-stealing": false,
      "unknown-task-duration": "2s",
      "default-task-durations": { "rechunk-split": "1us", train: 60 },
      "active-memory-manager": { start: false },
      validate: true,
    },
    { DASK_DISTRIBUTED__SCHEDULER__ALLOWED_FAILURES: "0" },
  );
  expect(options).toEqual({
    idleTimeoutMs: 3_600_000,
    validate: true,
    blockedOps: ["feed"],
    core: {
      allowedFailures: 0,
      bandwidthBytesPerSecond: 1e9,
      noWorkersTimeoutMs: 120_000,
      workerTtlMs: null,
      workStealing: false,
      unknownDurationMs: 2_000,
      managesMemory: false,
      defaultDurationsMs: new Map([
        ["rechunk-split", 0.001],
        ["train", 60_000],
      ]),
    },
  });
  expect(printed).toEqual([]);
});

it("cause a warning if they have no effect and differ from Dask's default", () => {
  const { options, printed } = configured({
    preload: ["setup.py"],
    "worker-saturation": 1.1,
    dashboard: { status: { "task-stream-length": 5 } },
    "not-yet-known": 1,
  });
  expect(options).toEqual({ core: {} });
  expect(printed.map((text) => /distributed\.scheduler\.(\S+)/.exec(text)?.[1])).toEqual([
    "preload",
    "dashboard.status.task-stream-length",
    "not-yet-known",
  ]);
});

it("are overridden by explicit options", () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  for (const name of ["ALLOWED_FAILURES", "IDLE_TIMEOUT", "WORKER_TTL"])
    vi.stubEnv(`DASK_DISTRIBUTED__SCHEDULER__${name}`, "1");
  vi.stubEnv("DASK_DISTRIBUTED__SCHEDULER__VALIDATE", "true");
  const given = { validate: undefined, idleTimeoutMs: null, core: { allowedFailures: 0 } };
  expect(withSettings(given, () => {})).toMatchObject({
    validate: true,
    idleTimeoutMs: null,
    core: { allowedFailures: 0, workerTtlMs: 1000 },
  });
});
