// Where the scheduler listens by a site's configuration for dask-jobqueue, as that reads it.
import { loadConfig } from "@acme/config";
import { expect, it } from "vitest";
import type { JobQueueOptions } from "../cluster-options.js";
import { withSchedulerSettings } from "./scheduler-settings.js";

function settle(options: JobQueueOptions, slurm: Record<string, unknown>) {
  const overrides = { "jobqueue.slurm": slurm };
  const config = loadConfig({ env: {}, homeDir: "/nowhere", overrides });
  return withSchedulerSettings(options, "slurm", config);
}

const site = { interface: "ib0", "scheduler-options": { interface: "eth1", port: 8786 } };

it.each([
  ["the site's own words for it", {}, site, { schedulerInterface: "eth1", schedulerPort: 8786 }],
  ["a host before an interface", {}, { scheduler_options: { host: "head" } }, { host: "head" }],
  ["else the workers' interface", {}, { interface: "ib0" }, { interface: "ib0" }],
  ["the program's words first", { host: "me", schedulerPort: 1 }, site, { schedulerPort: 1 }],
  ["nothing, as dask-jobqueue writes it into its template", {}, { "scheduler-options": {} }, {}],
])("takes %s", (_, options, slurm, expected) => {
  expect(settle(options, slurm)).toEqual({ ...options, ...expected });
});

it("names an invalid setting", () => {
  expect(() => settle({}, { "scheduler-options": { port: "any" } })).toThrow(
    expect.objectContaining({ option: "jobqueue.slurm.scheduler-options.port" }),
  );
});
