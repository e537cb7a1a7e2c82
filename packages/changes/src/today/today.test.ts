// Nodes may lack a program that the submitting machine has on its PATH. That is no change.
import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import type { MapSettings } from "./today.js";
import { isProgramAsPlanned } from "./today.js";

test("a program is as planned until it, or the PATH, changes", async () => {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), "acme-today-")));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const bin = join(folder, "tools/bin");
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
