// Which site a map's own cluster is set up for, and how its options become those of a setup
// function.
import { expect, it } from "vitest";
import { setupFor, siteOf } from "./slurm-provider.js";

it("recognizes a site by host name, and otherwise uses generic SLURM", () => {
  expect(siteOf("esi-svhpc18").name).toBe("esiClusterSetup");
  expect(siteOf("bic-svhpc3").name).toBe("bicClusterSetup");
  expect(siteOf("login1").name).toBe("slurmClusterSetup");
});

it("requests one worker per call, up to a default limit", () => {
  expect(setupFor({ calls: 7 }).nWorkers).toBe(7);
  expect(setupFor({ calls: 0 }).nWorkers).toBe(1);
  expect(setupFor({ calls: 5000 }).nWorkers).toBe(100);
  expect(setupFor({ calls: 5000, workers: 400 }).nWorkers).toBe(400);
  expect(setupFor({}).nWorkers).toBeUndefined();
});

it("passes on the timeout and the interactive option", () => {
  const request = { calls: 1, setupTimeout: 5, interactive: false, partition: "auto" };
  expect(setupFor(request)).toMatchObject({ timeout: 5, interactive: false, partition: "auto" });
});
