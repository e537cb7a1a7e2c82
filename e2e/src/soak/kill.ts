// The kill scenario of the tests, several times over, with the spread of how long workers take to
// come back.
import { spreadOf } from "../harness/statistics.js";
import { killedAmong, killWorkers } from "../resilience/kill-workers.js";
import type { Findings } from "./findings.js";

const rounds = 5;
const medianMsMax = 1_000;
/** On a virtual machine, single restarts vary threefold. */
const slowestMsMax = 3_000;

export async function kill(findings: Findings): Promise<void> {
  const backMs: number[] = [];
  for (let round = 1; round <= rounds; round++) {
    await findings.part(`round ${round}`, async () => {
      const figures = await killWorkers();
      findings.note(`round ${round}`, figures);
      backMs.push(...figures.backMs);
      findings.check(figures.rejected.length === 0, `round ${round} rejected ${figures.rejected}`);
      findings.check(figures.right === killedAmong.tasks, `round ${round}: ${figures.right} right`);
    });
  }
  const spread = spreadOf(backMs);
  findings.note("back after ms", spread);
  findings.check(spread.median < medianMsMax, `the median restart took ${spread.median} ms`);
  findings.check(spread.max < slowestMsMax, `the slowest restart took ${spread.max} ms`);
}
