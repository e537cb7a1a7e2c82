// Nodes may lack a program that the submitting machine has on its PATH. That is no change.
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import type { MapSettings } from "../dependencies/settings.js";
import { temporaryFolder } from "../fixtures/temporary-folder.js";
import { isProgramAsPlanned } from "./today.js";

test("a program is as planned until it, or the PATH, changes", async () => {
  const bin = join(temporaryFolder(), "tools/bin");
  mkdirSync(bin, { recursive: true });
  const install = (name: string) => writeFileSync(join(bin, name), "#!/bin/sh", { mode: 0o755 });
  install("fit");
  // Longer than a tick of the file system's clock.
  await sleep(30);
  const planned = { searched: { path: bin, atMs: Date.now() } };
  const isAsPlanned = (name: string, searchPath = bin) =>
    isProgramAsPlanned(name, { searchPath } as MapSettings, planned);
  expect([isAsPlanned("fit"), isAsPlanned("fit", `${bin}:/opt`)]).toEqual([true, false]);
  await sleep(30);
  install("smooth");
  expect(isAsPlanned("smooth")).toBe(false);
});
