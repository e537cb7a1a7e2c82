// Real Python programs give the same results on our scheduler as on Dask's, and correct results
// when workers are killed. Runs the small form of every benchmark program on both, and
// self-checking programs with a worker killed halfway.
import { afterAll, describe, expect, it } from "vitest";
import { type Implementation, ProcessCluster } from "../harness/cluster.js";
import { killDuring, type SurvivorWork, type Victim } from "./kills.js";
import { programNames, runPythonProgram, startPythonCluster } from "./programs.js";
import { pythonFor } from "./site.js";

describe("gives equal results on both schedulers", () => {
  const clusters = new Map<Implementation, ProcessCluster>();
  const clusterOf = async (scheduler: Implementation, python: string) => {
    if (!clusters.has(scheduler)) {
      const cluster = new ProcessCluster({ python: () => python });
      clusters.set(scheduler, cluster);
      await startPythonCluster(cluster, scheduler);
    }
    return clusters.get(scheduler)!;
  };
  afterAll(async () => {
    for (const cluster of clusters.values()) await cluster[Symbol.asyncDispose]();
  });

  it.for([...programNames])("%s", { timeout: 400_000 }, async (name, context) => {
    const python = pythonFor(context);
    const ours = await runPythonProgram(await clusterOf("acme", python), name, "small");
    const theirs = await runPythonProgram(await clusterOf("dask", python), name, "small");
    expect(ours.values).toEqual(theirs.values);
  });
});

describe("gives correct results while workers are killed", () => {
  // The soak has the others.
  const cases: [SurvivorWork, Victim, number[]][] = [
    ["graph", "nannied worker", [0.2, 0.7]],
    ["nested", "nanny", [0.3, 0.6]],
  ];
  it.for(cases)(
    "%s, kill -9 of a %s",
    { timeout: 400_000 },
    async ([work, victim, after], context) => {
      let turn = 0;
      const { found, right, kills } = await killDuring({
        python: pythonFor(context),
        work,
        size: 256,
        workers: 3,
        victim,
        after,
        random: () => (turn++ % 3) / 3,
      });
      expect(found).toBe(right);
      expect(kills).toBe(after.length);
    },
  );
});
