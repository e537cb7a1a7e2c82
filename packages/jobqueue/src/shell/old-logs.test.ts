// Old log folders are removed. Recent ones and those of existing clusters stay. Uses real folders.
import { mkdirSync, mkdtempSync, readdirSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it } from "vitest";
import { removeOldLogs } from "./job-logs.js";

it("removes old logs of clusters that no longer exist", () => {
  const home = mkdtempSync(join(tmpdir(), "acme-logs-"));
  const [logs, clusters] = [join(home, "logs"), join(home, "clusters")];
  const dayMs = 86_400_000;
  const now = Date.now();
  removeOldLogs(logs, clusters, now);
  for (const [name, days] of Object.entries({ old: 40, alive: 40, recent: 1 })) {
    mkdirSync(join(logs, name), { recursive: true });
    writeFileSync(join(logs, name, "1_0.out"), "Killed");
    const then = new Date(now - days * dayMs);
    utimesSync(join(logs, name), then, then);
  }
  mkdirSync(join(clusters, "alive"), { recursive: true });
  removeOldLogs(logs, clusters, now - 30 * dayMs);
  expect(readdirSync(logs)).toEqual(["alive", "recent"]);
  rmSync(home, { recursive: true });
});
