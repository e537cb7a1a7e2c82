// Goal: whatever goes wrong, every wanted future resolves with the right value, and nothing is
// left behind. Method: many seeds of the simulator in two plain processes that run compiled code;
// then the same with planted bugs, each of which must be noticed.
import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { transitionTable as schedulerTable } from "@acme/scheduler/core";
import { describe, expect, it } from "vitest";
import { firstInCi, isSoak, itInSoak } from "../soak-mode.js";
import { plantedBugs } from "./planted.js";
import type { SeedsReport } from "./seeds.js";
import { untakenEdges } from "./untaken.js";

const main = fileURLToPath(new URL("../../dist/sim/main.js", import.meta.url));
// `pnpm test:all soak/simulator` runs thousands.
const seedsPerProcess = isSoak ? 25 : 6;
const restlessSeeds = isSoak ? 15 : 4;

/** What one process prints, and what it said about failures. */
function simulate(...args: string[]): Promise<{ report: SeedsReport; output: string }> {
  return new Promise((resolve, reject) => {
    execFile(process.execPath, [main, ...args], (error, stdout, stderr) => {
      if (stdout === "") reject(new Error(stderr, { cause: error }));
      else resolve({ report: JSON.parse(stdout) as SeedsReport, output: stderr });
    });
  });
}

describe("the simulator", () => {
  it("ends every seed with correct results and empty tables", {
    timeout: 400_000,
  }, async () => {
    const count = ["--seeds", String(seedsPerProcess)];
    const runs = await Promise.all([
      simulate(...count).then(async (usual) => [
        usual,
        await simulate("--restless", "--seeds", String(restlessSeeds)),
      ]),
      simulate(...count, "--from", String(seedsPerProcess)).then((usual) => [usual]),
    ]).then((both) => both.flat());
    for (const { report, output } of runs) {
      expect(report.failed, output).toEqual([]);
      expect(report.fewestTasks).toBeGreaterThanOrEqual(60);
      expect(report.fewestWorkers).toBeGreaterThanOrEqual(3);
      expect(report.fewestFaults).toBeGreaterThanOrEqual(5);
    }
    const reports = runs.map(({ report }) => report);
    if (isSoak) expect(untakenEdges(reports, "few")).toEqual([]);
    const seeds = reports.reduce((sum, report) => sum + report.seeds, 0);
    expect(seeds).toBe(2 * seedsPerProcess + restlessSeeds);
    console.info(figures(reports));
  });

  it("is deterministic for a given seed", async () => {
    const args = ["--seeds", "2", "--from", "5000"];
    const [one, other] = await Promise.all([simulate(...args), simulate(...args)]);
    expect(one.report.failed, one.output).toEqual([]);
    expect(other.report.hash).toBe(one.report.hash);
    const different = await simulate("--seeds", "2", "--from", "5100");
    expect(different.report.hash).not.toBe(one.report.hash);
  });

  itInSoak("runs without faults as well", async () => {
    const { report, output } = await simulate("--seeds", "10", "--from", "6000", "--calm");
    expect(report.failed, output).toEqual([]);
  });

  // The others take more seeds; `planted-main.js` tries them all.
  const quick = plantedBugs.flatMap((bug, number) =>
    bug.quick ? [[bug.name, number] as const] : [],
  );
  it.each(firstInCi(1, quick))(
    "detects the planted bug: %s",
    { timeout: 200_000 },
    async (_, number) => {
      const { report, output } = await simulate("--plant", String(number), "--seeds", "60");
      expect(report.failed, output).toHaveLength(1);
      expect(output).toContain(`--plant ${number} --trace`);
    },
  );
});

it("matches Dask's table of scheduler task transitions", () => {
  expect(Object.fromEntries(edgesPerState(schedulerTable))).toEqual({
    released: ["erred", "forgotten", "waiting"],
    waiting: ["memory", "no-worker", "processing", "queued", "released"],
    "no-worker": ["erred", "processing", "released"],
    queued: ["erred", "processing", "released"],
    processing: ["erred", "memory", "released"],
    memory: ["erred", "forgotten", "released"],
    erred: ["released"],
    forgotten: [],
  });
});

const edgesPerState = (table: Readonly<Record<string, Iterable<string>>>) =>
  Object.entries(table).map(([from, targets]) => [from, [...targets].sort()] as const);

function figures(reports: readonly SeedsReport[]): string {
  const sum = (of: (report: SeedsReport) => number) =>
    reports.reduce((total, report) => total + of(report), 0);
  const seconds = Math.max(...reports.map((report) => report.seconds));
  return (
    `${sum((r) => r.seeds)} seeds, ${sum((r) => r.tasks)} tasks, ${sum((r) => r.faults)} faults, ` +
    `${sum((r) => r.messages)} messages in ${seconds.toFixed(0)} s`
  );
}
