// Which site a map's own cluster is set up for, and how its options become those of a setup
// function.
import { expect, it } from "vitest";
import { siteForHost, toSetupOptions } from "./slurm-provider.js";

it("recognizes a site by host name, and otherwise uses generic SLURM", () => {
  expect(siteForHost("esi-svhpc18").name).toBe("esiClusterSetup");
  expect(siteForHost("bic-svhpc3").name).toBe("bicClusterSetup");
  expect(siteForHost("login1").name).toBe("slurmClusterSetup");
});

it("requests one worker per call, up to a default limit", () => {
  expect(toSetupOptions({ calls: 7 }).nWorkers).toBe(7);
  expect(toSetupOptions({ calls: 0 }).nWorkers).toBe(1);
  expect(toSetupOptions({ calls: 5000 }).nWorkers).toBe(100);
  expect(toSetupOptions({ calls: 5000, workers: 400 }).nWorkers).toBe(400);
  expect(toSetupOptions({}).nWorkers).toBeUndefined();
});

it("passes on the timeout and the interactive option", () => {
  const request = { calls: 1, setupTimeout: 5, interactive: false, partition: "auto" };
  expect(toSetupOptions(request)).toMatchObject({
    timeout: 5,
    interactive: false,
    partition: "auto",
  });
});
