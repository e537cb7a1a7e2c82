// Which site a map's own cluster is set up for, and how its options become those of a setup
// function.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { siteForHost, slurmProvider, toSetupOptions } from "./slurm-provider.js";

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

/** Returns how often `sinfo` runs for two maps, if it fails with this message. */
async function sinfoRuns(message: string, between = () => {}): Promise<number> {
  const folder = mkdtempSync(join(tmpdir(), "acme-sinfo-"));
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(folder, { recursive: true });
  });
  const script = `#!/bin/sh\nprintf x >> "$0.runs"\necho "${message}" >&2\nexit 1\n`;
  writeFileSync(join(folder, "sinfo"), script, { mode: 0o755 });
  vi.stubEnv("PATH", folder);
  vi.stubEnv("SLURM_CONF", "");
  expect(await slurmProvider.isAvailable({ isQuiet: true })).toBe(false);
  between();
  expect(await slurmProvider.isAvailable({ isQuiet: true })).toBe(false);
  return readFileSync(join(folder, "sinfo.runs")).length;
}

it("asks a SLURM without configuration again only if the variables have changed", async () => {
  const message = "sinfo: fatal: Could not establish a configuration source";
  expect(await sinfoRuns(message)).toBe(1);
  expect(await sinfoRuns(message, () => void vi.stubEnv("SLURM_CONF_SERVER", "head"))).toBe(2);
});

it("asks a controller that is down for each map", async () => {
  expect(await sinfoRuns("Unable to contact slurm controller")).toBe(2);
});
