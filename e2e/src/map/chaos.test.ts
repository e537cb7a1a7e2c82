// A small part of the chaos soak: kills of each kind, and some of the named points.
import { beforeEach, expect, test } from "vitest";
import { needsProc } from "../skip-with-reason.js";
import { killsOf, namedPoints } from "./chaos-plan.js";
import { type Chaos, chaosRun } from "./chaos-run.js";
import { ChaosSite } from "./chaos-site.js";

beforeEach(needsProc);

/** Runs these one after the other; most of the time each waits for processes to start. */
async function runAll(runs: readonly [turn: number, chaos: Chaos][]): Promise<number> {
  await using site = await ChaosSite.start();
  let struck = 0;
  for (const [turn, chaos] of runs) {
    const outcome = await chaosRun(site, turn, chaos);
    expect(outcome.wrong, JSON.stringify(chaos)).toEqual([]);
    struck += outcome.struck ? 1 : 0;
  }
  return struck;
}

test("interrupted maps resume with no lost, wrong or leftover results", async () => {
  const some = namedPoints().filter((_, at) => at % 48 === 3);
  const runs = [...[...killsOf(3), ...some].entries()];
  const lanes = [0, 1].map((lane) => runAll(runs.filter(([turn]) => turn % 2 === lane)));
  const struck = await Promise.all(lanes);
  expect(struck.reduce((sum, one) => sum + one, 0)).toBeGreaterThan(3);
}, 180_000);
